package main

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/serve"
)

// usersOf reads a file for --sasl, and returns its users as text.
func usersOf(t *testing.T, content string) (string, error) {
	file := filepath.Join(t.TempDir(), "users")
	require.NoError(t, os.WriteFile(file, []byte(content), 0o600))
	users, err := (&serve.Security{Sasl: []string{"@" + file}}).Users()
	var all strings.Builder
	for _, u := range users {
		fields := strings.Fields(fmt.Sprint(u)) // the name is not exported
		fmt.Fprintf(&all, "%s=%q ", fields[0][1:], u.Password)
	}
	return all.String(), err
}

func TestUsersFilesAreReadInEveryLayout(t *testing.T) {
	const clean = "ann:a#1:PLAIN\nbob:b:c\n"
	for name, content := range map[string]string{
		"clean": clean, "a mark and CRLF": "\ufeff" + strings.ReplaceAll(clean, "\n", "\r\n"), "CR": strings.ReplaceAll(clean, "\n", "\r"),
		"UTF-16":     "\xff\xfe" + strings.Join(strings.Split(clean, ""), "\x00") + "\x00",
		"blanks":     "\n " + strings.ReplaceAll(clean, "\n", " \t\n\n  "),
		"comments":   "# user:password\n" + clean + "#old:o\n  // older:o\n;oldest:o",
		"lower case": strings.ToLower(clean),
	} {
		got, err := usersOf(t, content)
		require.NoError(t, err, name)
		require.Equal(t, `ann="a#1" bob="b:c" `, got, name)
	}
	for content, want := range map[string]string{
		"#ann:canary":             "has only comments",
		"ann:a\n\ncanary":         "in line 3",
		"ann:":                    "in line 1",
		"ann:canary\xfc":          "line 1 is not UTF-8",
		"ann:canary\nann:canary2": "the user ann has two passwords",
	} {
		_, err := usersOf(t, content)
		require.ErrorContains(t, err, want)
		require.NotContains(t, err.Error(), "canary")
	}
}

func TestUsersFilesAllocateLinearly(t *testing.T) {
	cost := func(users int) uint64 {
		var content strings.Builder
		for i := range users {
			fmt.Fprintf(&content, "user%d:password\n", i)
		}
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		all, err := (&serve.Security{Sasl: []string{content.String()}}).Users()
		runtime.ReadMemStats(&after)
		require.NoError(t, err)
		require.Len(t, all, users)
		return after.TotalAlloc - before.TotalAlloc
	}
	require.Less(t, cost(50_000), 15*cost(5000))
}

// The file of a node of Apache Kafka, after years: blanks at the ends of lines, old keys, and logins in a JAAS file.
func TestServeTakesTheFileOfAnOldNode(t *testing.T) {
	dir := t.TempDir()
	data, file := filepath.Join(dir, "data"), filepath.Join(dir, "server.properties")
	startServe(t, "--data", data, "--topic", "orders").terminate(t)
	require.NoError(t, os.WriteFile(file,
		[]byte("\ufeffnode.id=1 \r\nprocess.roles=broker,controller \r\nlog.dirs="+filepath.ToSlash(data)+" \r\n"+
			"listeners=SASL_PLAINTEXT://127.0.0.1:0\t\r\nsasl.enabled.mechanisms=PLAIN \r\n"+
			"inter.broker.protocol.version=3.6\r\nzookeeper.connect=zk:2181\r\nconfluent.support.metrics.enable=false\r\n"),
		0o600))
	t.Setenv("KAFKA_OPTS", "'-Djava.security.auth.login.config="+filepath.Join(mountedSecrets(t), "jaas.conf")+"'")
	s := launch(t, "serve", file).ready(t)
	require.Contains(t,
		succeeds(t, "topics", "list", "-b", "SASL_PLAINTEXT://"+s.addr, "-X", "security.protocol=SASL_PLAINTEXT",
			"-X", "sasl.mechanisms=PLAIN", "-X", "sasl.username=ann", "-X", "sasl.password=canary"), "orders")
	s.terminate(t)
	require.Contains(t, s.errs.String(),
		"ottla: ignored, because Apache Kafka 4 has dropped them: inter.broker.protocol.version, zookeeper.connect\n")

	if runtime.GOOS != "windows" { // where a name cannot end with a blank
		require.NoDirExists(t, data+" ")
		require.NoError(t, os.Rename(data, data+" "))
		require.Contains(t, fails(t, cli.ExitUsage, "serve", file), "rename that directory")
	}
}

// Commands choose these warnings of the client by their words, so there is a case for each wording.
func TestCommandsSayWhichPropertiesHaveNoEffect(t *testing.T) {
	s := startServe(t)
	for property, want := range map[string]string{
		"socket.keepalive.enable=true": "are ignored: socket.keepalive.enable", "ssl.ca.location=ca.pem": "does not encrypt",
		"bootstrap.servers=SSL://" + s.addr: "set security.protocol=SSL",
		"metrics.num.samples=3":             "metrics.num.samples is ignored",
	} {
		args := []string{"topics", "list", "-X", "bootstrap.servers=" + s.addr, "-X", property}
		code, _, errs := command(t, args...)
		require.Zero(t, code, errs)
		require.Contains(t, errs, want)
	}
	t.Setenv("OTTLA_CONFIG_DIR", t.TempDir())
	code, _, errs := typed(t, "", "profiles", "set", "old", "-b", s.addr, "-X", "security.protocol=SSL",
		"-X", "ssl.enabled.protocols=TLSv1.2,TLSv1", "-X", "metadata.max.age.ms=500")
	require.Zero(t, code, errs)
	require.Contains(t, errs, "are left out: TLSv1\n")
	require.NotContains(t, errs, "metadata.max.age.ms", "advice for services")
}

func TestOnlyAPropertiesFileKeepsKafkasDelayForNewGroups(t *testing.T) {
	const key = "group.initial.rebalance.delay.ms"
	file := func(text string) string {
		name := filepath.Join(t.TempDir(), "server.properties")
		require.NoError(t, os.WriteFile(name, []byte(text), 0o600))
		return name
	}
	for want, args := range map[string][]string{
		"0":    nil,
		"3000": {file("num.partitions=2\n")},
		"7":    {file(key + "=7\n")},
		"8":    {file("num.partitions=2\n"), "--config", key + "=8"},
	} {
		s := startServe(t, args...)
		require.Regexp(t, key+` +`+want+`\b`, succeeds(t, "brokers", "config", "1", "-b", s.addr))
		s.terminate(t)
	}
}
