package node

import (
	"context"
	"slices"
	"syscall"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/errno"
	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	"github.com/ottla-kafka/ottla/fakebroker/internal/wait"
)

// shutDownProcess stops a node whose peers are separate processes. When a whole cluster is stopped, the last nodes have
// no controller for their controlled shutdown, and no successor. They do not wait for either.
func (n *Node) shutDownProcess() (err error) {
	if n.broker != nil {
		n.whileQuorate(true, func() { _ = n.broker.Leave() }, func() { _ = n.controllerChannel.Load().Close() }) // close returns the error
	}
	n.linger()
	n.whileQuorate(false, func() { err = n.close() }, n.metadata.Quorum().GiveUp)
	return err
}

// linger keeps a voter running for up to two seconds while other brokers are in controlled shutdown. If they could not
// finish it, their next start would wait for their old sessions to expire.
func (n *Node) linger() {
	leaving := func(b *image.Broker) bool { return b.InControlledShutdown && !b.Fenced }
	for i := 0; i < 20 && has(n.o.Config, controllerRole) && n.majorityRuns(true); i++ {
		time.Sleep(pollInterval)
		if !slices.ContainsFunc(n.metadata.Image().Brokers(), leaving) {
			return
		}
	}
}

// whileQuorate runs work, and calls giveUp if a majority of the voters no longer runs. stays says whether this node
// counts as running.
func (n *Node) whileQuorate(stays bool, work, giveUp func()) {
	done := make(chan struct{})
	go func() { // ends with work, which giveUp cuts short
		defer close(done)
		work()
	}()
	for wait.Pause(done, pollInterval) {
		if !n.majorityRuns(stays) {
			giveUp()
		}
	}
}

// majorityRuns reports whether a majority of the voters may still be running. Only a refused connection counts as
// stopped.
func (n *Node) majorityRuns(stays bool) bool {
	all := n.metadata.Quorum().Voters()
	running := len(all)
	for _, v := range all {
		if v.ID == n.o.NodeID && !stays {
			running--
		}
		if v.ID == n.o.NodeID || len(v.Endpoints) == 0 {
			continue
		}
		ctx, cancel := context.WithTimeout(context.Background(), pollInterval)
		conn, err := n.o.Peers.Dial(ctx, "tcp", address(v.Endpoints[0]))
		cancel()
		if err == nil {
			_ = conn.Close()
		} else if errno.Is(err, syscall.ECONNREFUSED) {
			running--
		}
	}
	return running > len(all)/2
}
