package retrier

import (
	"errors"
	"log/slog"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/machine"
	"github.com/ottla-kafka/ottla/consumer/internal/progress"
	"github.com/ottla-kafka/ottla/consumer/internal/retry"
)

// Retrier applies one policy for one call of Run, one pipe, or one task. Set its fields before the first use. Then it
// is safe for concurrent use.
type Retrier struct {
	Policy retry.Policy
	// Log gets the error about a series of records that were given up.
	Log *slog.Logger
	// LeavesOut reports whether the form reads a topic of its own letters by accident. Its records are skipped.
	LeavesOut func(topic string) bool
	// ReportOutage gets the age of an outage at its start and once a minute, with the error. At its end the error is nil.
	ReportOutage func(tp client.TopicPartition, age time.Duration, err error)

	failing  atomic.Bool   // state.Failing, so that a success needs no lock
	watching atomic.Bool   // state.Watching
	mark     atomic.Uint64 // state.Mark
	missing  atomic.Pointer[string]
	last     atomic.Pointer[failure]
	gate     Gate
	delays   delays
	sorted   sync.Once // the warning of Realign

	mu    sync.Mutex
	state retry.State
}

// Decide is retry.State.Decide.
func (r *Retrier) Decide(whole retry.Failure, each []retry.Failure, call retry.Call) (all []retry.Decision) {
	r.step(func(now time.Time) { all = r.state.Decide(now, &r.Policy, whole, each, call) })
	for _, d := range all {
		r.noteFailure(d)
	}
	return all
}

// failure is an error of the handler. Its record needs no call until the end of its backoff.
type failure struct {
	until time.Time
	err   error
}

func (r *Retrier) noteFailure(d retry.Decision) {
	if d.Err == nil || d.AwaitsOutage() {
		return
	}
	f := &failure{until: time.Now(), err: d.Err}
	if d.Action == retry.RetryAt {
		f.until = f.until.Add(d.Wait)
	}
	if last := r.last.Load(); last != nil && last.until.After(f.until) {
		f.until = last.until
	}
	r.last.Store(f)
}

// DecideOne decides for the result of a call with one record, which had failed that often before. err may be nil.
func (r *Retrier) DecideOne(err error, attempts int) (d retry.Decision) {
	if err == nil {
		r.Succeeded()
		return d
	}
	return r.DecideFor(err, retry.Record{Attempts: attempts})
}

// DecideFor is retry.State.DecideOne.
func (r *Retrier) DecideFor(err error, rec retry.Record) (d retry.Decision) {
	f := retry.Classify(err)
	r.step(func(now time.Time) { d = r.state.DecideOne(now, &r.Policy, f, rec) })
	r.noteFailure(d)
	return d
}

// Mark is retry.State.Mark.
func (r *Retrier) Mark() uint64 { return r.mark.Load() }

// Watching is retry.State.Watching.
func (r *Retrier) Watching() bool { return r.watching.Load() }

// Handled is retry.State.Handled. It takes no lock unless some record has failed.
func (r *Retrier) Handled(mark uint64, topic string, partition int32, key []byte, offset int64) {
	if r.failing.Load() || r.watching.Load() {
		r.step(func(now time.Time) { r.state.Handled(now, mark, retry.SubjectOf(topic, partition, key, offset)) })
	}
}

// Suspicion returns retry.State.Holding and Due.
func (r *Retrier) Suspicion() (holding, due bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.state.Holding(), r.state.Due(time.Now())
}

// Succeeded records that the handler has finished a record.
func (r *Retrier) Succeeded() {
	if r.failing.Load() {
		r.step(func(time.Time) { r.state.Succeeded() })
	}
}

// step changes the state, and logs if an alarm is due.
func (r *Retrier) step(change func(now time.Time)) {
	now := time.Now()
	r.mu.Lock()
	if r.state.Rand == (machine.Rand{}) {
		r.state.Rand = machine.NewRand(rand.Uint64())
	}
	change(now)
	r.failing.Store(r.state.Failing())
	r.watching.Store(r.state.Watching())
	r.mark.Store(r.state.Mark())
	alarm := r.state.Alarm(now)
	r.mu.Unlock()
	if alarm != "" {
		r.Log.Error("kafka: no record succeeds; if another system is down, return consumer.Unavailable", "text", alarm)
	}
}

// SetMissing records why no dead letter can be written, or with "" that one can.
func (r *Retrier) SetMissing(problem string) { r.missing.Store(&problem) }

// Obstacles returns the problems for Health. No record waits because of them.
func (r *Retrier) Obstacles() (list []progress.Obstacle) {
	add := func(problem string, s progress.Severity) {
		if problem != "" {
			list = append(list, progress.Problem(s, errors.New(problem)))
		}
	}
	if missing := r.missing.Load(); missing != nil {
		add(*missing, progress.Unready)
	}

	r.mu.Lock()
	defer r.mu.Unlock()
	add(r.state.Problem(time.Now()), progress.Alarm)
	return list
}

// Realign is retry.Realign. It warns once if that costs further calls.
func (r *Retrier) Realign(each []retry.Failure, given, left func(i int) any) []retry.Failure {
	each = retry.Realign(each, given, left)
	if slices.ContainsFunc(each, func(f retry.Failure) bool { return f.Unsure }) {
		r.sorted.Do(func() {
			r.Log.Warn("kafka: the handler has reordered its batch, so an index of BatchErrors may mean several records; " +
				"they come again alone; to avoid that, sort a copy and use the indexes of the original")
		})
	}
	return each
}
