package consumer

import (
	"fmt"
	"time"

	clientmachine "github.com/ottla-kafka/ottla/client/machine"
	"github.com/ottla-kafka/ottla/consumer/internal/retry"
	"github.com/ottla-kafka/ottla/producer"
)

// RunOptions holds the settings of Run and RunBatches. A RunOption changes them.
type RunOptions struct {
	// Concurrency is how many records are processed at the same time, over all partitions (16). With RunBatches it
	// counts batches (1).
	Concurrency int
	// Buffer is how far Run may get ahead of the oldest unfinished record of a partition (1000 records). Then it
	// fetches no more of it. RunBatches raises it to what its batches need.
	Buffer int
	// Attempts is how often a record is tried before it goes to a retry topic or the dead-letter topic, the first time
	// included (10; with RetryTopic 1).
	Attempts int
	// RetryBackoff is the wait before the first retry (100 ms). It doubles with each attempt, up to RetryBackoffMax (10
	// s). Jitter shortens each wait by up to a fifth. Meanwhile records with other keys continue, up to Buffer records.
	RetryBackoff, RetryBackoffMax time.Duration
	// DeadLetter is the dead-letter topic (DLQ) for records that could not be processed. Without one, Run ends at such
	// a record.
	DeadLetter string
	// Producer writes to the dead-letter topic and to retry topics. If it is nil, Run makes one on the consumer's
	// client, which takes records of any size.
	Producer *producer.Producer

	// BatchRecords and BatchBytes limit a batch of RunBatches (500 records, 4 MiB of keys and values).
	BatchRecords, BatchBytes int
	// BatchWait is how long a record waits for its batch to fill (1 s).
	BatchWait time.Duration

	retryTopics *[]retry.Topic // a pointer keeps RunOptions comparable
	attemptsSet bool           // the option Attempts was used
	limit       retry.Limit
	aside       int           // see SetAside
	grace       time.Duration // see GracePeriod
	graceful    bool          // that option was used
}

// RunOption changes RunOptions.
type RunOption func(*RunOptions)

// DefaultRunOptions returns the defaults.
func DefaultRunOptions() RunOptions {
	return RunOptions{Concurrency: 16, Buffer: 1000, Attempts: retry.DefaultAttempts,
		RetryBackoff: retry.DefaultBackoff, RetryBackoffMax: retry.DefaultBackoffMax,
		BatchRecords: 500, BatchBytes: 4 << 20, BatchWait: time.Second}
}

// Concurrency sets how many records Run processes at the same time (16), or how many batches RunBatches does (1).
// For a handler that returns [Busy], it is only a ceiling.
func Concurrency(n int) RunOption { return func(o *RunOptions) { o.Concurrency = n } }

// Buffer sets how far Run may get ahead of the oldest unfinished record of a partition (1000 records). The finished
// records after that one count too. When the buffer is full, Run stops fetching that partition (backpressure).
func Buffer(records int) RunOption { return func(o *RunOptions) { o.Buffer = records } }

// Attempts sets how often Run tries a record, the first time included (10; with RetryTopic 1). Each RetryTopic adds one
// attempt.
func Attempts(n int) RunOption { return func(o *RunOptions) { o.Attempts, o.attemptsSet = n, true } }

// RetryBackoff sets how long Run waits before it tries a record again. The wait doubles with each attempt, up to
// RetryBackoffMax, and jitter shortens it by up to a fifth. The partition is not committed meanwhile, and stands still
// after Buffer records. For waits of minutes or more, use RetryTopic or SetAside.
func RetryBackoff(d time.Duration) RunOption {
	return func(o *RunOptions) { o.RetryBackoff, o.RetryBackoffMax = d, max(d, o.RetryBackoffMax) }
}

// RetryBackoffMax limits the wait between two attempts.
func RetryBackoffMax(d time.Duration) RunOption {
	return func(o *RunOptions) { o.RetryBackoffMax = d }
}

// DeadLetter sets the dead-letter topic (DLQ) for records that could not be processed. Headers say where each came from
// and why it failed. Without a dead-letter topic, Run ends at such a record.
func DeadLetter(topic string) RunOption { return func(o *RunOptions) { o.DeadLetter = topic } }

// DeadLettersPerMinute keeps an outage that the handler does not recognize from emptying the topic into the dead-letter
// topic: at most n records in any minute go there, or are given up by a share group. A further record is tried again
// with its backoff. Errors marked with Permanent do not count, and 0 is no limit.
//
// Such a record holds up its key, and after Buffer more records its whole partition. So more than n bad records a
// minute delay the good ones. RetryTopic and SetAside let the good ones go on.
func DeadLettersPerMinute(n int) RunOption {
	return func(o *RunOptions) { o.limit = retry.Limit{Records: n} }
}

// OutageAfter counts each error as Unavailable once n records in a row have gone to a retry topic or the dead-letter
// topic, or back to a share group. That lasts until a record succeeds. Meanwhile Run gives up the oldest record every
// 30 s. So an outage costs n records and two more a minute, and a bad record delays a good one by at most a minute.
//
// Deprecated: any success ends it, also that of a record which the handler ignores. Use DeadLettersPerMinute.
func OutageAfter(n int) RunOption {
	return func(o *RunOptions) { o.limit = retry.Limit{Records: n, Outage: n != 0} }
}

// BatchRecords sets how many records a batch of RunBatches has at most (500).
func BatchRecords(n int) RunOption { return func(o *RunOptions) { o.BatchRecords = n } }

// BatchBytes sets how many bytes of keys and values a batch of RunBatches has at most (4 MiB). A larger record comes
// alone.
func BatchBytes(n int) RunOption { return func(o *RunOptions) { o.BatchBytes = n } }

// BatchWait sets how long a record waits for its batch to fill (1 s). With zero, a batch has the records that have
// arrived.
func BatchWait(d time.Duration) RunOption { return func(o *RunOptions) { o.BatchWait = d } }

// apply applies the options to o, and validates the result.
func (o *RunOptions) apply(opts []RunOption) error {
	for _, f := range opts {
		if f != nil {
			f(o)
		}
	}
	if err := o.validate(); err != nil {
		return err
	}
	if err := retry.CheckTopics(o.retries(), o.DeadLetter); err != nil {
		return fmt.Errorf("consumer: Run: %w", err)
	}
	return nil
}

func (o *RunOptions) validate() error {
	switch {
	case o.Concurrency < 1:
		return fmt.Errorf("consumer: Run: Concurrency is %d, must be at least 1", o.Concurrency)
	case o.Buffer < 1:
		return fmt.Errorf("consumer: Run: Buffer is %d records, must be at least 1", o.Buffer)
	case o.Attempts < 1:
		return fmt.Errorf("consumer: Run: Attempts is %d, must be at least 1", o.Attempts)
	case o.grace < 0:
		return fmt.Errorf("consumer: Run: GracePeriod is %s, must not be negative", o.grace)
	case o.limit.Records < 0:
		return fmt.Errorf("consumer: Run: %s, must not be negative", o.limit)
	case o.RetryBackoff < 0 || o.RetryBackoffMax < o.RetryBackoff:
		return fmt.Errorf("consumer: Run: RetryBackoff is %s and RetryBackoffMax %s: "+
			"the first must not be negative nor more than the second", o.RetryBackoff, o.RetryBackoffMax)
	}
	return nil
}

// policy returns the options as package retry needs them.
func (o *RunOptions) policy() retry.Policy {
	return retry.Policy{Attempts: o.Attempts, Topics: o.retries(), DeadLetter: o.DeadLetter != "", Halve: true, Rests: true,
		Backoff: clientmachine.Backoff{First: o.RetryBackoff, Most: o.RetryBackoffMax}, Limit: o.limit}
}
