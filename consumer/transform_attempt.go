package consumer

import (
	"context"
	"errors"
	"sync"

	"github.com/ottla-kafka/ottla/consumer/internal/claims"
	"github.com/ottla-kafka/ottla/consumer/internal/output"
)

// An attempt brings the output of a transform past the middleware, which knows only errors. That may call the handler
// any number of times, also side by side, and from a goroutine which outlasts it.
//
// A call changes the output of its records only when it returns. A success replaces it. A failure drops it, if it stems
// from before that call, and the call was not cancelled. So the loser of two hedged calls leaves the winner's output alone.
type attempt struct {
	mu      sync.Mutex
	results []callResult // one for each record; nil once the attempt has ended
	clock   uint64       // counts the results
	batch   batchIndex   // does not change
}

type callResult struct {
	out      *output.Output
	rejected error  // why the list of a batch's record has become no output
	at       uint64 // by attempt.clock
}

// begin returns an attempt with so many records, and the ctx in which the handler finds it.
func (t *transform) begin(ctx context.Context, records int) (context.Context, *attempt) {
	a := &attempt{results: make([]callResult, records)}
	return context.WithValue(ctx, t, a), a
}

var errForeignContext = errors.New("consumer: Transform: a middleware has called the handler with a ctx that does not " +
	"derive from its own, so the output cannot reach its record; use context.WithoutCancel to detach a call")

// attemptOf returns the attempt that a call belongs to.
func (t *transform) attemptOf(ctx context.Context) (*attempt, error) {
	a, found := ctx.Value(t).(*attempt)
	if !found {
		return nil, t.misuse(errForeignContext)
	}
	return a, nil
}

// misuse ends the transform for a mistake of the program, before the record can be committed. It is not enough to
// return the error, which a middleware or the dead-letter topic could swallow.
func (t *transform) misuse(err error) error {
	t.Fail(err)
	return err
}

// callBegins returns the argument of callEnded.
func (a *attempt) callBegins() uint64 {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.clock
}

// callEnded drops the results that a call has not replaced. records are its indexes; it ignores -1.
func (a *attempt) callEnded(ctx context.Context, began uint64, records ...int) {
	cancelled := ctx.Err() == context.Canceled
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.results == nil || cancelled {
		return
	}
	for _, i := range records {
		if i >= 0 && a.results[i].at <= began {
			claims.Discard(a.results[i].out)
			a.results[i] = callResult{}
		}
	}
}

// set replaces the result of one record.
func (a *attempt) set(i int, out *output.Output, rejected error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.results == nil {
		claims.Discard(out)
		return
	}
	claims.Discard(a.results[i].out)
	a.clock++
	a.results[i] = callResult{out, rejected, a.clock}
}

func (a *attempt) end() (results []callResult) {
	a.mu.Lock()
	defer a.mu.Unlock()
	results, a.results = a.results, nil
	return results
}
