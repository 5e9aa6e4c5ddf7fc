package registry_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client/serde"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/internal/registry/seam"
	"github.com/ottla-kafka/ottla/fakebroker/registry"
)

func TestAChangedLogicalTypeIsAcceptedWithAWarning(t *testing.T) {
	r, err := seam.Connect(serde.URL(registry.Start(t, fakebroker.Start(t, cheap)).URL))
	require.NoError(t, err)
	defer r.Close()
	const millis = `{"type":"record","name":"R","fields":[
		{"name":"at","type":{"type":"long","logicalType":"timestamp-millis"}}]}`
	_, err = r.Register(t.Context(), "s", serde.Schema{Text: millis})
	require.NoError(t, err)
	c, micros := seam.Wrap(r), seam.Version{Schema: strings.Replace(millis, "millis", "micros", 1)}
	problems, err := c.Check(t.Context(), "s", micros)
	require.NoError(t, err)
	require.Empty(t, problems)
	require.Empty(t, c.Warnings(t.Context(), "s", seam.Version{Schema: millis}))
	warnings := c.Warnings(t.Context(), "s", micros)
	require.Len(t, warnings, 1)
	require.Contains(t, warnings[0], `the field "at" of R changes from timestamp-millis to timestamp-micros`)
}
