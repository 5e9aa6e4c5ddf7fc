package main

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
)

func TestTopicsArePrintedInEveryForm(t *testing.T) {
	startBroker(t, fakebroker.Topic("orders", 3), fakebroker.TopicWith(fakebroker.TopicSpec{Name: "users", Partitions: 1, Configs: map[string]string{"cleanup.policy": "compact"}}))
	for _, form := range []string{"table", "json", "jsonl"} {
		golden(t, "topics_list."+form, succeeds(t, "topics", "list", "-o", form))
		golden(t, "topics_describe."+form, succeeds(t, "topics", "describe", "users", "orders", "--output", form))
	}
	require.Equal(t, succeeds(t, "topic", "ls"), succeeds(t, "topics", "list"), "the singular is the same")
	require.Empty(t, succeeds(t, "topics", "describe", "--under-replicated"), "nothing is wrong")
	var list []map[string]any
	require.NoError(t, json.Unmarshal([]byte(succeeds(t, "topics", "list", "-o", "json")), &list))
	require.Equal(t, map[string]any{"name": "orders", "partitions": 3.0, "replicas": 1.0, "internal": false}, list[0])
}

func TestTopicsAreCreatedAlteredAndDeleted(t *testing.T) {
	k := startBroker(t, fakebroker.Topic("old", 1))
	golden(t, "topics_create.table", succeeds(t, "topics", "create", "orders", "users", "-p", "2", "--config", "retention.ms=1000", "--config", "cleanup.policy=compact,delete"))
	require.Contains(t, succeeds(t, "topics", "describe", "users"), "configs cleanup.policy=compact,delete retention.ms=1000")
	require.Contains(t, fails(t, cli.ExitFailed, "topics", "create", "old", "new"), "Topic 'old' already exists.")
	require.Contains(t, succeeds(t, "topics", "list"), "new", "what could be created is")
	require.Empty(t, succeeds(t, "topics", "create", "old", "--if-not-exists"))
	require.Contains(t, succeeds(t, "topics", "create", "only-a-test", "--dry-run"), "only-a-test")
	require.NotContains(t, succeeds(t, "topics", "list"), "only-a-test")

	succeeds(t, "topics", "alter", "orders", "--partitions", "4", "--config", "retention.ms=5", "--delete-config", "cleanup.policy")
	out := succeeds(t, "topics", "describe", "orders")
	require.Contains(t, out, "partitions 4")
	require.Contains(t, out, "configs retention.ms=5\n")
	require.Contains(t, fails(t, cli.ExitFailed, "topics", "alter", "orders", "-p", "1"), "INVALID_PARTITIONS")
	require.Contains(t, fails(t, cli.ExitUsage, "topics", "alter", "orders"), "nothing to change")
	require.Contains(t, fails(t, cli.ExitFailed, "topics", "alter", "orders", "--delete-config", "retention.msx"), "topic configuration 'retention.msx' does not exist; did you mean 'retention.ms'?")
	require.Contains(t, fails(t, cli.ExitFailed, "topics", "alter", "ordrs", "--delete-config", "retention.ms"), "topic 'ordrs' does not exist")

	k.send(t, "orders", time.Now(), "a", "b")
	code, plan, errs := typed(t, "", "topics", "delete", "orders", "users")
	require.Zero(t, code)
	require.Contains(t, errs, "nothing was deleted: add --yes")
	golden(t, "topics_delete.table", plan)
	require.Contains(t, succeeds(t, "topics", "list"), "orders")
	succeeds(t, "topics", "delete", "orders", "--yes")
	require.NotContains(t, succeeds(t, "topics", "list"), "orders")
}

func TestTopicsAreEnsured(t *testing.T) {
	startBroker(t, fakebroker.Topic("orders", 3))
	ensure := []string{"topics", "ensure", "orders", "users", "-p", "4", "--config", "retention.ms=1000"}
	code, plan, errs := typed(t, "", append(ensure, "--dry-run")...)
	require.Zero(t, code)
	require.Contains(t, errs, "nothing was changed")
	golden(t, "topics_ensure.table", plan)
	require.NotContains(t, succeeds(t, "topics", "list"), "users")
	require.Equal(t, plan, succeeds(t, ensure...), "the same table, and now it is done")
	require.Equal(t, "NAME    ACTION  CHANGED  LEFT-ALONE\norders  none    -        partitions=4 not 2,retention.ms=1000\n", succeeds(t, "topics", "ensure", "orders", "-p", "2"))
	golden(t, "topics_ensure.jsonl", succeeds(t, "topics", "ensure", "orders", "new", "-r", "1", "-p", "2", "-o", "jsonl"))
	require.Contains(t, fails(t, cli.ExitFailed, "topics", "ensure", "users", "--config", "retention.msx=1"), "INVALID_CONFIG")
	require.Equal(t, "NAME    ACTION  CHANGED                  LEFT-ALONE\norders  change  partitions=4->6          retention.ms=1000\nlogs    create  partitions=2,replicas=1  -\n",
		succeeds(t, "topics", "ensure", "orders:6", "logs:2"))
	require.Contains(t, fails(t, cli.ExitUsage, "topics", "create", "x:many"), "expected NAME or NAME:PARTITIONS")
}

func TestAMisspeltTopicIsAnswered(t *testing.T) {
	startBroker(t, fakebroker.Topic("orders", 1), fakebroker.Topic("users", 1))
	for _, args := range [][]string{{"topics", "describe", "ordrs"}, {"topics", "delete", "ordrs"}, {"topics", "alter", "ordrs", "-p", "3"}, {"produce", "ordrs"}, {"consume", "ordrs"},
		{"groups", "reset-offsets", "g", "--to-latest", "--topic", "ordrs"}} {
		errs := fails(t, cli.ExitFailed, args...)
		require.True(t, strings.HasPrefix(errs, "ottla: topic 'ordrs' does not exist; did you mean 'orders'?\nottla: create it with 'ottla topics create ordrs'"), errs)
	}
	require.NotContains(t, fails(t, cli.ExitFailed, "topics", "describe", "something-else"), "did you mean")
	out := fails(t, cli.ExitFailed, "topics", "describe", "ordrs", "users")
	require.Equal(t, 2, strings.Count(out, "\n"), "one line what failed, one line what to do")
}

func TestRecordsAreDeletedAfterALook(t *testing.T) {
	k := startBroker(t, fakebroker.Topic("orders", 2), fakebroker.TopicWith(fakebroker.TopicSpec{
		Name: "prices", Partitions: 1, Configs: map[string]string{"cleanup.policy": "compact"}}))
	k.send(t, "orders", noon, "a", "b", "c", "d", "e", "f")
	trim := func(args ...string) []string { return append([]string{"topics", "delete-records"}, args...) }
	left := func() string { return succeeds(t, "consume", "orders", "-e", "-f", "%s") }
	_, out, errs := typed(t, "", trim("orders", "--all")...)
	require.Regexp(t, `orders +0 +0 +6 +6 +6 +false\norders +1 +0 +0 +0 +0 +false`, out)
	require.Contains(t, errs, "add --yes")
	require.Contains(t, fails(t, cli.ExitFailed, trim("orders", "--before-offset", "2", "-y")...), "orders-1 ends at offset 0")
	require.Contains(t, fails(t, cli.ExitUsage, trim("orders", "-y")...), "say which records")
	require.Contains(t, fails(t, cli.ExitUsage, trim("orders", "--before", "2", "-y")...), "--before-offset")
	require.Contains(t, fails(t, cli.ExitUsage, trim("orders", "--before-offset", "-1", "-y")...), "--all")
	require.Contains(t, fails(t, cli.ExitFailed, trim("order", "--all", "-y")...), "did you mean 'orders'?")
	require.Equal(t, "abcdef", left())

	require.Regexp(t, `orders +0 +0 +2 +6 +2 +true`, succeeds(t, trim("orders:0", "--before-offset", "2", "-y")...))
	require.Equal(t, "cdef", left())
	succeeds(t, trim("orders", "orders:0", "--before", "2023-11-14T22:17Z", "-y")...)
	require.Equal(t, "ef", left())
	k.send(t, "orders", time.Now(), "g")
	succeeds(t, trim("orders", "--before", "-7d", "-y")...)
	require.Equal(t, "g", left())
	succeeds(t, trim("orders", "--all", "--execute")...)
	require.Empty(t, left())

	succeeds(t, "produce", "prices", "--key", "k", fileWith(t, "v"))
	require.Contains(t, fails(t, cli.ExitFailed, trim("prices", "--all", "-y")...), "cleanup.policy=delete")
}
