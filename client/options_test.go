package client_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/wire"
)

func validated(opts ...client.Option) (client.Config, error) {
	cfg := client.DefaultConfig()
	for _, o := range opts {
		o(&cfg)
	}
	return cfg, cfg.Validate()
}

func TestSeedsTakeLists(t *testing.T) {
	cfg, err := validated(client.Seeds("a:9092,b:9092, PLAINTEXT://[::1]:9092,\n", "d:9092"))
	require.NoError(t, err)
	require.Equal(t, []string{"a:9092", "b:9092", "[::1]:9092", "d:9092"}, cfg.Seeds)
	for _, unset := range []string{"", " ", ","} {
		_, err = validated(client.Seeds("a:9092", unset))
		require.ErrorContains(t, err, "bootstrap.servers")
	}
}

func TestMaxVersionIsChecked(t *testing.T) {
	for want, o := range map[string]client.Option{
		"must be at least":          client.MaxVersion(wire.KeyFetch, -2),
		"no client works without":   client.MaxVersion(wire.KeyMetadata, -1),
		"a login cannot be limited": client.MaxVersion(wire.KeySaslAuthenticate, 0),
		"names no request":          client.MaxVersion(9999, 1),
	} {
		_, err := validated(client.Seeds("a:9092"), o)
		require.ErrorContains(t, err, want)
	}
}

func TestASetupTimeoutOfZeroIsTheDefault(t *testing.T) {
	c := client.DefaultConfig()
	client.SetupTimeout(0, 0)(&c)
	require.Equal(t, 10*time.Second, c.SetupTimeout)
	require.Equal(t, 30*time.Second, c.SetupTimeoutMax)
	client.SetupTimeout(time.Minute, 0)(&c)
	require.Equal(t, time.Minute, c.SetupTimeoutMax)
}
