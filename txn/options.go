package txn

import (
	"time"

	"github.com/ottla-kafka/ottla/producer"
)

// Option changes a Config. A later option wins over an earlier one.
type Option func(*Config)

// TransactionTimeout sets how long a transaction may be open before the broker aborts it (transaction.timeout.ms, 60 s).
func TransactionTimeout(d time.Duration) Option { return func(c *Config) { c.Timeout = d } }

// TransformCommitEvery sets the interval of the transactions of Session.Transform (100 ms). Readers see the output up to
// that much later, and a shorter interval costs the brokers more writes. The first output after a quiet time is committed
// at once, and so is output that fills the memory or delays a rebalance. For Pipe, see CommitEvery.
func TransformCommitEvery(d time.Duration) Option { return func(c *Config) { c.transformEvery = &d } }

// Producer gives options to the session's producer, such as producer.Compression.
func Producer(opts ...producer.Option) Option {
	return func(c *Config) {
		for _, o := range opts {
			if o != nil {
				o(&c.Producer)
			}
		}
	}
}
