package main

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
)

func TestRedriveShowsFirstAndSendsOnce(t *testing.T) {
	b := startBroker(t, fakebroker.Topic("orders", 2), fakebroker.Topic("dead", 1))
	for value, why := range map[string]string{"book": "timeout", "lamp": "no such customer"} {
		code, _, errs := typed(t, value, "produce", "dead", "-H", "__dlq.errors.topic=orders", "-H", "__dlq.errors.partition=1", "-H", "__dlq.errors.message="+why)
		require.Zero(t, code, errs)
	}
	sent := func() (values []string) {
		records, err := b.Records("orders", 1, 0)
		require.NoError(t, err)
		for _, r := range records {
			values = append(values, string(r.Value))
		}
		return values
	}
	code, out, errs := typed(t, "", "redrive", "dead", "-o", "jsonl")
	require.Zero(t, code)
	require.JSONEq(t, `{"topic":"orders","records":2,"sent":false}`, out)
	require.Contains(t, errs, "add --execute")
	require.Empty(t, sent())

	require.Contains(t, fails(t, cli.ExitUsage, "redrive", "dead", "--error", "timeout"), "needs --group")
	require.Contains(t, fails(t, cli.ExitFailed, "redrive", "deda"), "deda")
	succeeds(t, "redrive", "dead", "--error", "timeout", "-g", "timeouts", "--execute")
	require.Equal(t, []string{"book"}, sent())

	succeeds(t, "redrive", "dead", "--execute")
	_, _, errs = typed(t, "", "redrive", "dead", "--execute")
	require.Contains(t, errs, "no new dead letters")
	require.ElementsMatch(t, []string{"book", "book", "lamp"}, sent())
}

func TestRedriveToARetryTopicTakesTheLettersOfOneGroup(t *testing.T) {
	b := startBroker(t, fakebroker.Topic("again", 1), fakebroker.Topic("dead", 1))
	for _, group := range []string{"g", "h"} {
		code, _, errs := typed(t, "of "+group, "produce", "dead", "-H", "__dlq.errors.topic=orders",
			"-H", "__dlq.errors.group="+group)
		require.Zero(t, code, errs)
	}
	require.Contains(t, fails(t, cli.ExitFailed, "redrive", "dead", "--to", "again", "--execute"), "--failed-in")
	succeeds(t, "redrive", "dead", "--to", "again", "--failed-in", "h", "-g", "for-h", "--execute")
	records, err := b.Records("again", 0, 0)
	require.NoError(t, err)
	require.Len(t, records, 1)
	require.Equal(t, "of h", string(records[0].Value))
}
