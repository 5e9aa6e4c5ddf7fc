package run

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/ottla-kafka/ottla/client/seam/wait"
	"github.com/ottla-kafka/ottla/txn/stream/internal/machine"
)

// ErrNotHere is stream.ErrNotHere.
var ErrNotHere = errors.New("this process has no copy of the key's state")

// maxQueries is how many queries of a Run may wait in inboxes.
const maxQueries = 1024

// queries reads rows for other goroutines. The owner of a copy in memory reads it, so that processing needs no lock.
type queries struct {
	*instance
	slots chan struct{} // one for each query in an inbox
	ended chan struct{} // no inbox is drained any more
}

// serve lets Get find the state of a Run, until stop.
func (ss *Statuses) serve(i *instance) (stop func()) {
	q := &queries{instance: i, slots: make(chan struct{}, maxQueries), ended: make(chan struct{})}
	ss.mu.Lock()
	defer ss.mu.Unlock()
	ss.queries = append(ss.queries, q)
	return func() {
		close(q.ended)
		ss.mu.Lock()
		defer ss.mu.Unlock()
		ss.queries = slices.DeleteFunc(slices.Clone(ss.queries), func(other *queries) bool { return other == q })
	}
}

// Get returns the committed value of a row, or nil. stored is the key in the format of the store.
func (ss *Statuses) Get(ctx context.Context, store *machine.Store, key any, stored []byte) ([]byte, error) {
	ss.mu.Lock()
	runs := ss.queries
	ss.mu.Unlock()
	if len(runs) == 0 {
		return nil, fmt.Errorf("%w: Run is not running, or is starting", ErrNotHere)
	}

	tasks := runs[0].layout.Holders(store, key, stored)
	replies := make([]reply, len(tasks))
	find := func(i int) {
		for _, q := range runs {
			if !replies[i].here && replies[i].err == nil {
				replies[i] = q.get(ctx, store, tasks[i], stored)
			}
		}
	}

	find(0)
	if replies[0].value == nil && replies[0].err == nil {
		var others sync.WaitGroup // side by side, because a busy worker looks at its inbox once in a transaction
		for i := 1; i < len(tasks); i++ {
			others.Go(func() { find(i) }) // ends with ctx at the latest
		}
		others.Wait()
	}

	var missing []int32
	for i, r := range replies {
		if r.value != nil || r.err != nil {
			return r.value, r.err
		}
		if !r.here {
			missing = append(missing, tasks[i])
		}
	}

	if len(missing) > 0 {
		slices.Sort(missing)
		return nil, fmt.Errorf("%w: the tasks %v run elsewhere, or are being restored. With Warm, each process has "+
			"all tasks", ErrNotHere, missing)
	}
	return nil, nil
}

// reply is the row of one task.
type reply struct {
	here  bool // this process has a complete copy of the task
	value []byte
	err   error
}

func (q *queries) get(ctx context.Context, store *machine.Store, number int32, key []byte) (r reply) {
	read := func(state *machine.State) reply {
		if q.Disk == nil {
			return reply{here: true, value: state.Committed(store, key)}
		}
		value, err := machine.CommittedOn(q.Disk, store, number, key)
		return reply{true, value, err}
	}

	switch t := q.statuses.running(q.instance, number); {
	case t == nil:
	case q.Disk != nil:
		r = read(nil)
		if q.statuses.running(q.instance, number) != t { // the restorer may have cleared the copy meanwhile
			r = reply{}
		}
	default:
		r = q.call(ctx, t.inbox, func() reply {
			if q.statuses.running(q.instance, number) != t {
				return reply{}
			}
			return read(t.state)
		})
	}

	if r.here || r.err != nil || !q.Warm {
		return r
	}
	return q.call(ctx, &q.restorer.inbox, func() reply {
		if state := q.restorer.complete(number); state != nil {
			return read(state)
		}
		return reply{}
	})
}

// call lets the owner of an inbox call f.
func (q *queries) call(ctx context.Context, inbox *wait.Inbox, f func() reply) reply {
	replied := make(chan reply, 1)
	for slots := q.slots; ; slots = nil {
		select {
		case slots <- struct{}{}:
			inbox.Post(func() {
				<-q.slots
				replied <- f()
			})
		case r := <-replied:
			return r
		case <-q.ended:
			return reply{}
		case <-ctx.Done():
			return reply{err: context.Cause(ctx)}
		}
	}
}

// running returns the task of a Run with a number, if it is restored and a worker has it.
func (ss *Statuses) running(i *instance, number int32) *task {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	for t, e := range ss.tasks {
		if e.instance == i && e.Task == number && e.running && !t.lost() {
			return t
		}
	}
	return nil
}

// complete returns the standby copy of a task, if it has reached the ends of its changelogs once.
func (r *restorer) complete(task int32) *machine.State {
	state := r.copies[task].state
	lags := func(t *machine.Table) bool {
		read := r.reading[t.TopicPartition]
		return read == nil || !read.caughtUp
	}
	if state != nil && slices.ContainsFunc(state.Tables, lags) {
		r.observe() // a fetch without records ends no Poll
	}
	if state == nil || slices.ContainsFunc(state.Tables, lags) {
		return nil
	}
	return state
}
