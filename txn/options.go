package txn

import (
	"time"

	"github.com/ottla-kafka/ottla/producer"
)

// Option changes a [Config]. A later option overrides an earlier one.
type Option func(*Config)

// TransactionTimeout sets how long a transaction may be open before the broker aborts it (transaction.timeout.ms, 60 s).
func TransactionTimeout(d time.Duration) Option { return func(c *Config) { c.Timeout = d } }

// TransformCommitEvery sets how often [Session.Transform] commits a transaction. The default is 100 ms. Output can be
// delayed by up to this interval. A shorter interval causes more writes on the brokers. The first output after an idle
// period is committed immediately. Transform also commits early if its output buffer is full, or if a rebalance is
// waiting for the commit. For [Session.Pipe], see [CommitEvery].
func TransformCommitEvery(d time.Duration) Option { return func(c *Config) { c.transformEvery = &d } }

// Producer passes options to the session's producer, such as [producer.Compression].
func Producer(opts ...producer.Option) Option {
	return func(c *Config) {
		for _, o := range opts {
			if o != nil {
				o(&c.Producer)
			}
		}
	}
}
