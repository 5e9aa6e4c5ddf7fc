package switchboard

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/client/seam/wait"
	"github.com/ottla-kafka/ottla/fakebroker/internal/node"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// start is a goroutine that starts one broker.
type start struct {
	cancel context.CancelFunc
	over   chan struct{} // closed when the goroutine has ended
	err    error         // set before over is closed
}

// Starting returns the brokers whose start has not ended.
func (b *Board) Starting() []int32 {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.Sorted(maps.Keys(b.starts))
}

// Start starts those of the brokers that are stopped, and waits for them until ctx ends. It returns the brokers that
// still start then. They go on in the background, until they reach a majority of the controllers.
func (b *Board) Start(ctx context.Context, brokers []int32) (waiting []int32, err error) {
	for _, st := range b.begin(brokers) {
		select {
		case <-st.over:
			err = cmp.Or(err, st.err)
		case <-ctx.Done():
		}
	}
	return among(brokers, b.Starting()), err
}

// begin starts those of the brokers that are stopped, and returns their starts. One that is starting already goes on.
func (b *Board) begin(brokers []int32) (all []*start) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, id := range among(brokers, b.k.Stopped()) {
		if b.starts[id] == nil {
			ctx, cancel := context.WithCancel(b.life)
			b.starts[id] = &start{cancel: cancel, over: make(chan struct{})}
			go b.run(ctx, id, b.starts[id]) // ends with abort, which Close calls
		}
		all = append(all, b.starts[id])
	}
	return all
}

func (b *Board) run(ctx context.Context, broker int32, st *start) {
	defer close(st.over)
	defer st.cancel()
	began := time.Now()
	for {
		st.err = b.k.Restart(node.AwaitingMajority(ctx), broker)
		// A broker gives up after initial.broker.registration.timeout.ms, and a person may take longer than that.
		if !errors.Is(st.err, errcode.RequestTimedOut) || wait.Sleep(ctx, time.Second) != nil {
			break
		}
	}
	if st.err == nil || ctx.Err() == nil {
		b.ended(broker, began, st.err)
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	delete(b.starts, broker)
}

// abort cancels the starts of these brokers, and waits for them. One that has just succeeded leaves its broker running.
func (b *Board) abort(brokers []int32) {
	var cancelled []*start
	b.mu.Lock()
	for _, id := range brokers {
		if st := b.starts[id]; st != nil {
			st.cancel()
			cancelled = append(cancelled, st)
		}
	}
	b.mu.Unlock()
	for _, st := range cancelled {
		<-st.over
	}
}

// among returns the ids that are also in others.
func among(ids, others []int32) []int32 {
	return slices.DeleteFunc(slices.Clone(ids), func(id int32) bool { return !slices.Contains(others, id) })
}
