package main

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
)

func TestNoOtherKeyTakesALoginElsewhere(t *testing.T) {
	sites := twoSites(t)
	prod, other := sites[0], sites[1]
	host, port, _ := strings.Cut(strings.TrimPrefix(other.registry, "http://"), ":")
	succeeds(t, "profiles", "set", "oauth", "--command-config", fileWith(t, "bootstrap.servers="+prod.brokers[0]+
		"\nsecurity.protocol=SASL_PLAINTEXT\nsasl.mechanism=OAUTHBEARER\nsasl.oauthbearer.client.id=me"+
		"\nsasl.oauthbearer.client.secret=secret\nsasl.oauthbearer.token.endpoint.url="+prod.registry+
		"\nschema.registry.url="+prod.registry+"\nbearer.auth.client.id=me\nbearer.auth.client.secret=secret"+
		"\nbearer.auth.issuer.endpoint.url="+prod.registry))
	for _, c := range [][3]string{
		{"prod", "registry subjects", "schema.registry.schema.registry.url=" + other.registry},
		{"prod", "registry subjects", "proxy.host=" + host + " proxy.port=" + port},
		{"prod", "registry subjects", "schema.registry.proxy.host=" + host + " schema.registry.proxy.port=" + port},
		{"oauth", "registry subjects", "bearer.auth.issuer.endpoint.url=" + other.registry},
		{"oauth", "registry subjects", "schema.registry.bearer.auth.issuer.endpoint.url=" + other.registry},
		{"oauth", "topics list", "sasl.oauthbearer.token.endpoint.url=" + other.registry},
	} {
		for _, flags := range []string{
			" -X " + strings.ReplaceAll(c[2], " ", " -X "),
			" --command-config " + fileWith(t, strings.ReplaceAll(c[2], " ", "\n")),
		} {
			runAt(t, sites, "__complete", "zsh", "ottla registry schema --profile "+c[0]+flags+" ")
			for _, line := range []string{c[1] + " --profile " + c[0], "profiles set " + c[0]} {
				code, _, errs := runAt(t, sites, strings.Fields(line+flags)...)
				require.Empty(t, other.take(), line+flags)
				require.Equal(t, cli.ExitUsage, code, "%s: %s", line+flags, errs)
				require.Contains(t, errs, "--reuse-login")
			}
		}
	}
	runAt(t, sites, "registry", "subjects", "--profile", "prod", "--reuse-login",
		"-X", "schema.registry.schema.registry.url="+other.registry)
	require.Contains(t, other.take(), "secret-of-prod")
}

func TestTheRegistryVariableServesOnlyItsOwnCluster(t *testing.T) {
	sites := twoSites(t)
	prod, other := sites[0], sites[1]
	t.Setenv("SCHEMA_REGISTRY_URL", other.registry)
	produce := []string{"produce", "orders", "--value-schema", "latest", "-F", fileWith(t, brokerLogin("prod"))}
	refused := func(args ...string) {
		code, _, errs := runAt(t, sites, args...)
		assert.Equal(t, cli.ExitUsage, code, errs)
		assert.Contains(t, errs, "-r URL")
		assert.Empty(t, other.take())
	}
	succeeds(t, "profiles", "use", "prod")
	refused(append(produce, "-b", prod.brokers[0])...)
	t.Setenv("OTTLA_BOOTSTRAP", prod.brokers[0])
	refused(produce...)
	succeeds(t, "profiles", "use", "--none")

	t.Setenv("KAFKA_BOOTSTRAP_SERVERS", prod.brokers[0])
	refused("registry", "subjects", "--command-config", fileWith(t, prod.properties(false)+"basic.auth.user.info=a:b"))

	t.Setenv("KAFKA_BOOTSTRAP_SERVERS", other.brokers[0])
	refused(produce...)

	// These commands touch no cluster.
	succeeds(t, "registry", "schema", "s")
	succeeds(t, "registry", "schema", "s", "--profile", "prod-alone")
	require.Equal(t, "registry:\nregistry:\n", other.take())
}
