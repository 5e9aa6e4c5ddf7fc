package journal

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
)

// Config is the configuration of a journal.
type Config struct {
	// Lease is how long it may take until another process replaces a dead sender (10 s).
	Lease time.Duration
	// Producer are options for the producer that sends the records, such as compression and the size limit.
	Producer []producer.Option

	closeTimeout, requestTimeout time.Duration // the client's
	seed                         uint64        // the client's
}

// Option changes a Config.
type Option func(*Config)

// Lease sets how long it may take until another process replaces a dead sender (10 s).
func Lease(d time.Duration) Option { return func(c *Config) { c.Lease = d } }

// Producer sets options of the producer that sends the records. Give all processes of a name the same ones:
// any of them may send. Interceptors run in the sender; see [ContextSaver] for the caller's context. With
// otelkafka.Producer, a record continues the trace of the ctx of Do, Add or Commit.
func Producer(opts ...producer.Option) Option {
	return func(c *Config) { c.Producer = append(c.Producer, opts...) }
}

// session is the option for the transactional sessions. Rows are gathered already, so they need not linger.
func (c Config) session() txn.Option {
	return txn.Producer(append([]producer.Option{producer.Linger(0)}, c.Producer...)...)
}

func (c Config) producer() producer.Config {
	all := txn.DefaultConfig()
	all.Producer.RequestTimeout = cmp.Or(c.requestTimeout, all.Producer.RequestTimeout) // as txn.New does
	c.session()(&all)
	return all.Producer
}

// DefaultConfig returns the defaults.
func DefaultConfig() Config { return Config{Lease: 10 * time.Second} }

// valid returns how long a lease lasts without a renewal. The rest of Lease is for other processes to notice the expiry
// and to send.
func (c Config) valid() time.Duration { return c.Lease / 2 }

// step returns the interval between lease renewals.
func (c Config) step() time.Duration { return c.Lease / 6 }

// poll returns the interval at which the other processes look at the lease. It is the delay when a sender closes.
func (c Config) poll() time.Duration { return min(c.Lease/20, time.Second) }

// minLease leaves enough time for slow renewals.
const minLease = 600 * time.Millisecond

// maxName keeps the transactional id and the topic of receipts short enough.
const maxName = 200

func (c Config) validate(name string) error {
	var errs []error
	if name == "" || len(name) > maxName {
		errs = append(errs, fmt.Errorf("the name has %d bytes; it needs 1 to %d", len(name), maxName))
	}
	if c.Lease < minLease {
		errs = append(errs, fmt.Errorf("Lease is %s, and must be at least %s", c.Lease, minLease))
	}
	p := c.producer()
	return errors.Join(append(errs, p.Validate())...)
}

// DoOption changes one call of Do or Commit.
type DoOption func(*doOptions)

type doOptions struct{ noWait bool }

// NoWait lets Do or Commit return when the database has committed. Kafka follows.
func NoWait() DoOption { return func(o *doOptions) { o.noWait = true } }
