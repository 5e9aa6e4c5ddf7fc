package fakebroker

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"math/big"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/config"
	"github.com/ottla-kafka/ottla/fakebroker/internal/controller/driver"
	"github.com/ottla-kafka/ottla/fakebroker/internal/hooks"
	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	"github.com/ottla-kafka/ottla/fakebroker/internal/network"
	"github.com/ottla-kafka/ottla/fakebroker/internal/node"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server"
	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
	"github.com/ottla-kafka/ottla/wire"
)

// broker is one node of a cluster, running or stopped, with its disks and listeners.
type broker struct {
	k      *Cluster
	id     int32
	place  network.Place
	layers map[string]string // server properties, except those for listeners
	fs     vfs.FS
	dirs   []string // log dirs

	skew     atomic.Int64  // clock skew, in ns
	metadata atomic.Value  // see metadataOf
	outage   chan struct{} // a lock, held by the Outage that has stopped or paused the broker

	life    chan struct{} // a lock that serializes starts and stops; it protects the fields below
	process *vfs.Process  // the broker's access to fs
	killed  *atomic.Bool  // the process was killed, so its write errors are not logged or returned
	ending  *ending       // the previous node, while it closes
	copied  bool          // the data is a copy of another cluster's and has not been opened here
	resumes bool          // the copy is of a running broker in a cluster of several
	closed  bool          // by Close: it cannot restart
	asleep  chan struct{} // closed to end a Pause; nil without one

	mu        sync.Mutex
	listeners []*bound
	tools     *bound          // the controller's listener for admin tools, or nil
	node      hidden          // a *node.Node; nil while stopped
	up        context.Context // ends with the node, its cause matches ErrStopped
	down      context.CancelCauseFunc
	ended     error // that cause, which a report from outside a synctest bubble may not read from up
}

// ending is a node that is closing.
type ending struct {
	node hidden        // a *node.Node
	over chan struct{} // closed when the node has closed
	err  error         // the error from closing
}

func newBroker(k *Cluster, id int32) (*broker, error) {
	s := k.settings
	b := &broker{k: k, id: id, place: network.Place{Mesh: k.mesh, Node: id}, life: make(chan struct{}, 1), outage: make(chan struct{}, 1),
		fs: vfs.NewMem(), dirs: s.dirs()}
	if s.PowerCuts {
		b.fs = vfs.NewCrash()
	}
	if s.Dir != "" {
		b.fs, b.dirs = vfs.OSFS{}, b.dirsIn(b.dirs)
	}
	if s.lab.Disk != nil {
		b.fs = nil
	}
	if err := b.properties(); err != nil {
		return nil, err
	}
	if s.from != nil {
		if err := b.loadCopy(s.from.brokers[len(k.brokers)]); err != nil {
			return nil, err
		}
	}
	b.listeners = plan(s, b)
	return b, nil
}

// properties completes the server properties from the settings.
func (b *broker) properties() error {
	s := b.k.settings
	b.layers = map[string]string{
		"node.id":                   strconv.Itoa(int(b.id)),
		"process.roles":             "broker,controller",
		"controller.listener.names": "CONTROLLER",
		"log.dirs":                  strings.Join(b.dirs, ","),

		// With Apache Kafka's 3 s, each test of a classic group would wait that long. Its compose examples set 0 too.
		"group.initial.rebalance.delay.ms": "0",
	}
	maps.Copy(b.layers, s.replication())
	if s.profile != nil {
		maps.Copy(b.layers, s.profile.Properties)
	}
	maps.Copy(b.layers, s.Properties)
	b.peerProperties()
	b.memberProperties()
	s.authorizerProperties(b.layers)
	if _, set := b.layers["sasl.enabled.mechanisms"]; !set && len(s.Users) > 0 {
		b.layers["sasl.enabled.mechanisms"] = "PLAIN,SCRAM-SHA-256,SCRAM-SHA-512"
	}
	_, err := config.NewLayers(b.layers)
	return err
}

// bindings are the open listeners of a broker that starts.
type bindings struct {
	listeners []server.Listener // the first one is for clients
	peers     *node.Peers       // nil for a single broker
	tools     *server.Listener  // see bindTools
}

func (o *bindings) close() {
	for i := range o.listeners {
		_ = o.listeners[i].Listener.Close()
	}
	if o.peers != nil && o.peers.Listener != nil {
		_ = o.peers.Listener.Listener.Close()
	}
	if o.tools != nil {
		_ = o.tools.Listener.Close()
	}
}

// bind opens the listeners, at the addresses that they had before.
func (b *broker) bind() (*bindings, error) {
	open := new(bindings)
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, l := range b.listeners {
		one, err := l.bind()
		if err != nil {
			open.close()
			return nil, b.named(err)
		}
		open.listeners = append(open.listeners, one)
	}
	if b.k.settings.member != nil {
		return b.bindMember(open)
	}
	open.peers = b.peers()
	var err error
	open.tools, err = b.bindTools()
	if err != nil {
		open.close()
		return nil, b.named(err)
	}
	return open, nil
}

// start starts the broker on open listeners. After an error they are closed.
func (b *broker) start(ctx context.Context, open *bindings) error {
	s := b.k.settings
	fail := func(err error) error {
		open.close()
		return b.named(err)
	}
	b.mu.Lock()
	props := listenerProperties(b.listeners)
	b.mu.Unlock()
	maps.Copy(props, b.layers)
	layers, err := config.NewLayers(props)
	if err != nil {
		return fail(err)
	}
	levels, err := s.levels()
	if err != nil {
		return fail(err)
	}
	if d := s.lab.Disk; d != nil {
		b.fs = d(b.fs)
	}
	b.charge(b.k.memory)
	process := vfs.NewProcess(b.fs)
	b.process, b.killed = process, new(atomic.Bool)
	log := slog.New(mutableHandler{s.Logger.Handler(), b.killed})
	if s.several() {
		log = log.With("broker", b.id)
	}
	ctx, giveUp := context.WithCancelCause(ctx)
	defer giveUp(nil)
	halt := func(why error) {
		b.halt(process, why)
		if open.peers != nil {
			giveUp(why) // otherwise Open would wait for metadata forever
		}
	}
	var watch hooks.Watchers
	if s.lab.Watch != nil {
		watch = s.lab.Watch.(func(int32) hooks.Watchers)(b.id)
	}
	committed := func(img *image.Image, delta *image.Delta) {
		journalMetadata(&b.k.journal, img, delta)
		keepDeletedTopicNames(b.k, delta)
		if watch.Metadata != nil {
			watch.Metadata(img)
		}
	}
	joined := func(d *driver.Driver) { setMetadata(b, d) }
	n, err := node.Open(ctx, node.Options{Levels: levels, Peers: open.peers, Tools: open.tools, Joined: joined,
		Committed: committed, QuorumObserver: watch.Quorum, FixedPlacement: s.lab.Resets,
		Options: server.Options{
			Config:          layers,
			FS:              b.k.disk.attach(b.id, process),
			Dirs:            b.dirs,
			NodeID:          b.id,
			ClusterID:       b.k.clusterID,
			Rack:            rackOf(b.layers),
			Listeners:       open.listeners,
			Users:           s.Users,
			Faults:          &b.k.faults,
			Refusals:        b.k.reporter.refusals,
			Logger:          log,
			NewUUID:         newUUID,
			Random:          random,
			Copied:          b.copied,
			Floors:          b.k.floors,
			Sequences:       &b.k.sequences,
			Halt:            halt,
			Resumes:         b.resumes,
			Duplicate:       b.endSession,
			Closing:         b.k.noteProgress,
			Skew:            func() time.Duration { return time.Duration(b.skew.Load()) },
			ReplicaObserver: watch.Replicas,
			Profile:         s.profile,
			Audit:           &server.Audit{Requested: b.k.audit.add, Lenient: s.AuditACLs},
			FailedAuthDelay: time.Duration(layers.Int("connection.failed.authentication.delay.ms")) * time.Millisecond,
		}})
	if err != nil {
		setMetadata(b, nil)
		return b.named(s.located(err))
	}
	b.copied, b.resumes = false, false
	b.k.journal.add(Event{Kind: BrokerStarted, Broker: b.id})
	b.mu.Lock()
	b.node = n
	b.up, b.down = context.WithCancelCause(context.Background())
	b.mu.Unlock()
	b.k.reporter.brokerHasStarted()
	if open.peers == nil || n.Metadata() == nil {
		return nil
	}
	b.k.changes.Notify()
	return n.Metadata().Follow(func(*image.Image, *image.Delta) { b.k.changes.Notify() })
}

// rackOf returns broker.rack, or nil.
func rackOf(layers map[string]string) *string {
	if rack := layers["broker.rack"]; rack != "" {
		return &rack
	}
	return nil
}

// named adds the broker id to an error if the cluster has several brokers.
func (b *broker) named(err error) error {
	if err == nil || !b.k.settings.several() {
		return err
	}
	return fmt.Errorf("broker %d: %w", b.id, err)
}

func newUUID() wire.UUID {
	id, err := wire.RandomUUID(rand.Reader)
	if err != nil {
		panic(err) // crypto/rand does not fail
	}
	return id
}

func random(n int64) int64 {
	v, err := rand.Int(rand.Reader, big.NewInt(n))
	if err != nil {
		panic(err) // crypto/rand does not fail
	}
	return v.Int64()
}

// serverOf returns the server of the broker, or ErrStopped.
func serverOf(b *broker) (*server.Broker, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	n := reveal[node.Node](b.node)
	if n == nil {
		return nil, b.whyStopped()
	}
	if n.Broker() == nil {
		return nil, errNoBroker
	}
	return n.Broker(), nil
}

// whyStopped returns ErrStopped, with the reason if the broker has stopped by itself. mu is held.
func (b *broker) whyStopped() error {
	return cmp.Or(b.ended, ErrStopped)
}

// atBroker runs f on the running broker. The context of f ends with ctx, or with ErrStopped when the broker stops.
func atBroker(ctx context.Context, b *broker, f serverCall) error {
	if err := b.k.checkCall(ctx); err != nil {
		return err
	}
	s, err := serverOf(b)
	if err != nil {
		return err
	}
	b.mu.Lock()
	up := b.up
	b.mu.Unlock()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer context.AfterFunc(up, func() { cancel(context.Cause(up)) })()
	err = f(ctx, s)
	if errors.Is(err, server.ErrClosed) {
		return fmt.Errorf("%w: %w", cmp.Or(context.Cause(up), ErrStopped), err) // the server closed before the context was cancelled
	}
	return err
}
