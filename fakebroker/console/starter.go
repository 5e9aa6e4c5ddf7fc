package console

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/ottla-kafka/ottla/client/seam/wait"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/internal/node"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// starter lets brokers start in any order. Each starts in the background, and waits there until it reaches a majority
// of the controllers. So the buttons of the other brokers keep working meanwhile.
type starter struct {
	k     *fakebroker.Cluster
	life  context.Context
	ended func(broker int32, began time.Time, err error) // not called for a start that is cancelled

	mu     sync.Mutex
	starts map[int32]*start // those that have not ended
}

// start is a goroutine that starts one broker.
type start struct {
	cancel context.CancelFunc
	over   chan struct{} // closed when the goroutine has ended
	err    error         // set before over is closed
}

// starting returns the brokers whose start has not ended.
func (s *starter) starting() []int32 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Sorted(maps.Keys(s.starts))
}

// begin starts those of the brokers that are stopped, and returns their starts. One that is starting already goes on.
func (s *starter) begin(brokers []int32) (all []*start) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, id := range among(brokers, s.k.Stopped()) {
		if s.starts[id] == nil {
			ctx, cancel := context.WithCancel(s.life)
			s.starts[id] = &start{cancel: cancel, over: make(chan struct{})}
			go s.run(ctx, id, s.starts[id]) // ends with abort, which Console.Close calls
		}
		all = append(all, s.starts[id])
	}
	return all
}

func (s *starter) run(ctx context.Context, broker int32, st *start) {
	defer close(st.over)
	defer st.cancel()
	began := time.Now()
	for {
		st.err = s.k.Restart(node.AwaitingMajority(ctx), broker)
		// A broker gives up after initial.broker.registration.timeout.ms, and a person may take longer than that.
		if !errors.Is(st.err, errcode.RequestTimedOut) || wait.Sleep(ctx, time.Second) != nil {
			break
		}
	}
	if st.err == nil || ctx.Err() == nil {
		s.ended(broker, began, st.err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.starts, broker)
}

// abort cancels the starts of these brokers, and waits for them. One that has just succeeded leaves its broker running.
func (s *starter) abort(brokers []int32) {
	var cancelled []*start
	s.mu.Lock()
	for _, id := range brokers {
		if st := s.starts[id]; st != nil {
			st.cancel()
			cancelled = append(cancelled, st)
		}
	}
	s.mu.Unlock()
	for _, st := range cancelled {
		<-st.over
	}
}

// among returns the ids that are also in others.
func among(ids, others []int32) []int32 {
	return slices.DeleteFunc(slices.Clone(ids), func(id int32) bool { return !slices.Contains(others, id) })
}
