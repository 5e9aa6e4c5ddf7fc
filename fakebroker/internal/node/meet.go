package node

import (
	"context"
	"crypto/sha256"
	"fmt"
	"net"
	"strconv"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/channel"
	"github.com/ottla-kafka/ottla/fakebroker/internal/raft"
	"github.com/ottla-kafka/ottla/fakebroker/internal/storage"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// lookAgain is how often a node looks for controllers that do not run.
const lookAgain = 100 * time.Millisecond

// meet prepares the ways to the other nodes, and finds the id of their cluster.
func (n *Node) meet(ctx context.Context) error {
	if err := Check(n.o.Config); err != nil {
		return err
	}
	atBrokers, err := n.secure()
	if err != nil {
		return err
	}
	n.replicas, n.o.Brokers = channel.New(n.others(n.atControllers)), channel.New(n.others(atBrokers))
	n.o.Leaders = channel.New(n.others(atBrokers))
	if n.o.ClusterID == "" {
		n.o.ClusterID, err = n.clusterID(ctx)
	}
	return err
}

// clusterID finds the id for a node that was given none. Apache Kafka needs a step of its own for that, kafka-storage format.
//
//	an old folder        has it
//	static voters        make it from controller.quorum.voters, which is the same at all of them
//	the first voter      of a dynamic quorum draws one: the result is empty
//	all other nodes      ask a controller
func (n *Node) clusterID(ctx context.Context) (string, error) {
	for _, dir := range append([]string{n.metadataPath()}, n.o.Dirs...) {
		if p, err := storage.ReadMetaProperties(n.o.FS, dir); err == nil { // opening the folder reports other errors
			return p.ClusterID, nil
		}
	}
	static, _ := voters(n.o.Config) // Check has read both
	seeds, _ := bootstrap(n.o.Config)
	sum := sha256.New()
	for _, v := range static {
		seeds = append(seeds, v.Endpoints...)
		fmt.Fprintf(sum, "%d@%s,", v.ID, address(v.Endpoints[0]))
	}
	switch {
	case n.founds():
		return "", nil
	case len(static) > 0 && has(n.o.Config, controllerRole):
		id := wire.UUID(sum.Sum(nil))
		id[0] &= 0x7f // the text does not begin with a minus
		return id.String(), nil
	}
	return n.askForClusterID(ctx, seeds)
}

// askForClusterID asks the controllers in turn, until one answers.
func (n *Node) askForClusterID(ctx context.Context, seeds []raft.Endpoint) (string, error) {
	const key = "initial.broker.registration.timeout.ms"
	ctx, cancel := context.WithTimeoutCause(ctx, n.millis(key), fmt.Errorf("no answer within %s (%s)", n.millis(key), key))
	defer cancel()
	for i := 0; ; i = (i + 1) % len(seeds) {
		req := message.NewDescribeClusterRequest()
		req.EndpointType = 2 // controllers
		var id string
		answered := make(chan error, 1)
		to := channel.Node{ID: int32(-2 - i), Addr: address(seeds[i])}
		n.replicas.Send(to, req, n.millis("controller.quorum.request.timeout.ms"), func(resp message.Response, err error) {
			if r, ok := resp.(*message.DescribeClusterResponse); ok && err == nil {
				id, err = r.ClusterId, errcode.Code(r.ErrorCode).Err()
			}
			answered <- err
		})
		err := <-answered
		if err == nil {
			return id, nil
		}
		select {
		case <-time.After(lookAgain):
		case <-ctx.Done():
			return "", fmt.Errorf("ask the controllers for the cluster id: %w; the last attempt, at %s: %w", context.Cause(ctx), to.Addr, err)
		}
	}
}

func (n *Node) millis(key string) time.Duration {
	return time.Duration(n.o.Config.Int(key)) * time.Millisecond
}

func address(e raft.Endpoint) string { return net.JoinHostPort(e.Host, strconv.Itoa(int(e.Port))) }
