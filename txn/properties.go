package txn

import (
	"errors"
	"strconv"

	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/producer"
)

// Properties configures the session with the keys of Kafka's Java producer, such as "transactional.id" and "linger.ms".
// Keys of the client and of other packages are ignored here, so you can pass the same map to the Properties option of
// each package. [client.ReadProperties] reads the map from a file. New rejects invalid values. It also rejects a key
// that looks mistyped, and suggests the closest known key. Keys that belong to other software are ignored with a
// warning. KEYS.md in this package's directory lists the keys that are specific to transactions, or that work
// differently than in package producer.
func Properties(properties map[string]string) Option {
	return func(c *Config) {
		own, rest := map[string]string{}, map[string]string{}
		for key, value := range properties {
			if _, ok := keys.Lookup(key); ok {
				own[key] = value
			} else {
				rest[key] = value
			}
		}
		c.problems = append(c.problems, seam.Apply(keys, c, own)...)
		producer.Properties(rest)(&c.Producer)
	}
}

var keys = seam.Table[Config]{
	{Key: "transactional.id", Default: "(null)",
		Doc:   "names the session across restarts; a new session fences the older one of the same id",
		Field: func(c *Config) any { return &c.ID }, Option: "Config.ID"},
	{Key: "transaction.timeout.ms", Default: "60000", Doc: "the broker aborts a transaction that is open for longer",
		Field: func(c *Config) any { return &c.Timeout }, Option: "TransactionTimeout"},
	{Key: "batch.size", Default: "16384", Doc: "bytes of a full batch, before compression",
		Differs: "262144: records of transactions come in bursts, and take a third less CPU in large batches. If unset, the size follows the link",
		Option:  "Config.Producer.BatchSize", Apply: applyBatchSize},
	{Key: "max.block.ms", Default: "60000", Doc: "how long New waits for the producer id, and Submit for memory and metadata",
		Field: func(c *Config) any { return &c.Producer.MaxBlock }},
	{Key: "transaction.two.phase.commit.enable", Default: "false", Refuse: "two-phase commit (KIP-939) is not built; leave it out"},
}

func applyBatchSize(c *Config, value string) error {
	n, err := strconv.Atoi(value)
	if err != nil {
		return errors.New("must be a whole number")
	}
	producer.BatchSize(n)(&c.Producer) // fixes the size, even if it is the default
	return nil
}
