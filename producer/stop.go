package producer

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/ottla-kafka/ottla/producer/internal/machine"
)

// StopOnFailure stops the producer at the first record that fails, whatever the cause. Each partition then contains the
// records that you sent to it up to some point, with no gaps. Use it when no record may overtake a failed one, for
// example for a change feed or to copy a topic.
//
// Once the producer has stopped, later records fail with [ErrStopped], and [Producer.Flush] returns that error too. The
// liveness probe, Client.Live, fails until the producer is closed. Close the producer, and resume from your own
// checkpoint with a new one. The records since that checkpoint may then be written twice.
//
// An error that [Producer.Send] or [Producer.Submit] returns directly also stops the producer, for example if a record
// is too large or ctx is done. The records that were buffered earlier are still sent. If the ctx of a Send call is done
// while its record is in the buffer, that record is not removed, and may still be written.
//
// The only errors that do not stop the producer are [ErrBufferFull] and [ErrTopicPending] from [Producer.TrySubmit].
// After either of them, retry the same record before you submit the next one.
//
// With this option, each partition has one batch in flight instead of five, which lowers its throughput if the broker
// is far away. The limit is needed because a broker that has lost the producer's sequence numbers would accept a later
// batch after a failed one.
//
// The option cannot be combined with [AcksNone] or with transactions. With [AcksLeader], a broker crash can still lose
// acknowledged records.
func StopOnFailure() Option { return func(c *Config) { c.stopOnFailure = true } }

var errStopInTransaction = errors.New("producer.StopOnFailure does not work with transactions: leave it out, " +
	"because a record that fails already aborts its transaction")

// stopError returns the machine's Config.StopWith.
func (c *Config) stopError() error {
	if c.stopOnFailure {
		return ErrStopped
	}
	return nil
}

// stopAt makes a producer with StopOnFailure refuse further records. The error has only the text of the first failure:
// a program must not take another record for the one that was too large, or that may have been written.
func (p *Producer) stopAt(failure error) {
	if p.cfg.stopOnFailure && p.stopped.Load() == nil {
		p.stopped.CompareAndSwap(nil, new(fmt.Errorf("%w: %v", ErrStopped, failure)))
	}
}

// whyStopped returns ErrStopped with the first failure, or nil.
func (p *Producer) whyStopped() error {
	if err := p.stopped.Load(); err != nil {
		return *err
	}
	return nil
}

// refusalAfterStop returns the error for a new record of a stopped producer.
func (p *Producer) refusalAfterStop() error {
	if p.closed.Load() {
		return notWritten(ErrClosed)
	}
	return notWritten(p.whyStopped())
}

// invitesRetry reports whether an error of TrySubmit only asks the caller to try again.
func invitesRetry(err error) bool {
	return errors.Is(err, ErrBufferFull) || errors.Is(err, ErrTopicPending)
}

// stopAtFailure finds the batch that has stopped the machine. It runs before the results of that step are passed on,
// because the errors of the other batches name that one.
func (l *loop) stopAtFailure(results []machine.Verdict) {
	at := slices.IndexFunc(results, func(v machine.Verdict) bool {
		return v.Outcome != machine.Acked && !errors.Is(v.Err, ErrStopped)
	})
	if at < 0 {
		return
	}

	single, failure := l.p.buildErrors(batchOf(results[at].Batch), &results[at])
	if len(single) > 0 {
		failure = single[slices.Min(slices.Collect(maps.Keys(single)))]
	}
	l.p.stopAt(failure)

	// The client outlives the producer. It must not write a waiting request after those of the next producer.
	l.control(l.revokeAll)
}
