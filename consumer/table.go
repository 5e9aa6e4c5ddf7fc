package consumer

import (
	"context"
	"errors"
	"fmt"
	"iter"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer/internal/table"
)

// Table holds a compacted topic in memory, with the newest value of each key. It applies new records until you call
// [Table.Close]. A tombstone (a record with a null value) deletes its key. The records of a transaction are applied
// only after it has committed, and they appear one by one, not atomically.
//
// All methods are safe for concurrent use. All callers get the same values, so do not change what a value points to.
//
// The table is reloaded in the background if the topic is replaced or truncated, or if retention removes unread
// records. It is also reloaded if it has lagged for longer than the topic's delete.retention.ms, because compaction may
// have removed a tombstone that the table has not read. A lag of less than 10 s does not count, however low
// delete.retention.ms is. Without the DescribeConfigs permission on the topic, the table assumes that tombstones are
// kept for a day. Until a reload is complete, the table keeps its old rows, and Err reports that they may be outdated.
//
// New partitions are found within 30 s, or when you call [Table.CaughtUp]. If a key has records in several partitions,
// the record with the latest timestamp wins.
type Table[K comparable, V any] struct {
	cl       *client.Client
	follower *table.Follower
}

// NewTable reads a topic into a [Table]. It returns when the table is ready, which means that it has every record that
// was committed before the call. ctx limits only that wait.
//
//	prices, err := consumer.NewTable(ctx, cl, "prices", consumer.String, consumer.JSON[Price])
//	...
//	defer prices.Close()
//	price, ok := prices.Get("book")
//
// Records without a key are skipped, with a warning. If the newest record of a key cannot be decoded, NewTable fails
// with a [*DecodeError]. If a record that cannot be decoded arrives after NewTable has returned, the table removes the
// key's row. [Table.Err] then reports the problem until the key gets another record. A record whose schema does not fit
// K or V is treated like one that cannot be decoded. While a system that a decoder needs is down, such as a schema
// registry, the table waits.
//
// opts are consumer options, as for [New]. They cannot set a group, topics, a start position or an isolation level.
// The decoders get one record at a time, in order, unless you pass [DecodeConcurrently].
func NewTable[K comparable, V any](ctx context.Context, cl *client.Client, topic string,
	key Decoder[K], value Decoder[V], opts ...Option) (*Table[K, V], error) {
	follower, err := loadTable(ctx, cl, topic, opts, key != nil && value != nil, func(cfg *Config) *table.Store {
		value := value
		if merge, ok := cfg.mergeRows.(func() (Interceptor, Decoder[V])); ok {
			cfg.Interceptors = make([]Interceptor, 1)
			cfg.Interceptors[0], value = merge()
		}
		return table.NewStore[K, V](key, value)
	})
	if err != nil {
		return nil, err
	}
	return &Table[K, V]{cl, follower}, nil
}

// DecodeConcurrently lets a [Table] decode on all cores (GOMAXPROCS), so that it loads faster with a costly decoder such
// as [JSON]. Both decoders must then be safe for concurrent use, and must not depend on the order of their calls. The
// records are still applied in order. Interceptors still get them one at a time and in order, but ahead of the decoders.
//
// The option is only for [NewTable], and [New] refuses it.
func DecodeConcurrently() Option { return func(c *Config) { c.decodeConcurrently = true } }

// loadTable is the part of NewTable that is not compiled again for each K and V. newStore makes the rows of a pass, and
// may change its configuration.
func loadTable(ctx context.Context, cl *client.Client, topic string, opts []Option, hasDecoders bool,
	newStore func(*Config) *table.Store) (*table.Follower, error) {
	cfg, err := tableConfig(topic, opts)
	if err == nil && !hasDecoders {
		err = errors.New("a decoder is nil")
	}
	if err != nil {
		return nil, fmt.Errorf("consumer: table %q: %w", topic, err)
	}

	open := func(pass *table.Pass) (table.Source, *table.Store, error) {
		cfg := cfg
		rows := newStore(&cfg)
		source, err := openTableSource(cl, &cfg, pass, rows)
		return source, rows, err
	}
	follower, err := table.Load(ctx, table.Config{Client: cl, Topic: topic, MaxWait: cfg.MaxWait, Open: open})
	if err != nil {
		return nil, fmt.Errorf("consumer: loading table %q: %w", topic, err)
	}
	return follower, nil
}

// tableConfig builds and validates the configuration of a table's consumers.
func tableConfig(topic string, opts []Option) (Config, error) {
	cfg := DefaultConfig()
	cfg.From = Earliest
	for _, o := range opts {
		if o != nil {
			o(&cfg)
		}
	}
	var v validator
	const whole = "cannot be set: a table has all committed records of its topic, in each process"
	v.check(cfg.Group.ID == "" && cfg.ShareGroup == "", "group.id", cfg.Group.ID+cfg.ShareGroup, whole)
	v.check(!cfg.subscribes() && cfg.Assigned == nil && len(cfg.unassigned) == 0, "Topics, Pattern, Assign", "", whole)
	v.check(cfg.From == Earliest, "auto.offset.reset", cfg.From, whole)
	v.check(cfg.Isolation == ReadCommitted, "isolation.level", "read_uncommitted", whole)
	v.check(!cfg.UntilEnd, "UntilEnd", "true", "cannot be set: close the table if it is not to follow its topic")
	v.check(!cfg.ReuseMemory, "ReuseMemory", "true", "cannot be set: decoders may keep what they get")
	cfg.Topics = []string{topic}
	cfg.FailFast = false
	cfg.OnTopicReplaced = ReplacedStop
	return cfg, errors.Join(v.errs...)
}

// Get returns the value of a key.
func (t *Table[K, V]) Get(key K) (value V, ok bool) { return table.Get[K, V](t.follower.Rows(), key) }

// Len returns the number of keys.
func (t *Table[K, V]) Len() int { return t.follower.Rows().Len() }

// All yields the rows that the table has when the loop begins, in no particular order. It copies them first, so a slow
// loop does not delay updates.
func (t *Table[K, V]) All() iter.Seq2[K, V] {
	return func(yield func(K, V) bool) {
		keys, values := table.All[K, V](t.follower.Rows())
		for i, key := range keys {
			if !yield(key, values[i]) {
				return
			}
		}
	}
}

// CaughtUp waits until the table has every record that was committed before the call. Use it to read your own writes.
// It requests the end offsets, and waits for transactions that are open in the topic.
func (t *Table[K, V]) CaughtUp(ctx context.Context) error { return t.follower.CaughtUp(ctx) }

// Err reports why the table may have missing or outdated rows. It returns nil while the table is following its topic
// normally. [client.Client.Health] reports the same problems, but stays OK if the only problem is a row that cannot be
// decoded. Err sends no request. After [Table.Close] it returns [ErrClosed].
func (t *Table[K, V]) Err() error { return t.follower.Err() }

// Close stops following the topic. The table keeps its rows. Close waits for a running decoder for at most
// [client.CloseTimeout] (30 s). Closing the client closes its tables.
func (t *Table[K, V]) Close() error {
	ctx, cancel := context.WithTimeout(context.Background(), t.cl.Config().CloseTimeout)
	defer cancel()
	return t.Shutdown(ctx)
}

// Shutdown is like [Table.Close], but ctx sets the time limit.
func (t *Table[K, V]) Shutdown(ctx context.Context) error { return t.follower.Shutdown(ctx) }
