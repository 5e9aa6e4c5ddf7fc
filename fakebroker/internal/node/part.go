package node

import (
	"context"
	"errors"
	"syscall"
	"time"
)

// part takes a node among other processes out of the cluster. When all of them are stopped, the last ones find no controller that lets
// them go. They do not wait for one.
func (n *Node) part() {
	if n.broker != nil {
		left := make(chan struct{})
		go func() { // ends with the answer of the controller, or with the way to it
			defer close(left)
			_ = n.broker.Leave() // Close returns the error
		}()
		n.awaitLeave(left)
	}
	if n.metadata.Quorum().Leader().LeaderID == n.o.NodeID && !n.majorityRuns() {
		n.metadata.EndsWithAll()
	}
}

func (n *Node) awaitLeave(left <-chan struct{}) {
	for {
		select {
		case <-left:
			return
		case <-time.After(lookAgain):
			if !n.majorityRuns() {
				_ = n.way.Load().Close()
			}
		}
	}
}

// majorityRuns reports whether most of the voters may still run. Only a port that refuses connections counts as stopped.
func (n *Node) majorityRuns() bool {
	all := n.metadata.Quorum().Voters()
	running := len(all)
	for _, v := range all {
		if v.ID == n.o.NodeID || len(v.Endpoints) == 0 {
			continue
		}
		ctx, cancel := context.WithTimeout(context.Background(), lookAgain)
		conn, err := n.o.Peers.Dial(ctx, "tcp", address(v.Endpoints[0]))
		cancel()
		if err == nil {
			_ = conn.Close()
		} else if errors.Is(err, syscall.ECONNREFUSED) {
			running--
		}
	}
	return running > len(all)/2
}
