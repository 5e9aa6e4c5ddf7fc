package replica

import (
	"slices"
	"sync"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/replica/machine"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// Submit sends a request to the active controller, and calls done once with the response or an error.
// channel.Controller implements it.
type Submit func(req message.Request, done func(message.Response, error))

// alterBackoff is how long to wait before a failed AlterPartition is sent again.
const alterBackoff = 50 * time.Millisecond

// Alterations sends proposed ISR changes to the controller, like Kafka's AlterPartitionManager. One request is in
// flight at a time, and it carries all queued proposals. Each is retried until it gets a result. Use Propose as
// Options.Alter. Alterations has no goroutine of its own.
type Alterations struct {
	machine *machine.Options
	submit  Submit

	mu      sync.Mutex
	waiting []proposal // at most two per partition: one in flight, and a newer one
	sent    int        // number of entries at the front of waiting that are in flight
	paused  *time.Timer
	closed  bool
}

type proposal struct {
	p *Partition
	a *machine.Alteration
}

// NewAlterations returns the Alterations of a broker. Close stops it.
func NewAlterations(o *machine.Options, submit Submit) *Alterations {
	return &Alterations{machine: o, submit: submit}
}

// Propose queues a partition's newest proposal. It replaces an older one that is not sent yet.
func (l *Alterations) Propose(p *Partition, a *machine.Alteration) {
	l.mu.Lock()
	unsent := slices.DeleteFunc(slices.Clone(l.waiting[l.sent:]), func(o proposal) bool { return o.p == p })
	l.waiting = append(append(l.waiting[:l.sent:l.sent], unsent...), proposal{p, a})
	l.sendAndUnlock()
}

// Close stops sending. Responses that arrive later are ignored.
func (l *Alterations) Close() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.closed = true
	l.waiting = nil
	l.sent = 0
	if l.paused != nil {
		l.paused.Stop()
	}
}

// sendAndUnlock sends the queued proposals unless a request is in flight or a backoff is running. It unlocks mu.
func (l *Alterations) sendAndUnlock() {
	busy := l.sent > 0 || l.paused != nil
	if l.closed || busy || len(l.waiting) == 0 {
		l.mu.Unlock()
		return
	}
	l.sent = len(l.waiting)
	req := l.request(l.waiting)
	l.mu.Unlock()
	l.submit(req, l.handleResponse)
}

func (l *Alterations) request(list []proposal) *message.AlterPartitionRequest {
	req := message.NewAlterPartitionRequest()
	req.BrokerId, req.BrokerEpoch = l.machine.ID, l.machine.BrokerEpoch()
	for _, x := range list {
		i := slices.IndexFunc(req.Topics, func(t message.AlterPartitionRequestTopicData) bool { return t.TopicId == x.p.Key.Topic })
		if i < 0 {
			i = len(req.Topics)
			req.Topics = append(req.Topics, message.AlterPartitionRequestTopicData{TopicId: x.p.Key.Topic})
		}
		d := message.AlterPartitionRequestPartitionData{PartitionIndex: x.p.Key.Index, LeaderEpoch: x.a.LeaderEpoch, PartitionEpoch: x.a.PartitionEpoch}
		for _, m := range x.a.ISR {
			d.NewIsrWithEpochs = append(d.NewIsrWithEpochs, message.BrokerState{BrokerId: m.ID, BrokerEpoch: m.BrokerEpoch})
		}
		req.Topics[i].Partitions = append(req.Topics[i].Partitions, d)
	}
	return req
}

// handleResponse passes each result to its partition, and retries the proposals without one.
func (l *Alterations) handleResponse(resp message.Response, err error) {
	response, ok := resp.(*message.AlterPartitionResponse)
	refused := err != nil || !ok || errcode.Code(response.ErrorCode) != errcode.None
	l.mu.Lock()
	if l.closed {
		l.mu.Unlock()
		return
	}
	list := l.waiting[:l.sent:l.sent]
	l.waiting, l.sent = slices.Clone(l.waiting[l.sent:]), 0
	if refused {
		l.retry(list)
		l.mu.Unlock()
		return
	}
	var left []proposal
	pause := false
	results := make([]machine.AlterResult, len(list))
	for i, x := range list {
		d := find(response, x.p.Key)
		if d == nil {
			left, pause = append(left, x), true
			results[i].LeaderEpoch = -1
			continue
		}
		pause = pause || d.ErrorCode != 0 // the partition may propose the same again
		results[i] = machine.AlterResult{Code: errcode.Code(d.ErrorCode), LeaderEpoch: d.LeaderEpoch, PartitionEpoch: d.PartitionEpoch, ISR: d.Isr}
	}
	if pause {
		l.retry(left)
	}
	l.sendAndUnlock()
	now := time.Now()
	for i, x := range list {
		if results[i].LeaderEpoch >= 0 {
			x.p.Altered(now, x.a.ID, results[i])
		}
	}
}

// retry requeues proposals and sends them after a backoff. It drops those whose partition has a newer proposal.
func (l *Alterations) retry(list []proposal) {
	newer := l.waiting
	list = slices.DeleteFunc(slices.Clone(list), func(x proposal) bool {
		return slices.ContainsFunc(newer, func(n proposal) bool { return n.p == x.p })
	})
	l.waiting = append(list, newer...)
	l.paused = time.AfterFunc(alterBackoff, func() {
		l.mu.Lock()
		l.paused = nil
		l.sendAndUnlock()
	})
}

func find(resp *message.AlterPartitionResponse, k machine.Key) *message.AlterPartitionResponsePartitionData {
	for i := range resp.Topics {
		if resp.Topics[i].TopicId != k.Topic {
			continue
		}
		for j := range resp.Topics[i].Partitions {
			if d := &resp.Topics[i].Partitions[j]; d.PartitionIndex == k.Index {
				return d
			}
		}
	}
	return nil
}
