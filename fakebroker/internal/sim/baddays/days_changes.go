//go:build explore

package baddays

import (
	"context"
	"crypto/tls"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/fakebroker/internal/days"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// ofChanges are days on which the cluster changes. Only Ottla's programs live through them.
var ofChanges = []day{
	{Day: days.Day{Name: "new_ca", Trouble: newAuthority, Touches: days.All, Errors: []string{"certificate"}}},
	{Day: days.Day{Name: "restored_cluster", Cluster: []fakebroker.Option{fakebroker.Brokers(3)}, Trouble: restore,
		Touches: days.All, Errors: []string{"restore", "LEADER"}}},
}

// withAuthorities gives the cluster TLS. During the trouble its certificate is from an authority that only the day's own
// clients trust.
func (c *Cell) withAuthorities(s *days.Service) {
	old, next := fakebroker.NewAuthority(), fakebroker.NewAuthority()
	usual, early := old.Server(), next.Server()
	var started atomic.Pointer[days.Run]
	c.day.Prepare = func(r *days.Run) { started.Store(r) }
	s.Cluster = append(s.Cluster, fakebroker.TLS(&tls.Config{GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) {
		if r := started.Load(); r != nil && r.Troubled() {
			return early, nil
		}
		return usual, nil
	}}))

	both := old.Trust()
	both.RootCAs = both.RootCAs.Clone()
	both.RootCAs.AppendCertsFromPEM(next.PEM())
	s.Operator = []client.Option{client.TLS(both)}
	c.tls = old.Trust()
}

// newAuthority ends before the two minutes after which a program is meant to end, and be restarted.
func newAuthority(r *days.Run) {
	r.Cluster.Disconnect()
	time.Sleep(100 * time.Second)
}

// restore shows the service other leaders in higher epochs for half a minute. After that the true metadata is to it like
// that of a cluster that was restored from a backup, except that no record is missing.
func restore(r *days.Run) {
	req := message.NewMetadataRequest()
	req.Topics = nil // all
	resp, err := r.Client().Request(context.Background(), client.AnyBroker(), req)
	if err != nil {
		panic(err) // nothing is wrong with the cluster yet
	}
	ahead := resp.(*message.MetadataResponse)
	for _, topic := range ahead.Topics {
		for i := range topic.Partitions {
			p := &topic.Partitions[i]
			if slices.Contains(r.Service.Topics, *topic.Name) {
				p.LeaderId, p.LeaderEpoch = p.LeaderId%3+1, p.LeaderEpoch+7
			}
		}
	}

	future := r.Cluster.Inject(fault.Metadata().When(days.OfService).Respond(func(fault.Point) message.Response {
		return new(*ahead)
	}))
	refresh := r.Cluster.Inject(fault.On(wire.KeyProduce, wire.KeyFetch).When(days.OfService).Topic(r.Service.Topics...).
		Error(errcode.NotLeaderOrFollower))
	time.Sleep(30 * time.Second)
	refresh.Remove()
	future.Remove()
	time.Sleep(30 * time.Second)
}
