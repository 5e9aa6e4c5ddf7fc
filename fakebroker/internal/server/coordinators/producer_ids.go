package coordinators

import (
	"context"
	"log/slog"
	"slices"
	"sync"

	"github.com/ottla-kafka/ottla/fakebroker/internal/channel"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/cluster"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// ProducerIDs hands out producer ids from a block, and requests the next block from the controller when one is used up.
// Callers queue meanwhile, without holding a handler slot. No id is ever reused: the rest of a block is dropped when
// the broker stops.
type ProducerIDs struct {
	Metadata   *cluster.Metadata
	Controller *channel.Controller
	Logger     *slog.Logger

	mu      sync.Mutex
	id, end int64                       // the next id and the end of the block; equal when it is used up
	waiting []func(int64, errcode.Code) // a block is being requested while there are any
}

// Next calls respond once, possibly before it returns. respond gets a new producer id, or COORDINATOR_LOAD_IN_PROGRESS
// if no block could be obtained.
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
	first := len(p.waiting) == 1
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

// refill serves the waiting callers from a new block. If the block is too small, it requests another.
func (p *ProducerIDs) refill(start, n int64) {
	p.mu.Lock()
	p.id, p.end = start, start+n
	served := p.waiting[:min(int64(len(p.waiting)), n)]
	p.waiting = slices.Clone(p.waiting[len(served):])
	first := p.id
	p.id += int64(len(served))
	again := len(p.waiting) > 0
	p.mu.Unlock()
	for i, respond := range served {
		respond(first+int64(i), errcode.None)
	}
	if again {
		p.requestBlock()
	}
}

// failWaiters gives the waiting callers the retriable error that Kafka returns while it has no block.
func (p *ProducerIDs) failWaiters() {
	p.mu.Lock()
	waiting := p.waiting
	p.waiting = nil
	p.mu.Unlock()
	for _, respond := range waiting {
		respond(-1, errcode.CoordinatorLoadInProgress)
	}
}

// Allocate is Next for callers that wait.
func (p *ProducerIDs) Allocate(ctx context.Context) (int64, error) { return awaitResult(ctx, p.Next) }
