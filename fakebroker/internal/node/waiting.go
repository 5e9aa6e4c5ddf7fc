package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/channel"
	"github.com/ottla-kafka/ottla/fakebroker/internal/errno"
	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	"github.com/ottla-kafka/ottla/fakebroker/internal/raft"
	"github.com/ottla-kafka/ottla/fakebroker/internal/wait"
)

// A holdup is the reason why a starting node is not ready.
type holdup struct {
	text  string
	fault bool // it will not end by itself, nor when the other nodes start
}

const (
	// A start logs why it waits after firstReportAfter, whenever the reason changes, and every repeatAfter.
	firstReportAfter, repeatAfter = 3 * time.Second, 10 * time.Second

	emptyVoter = "its data directory is empty, so it needs an active controller, or all voters at once. " +
		"If this is not the first start, check the mount and --data. To found a cluster without all voters, start one node with --new-cluster"
)

// waitFor records what the current step of the start is waiting for.
func (n *Node) waitFor(w holdup) { n.waitReason.Store(&w) }

// explainWait logs why the start takes long, until stop is called.
func (n *Node) explainWait() (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() { // ends when stop is called
		defer close(done)
		var last holdup
		var at time.Time
		for pause := firstReportAfter; wait.Sleep(ctx, pause) == nil; pause = time.Second {
			w := n.reason()
			if w == last && time.Since(at) < repeatAfter {
				continue
			}
			level := n.noticeLevel()
			last, at = w, time.Now()
			if w.fault {
				level = slog.LevelWarn
			}
			n.o.Logger.Log(ctx, level, "this node waits for the cluster", "reason", w.text)
		}
	}()
	return func() {
		cancel()
		<-done
	}
}

// reason returns what is delaying the start now.
func (n *Node) reason() holdup {
	var step holdup
	if w := n.waitReason.Load(); w != nil {
		step = *w
	}
	d := n.visible.Load()
	var stored raft.Voters
	if d != nil {
		step = holdup{text: "there is no active controller: most of the voters have to run"}
		q := d.Quorum()
		if q.CatchingUp() {
			step.text = emptyVoter
		}
		if q.KRaftVersion() > 0 {
			stored = q.Voters()
		}
		if r := n.duplicate.Load(); r != nil && time.Since(r.last) < time.Second {
			return n.duplicateReason(d.Image().Broker(n.o.NodeID), r.first)
		}
		if addr := n.otherCluster.Load(); addr != nil && q.Leader().LeaderID < 0 {
			return holdup{fmt.Sprintf("the controller at %s belongs to another cluster than %s, which has the id %s",
				*addr, n.metadataPath(), n.o.ClusterID), true}
		}
		if leader := q.Leader().LeaderID; leader >= 0 {
			step = holdup{text: fmt.Sprintf("it copies the metadata from the active controller %d, opens its logs and registers", leader)}
			if !slices.ContainsFunc(n.watch.Troubles(), func(t channel.Trouble) bool { return t.Node.ID == leader }) && n.replicas.Rejection() == nil {
				return step
			}
			step.text = fmt.Sprintf("it does not reach node %d, the last active controller that it knows", leader)
		}
	}
	if err := n.replicas.Rejection(); err != nil {
		return holdup{err.Error(), true}
	}
	parts := []string{step.text}
	for _, t := range n.watch.Troubles() {
		w := n.troubleReason(t, stored)
		parts, step.fault = append(parts, w.text), step.fault || w.fault
	}
	step.text = strings.Join(slices.DeleteFunc(parts, func(s string) bool { return s == "" }), "; ")
	step.text = cmp.Or(step.text, "it listens for an existing cluster, and opens its data directory")
	return step
}

// troubleReason explains a failure to reach a controller. stored are the voters in the metadata log, if it has any.
func (n *Node) troubleReason(t channel.Trouble, stored raft.Voters) holdup {
	at := func(e raft.Endpoint) bool { return address(e) == t.Node.Addr }
	named, _ := bootstrap(n.o.Config)
	static, _ := voters(n.o.Config)
	for _, v := range static {
		named = append(named, v.Endpoints...)
	}
	var name *net.DNSError
	switch {
	// The configs lack this stored address and name an unknown one instead: the voter has moved, and the log does not
	// know.
	case slices.ContainsFunc(stored, func(v raft.Voter) bool { return slices.ContainsFunc(v.Endpoints, at) }) && !slices.ContainsFunc(named, at) &&
		slices.ContainsFunc(named, func(e raft.Endpoint) bool { return !isVoterAt(stored, e) && !n.listensAt(e) }):
		return holdup{fmt.Sprintf("the metadata log has %s, which is unreachable and not in --voters or --join: voters use the stored addresses, "+
			"so make the old one work until there is an active controller", t.Node), true}
	case errors.As(t.Err, &name):
		return holdup{fmt.Sprintf("the host name of %s cannot be resolved (%s): check its spelling in --voters or --join", t.Node, name.Err), true}
	case errno.Is(t.Err, syscall.ECONNREFUSED):
		return holdup{text: fmt.Sprintf("%s does not run yet (connection refused)", t.Node)}
	case channel.Silent(t.Err):
		return holdup{fmt.Sprintf("%s does not respond: its machine is off, or a firewall drops the packets", t.Node), true}
	}
	return holdup{t.Err.Error(), true}
}

func isVoterAt(all raft.Voters, e raft.Endpoint) bool {
	return slices.ContainsFunc(all, func(v raft.Voter) bool { return len(v.Endpoints) > 0 && address(v.Endpoints[0]) == address(e) })
}

// rejections are the first and the last time that the controller rejected this broker's id as a duplicate.
type rejections struct{ first, last time.Time }

func (n *Node) refusedAsDuplicate() {
	r := rejections{time.Now(), time.Now()}
	if old := n.duplicate.Load(); old != nil {
		r.first = old.first
	}
	n.duplicate.Store(&r)
}

// duplicateReason explains a duplicate registration. If it outlasts the session timeout, another running broker has
// this id. Otherwise it is probably this node's previous process.
func (n *Node) duplicateReason(other *image.Broker, since time.Time) holdup {
	session := n.millis("broker.session.timeout.ms")
	where, mine := "", true
	if other != nil && len(other.Endpoints) > 0 && len(n.o.Listeners) > 0 {
		e := other.Endpoints[0]
		where = " at " + address(raft.Endpoint{Host: e.Host, Port: e.Port})
		mine = e.Host == n.o.Listeners[0].Host && int32(e.Port) == n.o.Listeners[0].Port
	}
	switch {
	case time.Since(since) > session+n.millis("controller.quorum.fetch.timeout.ms"):
		return holdup{fmt.Sprintf("a running broker%s has the node id %d, too: give each node its own --node-id", where, n.o.NodeID), true}
	case !mine:
		return holdup{text: fmt.Sprintf("the node id %d is registered%s: "+
			"if that broker has ended, its session ends within %s (broker.session.timeout.ms)", n.o.NodeID, where, session)}
	}
	return holdup{text: fmt.Sprintf("its last process did not stop cleanly, and that one's session ends within %s (broker.session.timeout.ms)", session)}
}
