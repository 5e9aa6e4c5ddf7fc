package main

import (
	"fmt"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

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
		require.Contains(t, fails(t, cli.ExitConnect, "registry", "subjects", "-X", "max.retries=0"),
			errDefaultAddress.Error(), "%s names another cluster than the profile's", variable)
		t.Setenv(variable, "")
	}
	t.Setenv("SCHEMA_REGISTRY_URL", other)
	require.Contains(t, succeeds(t, "registry", "subjects", "--profile", "prod", "-r", other, "--reuse-login"),
		"other/ann/")
	require.Contains(t, succeeds(t, "registry", "subjects"), "other//")
	require.Contains(t, succeeds(t, "registry", "subjects", "--profile", "prod"), "own/ann/")
}

func TestAProfileKeepsItsLoginFromNewAddresses(t *testing.T) {
	t.Setenv("OTTLA_CONFIG_DIR", t.TempDir())
	old := fileWith(t, "bootstrap.servers=a.invalid:1,b.invalid:1\n"+brokerLogin("old")+
		"schema.registry.url=http://a.invalid\nbasic.auth.user.info=old:secret\n")
	succeeds(t, "profiles", "create", "prod", "--command-config", old)
	succeeds(t, "profiles", "create", "prod", "--command-config", old)
	before, err := cli.LoadProfile("prod")
	require.NoError(t, err)
	moved := fileWith(t, "bootstrap.servers=c.invalid:1\n")
	for _, c := range [][]string{
		{"profile prod exists", "create", "prod", "--command-config", moved},
		{"profile prod exists", "add", "prod", "-X", "client.id=x"},
		{"would go to c.invalid:1", "set", "prod", "--command-config", moved},
		{"--unset sasl.jaas.config,sasl.mechanism", "set", "prod", "-b", "a.invalid:1,c.invalid:1"},
		{"would go to http://c.invalid", "set", "prod", "-r", "http://c.invalid"},
	} {
		require.Contains(t, fails(t, cli.ExitUsage, append([]string{"profiles"}, c[1:]...)...), c[0])
		after, err := cli.LoadProfile("prod")
		require.NoError(t, err)
		require.Equal(t, before, after)
	}
	succeeds(t, "profiles", "set", "prod", "-b", "b.invalid:1")
	succeeds(t, "profiles", "set", "prod", "-b", "c.invalid:1", "--reuse-login")
	succeeds(t, "profiles", "set", "prod", "-r", "http://c.invalid", "--unset", "basic.auth.user.info")
	another := []string{"profiles", "set", "prod", "--command-config",
		fileWith(t, "bootstrap.servers=d.invalid:1\n"+brokerLogin("new"))}
	require.Contains(t, fails(t, cli.ExitUsage, another...), "is for its old brokers")
	succeeds(t, append(another, "-r", "http://d.invalid")...)
	content, err := os.ReadFile(before.File)
	require.NoError(t, err)
	require.NotContains(t, string(content), "old")
}

func TestAProfileKeepsItsComments(t *testing.T) {
	t.Setenv("OTTLA_CONFIG_DIR", t.TempDir())
	succeeds(t, "profiles", "set", "p", "-b", "a.invalid:1")
	p, err := cli.LoadProfile("p")
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(p.File, []byte("# ask Ann\\\r\nclient.id=a\\\n  #b\n\n! the EU\n"+
		"bootstrap.servers=a.invalid:1\nacks=1"), 0o600))
	succeeds(t, "profiles", "set", "p", "-X", "linger.ms=1", "--unset", "acks")
	content, err := os.ReadFile(p.File)
	require.NoError(t, err)
	require.Equal(t, "# ask Ann\\\nclient.id=a#b\n\n! the EU\nbootstrap.servers=a.invalid:1\nlinger.ms=1\n",
		string(content))
}

func TestAFileOfRpkOrKafIsCalledYAML(t *testing.T) {
	t.Setenv("OTTLA_CONFIG_DIR", t.TempDir())
	for _, content := range []string{
		"name: prod\nkafka_api:\n    brokers:\n        - a.invalid:1\n",
		"current-cluster: prod\r\nclusters:\r\n- name: prod\r\n",
	} {
		file := fileWith(t, content)
		require.Contains(t, fails(t, cli.ExitUsage, "profiles", "set", "p", "--command-config", file), "is YAML")
		require.Contains(t, fails(t, cli.ExitUsage, "topics", "list", "--command-config", file), "is YAML")
	}
	succeeds(t, "profiles", "set", "p", "--command-config", fileWith(t, "client.rack:\nbootstrap.servers: a.invalid:1"))
}

func TestDevWarnsOfTheCurrentProfile(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("OTTLA_CONFIG_DIR", dir)
	succeeds(t, "profiles", "set", "prod", "-b", "a.invalid:1")
	succeeds(t, "profiles", "use", "prod")
	d := dev(t, []string{"OTTLA_CONFIG_DIR=" + dir}, "--brokers", "1", "--no-registry", "--no-console")
	require.Eventually(t, func() bool { return strings.Contains(d.errs.String(), "use profile prod, and not this") },
		time.Minute, 10*time.Millisecond)
}
