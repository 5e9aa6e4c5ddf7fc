package replica

import (
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker/internal/replica/machine"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// controller responds to AlterPartition when the test says so.
type controller struct {
	requests []*message.AlterPartitionRequest
	done     []func(message.Response, error)
	mu       sync.Mutex
}

func (c *controller) submit(req message.Request, done func(message.Response, error)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.requests, c.done = append(c.requests, req.(*message.AlterPartitionRequest)), append(c.done, done)
}

// applied responds to the last request with success, and omits the given partitions.
func (c *controller) applied(but ...int32) {
	req, resp := c.requests[len(c.requests)-1], message.NewAlterPartitionResponse()
	for _, t := range req.Topics {
		out := message.AlterPartitionResponseTopicData{TopicId: t.TopicId}
		for _, p := range t.Partitions {
			if len(but) > 0 && but[0] == p.PartitionIndex {
				continue
			}
			d := message.AlterPartitionResponsePartitionData{PartitionIndex: p.PartitionIndex, LeaderEpoch: p.LeaderEpoch, PartitionEpoch: p.PartitionEpoch + 1}
			for _, m := range p.NewIsrWithEpochs {
				d.Isr = append(d.Isr, m.BrokerId)
			}
			out.Partitions = append(out.Partitions, d)
		}
		resp.Topics = append(resp.Topics, out)
	}
	c.done[len(c.done)-1](resp, nil)
}

// count is for when another request may come from a timer.
func (c *controller) count() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.requests)
}

func (c *controller) partitions() (list []int32) {
	for _, t := range c.requests[len(c.requests)-1].Topics {
		for _, p := range t.Partitions {
			list = append(list, p.PartitionIndex)
		}
	}
	return list
}

func TestProposedISRsShareARequestAndAreSentUntilAnswered(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var c controller
		b := newBroker(t, 1)
		all := NewAlterations(&b.p.o.Machine, c.submit)
		b.p.o.Alter = all.Propose
		var parts []*Partition
		for i := range int32(3) {
			p := NewPartition(b.p.o, machine.Key{Topic: wire.UUID{15: 7}, Index: i}, "orders", b.p.Log, 1)
			require.NoError(t, p.Become(time.Now(), machine.Registration{Leader: 1, Replicas: []int32{1, 2}, ISR: []int32{1, 2}}))
			parts = append(parts, p)
		}
		b.p = parts[0]
		_, err := b.write(b.batch())
		require.NoError(t, err)
		time.Sleep(time.Minute) // broker 2 never fetches
		for _, p := range parts {
			p.Tick(time.Now())
		}
		require.Equal(t, []int32{0}, c.partitions(), "the others wait for its answer")
		c.applied()
		require.Equal(t, []int32{1}, parts[0].Registration().ISR)
		require.Equal(t, []int32{1, 2}, c.partitions())
		require.EqualValues(t, 1, c.requests[1].BrokerEpoch)

		c.done[1](nil, errors.New("nobody there"))
		require.Equal(t, 2, c.count())
		time.Sleep(alterBackoff)
		synctest.Wait()
		require.Equal(t, []int32{1, 2}, c.partitions())
		stale := message.NewAlterPartitionResponse()
		stale.ErrorCode = int16(errcode.StaleBrokerEpoch)
		c.done[2](stale, nil)
		time.Sleep(alterBackoff)
		synctest.Wait()
		c.applied(2)
		require.Equal(t, []int32{1}, parts[1].Registration().ISR)
		time.Sleep(alterBackoff)
		synctest.Wait()
		require.Equal(t, []int32{2}, c.partitions())
		all.Close()
		c.applied()
		require.Equal(t, []int32{1, 2}, parts[2].Registration().ISR, "closed")
		require.NoError(t, b.p.Log.Close(time.Now()))
	})
}
