package security

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker/internal/config"
	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
)

// layers reads lines of key=value.
func layers(t testing.TB, lines ...string) *config.Layers {
	properties := make(map[string]string)
	for _, line := range lines {
		key, value, ok := strings.Cut(line, "=")
		require.True(t, ok, line)
		properties[key] = value
	}
	l, err := config.NewLayers(properties)
	require.NoError(t, err)
	return l
}

func TestListenersAreThoseOfTheServerProperties(t *testing.T) {
	got, err := Endpoints(layers(t, "controller.listener.names=CONTROLLER", "inter.broker.listener.name=inside",
		"listeners=INSIDE://:9092,Outside://[::1]:9093,CONTROLLER://127.0.0.1:9094",
		"advertised.listeners=OUTSIDE://kafka.example:443,CONTROLLER://localhost:9094",
		"listener.security.protocol.map=INSIDE:PLAINTEXT, OUTSIDE : sasl_ssl,CONTROLLER:PLAINTEXT"))
	require.NoError(t, err)
	require.Equal(t, []Endpoint{
		{Name: "INSIDE", Protocol: image.Plaintext, Addr: ":9092"},
		{Name: "OUTSIDE", Protocol: image.SASLSSL, Addr: "[::1]:9093", Advertised: "kafka.example:443"},
	}, got)

	got, err = Endpoints(layers(t, "controller.listener.names=CONTROLLER", "listeners=PLAINTEXT://:9092,CONTROLLER://:9093"))
	require.NoError(t, err, "without a map the controller is PLAINTEXT")
	require.Len(t, got, 1)
}

func TestListenersThatMakeNoSenseAreRefused(t *testing.T) {
	const controller = "controller.listener.names=CONTROLLER"
	for _, c := range []struct {
		lines []string
		says  string
	}{
		{[]string{"listeners=localhost:9092"}, `listeners: "localhost:9092" is not NAME://HOST:PORT`},
		{[]string{"listeners=PLAINTEXT://a:70000"}, "listeners: the port of PLAINTEXT is 70000"},
		{[]string{"listeners=PLAINTEXT://a:1,plaintext://a:2"}, "listeners has PLAINTEXT twice"},
		{[]string{"listeners=PLAINTEXT://a:1,SSL://a:1"}, "PLAINTEXT and SSL have the same address a:1"},
		{[]string{"listeners=INSIDE://a:1"}, "listener.security.protocol.map does not say how it is secured: add INSIDE:PLAINTEXT"},
		{[]string{"listeners=INSIDE://a:1", "listener.security.protocol.map=INSIDE:TLS"}, `INSIDE has the protocol "TLS"`},
		{[]string{"listeners=INSIDE://a:1", "listener.security.protocol.map=INSIDE"}, `"INSIDE" is not NAME:PROTOCOL`},
		{[]string{"listeners=PLAINTEXT://a:1", "advertised.listeners=SSL://a:1"}, "advertised.listeners has SSL, which is not one of listeners"},
		{[]string{"listeners=PLAINTEXT://a:1", "advertised.listeners=PLAINTEXT://0.0.0.0:1"}, "clients cannot connect to 0.0.0.0"},
		{[]string{"listeners=PLAINTEXT://a:1", "inter.broker.listener.name=SSL"}, "inter.broker.listener.name=SSL is not one of listeners"},
		{[]string{"listeners=CONTROLLER://a:1"}, "listeners has none for clients"},
	} {
		_, err := Endpoints(layers(t, append(c.lines, controller)...))
		require.ErrorContains(t, err, c.says)
	}
}

func TestAJoinedLineIsNotQuoted(t *testing.T) {
	_, err := ParseEndpoints("listeners", []string{"SSL://:9093ssl.key.password=canary"})
	require.ErrorContains(t, err, `"SSL://:9093ssl.key.password=[hidden]" is not NAME://HOST:PORT`)
}
