package main

import (
	"fmt"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"runtime"
	"testing"

	"github.com/alecthomas/kong"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
)

func TestProfilesChooseTheCluster(t *testing.T) {
	prod := startBroker(t, fakebroker.Topic("in-prod", 1), fakebroker.User("ann", "sesame")).Addrs()[0]
	dev := startBroker(t, fakebroker.Topic("in-dev", 1)).Addrs()[0]
	t.Setenv("OTTLA_BOOTSTRAP", "")
	t.Setenv("OTTLA_CONFIG_DIR", t.TempDir())
	succeeds(t, "profiles", "set", "prod", "--command-config", fileWith(t, "bootstrap.servers="+prod+
		"\nsecurity.protocol=SASL_PLAINTEXT\nsasl.mechanism=SCRAM-SHA-256\nsasl.jaas.config="+
		`org.apache.kafka.common.security.scram.ScramLoginModule required username="ann" password="sesame";`))
	succeeds(t, "profiles", "set", "dev", "--command-config", fileWith(t, "metadata.broker.list="+prod),
		"-X", "bootstrap.servers="+dev)
	reaches := func(want string, flags ...string) {
		t.Helper()
		require.Contains(t, succeeds(t, append([]string{"topics", "list"}, flags...)...), want)
	}
	reaches("in-prod", "--profile", "prod")
	succeeds(t, "profile", "use", "prod")
	reaches("in-prod")
	reaches("in-dev", "--profile", "dev")
	// The broker of dev refuses logins, so these also show that the credentials of prod stay away.
	reaches("in-dev", "-b", dev)
	reaches("in-dev", "-X", "bootstrap.servers="+dev)
	reaches("in-dev", "-X", "bootstrap.servers ="+dev)
	require.Contains(t, fails(t, cli.ExitUsage, "topics", "list", "--profile", ""), "--profile is empty")
	reaches("in-dev", "--command-config", fileWith(t, "bootstrap.servers="+dev))
	for _, variable := range []string{"OTTLA_BOOTSTRAP", "KAFKA_BOOTSTRAP_SERVERS"} {
		t.Setenv(variable, dev)
		reaches("in-dev")
		reaches("in-prod", "--profile", "prod")
		t.Setenv(variable, "")
	}
	t.Setenv("OTTLA_PROFILE", "dev")
	reaches("in-dev")
	t.Setenv("OTTLA_PROFILE", "")

	require.Regexp(t, `dev +false +`+dev+` +- +-\nprod +true +`+prod+` +SASL_PLAINTEXT`, succeeds(t, "profiles", "list"))
	require.Regexp(t, `sasl.jaas.config +\(hidden\)\nsasl.mechanism +SCRAM-SHA-256`,
		succeeds(t, "profiles", "describe", "prod"))
	require.Contains(t, fails(t, cli.ExitUsage, "topics", "list", "--profile", "prd"), "did you mean 'prod'?")
	require.Contains(t, fails(t, cli.ExitUsage, "profiles", "set", "../x", "-b", dev), "cannot name a profile")
	require.Contains(t, fails(t, cli.ExitUsage, "profiles", "set", "empty"), "needs brokers")
	require.Contains(t, fails(t, cli.ExitUsage, "profiles", "set", "dev", "-X", "security.protocl=SSL"), "was not saved")
	reaches("in-dev", "--profile", "dev")
	succeeds(t, "profiles", "delete", "prod")
	reaches("in-prod")
	succeeds(t, "profiles", "delete", "prod", "--yes")
	current, err := cli.CurrentProfile()
	require.NoError(t, err)
	require.Empty(t, current)
	require.NotContains(t, succeeds(t, "profiles", "list"), "prod")
}

func TestAProfileIsPrivateAndKeepsItsValues(t *testing.T) {
	k := startBroker(t)
	t.Setenv("OTTLA_CONFIG_DIR", t.TempDir())
	t.Chdir(t.TempDir())
	require.NoError(t, os.WriteFile("ca.pem", fakebroker.NewAuthority().PEM(), 0o600))
	const odd = " a\\b=c:#ü😀\n\tz "
	succeeds(t, "profiles", "set", "p", "-b", k.Addrs()[0], "-X", "client.id=x", "-X", "ssl.key.password="+odd,
		"-X", "ssl.truststore.location=ca.pem")
	succeeds(t, "profiles", "set", "p", "--unset", "client.id")
	p, err := cli.LoadProfile("p")
	require.NoError(t, err)
	ca, _ := filepath.Abs("ca.pem")
	require.Equal(t, map[string]string{"bootstrap.servers": k.Addrs()[0], "ssl.key.password": odd,
		"ssl.truststore.location": ca},
		p.Properties)
	if runtime.GOOS == "windows" {
		return
	}
	for file, mode := range map[string]fs.FileMode{p.File: 0o600, filepath.Dir(p.File): 0o700} {
		info, err := os.Stat(file)
		require.NoError(t, err)
		require.Equal(t, mode, info.Mode().Perm())
	}
	require.NoError(t, os.Chmod(p.File, 0o644))
	_, _, errs := typed(t, "", "topics", "list", "--profile", "p")
	require.Contains(t, errs, "profile p is not private")
}

func TestAProfilesLoginGoesOnlyToItsRegistry(t *testing.T) {
	echoUser := func(name string) string {
		site := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
			user, _, _ := q.BasicAuth()
			fmt.Fprintf(w, `[{"subject":"%s/%s/","version":1,"id":1,"schema":"\"int\""}]`, name, user)
		}))
		t.Cleanup(site.Close)
		return site.URL
	}
	own, other := echoUser("own"), echoUser("other")
	t.Setenv("OTTLA_CONFIG_DIR", t.TempDir())
	t.Setenv("SCHEMA_REGISTRY_URL", "")
	t.Setenv("OTTLA_BOOTSTRAP", "")
	succeeds(t, "profiles", "set", "prod", "-b", "127.0.0.1:1", "-r", own,
		"-X", "basic.auth.credentials.source=USER_INFO", "-X", "basic.auth.user.info=ann:sesame")
	succeeds(t, "profiles", "use", "prod")
	require.Contains(t, succeeds(t, "registry", "subjects"), "own/ann/")
	require.Contains(t, succeeds(t, "registry", "subjects", "-r", other), "other//")
	require.Contains(t, succeeds(t, "registry", "subjects", "-X", "schema.registry.url="+other), "other//")
	require.Contains(t, fails(t, cli.ExitUsage, "registry", "delete", "s", "--profile", ""), "--profile is empty")
	for _, variable := range []string{"OTTLA_BOOTSTRAP", "KAFKA_BOOTSTRAP_SERVERS"} {
		t.Setenv(variable, "127.0.0.1:2")
		r, err := new(cli.Connection).RegistryClient("", "")
		require.NoError(t, err)
		require.Nil(t, r, "%s names another cluster than the profile's", variable)
		t.Setenv(variable, "")
	}
	t.Setenv("SCHEMA_REGISTRY_URL", other)
	require.Contains(t, succeeds(t, "registry", "subjects", "--profile", "prod", "-r", other), "other/ann/")
	require.Contains(t, succeeds(t, "registry", "subjects"), "other//")
	require.Contains(t, succeeds(t, "registry", "subjects", "--profile", "prod"), "own/ann/")
}

func TestAnEmptyBootstrapFlagDoesNotChooseTheCurrentProfile(t *testing.T) {
	t.Setenv("OTTLA_CONFIG_DIR", t.TempDir())
	t.Setenv("OTTLA_BOOTSTRAP", "")
	succeeds(t, "profiles", "set", "prod", "-b", "127.0.0.1:1", "-r", "http://127.0.0.1:2")
	succeeds(t, "profiles", "use", "prod")
	var flags cli.Connection
	_, err := kong.Must(&flags).Parse([]string{"-b", ""})
	require.NoError(t, err)
	r, err := flags.RegistryClient("", "") // it does not connect
	require.NoError(t, err)
	require.Nil(t, r)
}
