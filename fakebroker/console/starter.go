package console

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ottla-kafka/ottla/client/seam/wait"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/internal/node"
)

// starter lets brokers start in any order, as processes do. Cluster.Restart needs a majority of the controllers in one
// call, and blocks while the network keeps a broker from them. So the starter collects the brokers that are wanted,
// and starts them together in the background.
type starter struct {
	k     *fakebroker.Cluster
	life  context.Context
	ended func(brokers []int32, began time.Time, err error) // not called for an attempt that is replaced

	turn    chan struct{} // a lock, held while the attempt is replaced
	attempt atomic.Pointer[attempt]
}

// attempt is a goroutine that starts some brokers. It ends when they run, at an error, or when it is cancelled.
type attempt struct {
	brokers []int32
	cancel  context.CancelFunc
	short   chan struct{} // closed when too few controllers would run; the attempt goes on
	over    chan struct{} // closed when the goroutine has ended
	err     error         // set before over is closed
}

// quorumPoll is how often an attempt checks whether something else, such as a test, has started enough controllers.
const quorumPoll = 500 * time.Millisecond

// starting returns the brokers of an attempt that has not ended. Some of them may run already.
func (s *starter) starting() []int32 {
	a := s.attempt.Load()
	if a == nil {
		return nil
	}
	select {
	case <-a.over:
		return nil
	default:
		return a.brokers
	}
}

// change adds brokers to those that start, and removes others. It returns the new attempt, or nil if there is none.
func (s *starter) change(ctx context.Context, add, remove []int32) (*attempt, error) {
	select {
	case s.turn <- struct{}{}:
		defer func() { <-s.turn }()
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
	wanted := s.starting()
	if len(add) == 0 && len(among(wanted, remove)) == 0 {
		return nil, nil
	}
	s.stop()
	wanted = among(s.k.Stopped(), slices.Concat(wanted, add))
	wanted = slices.DeleteFunc(wanted, func(id int32) bool { return slices.Contains(remove, id) })
	if len(wanted) == 0 {
		return nil, nil
	}
	running, cancel := context.WithCancel(s.life)
	a := &attempt{brokers: wanted, cancel: cancel, short: make(chan struct{}), over: make(chan struct{})}
	s.attempt.Store(a)
	go func() { // ends with stop, which Console.Close calls
		defer close(a.over)
		defer cancel()
		s.run(running, a)
	}()
	return a, nil
}

func (s *starter) run(ctx context.Context, a *attempt) {
	reportShort := sync.OnceFunc(func() { close(a.short) })
	for {
		began, brokers := time.Now(), among(s.k.Stopped(), a.brokers)
		if len(brokers) == 0 { // Restart would take that for all brokers
			return
		}
		err := s.k.Restart(ctx, brokers...)
		switch {
		case err != nil && ctx.Err() != nil:
			return
		case !errors.Is(err, node.ErrTooFewControllers):
			a.err = err
			s.ended(brokers, began, err)
			return
		}
		reportShort()
		if wait.Sleep(ctx, quorumPoll) != nil {
			return
		}
	}
}

// stop cancels the attempt and waits for it. Unless it has just succeeded, its brokers are stopped then.
func (s *starter) stop() {
	if a := s.attempt.Load(); a != nil {
		a.cancel()
		<-a.over
	}
}

// among returns the ids that are also in others.
func among(ids, others []int32) []int32 {
	return slices.DeleteFunc(slices.Clone(ids), func(id int32) bool { return !slices.Contains(others, id) })
}
