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
	c := seam.Wrap(r)
	verdict, err := c.Check(t.Context(), "s", serde.Schema{Text: strings.Replace(millis, "millis", "micros", 1)})
	require.NoError(t, err)
	require.Empty(t, verdict.Problems)
	require.Empty(t, c.Warnings(t.Context(), "s", seam.Version{Schema: millis}))
	require.Len(t, verdict.Warnings, 1)
	require.Contains(t, verdict.Warnings[0], `the field "at" of R changes from timestamp-millis to timestamp-micros`)
}

func TestARegisteredSchemaIsAcceptedEvenAfterAnIncompatibleOne(t *testing.T) {
	r, err := seam.Connect(serde.URL(registry.Start(t, fakebroker.Start(t, cheap)).URL))
	require.NoError(t, err)
	defer r.Close()
	for _, text := range []string{`"int"`, `"long"`} {
		_, err = r.Register(t.Context(), "s", serde.Schema{Text: text})
		require.NoError(t, err)
	}
	verdict, err := seam.Wrap(r).Check(t.Context(), "s", serde.Schema{Text: `"int"`})
	require.NoError(t, err)
	require.Equal(t, seam.Verdict{Registered: 1}, verdict)
}
