package seam

import (
	"context"
	"log/slog"
	"time"

	"github.com/ottla-kafka/ottla/client/machine"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/consumer/internal/hooks"
	"github.com/ottla-kafka/ottla/consumer/internal/retrier"
	"github.com/ottla-kafka/ottla/consumer/internal/retry"
)

// Retrier decides what follows the error of a handler, by the same rules as consumer.Run. Call ForPipe or ForTask
// first. Then it is safe for concurrent use.
type Retrier struct{ r retrier.Retrier }

// onRequest returns the policy of the forms that retry a plain error only on request.
func onRequest() retry.Policy {
	return retry.Policy{Attempts: 1, LaterAttempts: retry.DefaultAttempts,
		Backoff: machine.Backoff{First: retry.DefaultBackoff, Most: retry.DefaultBackoffMax}}
}

// ForPipe applies the options of a pipe, in which zero means unset. Until detach is called, r checks the dead-letter
// topic, and reports problems in the Health of c.
func (r *Retrier) ForPipe(c *consumer.Consumer, deadLetter string, attempts, outageAfter int) (detach func()) {
	p := onRequest()
	p.DeadLetter, p.Halve = deadLetter != "", deadLetter != ""
	p.OutageAfter = outageAfter
	if attempts > 0 {
		p.Attempts, p.LaterAttempts = attempts, 0
	} else if p.DeadLetter {
		p.Attempts = p.LaterAttempts
	}
	r.r.Policy = p
	return hooks.Of.Attach(c, &r.r, deadLetter)
}

// ForTask applies the rules of a stream task, which stops at a plain error. Only DecideOne and Problems may follow.
func (r *Retrier) ForTask(log *slog.Logger, deadLetter bool) {
	p := onRequest()
	p.DeadLetter, p.StopAtPlain = deadLetter, true
	r.r.Policy, r.r.Log = p, log
}

// DecideOne decides for the result of a call with one record, which had failed that often before. err may be nil.
func (r *Retrier) DecideOne(err error, attempts int) retry.Decision {
	return r.r.DecideOne(err, attempts)
}

// Decide decides for each record of a call that has failed, and for the call as a whole. See Classify.
// If the handler has chosen the wait, Health takes it that no partition is read meanwhile.
func (r *Retrier) Decide(whole Failure, each []Failure, call retry.Call) ([]retry.Decision, retry.Summary) {
	decisions := r.r.Decide(whole, each, call)
	summary := retry.Summarize(decisions)
	if summary.Asked && summary.Down == nil {
		r.r.DelayAll(summary.Wait)
	}
	return decisions, summary
}

// Realign corrects each if the handler has reordered its batch. given and left return comparable values that identify
// the record at an index, before and after the call.
func (r *Retrier) Realign(each []Failure, given, left func(i int) any) []Failure {
	return r.r.Realign(each, given, left)
}

// Handled records that a call has succeeded. No other call may have failed while it ran.
func (r *Retrier) Handled(rs []consumer.Record) {
	mark := r.r.Mark()
	for i := range rs {
		r.r.Handled(mark, rs[i].Topic, rs[i].Partition, rs[i].Key, rs[i].Offset)
	}
}

// Persist calls the handler of a record of tp again, for as long as the policy says so. err is the result of the first
// attempt. The last decision asks for another attempt only if ctx has ended.
func (r *Retrier) Persist(ctx context.Context, err error, call func(attempt int) error,
	tp consumer.TopicPartition) retry.Decision {
	return r.r.Persist(ctx, err, call, tp)
}

// LeavesOut reports whether the pipe reads its dead-letter topic by accident. Such records are skipped.
func (r *Retrier) LeavesOut(topic string) bool { return r.r.LeavesOut(topic) }

// ReportOutage reports that another system has been down for age, or with a nil error that it is back.
func (r *Retrier) ReportOutage(tp consumer.TopicPartition, age time.Duration, err error) {
	r.r.ReportOutage(tp, age, err)
}

// Suspects reports whether so many records have failed in a row that it counts as an outage.
func (r *Retrier) Suspects() bool {
	holding, _ := r.r.Suspicion()
	return holding
}

// Problems returns the sentences for Health.
func (r *Retrier) Problems() (list []string) {
	for _, o := range r.r.Obstacles() {
		list = append(list, o.Err.Error())
	}
	return list
}
