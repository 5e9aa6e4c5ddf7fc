package interop

import (
	"context"
	"encoding/json"
	"maps"
	"net/http/httptest"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/console"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/facts"
)

// lagging is the name of the group and of its topic.
const lagging = "lagging"

// franzGroup provokes lag with clients of franz-go.
type franzGroup struct {
	*testing.T
	connect []kgo.Opt
}

func (g franzGroup) client(opts ...kgo.Opt) *kgo.Client {
	cl, err := kgo.NewClient(slices.Concat(g.connect, opts, []kgo.Opt{kgo.DefaultProduceTopic(lagging)})...)
	require.NoError(g, err)
	g.Cleanup(cl.CloseAllowingRebalance)
	return cl
}

func (g franzGroup) repeat(work func(context.Context)) (stop func()) {
	ctx, cancel := context.WithCancel(g.Context())
	var running sync.WaitGroup
	running.Go(func() {
		for ctx.Err() == nil {
			work(ctx)
		}
	})
	g.Cleanup(running.Wait)
	return func() { cancel(); running.Wait() }
}

// member runs a consumer that takes some time for each record.
func (g franzGroup) member(topic string, each time.Duration, opts ...kgo.Opt) (leave func()) {
	cl := g.client(append([]kgo.Opt{kgo.ConsumerGroup(lagging), kgo.ConsumeTopics(topic),
		kgo.FetchIsolationLevel(kgo.ReadCommitted())}, opts...)...)
	stop := g.repeat(func(ctx context.Context) {
		cl.PollRecords(ctx, 1)
		select {
		case <-time.After(each):
		case <-ctx.Done():
		}
		cl.AllowRebalance()
	})
	return func() { stop(); cl.Close() }
}

// busyTransactions keeps a transaction open at nearly all times.
func (g franzGroup) busyTransactions(id string) (stop func()) {
	cl := g.client(kgo.TransactionalID(id))
	return g.repeat(func(ctx context.Context) {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), testTimeout)
		defer cancel()
		_ = cl.BeginTransaction() // without records, the test would find no causes
		cl.ProduceSync(ctx, &kgo.Record{Timestamp: time.Now().Add(-time.Hour)})
		time.Sleep(400 * time.Millisecond)
		_ = cl.EndTransaction(ctx, kgo.TryCommit)
	})
}

func (g franzGroup) leaveOpen(id string) (commit func()) {
	cl := g.client(kgo.TransactionalID(id), kgo.TransactionTimeout(10*time.Minute))
	require.NoError(g, cl.BeginTransaction())
	require.NoError(g, cl.ProduceSync(g.Context(), kgo.StringRecord("open")).FirstErr())
	return func() { require.NoError(g, cl.EndTransaction(g.Context(), kgo.TryCommit)) }
}

func (g franzGroup) writeAndDeleteAll() {
	cl := g.client()
	require.NoError(g, cl.ProduceSync(g.Context(), kgo.StringRecord("a"), kgo.StringRecord("b")).FirstErr())
	var all kadm.Offsets
	all.AddOffset(lagging, 0, -1, -1)
	_, err := kadm.NewClient(cl).DeleteRecords(g.Context(), all)
	require.NoError(g, err)
}

func TestLagCausesOfFranzGoInTheConsole(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := fakebroker.Start(t, fakebroker.Brokers(3), fakebroker.Topic(lagging, 1), fakebroker.Topic("other", 1),
			fakebroker.Config("offsets.topic.num.partitions", "1"), fakebroker.Config("transaction.state.log.num.partitions", "1"))
		require.NoError(t, k.Reassign(t.Context(), lagging, 0, 2))
		cl, err := client.New(client.Cluster(k))
		require.NoError(t, err)
		defer cl.Close()
		site, err := console.New(cl, console.Token("sesame"))
		require.NoError(t, err)
		defer site.Close()
		causes := func() map[string]string {
			time.Sleep(time.Second)
			w, q := httptest.NewRecorder(), httptest.NewRequest("GET", "http://localhost/api/groups/"+lagging, nil)
			q.Header.Set("Authorization", "Bearer sesame")
			site.ServeHTTP(w, q)
			var group struct{ Causes []facts.Cause }
			require.NoError(t, json.Unmarshal(w.Body.Bytes(), &group))
			texts := map[string]string{}
			for _, c := range group.Causes {
				texts[c.Kind] = c.Text
			}
			return texts
		}
		await := func(kinds ...string) {
			t.Helper()
			for second := range 120 {
				if found := causes(); slices.Equal(kinds, slices.Sorted(maps.Keys(found))) {
					t.Log("after", second+1, "s:", found)
					return
				}
			}
			t.Fatalf("the causes are %v, expected %v", causes(), kinds)
		}
		staysHealthy := func() {
			t.Helper()
			time.Sleep(15 * time.Second)
			for range 90 {
				require.Empty(t, causes())
			}
		}

		g := franzGroup{t, []kgo.Opt{kgo.SeedBrokers(k.Addrs()...), kgo.Dialer(k.DialContext)}}
		stopA, stopB := g.busyTransactions("a"), g.busyTransactions("b")
		leave := g.member(lagging, 0)
		staysHealthy()
		stopA()
		stopB()
		staysHealthy() // before the last markers
		stopA = g.busyTransactions("a")
		commit := g.leaveOpen("checkout-7")
		await("open_transaction")
		leave()
		leave = g.member(lagging, 0, kgo.FetchIsolationLevel(kgo.ReadUncommitted()), kgo.AutoCommitInterval(10*time.Second))
		staysHealthy()
		commit()
		leave()
		await("no_members")

		leave = g.member(lagging, time.Second)
		await("input_faster")
		leave()
		leave = g.member(lagging, time.Hour, kgo.BlockRebalanceOnPoll(), kgo.Balancers(kgo.RangeBalancer()))
		await("stalled_partition")
		second := g.member("other", 0, kgo.Balancers(kgo.RangeBalancer()))
		await("rebalance")
		leave()
		await("unread_topic")
		second()
		g.writeAndDeleteAll()
		await("no_members", "offset_deleted")
		g.member(lagging, 0)
		await()
		stopA()
		require.NoError(t, k.Stop(t.Context(), 2))
		await("no_leader")
	})
}

func TestLagCausesOnApacheKafka(t *testing.T) {
	t.Parallel()
	g := franzGroup{t, []kgo.Opt{kgo.SeedBrokers(kafkaAddr)}}
	adm := kadm.NewClient(g.client())
	_, err := adm.CreateTopics(t.Context(), 1, 1, nil, lagging, "lagging-other")
	require.NoError(t, err)
	await := func(sentence string) {
		var r result
		eventually(t, "groups lag says "+sentence, func() bool {
			time.Sleep(500 * time.Millisecond) // each try is a process
			r = run(t, exec.Command(ottlaBin, "groups", "lag", lagging, "-b", kafkaAddr), "")
			return strings.Contains(r.stderr, sentence)
		})
		require.Zero(t, r.code)
		t.Log(r.stderr)
	}

	g.busyTransactions("lagging-busy")
	leave := g.member(lagging, 0)
	eventually(t, "the group has committed", func() bool {
		offsets, _ := adm.FetchOffsets(t.Context(), lagging)
		return len(offsets) > 0
	})
	commit := g.leaveOpen("lagging-checkout")
	await(`The transaction of "lagging-checkout" has been open`)
	commit()
	leave()
	await("The group has no members")
	g.writeAndDeleteAll()
	await("has passed the committed offset")
	g.member("lagging-other", 0)
	await("No member subscribes to lagging,")
}
