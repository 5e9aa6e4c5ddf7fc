package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/ottla-kafka/ottla/fakebroker/internal/channel"
	"github.com/ottla-kafka/ottla/fakebroker/internal/controller/driver"
	"github.com/ottla-kafka/ottla/fakebroker/internal/loggers"
	"github.com/ottla-kafka/ottla/fakebroker/internal/raft"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server"
	"github.com/ottla-kafka/ottla/fakebroker/internal/storage"
)

// A Node is a running node. Its methods may be called from any goroutine.
type Node struct {
	o                 Options
	broker            *server.Broker   // nil if the node is only a controller
	storage           *storage.Manager // of a directory with only the metadata log; the broker has its own
	metadata          *driver.Driver
	controllerChannel atomic.Pointer[channel.Controller] // to the active controller
	replicas          *channel.Channel                   // to the other replicas of the metadata log

	joined          bool          // join was called; it cleans up after its own errors
	atControllers   channel.Login // how this node logs in at controllers
	controller      *server.ControllerServer
	founder         bool             // it founds a dynamic quorum, if the data directory is new
	backgroundStart *backgroundStart // nil if Open has finished the start

	// The rest serves log messages.
	watch           *channel.Watch                // nil without other nodes
	visible         atomic.Pointer[driver.Driver] // the metadata field, for goroutines other than the starting one
	ready, stopping atomic.Bool
	waitReason      atomic.Pointer[holdup]
	duplicate       atomic.Pointer[rejections]
	otherCluster    atomic.Pointer[string] // address of a controller that has another cluster id
	announced       raft.LeaderAndEpoch
	logLimiter      loggers.Seldom
}

// A backgroundStart is a start that continues after Open has returned.
type backgroundStart struct {
	cancel context.CancelFunc
	done   chan struct{}
	err    error // set before done is closed
}

// Open starts a node, and returns when its broker serves clients. After an error nothing is left running.
//
// A static voter without a broker does not wait for the other voters, so they can be started one after the other. If
// its data directory is empty, Metadata is nil until it knows its cluster, and later errors go to Options.Halt.
func Open(ctx context.Context, o Options) (*Node, error) {
	o.Logger = loggers.New(o.Logger)
	n := &Node{o: o}
	n.o.Join = n.join
	n.o.Duplicate = func() {
		n.refusedAsDuplicate()
		if o.Duplicate != nil {
			o.Duplicate()
		}
	}
	var find search
	err := cmp.Or(n.checkNotZooKeeper(), n.checkMetadataPath())
	switch {
	case err != nil:
	case o.Peers == nil:
		err = n.checkMayFound()
	default:
		find, err = n.prepareDiscovery()
	}
	if err != nil {
		return nil, n.abort(err)
	}
	if find == nil || has(o.Config, brokerRole) || len(o.Config.List("controller.quorum.voters")) == 0 {
		if err := n.start(ctx, find); err != nil {
			return nil, err
		}
		return n, nil
	}
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	n.backgroundStart = &backgroundStart{cancel: cancel, done: make(chan struct{})}
	go func() { // ends with the start, which Close cancels
		defer close(n.backgroundStart.done)
		n.backgroundStart.err = n.start(ctx, find)
		if n.backgroundStart.err != nil && ctx.Err() == nil {
			n.halt(n.backgroundStart.err)
		}
	}()
	return n, nil
}

// abort cleans up after a start that failed before it opened a server.
func (n *Node) abort(err error) error {
	for _, l := range n.o.Listeners {
		_ = l.Listener.Close()
	}
	return errors.Join(err, n.leave())
}

// start finds the cluster, if find is not nil, and opens the node's parts.
func (n *Node) start(ctx context.Context, find search) (err error) {
	o := &n.o
	if o.Peers != nil {
		defer n.explainWait()()
	}
	defer func() { n.ready.Store(err == nil) }()
	if find != nil {
		searching, cancel := ctx, func() {}
		if n.backgroundStart == nil {
			searching, cancel = n.withRegistrationTimeout(ctx)
		}
		o.ClusterID, err = find(searching)
		cancel()
		if err != nil {
			return n.abort(err)
		}
	}
	if has(o.Config, brokerRole) {
		n.broker, err = server.Open(ctx, o.Options)
		if err != nil {
			if !n.joined {
				err = errors.Join(err, n.leave())
			}
			return n.withRejection(err)
		}
		if o.Peers == nil && o.Tools != nil { // last, because a single node's broker does not need it
			if err := n.openControllerServer(); err != nil {
				return errors.Join(err, n.broker.Close())
			}
		}
		return nil
	}
	if !has(o.Config, controllerRole) || o.Peers == nil {
		return fmt.Errorf("process.roles=%s: a node needs the role broker, or controller and other nodes", strings.Join(o.Config.List("process.roles"), ","))
	}
	if err := n.openMetadataDir(n.metadataPath(), o.ClusterID); err != nil {
		return errors.Join(err, n.leave())
	}
	_, err = n.join(n.storage)
	return err
}

// Broker returns the node's broker, or nil if it is only a controller.
func (n *Node) Broker() *server.Broker { return n.broker }

// Metadata returns the node's copy of the cluster's metadata. See Open for when it is nil.
func (n *Node) Metadata() *driver.Driver { return n.visible.Load() }

func (n *Node) halt(err error) {
	if n.o.Halt != nil {
		n.o.Halt(err)
	}
}

// Cut closes all incoming and outgoing connections at once, without waiting. Close must still be called.
func (n *Node) Cut() {
	if n.backgroundStart != nil && !n.ready.Load() {
		n.backgroundStart.cancel()
		return
	}
	if n.broker != nil {
		n.broker.Cut()
	}
	if n.controller != nil {
		n.controller.Cut()
	}
	if n.replicas != nil {
		go n.closeChannels() // ends when all pending requests have failed
	}
}

// CloseTogether stops nodes at the same time, and returns the result of Close for each.
//
// done means that the remaining nodes are too few to elect a controller, so no node waits for a successor. lost means
// that the quorum is lost already, so the brokers skip their controlled shutdown.
func CloseTogether(nodes []*Node, done, lost bool) []error {
	errs := make([]error, len(nodes))
	each := func(f func(i int, n *Node)) {
		var all sync.WaitGroup
		for i, n := range nodes {
			all.Go(func() { f(i, n) }) // ends with f
		}
		all.Wait()
	}
	each(func(_ int, n *Node) {
		n.stopping.Store(true)
		switch {
		case n.broker == nil:
		case lost:
			n.broker.Abandon()
		case len(nodes) > 1: // while a controller still runs
			_ = n.broker.Leave() // the later Close returns the error
		}
	})
	if done {
		for _, n := range nodes {
			n.metadata.EndsWithAll()
		}
	}
	each(func(i int, n *Node) { errs[i] = n.Close() })
	return errs
}

// Close stops the node cleanly. No acknowledged record is lost, and every goroutine has ended when it returns.
func (n *Node) Close() error {
	n.stopping.Store(true)
	if l := n.backgroundStart; l != nil {
		l.cancel()
		<-l.done
		if l.err != nil {
			return nil // the failed start has cleaned up
		}
	}
	if p := n.o.Peers; p != nil && p.Processes {
		return n.shutDownProcess()
	}
	return n.close()
}

func (n *Node) close() error {
	if n.broker != nil {
		return n.broker.Close()
	}
	return n.leave()
}
