package node

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	"github.com/ottla-kafka/ottla/wire/message"
	"github.com/ottla-kafka/ottla/wire/record"
)

// An outage happens to a host, and is repaired when begin returns.
type outage struct {
	name  string
	begin func(c *hosts, h *host, r *rand.Rand)
	// brief says that writes may still wait when it is repaired: the cluster has not gone on without the host.
	brief bool
}

// long is enough for the cluster to go on without a host.
func long(r *rand.Rand) time.Duration { return time.Duration(14_000+r.IntN(4000)) * time.Millisecond }

var outages = []outage{
	{name: "cut", begin: func(c *hosts, h *host, r *rand.Rand) {
		c.net.cut(around(h))
		time.Sleep(long(r))
		c.net.cut(nil)
	}},
	{name: "new address", begin: func(c *hosts, h *host, r *rand.Rand) { // nothing ends the connections to the old one
		c.net.cut(around(h))
		c.kill(h)
		time.Sleep(long(r))
		c.net.cut(nil)
		c.start(h)
	}},
	{name: "kill", begin: func(c *hosts, h *host, r *rand.Rand) {
		c.kill(h)
		time.Sleep(long(r))
		c.start(h)
	}},
	{name: "silent connections", brief: true, begin: func(c *hosts, h *host, _ *rand.Rand) {
		c.net.blackhole(around(h))
		time.Sleep(3 * time.Second) // the time that detection needs at least
	}},
	{name: "cut between two brokers", brief: true, begin: func(c *hosts, h *host, r *rand.Rand) {
		channelOptions := slices.DeleteFunc(slices.Clone(c.all), func(o *host) bool { return o == h })
		other := channelOptions[0]
		if other == c.controller() {
			other = channelOptions[1]
		}
		c.net.cut(func(a, b string) bool { return around(h)(a, b) && around(other)(a, b) })
		time.Sleep(time.Duration(6000+r.IntN(1000)) * time.Millisecond)
		c.net.cut(nil)
	}},
}

// TestTrialsOfTheNetwork: after the repair of an outage, writes do not stop a second time.
func TestTrialsOfTheNetwork(t *testing.T) {
	eachSeed(t, 2, func(t *testing.T, r *rand.Rand) {
		c := newHosts(t, 3, r.IntN(2) == 0)
		c.found()
		for range 2 {
			c.survive(outages[r.IntN(len(outages))], c.all[r.IntN(3)], r)
		}
	})
}

// Each kind of outage is named in a warning of another node, and so is its end.
func TestEachOutageIsSurvivedAndLogged(t *testing.T) {
	for _, o := range outages {
		t.Run(o.name, func(t *testing.T) {
			eachSeed(t, 1, func(t *testing.T, r *rand.Rand) {
				c := newHosts(t, 3, false)
				c.found()
				h := c.all[r.IntN(3)]
				c.survive(o, h, r)
				var warnings, all string
				for _, other := range c.all {
					if other != h {
						warnings, all = warnings+other.log.warnings(), all+other.log.String()
					}
				}
				require.Regexp(t, fmt.Sprintf(`msg="a node is unreachable" node=%d address=%s:\d+ err=`, h.id, h.name), warnings)
				require.Contains(t, all, fmt.Sprintf(`msg="a node is reachable again" node=%d address=%s:`, h.id, h.name))
				require.NotContains(t, warnings, "does not deal with this one", "it is no matter of logins")
				if !o.brief {
					require.Contains(t, warnings, fmt.Sprintf("broker %d sent no heartbeat", h.id))
					require.Contains(t, all, fmt.Sprintf(`msg="a broker has left the in-sync replicas" node=%d `, h.id))
					require.Contains(t, all, fmt.Sprintf(`msg="a broker is in sync again" node=%d `, h.id))
				}
			})
		})
	}
}

// survive writes to all partitions through an outage, until the host leads its partition again.
func (c *hosts) survive(o outage, h *host, r *rand.Rand) {
	c.t.Logf("%s of %s; the controller is %s", o.name, h.name, c.controller().name)
	ctx, stop := context.WithCancel(context.Background())
	var writers sync.WaitGroup
	defer writers.Wait()
	defer stop()
	acknowledged := make([][]time.Time, 3)
	for p := range acknowledged {
		writers.Go(func() { // until stop
			for ctx.Err() == nil {
				if c.write(int32(p)) {
					acknowledged[p] = append(acknowledged[p], time.Now())
					time.Sleep(300 * time.Millisecond)
				}
				time.Sleep(100 * time.Millisecond)
			}
		})
	}
	time.Sleep(time.Second)
	o.begin(c, h, r)
	repaired := time.Now()
	c.awaitReady(h)
	c.await("all replicas are in sync and the preferred ones lead", func() bool {
		if !c.inSync() {
			return false
		}
		req := message.NewElectLeadersRequest()
		req.TopicPartitions = []message.ElectLeadersRequestTopicPartitions{{Topic: "orders", Partitions: []int32{0, 1, 2}}}
		_, _ = c.send(c.controller(), req, time.Second) // the metadata shows the result
		return !slices.ContainsFunc(c.orders().Partitions, func(p *image.Partition) bool { return p.Leader != p.Replicas[0] })
	})
	time.Sleep(3 * time.Second)
	end := time.Now()
	stop()
	writers.Wait()
	for p, times := range acknowledged {
		last := repaired
		for _, at := range append(times, end) {
			require.LessOrEqual(c.t, at.Sub(last), 2*time.Second, "%s of %s: writes to partition %d stop, %s after the repair", o.name, h.name, p, last.Sub(repaired))
			if at.After(last) {
				last = at
			}
		}
	}
}

// write reports whether all replicas in sync have taken a record within half a second.
func (c *hosts) write(partition int32) bool {
	orders := c.orders()
	leader := orders.Partition(partition).Leader
	if leader < 0 {
		return false
	}
	var b record.Builder
	b.Reset(nil)
	b.Append(time.Now().UnixMilli(), nil, []byte("book"), nil)
	req := message.NewProduceRequest()
	req.Acks, req.TimeoutMs = -1, 500
	req.TopicData = []message.TopicProduceData{{TopicId: orders.ID, Name: orders.Name,
		PartitionData: []message.PartitionProduceData{{Index: partition, Records: b.Seal(record.NoProducer())}}}}
	resp, err := c.send(c.all[leader-1], req, time.Second)
	return err == nil && resp.(*message.ProduceResponse).Responses[0].PartitionResponses[0].ErrorCode == 0
}
