package txn_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"sync"
	"testing"
	"testing/cryptotest"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// host is the network of one process. After kill, brokers hear no more of it.
type host struct {
	mu    sync.Mutex
	conns []net.Conn
	dead  bool
}

func (h *host) dialer(k *fakebroker.Cluster) func(context.Context, string, string) (net.Conn, error) {
	return func(ctx context.Context, network, addr string) (net.Conn, error) {
		conn, err := k.DialContext(ctx, network, addr)
		if err != nil {
			return nil, err
		}
		h.mu.Lock()
		defer h.mu.Unlock()
		if h.dead {
			return nil, errors.Join(errors.New("the process was killed"), conn.Close())
		}
		h.conns = append(h.conns, conn)
		return conn, nil
	}
}

func (h *host) isDead() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.dead
}

func (h *host) kill() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.dead = true
	for _, conn := range h.conns {
		_ = conn.Close()
	}
}

// seededCall is a call of Send with three records, whose values are its index.
type seededCall struct {
	bad, patient bool
	killed       bool // its process was killed before it returned
	began, ended int  // on a clock that counts the beginnings and ends of calls
	err          error
}

func (c *seededCall) mustSucceed() bool {
	return !c.bad && c.patient && !c.killed && !errors.Is(c.err, txn.ErrClosed)
}

// seededWriter is one seeded run: processes with a Writer that follow each other, under random faults.
type seededWriter struct {
	t       *testing.T
	k       *fakebroker.Cluster
	brokers int
	rand    *rand.Rand // of the test's goroutine

	mu    sync.Mutex
	calls []*seededCall
	clock int
}

// Another client finds each call whole or not at all, once, in order, and as its result says.
func TestSeededCallsOfAWriterAreAsTheirResultsSay(t *testing.T) {
	for _, level := range levels {
		t.Run(fmt.Sprint("transaction.version ", level), func(t *testing.T) {
			results := map[string]int{}
			for _, seed := range wiretest.Seeds(t, 40) {
				t.Run(fmt.Sprint(seed), func(t *testing.T) {
					cryptotest.SetGlobalRandom(t, seed) // the ids choose the coordinators
					synctest.Test(t, func(t *testing.T) { runSeededWriter(t, level, seed).check(results) })
				})
			}
			t.Log(results)
		})
	}
}

func runSeededWriter(t *testing.T, level int16, seed uint64) *seededWriter {
	x := &seededWriter{t: t, brokers: 1, rand: rand.New(rand.NewPCG(seed, uint64(level)))}
	if seed%8 == 0 {
		x.brokers = 3
	}
	x.k = writerCluster(t, level, fakebroker.Brokers(x.brokers))
	x.k.Net().Delay(pick(x.rand, time.Millisecond, 10*time.Millisecond, 80*time.Millisecond), fakebroker.Clients)
	for x.rand.IntN(3) == 0 {
		x.runProcess(true)
	}
	x.runProcess(false)
	return x
}

func pick[T any](r *rand.Rand, list ...T) T { return list[r.IntN(len(list))] }

func (x *seededWriter) runProcess(killed bool) {
	var host host
	cl, err := client.New(client.Cluster(x.k), client.Dialer(host.dialer(x.k)), client.Logger(nil),
		client.Jitter(x.rand.Uint64()|1), client.RequestTimeout(pick(x.rand, 3*time.Second, 30*time.Second)))
	require.NoError(x.t, err)
	w, err := txn.NewWriter(cl, "checkout")
	require.NoError(x.t, err)

	var callers sync.WaitGroup
	for range 1 + x.rand.IntN(8) {
		r := rand.New(rand.NewPCG(x.rand.Uint64(), 0))
		callers.Go(func() {
			for range 8 {
				time.Sleep(pick(r, 0, 0, 5*time.Millisecond, 300*time.Millisecond))
				if !host.isDead() {
					x.call(w, r)
				}
			}
		})
	}
	for range x.rand.IntN(4) {
		time.Sleep(time.Duration(x.rand.IntN(500)) * time.Millisecond)
		x.disturb()
	}
	if killed {
		time.Sleep(time.Duration(x.rand.IntN(300)) * time.Millisecond)
		host.kill()
		x.noteKill()
		gone, cancel := context.WithCancel(x.t.Context())
		cancel()
		_ = cl.Shutdown(gone)
	}
	callers.Wait()
	_ = cl.Close() // a fault may still hold up the last abort
}

func (x *seededWriter) noteKill() {
	x.mu.Lock()
	defer x.mu.Unlock()
	for _, c := range x.calls {
		c.killed = c.killed || c.ended == 0
	}
}

func (x *seededWriter) disturb() {
	ctx, r := x.t.Context(), x.rand
	rule := fault.On(pick(r, wire.KeyProduce, wire.KeyProduce, wire.KeyEndTxn, wire.KeyEndTxn, wire.KeyAddPartitionsToTxn,
		wire.KeyInitProducerId)).Times(1 + r.IntN(2))
	switch r.IntN(10) {
	case 0, 1:
		x.k.Inject(rule.LoseResponse())
	case 2:
		x.k.Inject(rule.DropConnection())
	case 3:
		x.k.Inject(rule.Delay(pick(r, time.Second, 22*time.Second))) // the longer one times a transaction out
	case 4:
		x.k.Inject(rule.Late(pick(r, 50*time.Millisecond, 2*time.Second)))
	case 5:
		x.k.Inject(rule.ApplyThenError(errcode.RequestTimedOut))
	case 6:
		if all, err := x.k.Transactions(ctx); err == nil && len(all) > 0 {
			_ = x.k.ExpireTransaction(ctx, pick(r, all...).ID) // it fails if none is open
		}
	case 7: // for long enough that the writer gives sessions up
		refusal := x.k.Inject(fault.Produce().Error(pick(r, errcode.NotEnoughReplicas, errcode.ConcurrentTransactions)))
		time.Sleep(pick(r, 700*time.Millisecond, 3*time.Second))
		refusal.Remove()
	default:
		broker := int32(1 + r.IntN(x.brokers))
		require.NoError(x.t, x.k.Kill(ctx, broker))
		time.Sleep(pick(r, 100*time.Millisecond, 12*time.Second))
		require.NoError(x.t, x.k.Restart(ctx, broker))
	}
}

func (x *seededWriter) call(w *txn.Writer, r *rand.Rand) {
	c := &seededCall{bad: r.IntN(10) == 0, patient: r.IntN(4) > 0}
	x.mu.Lock()
	x.clock++
	c.began = x.clock
	value := fmt.Sprint(len(x.calls))
	x.calls = append(x.calls, c)
	x.mu.Unlock()

	records := []producer.Record{keyed("orders", value), keyed("audit", value), keyed("table", value)}
	if c.bad {
		records[2].Key = nil
	}
	ctx := x.t.Context()
	if !c.patient {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, time.Duration(r.Int64N(int64(pick(r, 20*time.Millisecond, 2*time.Second)))))
		defer cancel()
	}
	err := w.Send(ctx, records...)
	for _, record := range records {
		clear(record.Value)
	}

	x.mu.Lock()
	defer x.mu.Unlock()
	x.clock++
	c.ended, c.err = x.clock, err
}

// check also counts the kinds of results.
func (x *seededWriter) check(results map[string]int) {
	t := x.t
	found := make([][]string, len(x.calls))
	newest := map[client.TopicPartition]*seededCall{} // of the calls so far, the one that began last
	for _, r := range readCommitted(t, x.k, "orders", "audit", "table") {
		var i int
		_, err := fmt.Sscan(string(r.Value), &i)
		require.NoError(t, err, "%q", r.Value)
		found[i] = append(found[i], r.Topic)

		tp, c := client.TopicPartition{Topic: r.Topic, Partition: r.Partition}, x.calls[i]
		if newest[tp] == nil || newest[tp].began < c.began {
			newest[tp] = c
		}
		assert.Less(t, newest[tp].began, c.ended, "call %d comes after one that began when it had returned", i)
	}

	for i, c := range x.calls {
		if c.err == nil || len(found[i]) > 0 {
			assert.ElementsMatch(t, []string{"orders", "audit", "table"}, found[i], "call %d: %v", i, c.err)
		}
		kind := "committed"
		switch {
		case c.err == nil:
		case errors.Is(c.err, producer.ErrNotWritten):
			kind = "not written"
			assertOutcome(t, c.err, producer.ErrNotWritten)
			assert.Empty(t, found[i], "call %d: %v", i, c.err)
			assert.False(t, c.mustSucceed(), "the good call %d has failed: %v", i, c.err)
		default:
			kind = "unknown"
			assertOutcome(t, c.err, producer.ErrOutcomeUnknown)
			if c.mustSucceed() { // the coordinator has fenced the session before it has responded to the commit
				kind = "unknown after fencing"
				assert.ErrorAs(t, c.err, new(*txn.FencedError), "call %d", i)
			}
		}
		results[kind]++
	}
}
