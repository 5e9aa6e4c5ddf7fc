package main

import (
	"context"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/facts"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// withLaggingGroup has the group billing at offset 1 of orders, which has two records.
func withLaggingGroup(t *testing.T, test func(*testing.T, virtual, broker)) {
	inBubble(t, func(t *testing.T, v virtual) {
		cl, err := client.New(client.Cluster(v.k))
		require.NoError(t, err)
		t.Cleanup(func() { cl.Close() })
		b := broker{v.k, cl, admin.New(cl)}
		b.send(t, "orders", time.Now(), "a", "b")
		b.commit(t, "billing", "orders", 1)
		test(t, v, b)
	}, fakebroker.Brokers(3), fakebroker.Topic("orders", 1), fakebroker.Topic("payments", 1))
}

// leaveOpen writes three records with an old event time in a transaction.
func (b broker) leaveOpen(t *testing.T, id string) {
	s, err := txn.New(t.Context(), b.cl, id)
	require.NoError(t, err)
	t.Cleanup(func() { s.Shutdown(context.WithoutCancel(t.Context())) })
	tx, err := s.Begin(t.Context())
	require.NoError(t, err)
	for range 3 {
		_, err = tx.Send(t.Context(), producer.Record{Topic: "orders", Timestamp: time.Now().Add(-time.Hour)})
		require.NoError(t, err)
	}
}

func TestEachCommandNamesAnOpenTransaction(t *testing.T) {
	withLaggingGroup(t, func(t *testing.T, v virtual, b broker) {
		b.leaveOpen(t, "-check out\n")
		require.NotContains(t, v.must("", "groups lag").errs, "transaction", "it is young")
		time.Sleep(11 * time.Second)
		require.Contains(t, v.must("", "groups describe -o jsonl").out, `"causes":[{"cause":"open_transaction"`)
		require.Equal(t, 1, strings.Count(v.within(5*time.Second, "", "groups lag -w").errs, "The transaction of"))
		v.k.Net().Delay(40*time.Millisecond, fakebroker.Clients)
		for _, line := range []string{"groups lag billing", "groups reset-offsets billing --shift-by 2 -y", "groups describe"} {
			o := v.must("", line)
			require.Regexp(t, `billing lags: The transaction of "-check out\\n" has been open for \d+ s, .* offset 2 of orders-0`, o.errs, line)
			require.Contains(t, o.errs, "ottla txns describe -b "+v.bootstrap+" -- '-check out")
			require.NotContains(t, o.errs, "abort", "it is within its timeout")
			require.NotContains(t, o.out, "transaction")
		}
		b.join(t, "billing", "a", "orders", 0)
		require.Empty(t, v.must("", "groups lag").errs, "a member after the transaction's start reads uncommitted records")
	})
}

func TestAFailedLookupLeavesItsCauseOutWithinASecond(t *testing.T) {
	withLaggingGroup(t, func(t *testing.T, v virtual, b broker) {
		b.leaveOpen(t, "checkout")
		time.Sleep(11 * time.Second)
		for _, key := range []wire.Key{wire.KeyDescribeProducers, wire.KeyListTransactions, wire.KeyDescribeTransactions} {
			for _, rule := range []fault.Rule{fault.On(key).Delay(time.Hour), fault.On(key).Error(errcode.TopicAuthorizationFailed)} {
				injected := v.k.Inject(rule)
				for _, line := range []string{"groups lag", "groups reset-offsets billing --to-latest"} {
					began := time.Now()
					require.NotContains(t, v.must("", line).errs, "transaction")
					require.Less(t, time.Since(began), time.Second, "%s: %v", line, rule)
				}
				injected.Remove()
			}
		}
	})
}

func TestAWaitingKeyIsNamedIfItCanBeRead(t *testing.T) {
	withWaitingRecords(t, func(t *testing.T, v virtual) {
		require.Regexp(t, `The key ("b" waits at offset 1|"c" waits at offset 2) of orders-0`, v.must("", "groups lag").errs)
		v.k.Inject(fault.Fetch().Delay(time.Hour))
		began := time.Now()
		require.Contains(t, v.must("", "groups lag").errs, "A key waits at offset")
		require.Less(t, time.Since(began), time.Second)
	})
}

func TestTheCausesOfOneSample(t *testing.T) {
	withLaggingGroup(t, func(t *testing.T, v virtual, b broker) {
		require.Contains(t, v.must("", "groups lag").errs, "why billing lags: The group has no members.")
		require.NotContains(t, v.must("", "groups reset-offsets billing --to-latest").errs, "members")
		_, err := v.k.HangTransaction(t.Context(), "orders", 0, time.Now().Add(-time.Hour))
		require.NoError(t, err)
		require.Contains(t, v.must("", "groups lag").errs, "which no coordinator reports")
		v.k.Inject(fault.On(wire.KeyDescribeTransactions).Error(errcode.TransactionalIdAuthorizationFailed))
		require.NotContains(t, v.must("", "groups lag").errs, "transaction", "the coordinator may only hide it")

		b.send(t, "orders", time.Now(), "c", "d")
		v.must("", "topics delete-records orders --all -y")
		require.Contains(t, v.must("", "groups lag").errs, "has passed the committed offset 1 of orders-0")

		b.send(t, "orders", time.Now(), "e")
		b.join(t, "billing", "a", "payments", 0)
		for i := range 12 {
			b.commit(t, fmt.Sprint("abandoned-", i), "payments", 0)
		}
		b.send(t, "payments", time.Now(), "a")
		require.Regexp(t, `(?s)No member subscribes to orders, .* add 1 to .* of 3 more groups`, v.must("", "groups lag").errs)
	})
}

func TestAStreamApplicationReadsWithoutSubscribing(t *testing.T) {
	withLaggingGroup(t, func(t *testing.T, v virtual, b broker) {
		v.must("", "topics create "+facts.TasksTopic("billing"))
		b.join(t, "billing", "a", facts.TasksTopic("billing"), 0)
		require.Empty(t, v.must("", "groups lag").errs)
	})
}

func TestAPartitionWithoutALeaderIsACause(t *testing.T) {
	withTroubledPartition(t, func(t *testing.T, v virtual, trouble func() func()) {
		v.must("", "groups reset-offsets billing --topic orders --to-earliest -y")
		trouble()
		errs := v.within(10*time.Minute, "", "groups lag billing").errs
		require.Equal(t, len(v.k.Stopped()) > 0, strings.Contains(errs, "lags: Partition orders-1 has no leader"), errs)
	})
}

func TestAFinishedGroupNeedsNoMembers(t *testing.T) {
	withLaggingGroup(t, func(t *testing.T, v virtual, b broker) {
		b.leaveOpen(t, "checkout")
		v.must("", "txns abort checkout -y")
		time.Sleep(time.Second)
		require.Contains(t, v.must("", "groups lag").errs, "no members")
		b.commit(t, "billing", "orders", 2)
		require.Empty(t, v.must("", "groups lag").errs, "aborted records")
		require.Contains(t, v.must("", "groups lag billing --time -o jsonl").out, `"lag_seconds":0}`)
		b.commit(t, "billing", "orders", 5)
		require.Empty(t, v.must("", "groups lag").errs, "a marker")

		v.k.Inject(fault.Fetch().Delay(time.Hour))
		began := time.Now()
		require.Empty(t, v.must("", "groups lag").errs, "it may be a marker")
		require.Less(t, time.Since(began), time.Second)
	})
}

func TestEachSuggestedCommandRuns(t *testing.T) {
	withLaggingGroup(t, func(t *testing.T, v virtual, b broker) {
		b.leaveOpen(t, "checkout")
		_, err := v.k.HangTransaction(t.Context(), "payments", 0, time.Now().Add(-time.Hour))
		require.NoError(t, err)
		b.commit(t, "packing", "payments", 0)
		time.Sleep(11 * time.Second)
		advice := v.must("", "groups lag -X client.id=secret").errs
		require.NotContains(t, advice, "secret")

		sample := func(state admin.GroupState, topic string, p facts.PartitionSample) facts.GroupSample {
			p.Topic, p.Lag, p.End = "orders", 2, 2
			return facts.GroupSample{Partitions: []facts.PartitionSample{p},
				Group: admin.Group{ID: "billing", State: state, Members: []admin.GroupMember{{Topics: []string{topic}}}}}
		}
		for _, causes := range new(facts.CauseFinder).Find(t.Context(), admin.New(b.cl), []facts.GroupSample{
			sample(admin.GroupStable, "payments", facts.PartitionSample{}),
			sample(admin.GroupStable, "orders", facts.PartitionSample{Stalled: time.Hour, Lost: 1}),
			sample(admin.GroupStable, "orders", facts.PartitionSample{Outpaced: facts.Rates{Written: 1}}),
			sample(admin.GroupReconciling, "orders", facts.PartitionSample{Offline: true, Waiting: []facts.WaitingRecord{{Attempts: 1}}}),
		}) {
			require.NotEmpty(t, causes)
			for _, c := range facts.WithFlags(causes, "-b "+v.bootstrap+" -r http://registry") {
				require.NotContains(t, c.Next, "ottla ", "only Command gets the connection flags")
				if c.Command != "" {
					advice += "$ " + c.Command + "\n"
				}
			}
		}

		lines := regexp.MustCompile(`\$ ottla (.*)`).FindAllStringSubmatch(advice, -1)
		require.Len(t, lines, 6, advice)
		for _, line := range lines {
			require.Contains(t, line[1], " -b "+v.bootstrap)
			var out wiretest.Log
			std := cli.Streams{In: strings.NewReader(""), Out: &out, Err: &out, Dial: v.k.DialContext, Transport: noDefaultTransport}
			require.Zero(t, run(t.Context(), strings.Fields(line[1]), std), "%s: %s", line[1], &out)
		}
	})
}
