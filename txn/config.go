package txn

import (
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/producer"
)

// Config is the configuration of a session. [DefaultConfig] returns the defaults of Apache Kafka 4.x, except for
// batch.size. Options change them. The comment of each field names the key of Kafka's Java producer.
type Config struct {
	// ID identifies the session across restarts (transactional.id). New sets it.
	ID string
	// Timeout is how long a transaction may be open before the broker aborts it (transaction.timeout.ms, 60 s). It must
	// not exceed the broker's transaction.max.timeout.ms (15 minutes).
	Timeout time.Duration
	// Producer is the configuration of the session's producer. Acks must be all, and Idempotence must be on. BatchSize
	// (batch.size) is 256 KiB by default instead of Kafka's 16 KiB. Transactions send their records in bursts, and
	// sending a burst in large batches takes a third less CPU. Unless you set BatchSize, the producer adapts it to the
	// connection. MaxBlock (max.block.ms) also limits how long New waits.
	Producer producer.Config

	transformEvery *time.Duration // see TransformCommitEvery; nil for the default
	problems       []error        // errors of options, for Validate
}

// defaultCommitEvery is the interval of the commits of Pipe and Transform, as in Kafka Streams.
const defaultCommitEvery = 100 * time.Millisecond

// batchSize is the default of batch.size within transactions. Package producer knows it as a size that is not set.
const batchSize = 256 << 10

// DefaultConfig returns the defaults of Apache Kafka 4.x, except for batch.size. ID is empty.
func DefaultConfig() Config {
	c := Config{Timeout: 60 * time.Second, Producer: producer.DefaultConfig()}
	c.Producer.BatchSize = batchSize
	return c
}

// resolve applies the client's settings, the options and the id, in that order.
func (c *Config) resolve(cl *client.Client, id string, opts []Option) {
	base := cl.Config()
	c.Producer.RequestTimeout = base.RequestTimeout
	c.Producer.RetryBackoff, c.Producer.RetryBackoffMax = base.RetryBackoff, base.RetryBackoffMax
	for _, o := range opts {
		if o != nil {
			o(c)
		}
	}
	if id != "" {
		c.ID = id
	}
}
