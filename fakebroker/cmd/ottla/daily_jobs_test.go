package main

import (
	"maps"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
)

func TestOffsetsAreSavedAndRestored(t *testing.T) {
	k := startBroker(t, fakebroker.Topic("orders", 2), fakebroker.Topic("-odd", 1))
	k.send(t, "orders", noon, "a", "b", "c")
	k.commit(t, "billing", "orders", 1)
	k.commit(t, "billing", "-odd", 0)
	saved := succeeds(t, "groups", "offsets", "billing")
	require.Contains(t, saved, "\norders,0,1\n")
	file := fileWith(t, saved)

	succeeds(t, "groups", "reset-offsets", "billing", "--to-latest", "-y")
	require.Regexp(t, `billing +orders +0 +3 +1 +2 +false`,
		succeeds(t, "groups", "reset-offsets", "billing", "--from-file", file))
	require.Contains(t, succeeds(t, "groups", "offsets", "billing"), "orders,0,3\n")
	for _, group := range []string{"billing", "copy"} {
		succeeds(t, "groups", "reset-offsets", group, "--from-file", file, "-y")
		require.Equal(t, saved, succeeds(t, "groups", "offsets", group))
	}
	_, _, errs := typed(t, "orders,0,1\n", "groups", "reset-offsets", "billing", "--from-file", "-")
	require.Contains(t, errs, `group "billing" keeps its offsets in 1 partition not in the file, such as -odd`)
	k.join(t, "billing", "one", "orders", 0)
	require.Equal(t, saved, succeeds(t, "groups", "offsets", "billing"))
	fails(t, cli.ExitFailed, "groups", "reset-offsets", "billing", "--from-file", file, "-y")
	fails(t, cli.ExitUsage, "groups", "reset-offsets", "copy", "--from-file", fileWith(t, ""), "-y")
	require.Contains(t, fails(t, cli.ExitFailed, "groups", "offsets", "biling"), "did you mean 'billing'?")
}

func TestReassignSpreadsLeadersAndReadsKafkasJSON(t *testing.T) {
	startBroker(t, fakebroker.Brokers(3), fakebroker.Topic("orders", 3))
	before := succeeds(t, "topics", "reassign", "orders", "--export")
	_, _, errs := typed(t, "", "topics", "reassign", "orders", "--to", "1,2,3")
	require.Contains(t, errs, "broker 1 is the preferred leader of all 3 partitions; --spread")
	const spread = `0 +\S+ +3,2\n.* 1 +\S+ +2,3\n.* 2 +\S+ +3,2\n`
	require.Regexp(t, spread, succeeds(t, "topics", "reassign", "orders", "--to", "3,2", "--spread", "-y", "--wait"))
	succeeds(t, "topics", "reassign", "--from-file", fileWith(t, before), "-y", "--wait")
	require.Eventually(t, func() bool { return succeeds(t, "topics", "reassign", "orders", "--export") == before },
		time.Minute, 10*time.Millisecond)

	entry := func(rest string) string { return `{"version":1,"partitions":[{"topic":"orders",` + rest + `}]}` }
	good := entry(`"partition":1,"replicas":[3,1],"log_dirs":["any","any"]`)
	forms := savedForms(good + "\n")
	maps.Copy(forms, map[string]string{"indented": strings.ReplaceAll(good, ",", " ,\r\n\t")})
	for form, content := range forms {
		require.Regexp(t, `orders +1 +\S+ +3,1\n$`,
			succeeds(t, "topics", "reassign", "--from-file", fileWith(t, content)), form)
	}
	for content, say := range map[string]string{
		"":                                       "is not JSON",
		good + good:                              "is not JSON",
		"{\n\"version\": 1,\n}":                  "is not JSON: line 3: invalid character",
		"\n" + entry(`"partition":"0"`):          "line 2: partitions.partition cannot be this string",
		`{"topics":[{"topic":"orders"}]}`:        "is no list of partitions",
		entry(`"replicas":[1]`):                  "entry 1: expected a topic, a partition and replicas",
		entry(`"partition":0,"replicas":[]`):     "entry 1: expected a topic, a partition and replicas",
		entry(`"partition":0,"replicas":[1,1]`):  "different broker ids",
		entry(`"partition":0,"replicas":[null]`): "different broker ids",
		entry(`"partition":0,"replicas":[1],"log_dirs":["/d"]`):  "ottla log-dirs move",
		"Proposed partition reassignment configuration\n" + good: "keep only the JSON",
	} {
		require.Contains(t, fails(t, cli.ExitUsage, "topics", "reassign", "--from-file", fileWith(t, content), "-y"), say)
	}
	require.Contains(t, fails(t, cli.ExitFailed, "topics", "reassign", "-y", "--from-file",
		fileWith(t, entry(`"partition":7,"replicas":[1]`))), "has no partition 7")
}

func TestReassignChecksItsPlanAndExportsTheWayBack(t *testing.T) {
	k := startBroker(t, fakebroker.Brokers(3), fakebroker.Topic("orders", 1), fakebroker.Topic("_schemas", 1))
	require.Contains(t, fails(t, cli.ExitUsage, "topics", "reassign", "orders", "--to", "1,2,1"), "broker 1 twice")
	for line, say := range map[string]string{
		"orders --to 1,9": "warning: broker 9 is not running",
		"_schemas --to 1": "warning: _schemas holds all schemas",
	} {
		_, _, errs := typed(t, "", strings.Fields("topics reassign "+line)...)
		require.Contains(t, errs, say)
	}

	succeeds(t, "topics", "reassign", "orders", "--to", "1,2", "-y", "--wait")
	require.NoError(t, k.Stop(t.Context(), 3)) // so that a move stays under way
	t.Setenv("OTTLA_BOOTSTRAP", k.Addrs()[0])
	succeeds(t, "topics", "reassign", "orders", "--to", "1,3", "-y")
	_, out, errs := typed(t, "", "topics", "reassign", "orders", "--export")
	require.JSONEq(t, `{"version":1,"partitions":[{"topic":"orders","partition":0,"replicas":[1,2]}]}`, out)
	require.Contains(t, errs, "1 partition still moving")
}

func TestVersionsAndCompatibilityOfASubject(t *testing.T) {
	startBroker(t)
	startRegistry(t)
	t.Chdir(t.TempDir())
	save := func(name, content string) string {
		require.NoError(t, os.WriteFile(name, []byte(content), 0o600))
		return name
	}
	succeeds(t, "schemas", "register", save("a-value.avsc", `"int"`))
	fails(t, cli.ExitFailed, "schemas", "register", save("a-value.avsc", `"string"`))
	require.Regexp(t, `a-value +BACKWARD\n`, succeeds(t, "registry", "compatibility", "a-value"))
	fails(t, cli.ExitUsage, "registry", "compatibility", "a-value", "sideways")
	succeeds(t, "registry", "compatibility", "a-value", "none")
	require.Regexp(t, `a-value +NONE\n`, succeeds(t, "registry", "compatibility", "a-value"))
	succeeds(t, "schemas", "register", "a-value.avsc")
	require.Regexp(t, `a-value +1 +1 +AVRO\na-value +2 +2 +AVRO\n$`, succeeds(t, "schemas", "versions", "a-value"))
	require.Equal(t, succeeds(t, "registry", "subjects"), succeeds(t, "registry", "list"))
	require.Equal(t, "a-value\n", succeeds(t, "__complete", "zsh", "ottla schemas versions "))
	_, _, errs := typed(t, "", "registry", "compatibility", "a-valeu", "FULL")
	require.Contains(t, errs, "has no schema yet")

	save("a.proto", `syntax = "proto3"; message A {}`)
	save("b.proto", `syntax = "proto3"; import "a.proto"; message B { A a = 1; }`)
	require.Contains(t, fails(t, cli.ExitFailed, "registry", "register", "a.proto", "b.proto"), "--reference NAME=")
	succeeds(t, "registry", "register", "b.proto", "--reference", "a.proto=a:latest")
}
