package request

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker/internal/config"
)

func TestAddressesHaveConnectionLimitsOfTheirOwn(t *testing.T) {
	c, err := config.NewLayers(map[string]string{"max.connections.per.ip.overrides": "127.0.0.1:5, [::1]:7,10.0.0.1:0"})
	require.NoError(t, err)
	got, err := overrides(t.Context(), c)
	require.NoError(t, err)
	require.Equal(t, map[string]int{"127.0.0.1": 5, "::1": 7, "10.0.0.1": 0}, got)
	for _, wrong := range []string{"127.0.0.1", "127.0.0.1:many", ":5"} {
		_, err := overrides(t.Context(), c.With(map[string]string{"max.connections.per.ip.overrides": wrong}, nil))
		require.ErrorContains(t, err, "is not HOST:NUMBER")
	}
}
