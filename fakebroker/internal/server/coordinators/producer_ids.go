package coordinators

import (
	"context"
	"log/slog"
	"slices"
	"sync"

	"github.com/ottla-kafka/ottla/fakebroker/internal/channel"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/async"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/cluster"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// ProducerIDs hands out the ids of the current block and asks the controller for the next one when it is used up.
// Requests that come meanwhile wait in line without holding a handler slot. No id is ever given twice, whatever restarts:
// what is left of a block when the broker stops is lost.
type ProducerIDs struct {
	Metadata   *cluster.Metadata
	Controller *channel.Controller
	Logger     *slog.Logger

	mu         sync.Mutex
	id, end    int64 // the next id and the end of the block; equal when it is used up
	requesting bool
	waiting    []func(int64, errcode.Code)
}

// next calls respond once with a new producer id, or with the code that Apache Kafka has while there is no block. It may
// call it at once.
func (p *ProducerIDs) Next(respond func(int64, errcode.Code)) {
	p.mu.Lock()
	if len(p.waiting) == 0 && p.id < p.end {
		id := p.id
		p.id++
		p.mu.Unlock()
		respond(id, errcode.None)
		return
	}
	p.waiting = append(p.waiting, respond)
	first := !p.requesting
	p.requesting = true
	p.mu.Unlock()
	if first {
		p.requestBlock()
	}
}

func (p *ProducerIDs) requestBlock() {
	req := message.NewAllocateProducerIdsRequest()
	req.BrokerId, req.BrokerEpoch = p.Metadata.NodeID, p.Metadata.BrokerEpoch()
	p.Controller.Submit(req, func(resp message.Response, err error) {
		block, ok := resp.(*message.AllocateProducerIdsResponse)
		if err != nil || !ok || block.ErrorCode != 0 {
			p.Logger.Warn("no block of producer ids from the controller", "err", err)
			p.failWaiters()
			return
		}
		p.refill(block.ProducerIdStart, int64(block.ProducerIdLen))
	})
}

// refill serves who waited from a new block; if it was too small, another is asked for.
func (p *ProducerIDs) refill(start, n int64) {
	p.mu.Lock()
	p.id, p.end = start, start+n
	served := p.waiting[:min(int64(len(p.waiting)), n)]
	p.waiting = slices.Clone(p.waiting[len(served):])
	first := p.id
	p.id += int64(len(served))
	p.requesting = len(p.waiting) > 0
	again := p.requesting
	p.mu.Unlock()
	for i, respond := range served {
		respond(first+int64(i), errcode.None)
	}
	if again {
		p.requestBlock()
	}
}

// refuse tells who waited to try again, as Apache Kafka does while it has no block.
func (p *ProducerIDs) failWaiters() {
	p.mu.Lock()
	waiting := p.waiting
	p.waiting, p.requesting = nil, false
	p.mu.Unlock()
	for _, respond := range waiting {
		respond(-1, errcode.CoordinatorLoadInProgress)
	}
}

// Allocate is Next for callers that wait.
func (p *ProducerIDs) Allocate(ctx context.Context) (int64, error) {
	type allocation struct {
		id   int64
		code errcode.Code
	}
	a, err := async.Wait(ctx, func(done func(allocation)) {
		p.Next(func(id int64, code errcode.Code) { done(allocation{id, code}) })
	})
	if err != nil {
		return 0, err
	}
	return a.id, a.code.Err()
}
