//go:build explore

package crowd

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"syscall"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire"
)

// startCluster starts a cluster of its own. It has no TCP listener, so every connection stays in memory.
func startCluster(l *life) []subject {
	brokers := oneOf(1, 1, 3)
	k, err := fakebroker.New(fakebroker.Brokers(brokers), fakebroker.Topic("a", partitions), fakebroker.PowerCuts(),
		// Without a controller, Stop waits for two of these timeouts, and Close waits for Stop.
		fakebroker.Config("broker.session.timeout.ms", "500"), fakebroker.Config("broker.heartbeat.interval.ms", "100"))
	l.must(err)
	cl := l.newClient(client.Cluster(k))
	p, err := producer.New(cl)
	l.must(err)
	l.atEnd(func() error { return cl.Shutdown(l.briefCtx()) })
	l.atEnd(k.Close)

	// Several methods panic if an id is no broker's, as they document.
	makes(l, func() int32 { return 1 + rand.Int32N(int32(brokers)) })
	makes(l, func() time.Duration { return moment(5 * time.Millisecond) })
	makes(l, func() wire.Key { return oneOf(wire.KeyMetadata, wire.KeyProduce) })
	makes(l, func() io.Writer { return io.Discard })
	makes(l, func() fakebroker.GroupCheck { return fakebroker.GroupHas(1) })
	makes(l, func() fakebroker.TransactionCheck { return fakebroker.TransactionCommits(1) })
	write := call{name: "a write to the cluster", do: func(l *life) error {
		_, err := p.Send(l.briefCtx(), producer.Record{Topic: "a"})
		return err
	}}
	var (
		rule latest[*fault.Injection]
		disk latest[*fakebroker.DiskInjection]
		link latest[*fakebroker.NetFault]
	)
	return []subject{
		clusterCalls(brokers, &rule, &disk).on(k), netCalls(&link).on(k.Net()), {calls: []call{write}},
		ruleCalls.onLatest(&rule), diskCalls.onLatest(&disk), linkCalls.onLatest(&link),
	}
}

func clusterCalls(
	brokers int, rule *latest[*fault.Injection], disk *latest[*fakebroker.DiskInjection],
) table[*fakebroker.Cluster] {
	return table[*fakebroker.Cluster]{
		plain: `Addrs ApplyRetention AwaitAccepted AwaitCommitted AwaitController AwaitGroup AwaitISR AwaitLeader
			AwaitRecords AwaitRequests AwaitStopped AwaitTopic AwaitTransaction ClientMetrics Compact Connections
			Controller CreateTopic DeadLetters Denied Disconnect Events ExpireLocks ExpireLogins ExpireSession
			ExpireTransaction FenceMember ForceRebalance GoString Group Groups HangTransaction InSync Kill Leader
			ListenerAddr Metrics MoveLeader Needed Net Offsets Pause Paused PowerOff Reassign Records ReloadCoordinator
			ReloadTransactionCoordinator Requests Restart Resume Roll ShareGroup SkewClock Snapshot Stop Stopped String
			TopicRecords Transaction Transactions WriteMetrics`,
		closers: "Close Shutdown",
		calls: map[string]func(*life, *fakebroker.Cluster) error{
			"DialContext": func(l *life, k *fakebroker.Cluster) error {
				conn, err := k.DialContext(l.ctx(), "tcp", oneOf(k.Addrs()...))
				if err != nil {
					return err
				}
				return conn.Close()
			},
			"Fork": func(_ *life, k *fakebroker.Cluster) error {
				var tb forkTest
				k.Fork(&tb)
				return tb.end()
			},
			"Inject": func(_ *life, k *fakebroker.Cluster) error {
				rule.set(k.Inject(oneOf(fault.Any().DropConnection(), fault.Produce().Hang()).Times(1)))
				return nil
			},
			"InjectDisk": func(_ *life, k *fakebroker.Cluster) error {
				f := fakebroker.DiskFault{Delay: time.Millisecond, Err: oneOf(nil, error(syscall.EIO)), Times: 1}
				disk.set(k.InjectDisk(f))
				return nil
			},
			"Play": func(l *life, k *fakebroker.Cluster) error {
				return k.Play(l.ctx(), fakebroker.RandomSchedule(rand.Uint64(), brokers, 10*time.Millisecond))()
			},
		},
	}
}

// forkTest is the test of one fork. A fork may fail, because other callers stop the brokers.
type forkTest struct {
	cleanups []func()
	err      error
}

func (*forkTest) Helper()                          {}
func (*forkTest) Logf(string, ...any)              {}
func (t *forkTest) Cleanup(f func())               { t.cleanups = append(t.cleanups, f) }
func (t *forkTest) Fatalf(format string, a ...any) { t.err = fmt.Errorf(format, a...) }

func (t *forkTest) end() error {
	for _, f := range slices.Backward(t.cleanups) {
		f()
	}
	return t.err
}

func netCalls(link *latest[*fakebroker.NetFault]) table[*fakebroker.Net] {
	return table[*fakebroker.Net]{
		plain: "Delay Faults Heal Split",
		calls: map[string]func(*life, *fakebroker.Net) error{
			"Bandwidth": func(_ *life, n *fakebroker.Net) error {
				link.set(n.Bandwidth(1 << 20))
				return nil
			},
			"Drop": func(l *life, n *fakebroker.Net) error {
				link.set(n.Drop(madeUp[int32](l), fakebroker.Clients))
				return nil
			},
			"OneWay": func(l *life, n *fakebroker.Net) error {
				link.set(n.OneWay(madeUp[int32](l), fakebroker.Clients))
				return nil
			},
		},
	}
}

// awaitHit has a context that ends, because Await of a fault does not end with the cluster.
func awaitHit[T interface {
	Await(context.Context, int) error
}]() map[string]func(*life, T) error {
	return map[string]func(*life, T) error{"Await": func(l *life, x T) error { return x.Await(l.briefCtx(), 1) }}
}

var (
	ruleCalls = table[*fault.Injection]{plain: "Hits Remove", calls: awaitHit[*fault.Injection]()}
	diskCalls = table[*fakebroker.DiskInjection]{plain: "Heal Hits", calls: awaitHit[*fakebroker.DiskInjection]()}
	linkCalls = table[*fakebroker.NetFault]{plain: "Heal String"}
)
