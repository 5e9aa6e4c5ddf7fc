package stream

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/groupmember"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
	"github.com/ottla-kafka/ottla/txn/stream/internal/format"
	"github.com/ottla-kafka/ottla/txn/stream/internal/machine"
	"github.com/ottla-kafka/ottla/txn/stream/internal/run"
)

// Option changes an App. A later option wins over an earlier one.
type Option func(*config)

type config struct {
	run        run.Config
	options    machine.Options
	formats    format.Set
	times      []eventTime
	deadLetter string
	problems   []error // mistakes in the description, for Run
}

type eventTime struct {
	of   reflect.Type
	f    any // a func(T) time.Time
	used bool
}

func (c *config) check(ok bool, format string, args ...any) {
	if !ok {
		c.problems = append(c.problems, fmt.Errorf(format, args...))
	}
}

// Codec sets the format of keys and values of type T, in place of the default. With topics, it holds only for them;
// internal topics may be among them. The decoder is not called for null.
//
//	stream.Codec(encode, orders.Decode, "orders") // of package avroserde
func Codec[T any](e producer.Encoder[T], d consumer.Decoder[T], topics ...string) Option {
	return func(c *config) {
		c.check(e != nil && d != nil, "Codec of %v: the encoder or the decoder is nil", reflect.TypeFor[T]())
		if e != nil && d != nil {
			format.Add(&c.formats, e, d, topics)
		}
	}
}

// EventTime takes the time of records from their values, for the topics that From reads as T. By default it is the
// record's timestamp. A tombstone keeps its timestamp, but moves no windows or timers while values come beside it.
//
// A time before 1970 fails the record. So does one that is more than an hour ahead of the clock, unless a longer
// MaxAhead allows it: it would close all windows, and brokers refuse it.
//
// A tombstone is sorted by its timestamp, and later records of its key stay after it. When you load old events, give
// their tombstones the time of the event as their timestamp.
func EventTime[T any](f func(T) time.Time) Option {
	return func(c *config) {
		of := reflect.TypeFor[T]()
		c.check(f != nil, "EventTime of %v: the function is nil", of)
		c.times = append(slices.DeleteFunc(c.times, func(t eventTime) bool { return t.of == of }), eventTime{of: of, f: f})
	}
}

// Grace sets how late a record may reach its input, after the time that it has, and still get its turn. Each record
// waits that long for earlier ones: before windows and timers, and where inputs or tasks meet at state. So Join waits
// that long for its row, and timers fire that much later. By default only records after a repartition wait, for 200 ms.
// Status.OutOfOrder counts those that came later.
//
// Grace never sorts the records of one key in one partition. A window stays open for a record that waits after a later
// one of its key, but a Table, a Join or that key's timer gets the later one first.
func Grace(d time.Duration) Option {
	return func(c *config) {
		c.check(d >= 0, "Grace is %s, and must not be negative", d)
		c.options.Grace = d.Milliseconds()
	}
}

// MaxAhead sets how far ahead of the clock a record may move the time of windows and timers. Time never goes back, so a
// record that moves it ahead makes later records late. A record beyond the limit is processed, and keeps its own time,
// but moves time no further than the clock.
//
// By default no record moves time past the clock. Set MaxAhead if timestamps are to move time on purpose, as in a test
// that does not sleep, or if all of them are in a wrong time zone.
func MaxAhead(d time.Duration) Option {
	return func(c *config) {
		c.check(d >= 0, "MaxAhead is %s, and must not be negative", d)
		c.options.MaxAhead = d.Milliseconds()
	}
}

// DeadLetter names the dead-letter topic (DLQ) for records that cannot be decoded, fail with consumer.Permanent, reach
// state without a key, or come too late for their window. Without it, late records are counted and logged, and the
// others end Run. A record that is late or has no key still reaches the other branches of its stream. So its dead letter
// names its topic only in the error's text, and consumer.Redrive skips it.
//
// A dead letter is the record as its stage has read it, from an input or a repartition topic. It is part of the
// transaction, and has the headers of consumer.DeadLetter. A failed record has no other effect. For a timer or a window
// that fails, or whose result is late, the dead letter has the key and the stored value, and names no topic.
func DeadLetter(topic string) Option { return func(c *config) { c.deadLetter = topic } }

// RecoverPanics makes a panic in a function of the application fail its record, as consumer.Permanent does. Use it with
// DeadLetter for functions that cannot return an error, such as those of Fold and the joins. Without it, a panic
// aborts the transaction and ends the process.
func RecoverPanics() Option { return func(c *config) { c.options.RecoverPanics = true } }

// ArrivalOrder takes the records of each partition as they come. By default, operators with state get those of a
// repartition topic in the order of their times, so they wait for all tasks, also for one without a worker. With this
// option only windows, timers and joins wait, and a backlog may give other results than a live run. Table.AnyOrder
// spares a single table the wait.
func ArrivalOrder() Option { return func(c *config) { c.options.ArrivalOrder = true } }

// CommitEvery sets the length of a transaction (100 ms). Each repartition delays results by as much. Longer transactions
// write fewer records to the changelogs.
func CommitEvery(d time.Duration) Option {
	return func(c *config) {
		c.check(d > 0, "CommitEvery is %s, and must be positive", d)
		c.run.CommitEvery = d
	}
}

// InternalTopics sets the replicas and configs of changelogs and repartition topics, such as max.message.bytes. With
// zero replicas they get as many as the inputs. An empty value leaves out a config that Run would set, for a service
// that refuses it. cleanup.policy cannot be changed or left out. Configs also apply to topics that exist, and replicas
// only to new ones.
//
// A retention on a repartition topic deletes records that are not processed in time.
func InternalTopics(replicas int, configs map[string]string) Option {
	configs = maps.Clone(configs)
	return func(c *config) {
		c.check(replicas >= 0, "InternalTopics: replicas is %d, and must not be negative", replicas)
		const reserved = "InternalTopics: leave %s out, because Run sets it for each topic"
		_, hasPolicy := configs["cleanup.policy"] // even an empty one: retention would delete state
		c.check(!hasPolicy, reserved, "cleanup.policy")
		c.check(configs["message.timestamp.type"] == "", reserved, "message.timestamp.type")
		c.options.Replicas, c.options.Configs = replicas, configs
	}
}

// Workers sets how many goroutines process records (1). Each is a member of the group. Workers beyond the number of
// tasks are idle.
func Workers(n int) Option {
	return func(c *config) {
		c.check(n > 0, "Workers is %d, and must be at least 1", n)
		c.run.Workers = n
	}
}

// Warm keeps a standby copy of the state of all tasks, so that this process takes any of them over at once. A new
// process joins the group when its copies are nearly complete, or when no other process works. Until then, Status lists
// all tasks as Restoring.
func Warm() Option { return func(c *config) { c.run.Warm = true } }

// OnDisk keeps the state in a Store instead of memory. After a restart, only the ends of the changelogs are read. The
// module txn/stream/pebblestore has a Store. Close it after Run has returned.
//
// A copy on disk is discarded and read again if it is older than its changelog's delete.retention.ms (one day), or if
// the changelog was replaced. Such copies of tasks that have moved are deleted within an hour. So are the stores that
// the program no longer has, once their changelogs are deleted.
func OnDisk(s Store) Option {
	return func(c *config) {
		c.check(s != nil, "OnDisk: the Store is nil")
		c.run.Disk = s
	}
}

// Group gives options to the membership of each worker, such as groupmember.InstanceID. The second worker's id ends with
// "-2", and so on. The App sets the group, the topics and the listener.
//
// With groupmember.RemoveFormerMembers, a process that restarts after a crash works again within seconds. Without an
// InstanceID, its transactional ids then contain the client id, so that it also ends its former transactions.
func Group(opts ...groupmember.Option) Option {
	return func(c *config) { c.run.Group = append(c.run.Group, opts...) }
}

// Session gives options to the transactions and their producer, such as txn.Producer(producer.Compression(producer.LZ4)).
// The default of txn.TransactionTimeout is 10 s here, or twice CommitEvery if that is longer.
func Session(opts ...txn.Option) Option {
	return func(c *config) { c.run.Session = append(c.run.Session, opts...) }
}

// Store is an ordered map of bytes, for OnDisk. It must be safe for concurrent use. Several applications may share one.
// It gets only committed state, which can be restored from the changelogs, so it need not sync.
type Store interface {
	// Get returns a copy of the value, or nil if there is no such key.
	Get(key []byte) ([]byte, error)
	// Scan yields the keys from one up to but not including the other, in order, until yield returns false. The slices
	// need to be valid only during the call of yield.
	Scan(from, to []byte, yield func(key, value []byte) bool) error
	// Apply writes all rows or none. A nil value deletes. A crash may lose the last calls, but no earlier ones.
	Apply(rows map[string][]byte) error
}
