package consumer

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/consumer/internal/letter"
	"github.com/ottla-kafka/ottla/consumer/internal/retry"
	"github.com/ottla-kafka/ottla/producer"
)

// RetryTopic adds one more attempt, after a delay of seconds to days. A record that has used up its Attempts is written to the
// topic, and its partition goes on. After the delay the handler gets it again, with its original topic, partition, offset and
// timestamp. Use the option once for each attempt:
//
//	err := c.Run(ctx, handle,
//		consumer.RetryTopic("billing-retry-1m", time.Minute),
//		consumer.RetryTopic("billing-retry-1h", time.Hour),
//		consumer.DeadLetter("billing-dead"))
//
// A retried record loses its place: later records with the same key overtake it.
//
// Each delay needs a topic of its own, with a longer retention than the delay. Create the topics first. Run reads them in a second
// group, named like the consumer's with "-retry" at the end. It pauses their partitions until a record is due, so a wait needs no
// goroutine and delays no rebalance. With UntilEnd, Run processes the retries that are due and leaves the others for a later call.
//
// RetryTopic makes 1 the default of Attempts.
func RetryTopic(topic string, delay time.Duration) RunOption {
	return func(o *RunOptions) {
		if !o.attemptsSet && o.Attempts == DefaultRunOptions().Attempts {
			o.Attempts = 1
		}
		o.retryTopics = new(append(slices.Clip(o.retries()), retry.Topic{Name: topic, Delay: delay}))
	}
}

func (o *RunOptions) retries() []retry.Topic {
	if o.retryTopics == nil {
		return nil
	}
	return *o.retryTopics
}

// stageOf returns the index of the first RetryTopic with that name, or -1.
func (o *RunOptions) stageOf(topic string) int {
	return slices.IndexFunc(o.retries(), func(t retry.Topic) bool { return t.Name == topic })
}

// retryLetter builds the record for a retry topic, with its due time and stage in headers.
func (e *engine) retryLetter(j *job, topic string, stage int, due time.Time) producer.Record {
	return letter.Retry(e.deadLetter(j, topic), stage, due)
}

// wakeTime returns when a record of a retry topic is scheduled.
func (e *engine) wakeTime(r *Record, now time.Time) time.Time {
	f := letter.FailureOf(r.Headers)
	if f.IsForeign(e.owner.cfg.Group.ID) {
		return now
	}
	return f.Wake(now, r.Timestamp, e.run.retries()[e.run.stageOf(r.Topic)].Delay)
}

// unwrap replaces a job's record from a retry topic by the original record, and restores its attempts and stage.
func (e *engine) unwrap(j *job) {
	f, at := letter.FailureOf(j.rec.Headers), e.run.stageOf(j.rec.Topic)
	j.due = f.Due(j.rec.Timestamp, e.run.retries()[at].Delay)
	j.foreign = f.IsForeign(e.owner.cfg.Group.ID)
	j.attempts, j.err = f.Attempts(), f.Err()
	j.stage = cmp.Or(f.Stage(), at+1)
	if j.foreign && f.IsSentBack() {
		j.sentBackBy = f.Group()
	}
	j.rec, _ = original(j.rec)
	j.raw = j.rec.raw != nil
}

// divertRetries handles records of a retry topic that the handler must not get. It skips those of another group, and
// writes those that are not due yet to a retry topic again. If it finds any, it returns true, and the call's other
// records are rescheduled at once. Those pass the interceptors here. No lock is held.
func (e *engine) divertRetries(ctx context.Context, call []job, o *outcome) (some bool) {
	var leaving []*job
	var letters []producer.Record
	for i := range call {
		j := &call[i]
		switch left := time.Until(j.due); {
		case j.sentBackBy != "" && e.run.DeadLetter != "": // Redrive has committed it, so this is its only copy
			leaving = append(leaving, j)
			letters = append(letters, letter.Dead(forLetter(&j.rec), e.run.DeadLetter, j.sentBackBy, j.attempts, j.err))
			e.warnOnce("Redrive has sent dead letters of another group to a retry topic; "+
				"they go back to the dead-letter topic", j.cl.Topic)
		case j.foreign:
			j.done, some = true, true
			e.warnOnce("a retry topic has records of another group, which are skipped; "+
				"give each group its own retry topics", j.cl.Topic)
		case left > 0:
			leaving = append(leaving, j)
			letters = append(letters, e.retryLetter(j, retry.TopicFor(e.run.retries(), left).Name, j.stage, j.due))
		case j.raw:
			j.rec, j.raw = e.owner.intercept(j.rec), false
		}
	}
	e.writeLetters(ctx, leaving, letters, o)
	return some || len(leaving) > 0
}
