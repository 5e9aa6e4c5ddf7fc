package server

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestAddressesHaveConnectionLimitsOfTheirOwn(t *testing.T) {
	a := startAdmin(t, map[string]string{"max.connections.per.ip.overrides": "127.0.0.1:5, [::1]:7,10.0.0.1:0"})
	got, err := overrides(t.Context(), a.broker.Config())
	require.NoError(t, err)
	require.Equal(t, map[string]int{"127.0.0.1": 5, "::1": 7, "10.0.0.1": 0}, got)
	for _, wrong := range []string{"127.0.0.1", "127.0.0.1:many", ":5"} {
		_, err := overrides(t.Context(), a.broker.Config().With(map[string]string{"max.connections.per.ip.overrides": wrong}, nil))
		require.ErrorContains(t, err, "is not HOST:NUMBER")
	}
}
