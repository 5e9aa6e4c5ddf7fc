package txn

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/producer"
)

// Validate reports everything that is wrong with the configuration: one [*client.FieldError] for each problem, combined
// with errors.Join. New calls it.
func (c *Config) Validate() error {
	errs := slices.Clone(c.problems)
	bad := func(key, value, reason string) {
		errs = append(errs, &client.FieldError{Key: key, Value: value, Reason: reason})
	}
	if c.ID == "" {
		bad("transactional.id", "", "is empty; give each running instance an id of its own, such as the service's name and the host's")
	}
	if c.Timeout < time.Millisecond || c.Timeout > math.MaxInt32*time.Millisecond {
		bad("transaction.timeout.ms", c.Timeout.String(),
			"must be between 1 ms and 24 days; the broker allows at most transaction.max.timeout.ms (15 minutes unless set)")
	}
	if every := c.transformEvery; every != nil && *every <= 0 {
		bad("TransformCommitEvery", every.String(), "must be more than zero")
	}
	if !c.Producer.Idempotence {
		bad("enable.idempotence", "false", "transactions need idempotence; leave it out")
	}
	p := c.Producer
	producer.Idempotent(true)(&p) // explicit, so that conflicting settings are errors
	if err := p.Validate(); err != nil {
		errs = append(errs, err)
	}
	if len(errs) == 0 {
		c.Producer = p // keep the defaults that validation has adjusted
	}
	return errors.Join(errs...)
}

// The limits that Lint warns about.
const (
	brokersMaxTimeout = 15 * time.Minute // the default of transaction.max.timeout.ms
	shortTimeout      = 5 * time.Second
)

// Lint reports settings that are valid but probably mistakes. New logs each line as a warning, but omits warnings about
// old brokers if your cluster is not affected.
func (c *Config) Lint() []string { return c.lint(true) }

// lint is Lint. timeoutFences says that a transaction that times out may end its session, as before KIP-890.
func (c *Config) lint(timeoutFences bool) []string {
	return append(c.lintOwn(timeoutFences), c.Producer.Lint()...)
}

// lintOwn is lint without the lines of the producer.
func (c *Config) lintOwn(timeoutFences bool) []string {
	var out []string
	warn := func(format string, args ...any) { out = append(out, fmt.Sprintf(format, args...)) }
	if c.Timeout > brokersMaxTimeout {
		warn("transaction.timeout.ms is %s: brokers refuse more than 15m0s unless transaction.max.timeout.ms says otherwise", c.Timeout)
	}
	if c.Timeout < shortTimeout {
		warn("transaction.timeout.ms is %s: the restart of a broker may take longer, which aborts the transaction", c.Timeout)
	}
	if timeoutFences && c.Timeout <= c.Producer.RequestTimeout {
		warn("transaction.timeout.ms (%s) is not above request.timeout.ms (%s): before Apache Kafka 4.0 "+
			"(transaction.version 2), one request without a response may end the session", c.Timeout, c.Producer.RequestTimeout)
	}
	if c.Producer.Linger > c.Timeout/4 {
		warn("linger.ms (%s) takes more than a quarter of transaction.timeout.ms (%s)", c.Producer.Linger, c.Timeout)
	}
	return out
}

// warn logs lines of lint.
func (c *Config) warn(cl *client.Client, lines []string) {
	for _, line := range lines {
		cl.Logger().Warn("kafka transactions: "+line, "transactional.id", c.ID)
	}
}

// String returns the configuration with one key on each line.
func (c Config) String() string {
	return fmt.Sprintf("transactional.id=%s\ntransaction.timeout.ms=%d\n%s", c.ID, c.Timeout.Milliseconds(), c.Producer)
}
