package main

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/serve"
)

// What serve prints for clients is enough for them. The password comes from a file, and is printed nowhere.
func TestServeSaysHowToConnect(t *testing.T) {
	dir := t.TempDir()
	users, certificates, properties := filepath.Join(dir, "users"), filepath.Join(dir, "new", "tls"), filepath.Join(dir, "client.properties")
	require.NoError(t, os.WriteFile(users, []byte("ann:can:ary:scram-sha-512\nbob:canary\n"), 0o600))
	flags := []string{"--tls", certificates, "--sasl", "@" + users, "--acl", "--superuser", "ann", "--topic", "orders", "--log-level", "debug"}
	first := startServe(t, flags...)
	require.Equal(t, "security.protocol=SASL_SSL", first.more)
	first.terminate(t)
	said := first.errs.String()
	require.NotContains(t, said, "canary")
	require.NotContains(t, said, "can:ary")
	_, text, ok := strings.Cut(said, "'ottla doctor --config FILE':\n")
	require.True(t, ok, said)
	text, _, _ = strings.Cut(text, "time=")
	ca := filepath.ToSlash(filepath.Join(certificates, "ca.pem"))
	require.Equal(t, "security.protocol=SASL_SSL\nssl.truststore.type=PEM\nssl.truststore.location="+ca+
		"\nsasl.mechanism=SCRAM-SHA-512\nsasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username=\"ann\" password=\"...\";\n", text)
	require.NoError(t, os.WriteFile(properties, []byte(strings.Replace(text, "...", "can:ary", 1)), 0o600))

	again := startServe(t, flags...) // with the certificates of the first time
	require.Contains(t, succeeds(t, "doctor", "-b", again.addr, "--config", properties, "--write", "orders"), "User:ann may WRITE TOPIC orders")
	bob := strings.NewReplacer("ann", "bob", "...", "canary").Replace(text)
	require.NoError(t, os.WriteFile(properties, []byte(bob), 0o600))
	require.Contains(t, fails(t, cli.ExitFailed, "doctor", "-b", again.addr, "--config", properties, "--write", "orders"), "ottla acls set User:bob write topic:orders")
	again.terminate(t)
}

// A client in another container has another user, and must read ca.pem.
func TestServeHidesOnlyItsPrivateKey(t *testing.T) {
	dir := t.TempDir()
	startServe(t, "--tls", dir).terminate(t)
	mode := func(name string) os.FileMode {
		info, err := os.Stat(filepath.Join(dir, name))
		require.NoError(t, err)
		return info.Mode()
	}
	for name, want := range map[string]os.FileMode{"ca.pem": 0o644, "tls.crt": 0o644, "tls.key": 0o600} {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name+".want"), nil, want)) // the umask applies to both
		require.Equal(t, mode(name+".want"), mode(name), name)
	}
}

func TestServeTakesUsersFromTheEnvironment(t *testing.T) {
	t.Setenv("OTTLA_SASL", "ann:canary:PLAIN\nbob:b:PLAIN")
	s := startServe(t)
	require.Equal(t, "security.protocol=SASL_PLAINTEXT", s.more)
	args := []string{"doctor", "-b", s.addr, "-X", "security.protocol=SASL_PLAINTEXT"}
	for _, p := range jaas("PLAIN", "bob", "b") {
		args = append(args, "-X", p)
	}
	require.Contains(t, succeeds(t, args...), "User:bob by PLAIN")
	require.Contains(t, succeeds(t, args...), "this port takes PLAIN\n")
	s.terminate(t)
	require.NotContains(t, s.errs.String(), "canary")
}

// The mechanisms of a server.properties hold for users that come by --sasl, too.
func TestServeKeepsTheMechanismsOfItsProperties(t *testing.T) {
	file := filepath.Join(t.TempDir(), "server.properties")
	require.NoError(t, os.WriteFile(file, []byte("sasl.enabled.mechanisms=PLAIN\n"), 0o600))
	s := startServe(t, file, "--sasl", "ann:canary")
	args := []string{"doctor", "-b", s.addr, "-X", "security.protocol=SASL_PLAINTEXT"}
	for _, p := range jaas("PLAIN", "ann", "canary") {
		args = append(args, "-X", p)
	}
	require.Contains(t, succeeds(t, args...), "this port takes PLAIN\n")
	s.terminate(t)
}

func TestServeRefusesEmptySecurity(t *testing.T) {
	for _, flag := range []string{"--sasl", "--tls"} {
		require.Contains(t, fails(t, cli.ExitUsage, "serve", "--port", "0", flag, ""), "is empty")
	}
	require.Contains(t, fails(t, cli.ExitUsage, "serve", "--port", "0", "--sasl", "@"+os.DevNull), "the file is empty")
	require.Contains(t, fails(t, cli.ExitUsage, "serve", "--sasl", "ann:a", "--config", "listeners=PLAINTEXT://127.0.0.1:0"), "none of the listeners asks for a login")
}

// Records are replicated between secured processes, and no port is open to strangers.
func TestProcsAreSecured(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	s := startServe(t, "--procs", "--brokers", "3", "--topic", "orders", "--tls", dir+"/tls", "--sasl", `ann:canary"\n`, "--sasl", "bob:b", "--acl", "--superuser", "ann")
	require.Contains(t, s.more, "security.protocol=SASL_SSL")
	as := func(user, password string, args ...string) []string {
		return append(args, "-X", "security.protocol=SASL_SSL", "-X", "ssl.truststore.type=PEM", "-X", "ssl.truststore.location="+dir+"/tls/ca.pem",
			"-X", "sasl.mechanism=PLAIN", "-X", fmt.Sprintf("sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username=%q password=%q;", user, password))
	}
	code, _, errs := typed(t, "one", as("ann", `canary"\n`, "produce", "orders", "-b", s.addr)...)
	require.Zero(t, code, errs)
	_, _, errs = typed(t, "two", as("bob", "b", "produce", "orders", "-b", s.addr)...)
	require.Contains(t, errs, "AUTHORIZATION_FAILED")
	_, port := cli.SplitPort(strings.Split(s.addr, ",")[0])
	_, out, errs := command(t, as("ann", "wrong", "doctor", "-b", serve.Loopback(port+3))...)
	require.Regexp(t, `WRONG +login.*SASL_AUTHENTICATION_FAILED`, out, "at the first controller: %s", errs)

	s.terminate(t)
	said := s.errs.String()
	require.NotContains(t, said, "canary")
	require.Equal(t, 1, strings.Count(said, "clients need these properties"))
	require.NoFileExists(t, regexp.MustCompile(`--sasl @(\S+)`).FindStringSubmatch(said)[1])
}

func TestASuperuserMayBeADistinguishedName(t *testing.T) {
	s := startServe(t, "--sasl", "CN=admin,OU=ops:secret", "--sasl", "CN=admin:secret", "--acl",
		"--superuser", "User:CN=admin,OU=ops")
	listACLs := func(user string) []string {
		return []string{"acls", "list", "-b", s.addr, "-X", "security.protocol=SASL_PLAINTEXT", "-X", "sasl.mechanism=PLAIN",
			"-X", `sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username="` + user +
				`" password="secret";`}
	}
	succeeds(t, listACLs("CN=admin,OU=ops")...)
	require.Contains(t, fails(t, cli.ExitFailed, listACLs("CN=admin")...), "AUTHORIZATION_FAILED")
}
