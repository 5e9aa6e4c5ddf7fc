package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/channel"
	"github.com/ottla-kafka/ottla/fakebroker/internal/loggers"
	"github.com/ottla-kafka/ottla/fakebroker/internal/raft"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server"
	"github.com/ottla-kafka/ottla/fakebroker/internal/storage"
	"github.com/ottla-kafka/ottla/fakebroker/internal/wait"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// Kafka assigns a directory to a cluster in a separate step, kafka-storage format. Here an empty directory may mean a
// first start, a new disk or a missing mount, and only the other nodes know which:
//
//	a static voter            takes the cluster id of any other voter; the first voter generates one if none has any
//	the first dynamic voter   knows no other node; it founds a cluster unless one contacts it in time
//	any other node            gets the cluster id from a controller
//
// Each new cluster gets its own id, so the nodes of an earlier one do not follow it. An operator who sets the cluster
// id is responsible for that. Package raft keeps empty voters from electing each other.

// pollInterval is how often a node probes controllers that may not be running.
const pollInterval = 100 * time.Millisecond

// A search finds the cluster that a node belongs to. It returns an empty id if the node is to found a new cluster.
type search func(context.Context) (clusterID string, err error)

// prepareDiscovery opens the channels to the other nodes, and returns the search for the cluster id. That is nil if no
// search is needed.
func (n *Node) prepareDiscovery() (search, error) {
	o := &n.o
	if err := Check(o.Config); err != nil {
		return nil, err
	}
	atBrokers, err := n.secure()
	if err != nil {
		return nil, err
	}
	n.watch = channel.NewWatch(loggers.Named(o.Logger, loggers.Channel), n.noticeLevel(), n.millis("broker.session.timeout.ms"))
	n.replicas, o.Brokers = channel.New(n.controllerChannelOptions()), channel.New(n.channelOptions(atBrokers))
	toLeaders := n.channelOptions(atBrokers)
	toLeaders.ReuseFrames = true // a fetcher has appended the records when its callback returns
	o.Leaders = channel.New(toLeaders)

	static, _ := voters(o.Config) // Check has validated both lists
	seeds, _ := bootstrap(o.Config)
	n.warnOfEven(len(static))
	n.warnOfLoopback(static, seeds)
	known := cmp.Or(o.ClusterID, n.storedClusterID())
	votes := len(static) > 0 && has(o.Config, controllerRole) && o.Peers.Listener != nil
	n.founder = n.firstOfDynamic()
	switch {
	case o.Peers.NewCluster && !votes && !n.founder:
		return nil, errors.New("--new-cluster is for a node in --voters, or for one with --controller and without --join")
	case o.Peers.NewCluster:
		o.ClusterID = known
		return nil, nil
	case n.founder && (o.Peers.NewAddress || n.hasMetadata()), votes && len(static) == 1:
		o.ClusterID = known
		return nil, n.checkMayFound()
	case votes && n.partitionsWithoutMetadata() != "": // it searches even with an id, or such voters would elect each other
	case !n.founder && known != "":
		o.ClusterID = known
		return nil, nil
	case !n.founder && !votes:
		var all []channel.Node
		for i, e := range seeds {
			all = append(all, channel.Node{ID: int32(-2 - i), Addr: address(e)})
		}
		return func(ctx context.Context) (string, error) {
			return n.fetchClusterID(ctx, append(all, nodesOf(static, -1)...), nil, false)
		}, nil
	}
	l, err := n.openDiscoveryServer(known)
	if err != nil {
		return nil, err
	}
	return func(ctx context.Context) (string, error) {
		defer l.close()
		if n.founder {
			return n.listenForCluster(ctx, l)
		}
		return n.fetchClusterID(ctx, nodesOf(static, o.NodeID), l, static[0].ID == o.NodeID)
	}, nil
}

// storedClusterID returns the cluster id in the data directories, or "" if all are new.
func (n *Node) storedClusterID() string {
	for _, dir := range append([]string{n.metadataPath()}, n.o.Dirs...) {
		if p, err := storage.ReadMetaProperties(n.o.FS, dir); err == nil { // opening the directory reports other errors
			return p.ClusterID
		}
	}
	return ""
}

func nodesOf(all raft.Voters, but int32) (nodes []channel.Node) {
	for _, v := range all {
		if v.ID != but {
			nodes = append(nodes, channel.Node{ID: v.ID, Addr: address(v.Endpoints[0])})
		}
	}
	return nodes
}

// withRegistrationTimeout limits a search to initial.broker.registration.timeout.ms.
func (n *Node) withRegistrationTimeout(ctx context.Context) (context.Context, context.CancelFunc) {
	const key = "initial.broker.registration.timeout.ms"
	return context.WithTimeoutCause(ctx, n.millis(key), fmt.Errorf("no response within %s (%s): most of the controllers have to run, and all of them "+
		"for a new cluster", n.millis(key), key))
}

// errNoCluster stands for the response of a node that has no cluster id yet.
var errNoCluster = errors.New("it belongs to no cluster yet")

// fetchClusterID polls the controllers until one has a cluster id. l is nil unless this node is a voter. With mayFound
// it returns "" once all have responded that they have none.
func (n *Node) fetchClusterID(ctx context.Context, all []channel.Node, l *discoveryServer, mayFound bool) (string, error) {
	var called <-chan struct{}
	if l != nil {
		called = l.called
	}
	polls := wait.Backoff{First: pollInterval / 16, Most: pollInterval}
	for round := 1; ; round++ {
		id, errs := n.describeAll(all)
		var reader *caller
		if l != nil {
			if id != "" && l.hasPartitions { // an empty voter may have the id too, so only a leader or a candidate counts
				id, errs = "", []error{errors.New("no voter with metadata has called this one")}
			}
			if c := cmp.Or(l.leader.Load(), l.voter.Load()); c != nil { // without a leader, a voter cannot describe its cluster
				id = cmp.Or(id, c.cluster)
			}
			reader = l.reader.Load()
		}
		if id != "" {
			return id, nil
		}
		missing := slices.IndexFunc(errs, func(err error) bool { return !errors.Is(err, errNoCluster) })
		switch {
		case missing < 0 && reader != nil:
			n.waitFor(holdup{lostMetadata(reader), true})
		case missing < 0 && l != nil && l.hasPartitions:
			return "", n.checkMayFound()
		case l != nil && l.hasPartitions:
			n.waitFor(holdup{fmt.Sprintf("no voter has sent it the metadata yet, and %v", n.checkMayFound()), true})
		case missing < 0 && mayFound:
			return "", nil
		case l != nil:
			n.waitFor(holdup{text: emptyVoter})
		default:
			n.waitFor(holdup{text: "its data directory is empty, and no controller has sent it the cluster id yet"})
		}
		select {
		case <-time.After(polls.After(round)):
		case <-called:
		case <-ctx.Done():
			last := max(missing, 0)
			if l != nil { // hide the network error's type: the real cause is too few voters
				errs[last] = errors.New(errs[last].Error())
			}
			return "", fmt.Errorf("ask the controllers for the cluster id: %w; the last attempt, at %s: %w", context.Cause(ctx), all[last].Addr, errs[last])
		}
	}
}

// describeAll sends DescribeCluster to all nodes at once. It returns the first cluster id, or else the error of each
// node.
func (n *Node) describeAll(all []channel.Node) (string, []error) {
	type reply struct {
		from int
		id   string
		err  error
	}
	replies := make(chan reply, len(all))
	for i, to := range all {
		req := message.NewDescribeClusterRequest()
		req.EndpointType = 2 // the endpoint type of controllers
		n.replicas.Send(to, req, n.millis("controller.quorum.request.timeout.ms"), func(resp message.Response, err error) {
			a := reply{from: i, err: err}
			if r, ok := resp.(*message.DescribeClusterResponse); ok && err == nil {
				a.id, a.err = r.ClusterId, errcode.Code(r.ErrorCode).Err()
				if r.ErrorMessage != nil && *r.ErrorMessage == server.NoCluster {
					a.err = errNoCluster
				}
			}
			replies <- a
		})
	}
	errs := make([]error, len(all))
	for range all {
		a := <-replies
		errs[a.from] = a.err
		if a.err == nil {
			return a.id, nil
		}
	}
	return "", errs
}

// listenForCluster lets the first voter of a dynamic quorum found a cluster, unless there is a sign of an existing one.
// An active controller contacts its voters twice within the fetch timeout. If one does, this node follows it as an
// observer.
func (n *Node) listenForCluster(ctx context.Context, l *discoveryServer) (string, error) {
	quiet := time.After(n.millis("controller.quorum.fetch.timeout.ms"))
	for over := false; ; {
		if c := l.leader.Load(); c != nil {
			n.founder = false
			n.o.Logger.Warn("the data directory is empty, and a running cluster has this node as a voter: it copies from the others, and founds no new cluster",
				"dir", n.metadataPath(), "cluster", c.cluster, "controller", c.id,
				"hint", "if a mount is missing, stop the node and correct that; "+
					"after a new disk, 'ottla quorum remove-voter' and 'add-voter' give it its vote back")
			return c.cluster, nil
		}
		why := ""
		if c := cmp.Or(l.voter.Load(), l.reader.Load()); c != nil {
			why = lostMetadata(c)
		} else if problem := n.partitionsWithoutMetadata(); problem != "" {
			why = problem + ": " + restoreOrJoin
		}
		if why == "" && over {
			n.o.Logger.Warn("no cluster has called this controller, so it founds one. If it belongs to a cluster already, "+
				"stop it: it needs its old directory, or a new one and --join with the other controllers. For a first start, "+
				"--new-cluster avoids this warning", "dir", n.metadataPath())
			return l.wanted, nil
		} else if why != "" {
			n.waitFor(holdup{why, true})
		}
		select {
		case <-quiet:
			over = true
		case <-l.called:
		case <-ctx.Done():
			return "", fmt.Errorf("%s: %w", cmp.Or(why, "listen for an existing cluster"), context.Cause(ctx))
		}
	}
}

const restoreOrJoin = "check the mount and --data. After a new disk, name a running controller with --join. " +
	"--new-cluster founds a cluster without the old topics"

func lostMetadata(c *caller) string {
	return fmt.Sprintf("its data directory is empty, and node %d of the cluster %s expects metadata here: %s", c.id, c.cluster, restoreOrJoin)
}

// dirWithPartitions returns a log dir that has the log of a topic, or "".
func (n *Node) dirWithPartitions() string {
	for _, dir := range n.o.Dirs {
		if storage.HasPartitions(n.o.FS, dir) {
			return dir
		}
	}
	return ""
}

func (n *Node) millis(key string) time.Duration {
	return n.o.Config.Millis(key)
}

func address(e raft.Endpoint) string { return net.JoinHostPort(e.Host, strconv.Itoa(int(e.Port))) }
