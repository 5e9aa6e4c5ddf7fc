package main

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/alecthomas/kong"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// changingLines has a line for each command that plans or makes a change. Most would do harm if they ran.
// All other commands must be in harmlessLines.
var changingLines = map[string]string{
	"topics create": "new", "topics ensure": "orders:4", "topics alter": "orders -p 5",
	"topics reassign": "orders --to 1 -y", "topics elect-leaders": "orders -y",
	"topics delete-records": "orders --all -y", "topics delete": "payments -y",
	"produce": "orders - --value-schema latest", "consume": "orders -g billing -e --decode",
	"copy":                 "orders payments",
	"groups reset-offsets": "billing --to-latest -y", "groups config": "billing consumer.session.timeout.ms=50000",
	"groups delete-offsets": "billing --topic orders -y",
	"groups delete":         "billing -y", "redrive": "orders -y", "streams reset": "app -y", "txns abort": "id -y",
	"log-dirs move": "orders:0 --to /d --broker-id 1", "brokers config": "log.retention.ms=86400000",
	"brokers unregister": "7", "quorum add-voter": "1 a.invalid:1", "quorum remove-voter": "7 -y",
	"features set": "kraft.version=1", "acls set": "bob read topic:orders", "acls delete": "ann topic:orders -y",
	"users set": "bob", "users delete": "ann -y", "tokens create": "", "tokens renew": "id", "tokens expire": "id -y",
	"quotas set": "--user bob producer_byte_rate=1", "quotas delete": "--user ann producer_byte_rate",
	"registry register": "orders-value.avsc", "registry delete": "orders-value 1 -y",
	"registry compatibility": "orders-value FULL",
	"client-metrics set":     "m --metrics a", "client-metrics delete": "m",
	"kafka-acls":                   "--remove --topic orders --force",
	"kafka-configs":                "--alter --user ann --add-config consumer_byte_rate=1",
	"kafka-delegation-tokens":      "--create --max-life-time-period=-1",
	"kafka-client-metrics":         "--alter --name m --interval 5000",
	"kafka-share-groups":           "--reset-offsets --group queue --topic orders --to-latest --execute",
	"kafka-streams-groups":         "--delete --group billing",
	"kafka-console-share-consumer": "--topic orders --timeout-ms 1",
}

// harmlessLines are the commands that only read, work on this machine, or run until they are stopped.
var harmlessLines = map[string]string{
	"dev": "", "serve": "", "console": "", "registry serve": "", "test": "", "dump-log": "f", "completion": "zsh",
	"version": "", "profiles list": "", "profiles set": "p", "profiles use": "p", "profiles describe": "p",
	"profiles delete": "p", "topics list": "", "topics describe": "", "groups list": "", "groups describe": "",
	"groups members": "", "groups lag": "", "txns list": "", "txns describe": "", "txns hanging": "",
	"producers describe": "orders", "log-dirs describe": "", "brokers list": "", "brokers describe": "",
	"quorum describe": "", "quorum replication": "", "features list": "", "acls list": "",
	"acls check": "ann read topic:orders", "users list": "", "tokens list": "", "quotas list": "",
	"registry subjects": "", "registry schema": "orders-value 1", "registry check": "orders-value.avsc",
	"client-metrics list": "", "doctor": "", "groups offsets": "billing", "registry versions": "orders-value",
	"health": "",
}

// takesEmpty are the flags that the manual lists. 'dev' also takes those of 'serve'.
var takesEmpty = map[string]string{
	"produce":   "key acks compression key-message value-message",
	"consume":   "format key-separator isolation ack group share-group partition topic",
	"acls list": "principal", "groups lag": "topic", "txns hanging": "topic", "quotas list": "user client ip",
	"doctor": "read write", "registry check": "subject type", "registry register": "subject",
	"topics alter": "delete-config",
	"groups list":  "state type protocol", "txns list": "state producer-id longer-than pattern",
	"profiles set": "registry", "test": "run", "console": "token", "serve": "topic profile metrics cluster-id",
	"dev": "topic profile metrics cluster-id token listen secrets", "kafka-client-metrics": "interval metrics match",
	"kafka-share-groups": "state", "kafka-streams-groups": "state",
}

// forEachCommand calls f with each command that can run, and its line of the tables above.
func forEachCommand(t *testing.T, f func(name string, node *kong.Node, rest []string)) {
	for _, node := range newParser(nil).Model.Leaves(false) {
		name := node.Name
		if node.Parent.Parent != nil {
			name = node.Parent.Name + " " + name
		}
		line, changes := changingLines[name]
		if !changes {
			require.Contains(t, harmlessLines, name, "a new command needs a line in one of the tables")
			line = harmlessLines[name]
		}
		f(name, node, strings.Fields(line))
	}
}

// startFilledCluster returns a function that describes all that the cluster and its registry hold.
func startFilledCluster(t *testing.T) (contents func() string) {
	t.Setenv("OTTLA_CONFIG_DIR", t.TempDir())
	k := startBroker(t, fakebroker.Topic("orders", 2), fakebroker.Topic("payments", 1),
		fakebroker.Config("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"),
		fakebroker.Config("super.users", "User:ANONYMOUS"))
	startRegistry(t)
	t.Chdir(t.TempDir())
	for _, topic := range []string{"orders", "payments"} {
		k.send(t, topic, noon, "a", "b")
		k.commit(t, "billing", topic, 1)
		succeeds(t, "acls", "set", "ann", "read", "topic:"+topic)
	}
	require.NoError(t, os.WriteFile("orders-value.avsc", []byte(`"int"`), 0o600))
	succeeds(t, "registry", "register", "orders-value.avsc")
	succeeds(t, "quotas", "set", "--user", "ann", "producer_byte_rate=1000000")
	succeeds(t, "client-metrics", "set", "m", "--metrics", "b")
	code, _, errs := typed(t, "sesame\n", "users", "set", "ann")
	require.Zero(t, code, errs)
	return func() (all string) {
		for _, line := range []string{"topics describe", "groups lag", "groups config billing", "acls list",
			"users list", "quotas list", "client-metrics list", "brokers config", "registry subjects",
			"profiles list"} {
			all += succeeds(t, strings.Fields(line)...)
		}
		return all
	}
}

func TestEveryEmptyValueIsRefusedOrListed(t *testing.T) {
	wiretest.LongTest(t)
	contents := startFilledCluster(t)
	before, tried := contents(), 0
	step := wiretest.Effort(t, 11, 1) // each line takes a new parser
	refused := func(what string, args ...[]string) {
		tried++
		if tried%step != 0 {
			return
		}
		line := slices.Concat(args...)
		code, _, errs := typed(t, "7\n", line...)
		assert.Equal(t, cli.ExitUsage, code, "%q: %s", line, errs)
		assert.Contains(t, errs, what, "%q", line)
	}
	forEachCommand(t, func(name string, node *kong.Node, rest []string) {
		command := strings.Fields(name)
		for i := range node.Positional {
			if name == "acls list" { // its argument is a filter
				continue
			}
			filler := slices.Repeat([]string{"1"}, i)
			refused("", command, filler, []string{""}, rest)
			if node.Positional[i].Target.Type().String() != "int32" && !node.Positional[i].IsMap() {
				refused("<"+node.Positional[i].Name+"> is empty", command, filler, []string{""})
			}
		}
		for _, f := range node.Flags {
			if f.IsBool() || f.IsCounter() || slices.Contains(strings.Fields(takesEmpty[name]), f.Name) {
				continue
			}
			if name == "registry serve" || name == "console" {
				rest = []string{"--port", "0"}
			}
			// The flag comes last, so that it wins, and first, so that another value does not hide it.
			refused(f.Name, command, rest, []string{"--" + f.Name, ""})
			refused(f.Name, command, []string{"--" + f.Name + "="}, rest)
			if f.Short != 0 && name != "test" {
				refused(f.Name, command, rest, []string{"-" + string(f.Short), ""})
			}
		}
	})
	require.Equal(t, before, contents())
	t.Logf("%d of %d lines", tried/step, tried)
}

func TestAnEmptyValueThatIsHarmlessStays(t *testing.T) {
	contents := startFilledCluster(t)
	before, address := contents(), os.Getenv("OTTLA_BOOTSTRAP")
	forEachCommand(t, func(name string, _ *kong.Node, rest []string) {
		for _, flag := range strings.Fields(takesEmpty[name]) {
			args := slices.Concat(strings.Fields(name), rest, []string{"--" + flag, ""})
			line, err := newParser(args).Parse(args)
			if err != nil { // its line has a flag that excludes this one
				require.ErrorContains(t, err, "can't be used together")
				continue
			}
			require.NoError(t, cli.RefuseEmpty(line))
		}
	})
	file := fileWith(t, "bootstrap.servers="+address)
	require.Contains(t, succeeds(t, "topics", "list", "-b", address, "--command-config", ""), "orders")
	require.Contains(t, succeeds(t, "topics", "list", "-b", "", "--command-config", file), "orders")
	require.Equal(t, "a\nb\n", succeeds(t, "consume", "orders", "-e", "-K", "", "-r", ""))
	require.Contains(t, succeeds(t, "groups", "list", "--state", ""), "billing")
	require.Contains(t, fails(t, cli.ExitUsage, "txns", "abort", "--hanging", "--topic", ","), "--topic is empty")
	for _, line := range []string{"acls list", "acls list --principal", "groups lag -t", "txns hanging --topic",
		"quotas list --user", "consume orders -e -g", "consume orders -e --share-group", "consume orders -e -p",
		"registry check orders-value.avsc --subject"} {
		words := strings.Fields(line)
		without := words
		if strings.HasPrefix(words[len(words)-1], "-") {
			without = words[:len(words)-1]
		}
		require.Equal(t, succeeds(t, without...), succeeds(t, append(words, "")...), line)
	}
	require.Contains(t, fails(t, cli.ExitUsage, "topics", "list", "-X", "bootstrap.servers="), "is empty")
	require.Contains(t, fails(t, cli.ExitUsage, "topics", "delete", "payments", "", "-y"), "<topic> is empty")
	require.Contains(t, fails(t, cli.ExitUsage, "topics", "delete", "payments", "-yb", ""), "is empty")

	// What Apache Kafka 4.4.0 prints for these.
	require.Empty(t, succeeds(t, "kafka-acls", "--list", "--topic", ""))
	require.Empty(t, succeeds(t, "kafka-configs", "--describe", "--user", ""))
	require.Empty(t, succeeds(t, "kafka-configs", "--describe", "--entity-type", "users", "--entity-name", ""))
	require.Equal(t, "The client metric resource  doesn't exist and doesn't have dynamic config.\n",
		succeeds(t, "kafka-client-metrics", "--describe", "--name", ""))
	require.Equal(t, before, contents())
}

func TestEveryPlanAndChangeNamesItsClusterAndProfile(t *testing.T) {
	wiretest.LongTest(t)
	startFilledCluster(t)
	address, registry := os.Getenv("OTTLA_BOOTSTRAP"), os.Getenv("SCHEMA_REGISTRY_URL")
	succeeds(t, "profiles", "set", "prod", "-b", address, "-r", strings.Replace(registry, "//", "//ann:sesame@", 1))
	succeeds(t, "profiles", "use", "prod")
	t.Setenv("OTTLA_BOOTSTRAP", "")
	t.Setenv("SCHEMA_REGISTRY_URL", "")
	forEachCommand(t, func(name string, node *kong.Node, rest []string) {
		_, changes := changingLines[name]
		connects := slices.ContainsFunc(node.Flags, func(f *kong.Flag) bool { return f.Name == "reuse-login" })
		if !connects || slices.Contains([]string{"console", "registry serve", "profiles set"}, name) {
			return
		}
		_, _, errs := typedRaw(t, "7\n", slices.Concat(strings.Fields(name), rest)...)
		want := fmt.Sprintf("ottla: cluster %s (profile prod)\n", address)
		if !cli.HasBrokers(node) {
			want = fmt.Sprintf("ottla: registry %s (profile prod)\n", registry)
		}
		require.Equal(t, changes, strings.Contains(errs, want), "%s: %s", name, errs)
	})
	_, _, errs := typedRaw(t, "", "topics", "delete", "orders", "--profile", "prod", "-b", address)
	require.Contains(t, errs, "(command line, with profile prod)")
	require.FileExists(t, filepath.Join(os.Getenv("OTTLA_CONFIG_DIR"), "profiles", "prod.brokers"))
}
