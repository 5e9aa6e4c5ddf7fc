package consumer

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"sync/atomic"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/client/seam/wait"
)

// Table is a compacted topic in memory: the newest value of each key. It follows the topic until Close. A tombstone (a record with a
// null value) deletes its key. Only records of committed transactions count; they appear one by one, not all at once.
//
// All methods are safe for concurrent use. Readers share the values, so do not change what a value points to.
//
// If the topic is replaced or truncated, or retention removes unread records, the table is loaded again in the background. It has its
// old rows until then, and Err says so. New partitions are found within metadata.max.age.ms, or by CaughtUp. If a key has records in
// several partitions, their timestamps decide.
type Table[K comparable, V any] struct {
	cl    *client.Client
	cfg   Config
	key   Decoder[K]
	value Decoder[V]

	current  atomic.Pointer[tableReader[K, V]]
	life     context.Context // ends with Close
	end      context.CancelCauseFunc
	closed   chan struct{} // closed when follow has ended
	unreport func()
}

// NewTable reads a topic into a Table. It returns when the table is ready: it has all that was committed before the
// call. ctx bounds only that wait.
//
//	prices, err := consumer.NewTable(ctx, cl, "prices", consumer.String, consumer.JSON[Price])
//	...
//	defer prices.Close()
//	price, ok := prices.Get("book")
//
// Records without a key are skipped, with a warning. If the newest record of a key cannot be decoded, NewTable fails
// with a *DecodeError. Later, such a record removes its row, and Err reports it until the key gets another record.
// While a system that a decoder needs is down, such as a schema registry, the table waits.
//
// opts tune the reading, as with New. They cannot choose a group, topics, a start or an isolation level.
func NewTable[K comparable, V any](ctx context.Context, cl *client.Client, topic string, key Decoder[K], value Decoder[V], opts ...Option) (*Table[K, V], error) {
	cfg, err := tableConfig(topic, opts)
	if err == nil && (key == nil || value == nil) {
		err = errors.New("a decoder is nil")
	}
	if err != nil {
		return nil, fmt.Errorf("consumer: table %q: %w", topic, err)
	}
	t := &Table[K, V]{cl: cl, cfg: cfg, key: key, value: value, closed: make(chan struct{})}
	r, err := t.load(ctx)
	if err == nil {
		if err = r.rows.Undecodable(); err != nil {
			r.close()
		}
	}
	if err != nil {
		return nil, fmt.Errorf("consumer: loading table %q: %w", topic, err)
	}
	t.current.Store(r)
	t.life, t.end = context.WithCancelCause(context.Background())
	t.unreport = seam.MeterOf(cl).ProblemsFrom(t.problems)
	go t.follow() // ends with Close, or with the client
	return t, nil
}

// tableConfig builds and validates the configuration of a table's consumers.
func tableConfig(topic string, opts []Option) (Config, error) {
	cfg := DefaultConfig()
	cfg.From, cfg.Isolation = Earliest, ReadCommitted
	for _, o := range opts {
		if o != nil {
			o(&cfg)
		}
	}
	var v validator
	const whole = "cannot be set: a table has all committed records of its topic, in each process"
	v.check(cfg.Group.ID == "" && cfg.ShareGroup == "", "group.id", cfg.Group.ID+cfg.ShareGroup, whole)
	v.check(!cfg.subscribes() && cfg.Assigned == nil && len(cfg.unassigned) == 0, "Topics, Pattern, Assign", "", whole)
	v.check(cfg.From == Earliest, "auto.offset.reset", cfg.From.String(), whole)
	v.check(cfg.Isolation == ReadCommitted, "isolation.level", "read_uncommitted", whole)
	v.check(!cfg.UntilEnd, "UntilEnd", "true", "cannot be set: close the table if it is not to follow its topic")
	v.check(!cfg.ReuseMemory, "ReuseMemory", "true", "cannot be set: decoders may keep what they get")
	cfg.Topics = []string{topic}
	cfg.FailFast = false
	cfg.OnTopicReplaced = ReplacedStop
	return cfg, errors.Join(v.errs...)
}

// load reads the topic from its start. It starts over if the topic is replaced or truncated meanwhile.
func (t *Table[K, V]) load(ctx context.Context) (*tableReader[K, V], error) {
	for {
		r, err := newTableReader(t)
		if err != nil {
			return nil, err
		}
		err = r.load(ctx)
		if err == nil {
			return r, nil
		}
		outdated := errors.Is(context.Cause(r.life), errOutdated)
		r.close()
		if !outdated || wait.Sleep(ctx, time.Second) != nil {
			return nil, err
		}
	}
}

// follow loads the table again whenever its reader has ended.
func (t *Table[K, V]) follow() {
	defer close(t.closed)
	defer t.unreport()
	for {
		old := t.current.Load()
		select {
		case <-t.life.Done():
		case <-old.life.Done():
		}
		old.close()
		old.loop.Wait()
		for why := context.Cause(old.life); t.current.Load() == old; {
			if errors.Is(why, ErrClosed) || errors.Is(why, client.ErrClosed) || t.life.Err() != nil {
				t.end(ErrClosed)
				return
			}
			t.cl.Logger().Warn("kafka consumer: a table keeps its old rows until it is loaded again", "topic", t.cfg.Topics[0], "error", why)
			var r *tableReader[K, V]
			r, why = t.load(t.life)
			if why == nil {
				t.current.Store(r)
			} else {
				_ = wait.Sleep(t.life, reloadTableAfter)
			}
		}
	}
}

// reloadTableAfter is the pause after loading has failed, for instance because the topic is deleted.
const reloadTableAfter = 10 * time.Second

// Get returns the value of a key.
func (t *Table[K, V]) Get(key K) (value V, ok bool) { return t.current.Load().rows.Get(key) }

// Len returns the number of keys.
func (t *Table[K, V]) Len() int { return t.current.Load().rows.Len() }

// All yields the rows that the table has when the loop begins, in no order. It copies them first, so a slow loop holds nothing back.
func (t *Table[K, V]) All() iter.Seq2[K, V] {
	return func(yield func(K, V) bool) {
		keys, values := t.current.Load().rows.All()
		for i, key := range keys {
			if !yield(key, values[i]) {
				return
			}
		}
	}
}

// CaughtUp waits until the table has all that was committed before the call. Use it to read your own writes. It
// requests the end offsets, and waits for transactions that are open in the topic.
func (t *Table[K, V]) CaughtUp(ctx context.Context) error {
	for {
		r := t.current.Load()
		err := r.caughtUp(ctx)
		switch {
		case t.life.Err() != nil:
			return ErrClosed
		case r.life.Err() == nil:
			return err
		case wait.Sleep(ctx, 100*time.Millisecond) != nil: // wait for the reload
			return fmt.Errorf("%w: %w", context.Cause(ctx), t.Err())
		}
	}
}

// Err says why the table may lack or have outdated rows, and is nil while it follows its topic. The Health of the
// client reports the same. Err sends no request. After Close it is ErrClosed.
func (t *Table[K, V]) Err() error {
	if t.life.Err() != nil {
		return ErrClosed
	}
	r := t.current.Load()
	errs := []error{r.err()}
	if r.life.Err() == nil {
		for _, problem := range r.c.Health().Problems {
			errs = append(errs, errors.New(problem))
		}
	}
	if err := errors.Join(errs...); err != nil {
		return fmt.Errorf("consumer: table %q: %w", t.cfg.Topics[0], err)
	}
	return nil
}

// problems returns the table's entries for the client's Health. The table's consumer reports its own.
func (t *Table[K, V]) problems() []string {
	if err := t.current.Load().err(); err != nil {
		return []string{fmt.Sprintf("table %s: %v", t.cfg.Topics[0], err)}
	}
	return nil
}

// Close stops following the topic. The table keeps its rows. Close waits for a running decoder, at most
// client.CloseTimeout (30 s). Closing the client closes its tables.
func (t *Table[K, V]) Close() error {
	ctx, cancel := context.WithTimeout(context.Background(), t.cl.Config().CloseTimeout)
	defer cancel()
	return t.Shutdown(ctx)
}

// Shutdown is Close with a time limit of your own: the end of ctx.
func (t *Table[K, V]) Shutdown(ctx context.Context) error {
	t.end(ErrClosed)
	select {
	case <-t.closed:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("consumer: table %q is closed, but may still be in a decoder: %w", t.cfg.Topics[0], context.Cause(ctx))
	}
}
