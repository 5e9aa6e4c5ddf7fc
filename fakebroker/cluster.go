package fakebroker

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync/atomic"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/fakebroker/internal/archive"
	"github.com/ottla-kafka/ottla/fakebroker/internal/controller"
	"github.com/ottla-kafka/ottla/fakebroker/internal/network"
	"github.com/ottla-kafka/ottla/fakebroker/internal/report"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/sequences"
	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
	"github.com/ottla-kafka/ottla/fakebroker/internal/wait"
)

// memoryDir is log.dirs of a broker in memory.
const memoryDir = archive.Dir

// Cluster is a Kafka cluster of one or more brokers; see Brokers. Start and New create one. It is safe for concurrent
// use.
//
// If ctx has already ended, a method returns its cause and does nothing. Only Shutdown still closes the cluster. If the
// broker is stopped, or stops during the call, the error matches ErrStopped. With several brokers, methods for topics,
// groups and transactions work as long as one broker runs.
//
// A cluster from outside of testing/synctest cannot be used inside, except with Fork and Snapshot. Clients in memory and
// methods that take a ctx get an error there.
//
// An unknown broker id is an error. Methods without an error result panic instead, as do those of Net.
type Cluster struct {
	settings  *Settings
	clusterID string    // empty if the single broker reads it from its data
	brokers   []*broker // by id
	mesh      *network.Mesh
	net       Net
	faults    fault.Set
	disk      disk
	audit     aclAudit    // the authorizer's decisions
	changes   wait.Signal // new metadata, a new controller, or a broker that starts or stops
	journal   journal
	reporter  reporter
	inBubble  bool              // it was started inside testing/synctest
	memory    *vfs.Quota        // counts the data in memory
	floors    controller.Floors // see reset; the life locks protect it
	dataTime  time.Time         // see timeOfData; likewise
	sequences sequences.Book    // outlives resets
	progress  atomic.Int64      // counts shutdown steps; see whileProgressing

	closing      context.Context // ends when Close or Shutdown begins
	beginClosing context.CancelFunc
}

// TB is the part of testing.TB that Start and CheckLeaks need.
type TB interface {
	Helper()
	Cleanup(func())
	Fatalf(format string, args ...any)
	Logf(format string, args ...any)
}

// Start starts a cluster for a test. If that fails, the test fails. The cluster closes when the test ends. Starting is
// fast enough for each test to have its own cluster.
//
// If the test fails, or is about to time out, the cluster prints a short report: what it has refused and why, its
// topics, the groups with their lag, open transactions, and the faults. The report has no password and no record's
// contents.
//
// Otherwise the cluster logs nothing, except that the function of a fault rule has failed. To see its log, use
// Logger(slog.Default()).
func Start(tb TB, opts ...Option) *Cluster {
	tb.Helper()
	return startFor(tb, NewSettings(opts...), false)
}

func startFor(tb TB, s *Settings, isFork bool) *Cluster {
	tb.Helper()
	var refusals *report.Refusals
	if canFail(tb) {
		refusals = new(report.Refusals)
	}
	k, err := open(context.Background(), s, refusals)
	if err != nil {
		tb.Fatalf("fakebroker.Start: %v", err)
	}
	tb.Cleanup(func() {
		if err := k.Close(); err != nil {
			tb.Logf("fakebroker: close: %v", err)
		}
	})
	if refusals != nil {
		k.reporter.isFork = isFork
		k.reportTo(tb) // its cleanup runs before Close
	}
	return k
}

// New starts a cluster outside of a test. When New returns, clients can connect and the topics exist. The caller closes the
// cluster.
func New(opts ...Option) (*Cluster, error) {
	return open(context.Background(), NewSettings(opts...), nil)
}

// open starts a cluster. refusals is nil unless it may have to print a report.
func open(ctx context.Context, s *Settings, refusals *report.Refusals) (*Cluster, error) {
	k, err := newCluster(s)
	if err == nil {
		k.reporter.refusals = refusals
		if err = k.start(ctx, k.brokers); err != nil {
			k.discharge()
		}
	}
	if err != nil {
		return nil, fmt.Errorf("fakebroker: %w", err)
	}
	if err := k.furnish(ctx); err != nil {
		return nil, errors.Join(fmt.Errorf("fakebroker: %w", err), k.Shutdown(context.Background()))
	}
	k.journal.begin()
	return k, nil
}

// furnish creates the ACLs, quotas, topics and group configs of the settings, in a cluster that has just started.
func (k *Cluster) furnish(ctx context.Context) error {
	k.awaitControllers(ctx)
	return errors.Join(k.awaitMetadataSync(ctx), k.createACLs(ctx), k.createQuotas(ctx), k.createFirstTopics(ctx),
		k.configureGroups(ctx))
}

// newCluster returns a cluster that has not started.
func newCluster(s *Settings) (*Cluster, error) {
	if err := errors.Join(s.findProfile(), s.adopt()); err != nil {
		return nil, err
	}
	if s.from != nil && s.Brokers == 0 {
		s.Brokers = len(s.from.brokers)
	}
	if err := s.validate(); err != nil {
		return nil, err
	}
	if s.Logger == nil {
		s.Logger = slog.New(slog.DiscardHandler)
	}
	if s.from != nil {
		s.from.admitTimestamps(s.Properties)
		s.MoreDirs = s.from.brokers[0].more
		if s.Dir != "" {
			s.MoreDirs = siblingDirs(s.Dir, len(s.MoreDirs))
		}
	}
	k := &Cluster{settings: s, mesh: new(network.Mesh), memory: vfs.NewQuota(s.MemoryLimit), inBubble: network.InBubble()}
	if s.from != nil {
		k.dataTime = s.from.dataTime
	}
	if s.lab.Mesh != nil {
		k.mesh = s.lab.Mesh
	}
	if s.lab.Resets {
		k.sequences.TurnOn()
	}
	k.net.k, k.disk.k = k, k
	k.closing, k.beginClosing = context.WithCancel(context.Background())
	var err error
	k.clusterID, err = s.layout()
	if err != nil {
		return nil, err
	}
	first, err := s.firstID()
	if err != nil {
		return nil, err
	}
	for i := range max(1, s.Brokers) {
		b, err := newBroker(k, first+int32(i))
		if err != nil {
			return nil, err
		}
		k.brokers = append(k.brokers, b)
	}
	k.brokers[0].warnOfOpenController()
	s.from = nil // let the snapshot be garbage collected
	return k, nil
}

// located adds the data directory to an error that does not name it.
func (s *Settings) located(err error) error {
	if s.Dir == "" || strings.Contains(err.Error(), s.Dir) {
		return err
	}
	return fmt.Errorf("data in %s: %w", s.Dir, err)
}

// ErrStopped means that the broker is stopped, or that it stopped during the call.
var ErrStopped = errors.New("fakebroker: the broker is stopped")

// checkContext returns an error if ctx has ended.
func checkContext(ctx context.Context) error {
	if ctx.Err() != nil {
		return fmt.Errorf("fakebroker: nothing was done: %w", context.Cause(ctx))
	}
	return nil
}

// annotate prefixes an error with the kind and the id of its subject. It returns nil for nil.
func annotate(what, id string, err error) error {
	if err != nil {
		return fmt.Errorf("fakebroker: %s %s: %w", what, id, err)
	}
	return nil
}

// Close stops all brokers permanently. A cluster in memory loses its data. Close gives up when the brokers have made no
// progress for 30 s; use Shutdown for your own limit. It first ends all disk and network faults, and later ones
// have no effect. A second call does nothing.
func (k *Cluster) Close() error {
	ctx, cancel := k.whileProgressing()
	defer cancel()
	return k.Shutdown(ctx)
}

// Shutdown is Close with a limit of your own. If ctx ends first, or has ended, Shutdown returns the cause, and the brokers
// continue to close.
func (k *Cluster) Shutdown(ctx context.Context) error {
	if err := k.checkBubble(); err != nil {
		return err
	}
	k.reportIfFailed()
	k.beginClosing()
	k.disk.close()
	k.net.close()
	end := func(ctx context.Context) error {
		for _, b := range k.brokers {
			b.closed = true
		}
		defer k.discharge()
		return k.stop(ctx, k.brokers, ErrStopped)
	}
	release, err := hold(ctx, k.brokers)
	if err != nil {
		go func() { // ends when the running call and the brokers have ended
			release, _ := hold(context.Background(), k.brokers)
			defer release()
			_ = end(context.Background()) // Shutdown has returned already
		}()
		return err
	}
	defer release()
	return end(ctx)
}

// Inject adds a fault rule, such as fault.Produce().LoseResponse().Times(1). See package fault. The Injection counts the
// requests that the rule has changed, and removes the rule. With several brokers it counts the requests of clients to all of them;
// fault.Rule.Broker selects one.
func (k *Cluster) Inject(r fault.Rule) *fault.Injection {
	if id := r.OnlyAt(); id != 0 {
		k.mustHave("Inject", id)
	}
	in := k.faults.Add(r)
	k.reporter.addRule(r, in)
	return in
}

// Disconnect closes the connections of clients to the named brokers, or to all. The brokers continue to accept new ones.
func (k *Cluster) Disconnect(brokers ...int32) {
	k.mustHave("Disconnect", brokers...)
	eachServer(k, brokers, func(s *server.Broker) { s.Disconnect() })
}
