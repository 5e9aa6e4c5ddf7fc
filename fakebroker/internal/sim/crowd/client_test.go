//go:build explore

package crowd

import (
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/groupmember"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
	"github.com/ottla-kafka/ottla/wire/message"
)

func startClient(l *life) []subject {
	cl := l.newClient(someOf(client.PushMetrics(true), client.MemoryBudget(1<<20))...)
	l.atEnd(cl.Close)
	makes(l, func() client.Target {
		return oneOf(client.AnyBroker(), client.Controller(), client.Broker(1), client.LeaderOf("a", 0),
			client.Coordinator(client.GroupCoordinator, "a"))
	})
	makes(l, func() message.Request {
		return oneOf[message.Request](message.NewMetadataRequest(), message.NewListGroupsRequest())
	})
	return []subject{clientCalls.on(cl), {calls: constructors(cl)}}
}

var clientCalls = table[*client.Client]{
	plain: `AwaitTopics BrokerName Config Coordinators Diagnose Feature Health InstanceID Live Logger Metrics Ready
		RefreshMetadata
		Request Topology`,
	closers: "Close Shutdown",
	calls: map[string]func(*life, *client.Client) error{
		"RegisterMetric": func(_ *life, cl *client.Client) error {
			metric := client.PushedMetric{Name: oneOf(names...), Read: func() float64 { return 1 }}
			remove, err := cl.RegisterMetric(metric)
			if err == nil {
				remove()
			}
			return err
		},
	},
}

// constructors make users of a client beside its Close, and leave it to the client to close them.
func constructors(cl *client.Client) []call {
	return []call{
		{name: "producer.New", do: func(l *life) error {
			p, err := producer.New(cl)
			l.must(err)
			r := l.record()
			_, err = p.Send(l.ctx(), r)
			return l.result(r, err)
		}},
		{name: "consumer.New", do: func(l *life) error {
			group := oneOf(nil, consumer.Group(newID()), consumer.ShareGroup(newID()))
			c, err := consumer.New(cl, group, consumer.Topics("h"))
			l.must(err)
			_, err = c.Poll(l.ctx(), 1)
			return err
		}},
		{name: "consumer.NewTable", do: func(l *life) error {
			_, err := consumer.NewTable(l.ctx(), cl, "h", consumer.String, consumer.Bytes)
			return err
		}},
		{name: "groupmember.Join", do: func(l *life) error {
			_, err := groupmember.Join(l.ctx(), cl, groupmember.Group(newID()), groupmember.Topics("a"))
			return err
		}},
		{name: "txn.New", do: func(l *life) error {
			_, err := txn.New(l.ctx(), cl, newID())
			return err
		}},
	}
}
