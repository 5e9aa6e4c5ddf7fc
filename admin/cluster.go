package admin

import (
	"context"
	"net"
	"strconv"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/wire/message"
)

// Cluster is the result of DescribeCluster.
type Cluster struct {
	ID         string
	Controller int32    // a broker id, -1 if unknown; with KRaft any broker that forwards to the controller
	Brokers    []Broker // sorted by id
}

// Broker is one broker of a cluster.
type Broker struct {
	ID     int32
	Host   string
	Port   int32
	Rack   string // empty if it has none
	Fenced bool   // registered, but not serving clients; known from brokers 4.0 on
}

func brokerOf(n client.Node) Broker {
	return Broker{ID: n.ID, Host: n.Host, Port: n.Port, Rack: n.Rack}
}

// Addr returns host:port.
func (b Broker) Addr() string { return net.JoinHostPort(b.Host, strconv.Itoa(int(b.Port))) }

// DescribeCluster returns the id and the brokers of the cluster, including fenced brokers.
func (a *Admin) DescribeCluster(ctx context.Context) (Cluster, error) {
	req := message.NewDescribeClusterRequest()
	resp, err := request[*message.DescribeClusterResponse](ctx, a, client.AnyBroker(), adapt(req, adaptDescribeCluster))
	if unsupported(err) {
		return a.clusterFromMetadata(ctx)
	}
	if err != nil {
		if resp != nil {
			err = topError(err, "describe", "the cluster", resp.ErrorCode, resp.ErrorMessage)
		}
		return Cluster{}, err
	}
	c := Cluster{ID: resp.ClusterId, Controller: resp.ControllerId}
	for _, b := range resp.Brokers {
		c.Brokers = append(c.Brokers, Broker{b.BrokerId, b.Host, b.Port, text(b.Rack), b.IsFenced})
	}
	c.sort()
	return c, nil
}

// UnregisterBroker removes a broker that has stopped for good. Until then it is listed as fenced, and new topics may get replicas there.
// Reassign its replicas first. It needs brokers from 3.3 on, with KRaft.
func (a *Admin) UnregisterBroker(ctx context.Context, id int32) error {
	resp, err := request[*message.UnregisterBrokerResponse](ctx, a, client.AnyBroker(), &message.UnregisterBrokerRequest{BrokerId: id})
	if resp != nil {
		err = topError(err, "unregister broker", strconv.Itoa(int(id)), resp.ErrorCode, resp.ErrorMessage)
	}
	return err
}

func (a *Admin) clusterFromMetadata(ctx context.Context) (Cluster, error) {
	resp, err := a.metadataResponse(ctx, onlyBrokers)
	if err != nil {
		return Cluster{}, err
	}
	c := Cluster{ID: text(resp.ClusterId), Controller: resp.ControllerId}
	for _, b := range resp.Brokers {
		c.Brokers = append(c.Brokers, Broker{ID: b.NodeId, Host: b.Host, Port: b.Port, Rack: text(b.Rack)})
	}
	c.sort()
	return c, nil
}

func (c *Cluster) sort() {
	sortBy(c.Brokers, func(b Broker) int32 { return b.ID })
}
