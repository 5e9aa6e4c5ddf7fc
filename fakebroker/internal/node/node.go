package node

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/ottla-kafka/ottla/fakebroker/internal/channel"
	"github.com/ottla-kafka/ottla/fakebroker/internal/controller/driver"
	"github.com/ottla-kafka/ottla/fakebroker/internal/loggers"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server"
	"github.com/ottla-kafka/ottla/fakebroker/internal/storage"
)

// A Node is a running node. Its methods may be called from any goroutine.
type Node struct {
	o        Options
	broker   *server.Broker   // nil for one that is only a controller
	storage  *storage.Manager // of a folder that has only the metadata; the broker has its own
	metadata *driver.Driver
	way      atomic.Pointer[channel.Controller] // to the active controller
	replicas *channel.Channel                   // to the others of the quorum

	joined        bool          // join was called, which ends what it has begun
	atControllers channel.Login // see secure
	controller    *server.ControllerServer
}

// Open starts a node. When it returns, a broker answers clients. On an error everything that was started has ended again.
func Open(ctx context.Context, o Options) (*Node, error) {
	o.Logger = loggers.New(o.Logger)
	n := &Node{o: o}
	n.o.Join = n.join
	err := n.checkFolder()
	if err == nil && o.Peers != nil {
		err = n.meet(ctx)
	}
	if err != nil {
		for i := range o.Listeners {
			_ = o.Listeners[i].Listener.Close()
		}
		return nil, errors.Join(err, n.leave())
	}
	if has(o.Config, brokerRole) {
		if n.broker, err = server.Open(ctx, n.o.Options); err != nil {
			if !n.joined {
				err = errors.Join(err, n.leave())
			}
			return nil, n.barred(err)
		}
		if o.Peers == nil && o.Tools != nil { // last, for the broker of a node alone does not need it
			if err := n.control(); err != nil {
				return nil, errors.Join(err, n.broker.Close())
			}
		}
		return n, nil
	}
	if !has(o.Config, controllerRole) || o.Peers == nil {
		return nil, fmt.Errorf("process.roles=%s: a node needs the role broker, or controller and other nodes", strings.Join(o.Config.List("process.roles"), ","))
	}
	if err := n.openFolder(n.metadataPath(), n.o.ClusterID); err != nil {
		return nil, errors.Join(err, n.leave())
	}
	if _, err := n.join(n.storage); err != nil {
		return nil, err
	}
	return n, nil
}

// Broker is the broker of the node, nil if it is only a controller.
func (n *Node) Broker() *server.Broker { return n.broker }

// Metadata is the node's copy of the cluster's metadata.
func (n *Node) Metadata() *driver.Driver { return n.metadata }

func (n *Node) halt(err error) {
	if n.o.Halt != nil {
		n.o.Halt(err)
	}
}

// Cut ends all connections at once, in both directions, and waits for nothing. Close is still to be called.
func (n *Node) Cut() {
	if n.broker != nil {
		n.broker.Cut()
	}
	if n.controller != nil {
		n.controller.Cut()
	}
	if n.replicas != nil {
		go n.closeWays() // ends when those who wait for answers have an error
	}
}

// CloseAll stops all nodes of a cluster: first the brokers leave, then everything ends.
func CloseAll(nodes []*Node) error { return errors.Join(CloseTogether(nodes, true, false)...) }

// CloseTogether stops nodes at the same time, and returns what Close says of each.
//
// done says that those which remain, if any, are too few to elect a controller: nobody is waited for who takes over. lost says that it is so
// already: nobody can be told that the brokers leave.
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
		switch {
		case n.broker == nil:
		case lost:
			n.broker.Abandon()
		case len(nodes) > 1: // while there is a controller
			_ = n.broker.Leave() // Close returns the error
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

// Close stops the node as a whole. Nothing acknowledged is lost, and every goroutine has ended.
func (n *Node) Close() error {
	if p := n.o.Peers; p != nil && p.Processes {
		return n.part()
	}
	return n.close()
}

func (n *Node) close() error {
	if n.broker != nil {
		return n.broker.Close()
	}
	return n.leave()
}
