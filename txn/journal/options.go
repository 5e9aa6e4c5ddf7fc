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
	// Lease is how long it may take until other processes send the rows of a dead one (10 s).
	Lease time.Duration
	// Producer are options for the producer that sends the records, such as compression and the size limit.
	Producer []producer.Option

	background                   bool          // ConnectInBackground
	oneSender                    bool          // OneSender
	fromClock                    bool          // NumberFromClock
	closeTimeout, requestTimeout time.Duration // the client's
	seed                         uint64        // the client's
}

// Option changes a Config.
type Option func(*Config)

// Lease sets how long it may take until other processes send the rows of a dead one (10 s).
func Lease(d time.Duration) Option { return func(c *Config) { c.Lease = d } }

// Producer sets options of the producer that sends the records. Give all processes of a name the same ones: they send each other's records.
func Producer(opts ...producer.Option) Option {
	return func(c *Config) { c.Producer = append(c.Producer, opts...) }
}

// ConnectInBackground lets a process start and stay in service while it cannot reach Kafka. Use it with [NoWait].
//
// Open then needs only the database, unless it is the first Open of the name: that one records the Kafka cluster. The
// journal connects in the background, and sends nothing to another cluster. So a wrong address or login does not fail
// Open. The log, the client's metrics and [Journal.Health] report it.
//
// If the process cannot send for half of [Lease], it leaves its rows to the other processes, and does so again for as
// long as that lasts. Records with the same keys then wait for up to about twice Lease.
func ConnectInBackground() Option { return func(c *Config) { c.background = true } }

// NumberFromClock also protects the records of a process that starts after the database has gone back, as after a
// restore from a backup. Without it, that needs a process that has kept running. Give it to all processes of a name.
//
// Each start then moves the row numbers up to the database's clock, in microseconds, and so does a lease that was not
// renewed in time. So the offsets of the groups "journal-NAME-*" become about 1.8e15, for good, and for all names in
// these tables: leave them out of sums of consumer lag. In PostgreSQL, the role needs UPDATE on the sequence
// ottla_journal_number.
func NumberFromClock() Option { return func(c *Config) { c.fromClock = true } }

// OneSender lets one process send the records of all, so that processes with the same keys need not take turns. Use it
// if several processes write one key more than about 20 times a second. Give it to all processes of a name; those
// without it, and older releases, can run beside them.
//
// The processes choose the sender. It hands over when it closes, and when it cannot send for half of [Lease]. If it
// dies, the records of all processes wait for up to Lease. While there is no sender, each process sends its own records.
//
// Each call costs one more round trip to the database, or two if PostgreSQL has deferrable constraints. The sender polls
// for rows, so a record after a quiet period waits for up to 0.6 s. In PostgreSQL, the option has no effect on
// transactions above READ COMMITTED.
func OneSender() Option { return func(c *Config) { c.oneSender = true } }

// givesWay reports whether a process that cannot send leaves its rows to the others.
func (c Config) givesWay() bool { return c.background || c.oneSender }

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

// step returns the interval between lease renewals, and between checks of the other members.
func (c Config) step() time.Duration { return c.Lease / 6 }

// minLease leaves enough time for slow renewals.
const minLease = 600 * time.Millisecond

// maxName keeps transactional ids short enough.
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
