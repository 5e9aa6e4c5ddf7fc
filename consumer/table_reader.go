package consumer

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	clientmachine "github.com/ottla-kafka/ottla/client/machine"
	"github.com/ottla-kafka/ottla/client/seam/wait"
	"github.com/ottla-kafka/ottla/consumer/internal/table"
)

// errOutdated ends a table's reader when the table must be reloaded: its rows may include records that are gone, or
// miss tombstones.
var errOutdated = errors.New("the rows are outdated")

// tableReader is one pass over the topic of a Table, with its consumer and its rows.
type tableReader[K comparable, V any] struct {
	c     *Consumer // not a Typed, whose promoted methods would be compiled for each K and V
	key   Decoder[K]
	value Decoder[V]
	rows  table.Rows[K, V]
	waits atomic.Pointer[error] // set while a decoder reports Unavailable

	life context.Context // its cause says why the rows do not follow the topic any more
	end  context.CancelCauseFunc
	loop sync.WaitGroup

	keyless bool // a record without a key was logged; used only by the loop
}

func newTableReader[K comparable, V any](t *Table[K, V]) (*tableReader[K, V], error) {
	r := &tableReader[K, V]{key: t.key, value: t.value, rows: table.NewRows[K, V]()}
	r.life, r.end = context.WithCancelCause(context.Background())
	c, err := New(t.cl, func(cfg *Config) {
		*cfg = t.cfg
		cfg.OnEvent = func(e Event) {
			r.note(e)
			if t.cfg.OnEvent != nil {
				t.cfg.OnEvent(e)
			}
		}
	})
	if err != nil {
		r.end(err)
		return nil, err
	}
	r.c = c
	r.loop.Go(r.read) // ends with r.life
	return r, nil
}

// note ends the reader after an offset reset, a truncation or a replaced topic.
func (r *tableReader[K, V]) note(e Event) {
	switch e.Kind {
	case EventReset, EventTruncated, EventReplaced:
		r.end(fmt.Errorf("%w: %s: %s", errOutdated, e.TopicPartition, e.text()))
	}
}

func (r *tableReader[K, V]) read() {
	for record, err := range r.c.Records(r.life) {
		switch {
		case err == nil:
			r.apply(record)
		case errors.Is(err, ErrClosed):
			r.end(err)
		case errors.Is(err, ErrTopicReplaced): // its event may come later
			r.end(fmt.Errorf("%w: %w", errOutdated, err))
		case r.life.Err() == nil: // the partition is retried or halted, which Health reports
			r.c.cl.Logger().Warn("kafka consumer: a table is not up to date", "topic", r.c.cfg.Topics[0], "error", err)
		}
	}
}

func (r *tableReader[K, V]) apply(record Record) {
	if record.Key == nil {
		if !r.keyless {
			r.keyless = true
			r.c.cl.Logger().Warn("kafka consumer: a table skips records without a key", "topic", record.Topic, "partition", record.Partition, "offset", record.Offset)
		}
		return
	}
	// A row may point into its bytes, and must not keep a whole response in memory.
	record.Key, record.Value = bytes.Clone(record.Key), bytes.Clone(record.Value)
	change := r.decode(record)
	if IsUnavailable(change.Err) {
		r.c.cl.Logger().Warn("kafka consumer: a table waits for its decoder", "topic", record.Topic, "error", change.Err)
		defer r.waits.Store(nil)
	}
	backoff := clientmachine.Backoff{First: 100 * time.Millisecond, Most: 5 * time.Second}
	for failures := 1; IsUnavailable(change.Err); failures++ {
		r.waits.Store(new(change.Err))
		if wait.Sleep(r.life, wait.Backoff(backoff, failures, r.c.cl.Config().Seed)) != nil {
			return
		}
		change = r.decode(record)
	}
	if r.rows.Apply(change) {
		r.c.cl.Logger().Warn("kafka consumer: a table lacks a row", "topic", record.Topic, "error", change.Err)
	}
}

func (r *tableReader[K, V]) decode(record Record) table.Change[K, V] {
	c := table.Change[K, V]{RawKey: record.Key, Tombstone: record.Value == nil,
		From: table.Origin{Timestamp: record.Timestamp.UnixMilli(), Partition: record.Partition}}
	var err error
	c.Key, err = r.key(record.Topic, record.Headers, record.Key)
	if err != nil {
		c.NoKey, c.Err = true, &DecodeError{record, "key", err}
	} else if !c.Tombstone {
		c.Value, err = r.value(record.Topic, record.Headers, record.Value)
		if err != nil {
			c.Err = &DecodeError{record, "value", err}
		}
	}
	return c
}

// loadingLogEvery is the interval of the log lines about a table that is still loading.
const loadingLogEvery = 10 * time.Second

// load waits until the rows have all records that are committed at the call.
func (r *tableReader[K, V]) load(ctx context.Context) error {
	loading, loaded := context.WithCancel(ctx)
	var progress sync.WaitGroup
	progress.Go(func() { // ends before this function
		for wait.Sleep(loading, loadingLogEvery) == nil {
			var left int64
			for _, p := range r.c.Partitions() {
				left += max(p.HighWatermark-max(p.Position, 0), 0)
			}
			r.c.cl.Logger().Info("kafka consumer: a table is being loaded", "topic", r.c.cfg.Topics[0], "rows", r.rows.Len(), "offsets left", left)
		}
	})
	err := r.caughtUp(ctx)
	loaded()
	progress.Wait()
	if waits := r.waits.Load(); err != nil && waits != nil {
		return fmt.Errorf("%w: %w", err, *waits)
	}
	r.rows.Loaded()
	return err
}

// caughtUp calls Consumer.CaughtUp, and fails if the reader ends meanwhile.
func (r *tableReader[K, V]) caughtUp(ctx context.Context) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer context.AfterFunc(r.life, func() { cancel(context.Cause(r.life)) })()
	err := r.c.CaughtUp(ctx)
	if errors.Is(err, ErrTopicReplaced) {
		r.end(fmt.Errorf("%w: %w", errOutdated, err))
	}
	if r.life.Err() != nil {
		return context.Cause(r.life)
	}
	return err
}

// err returns what is wrong with the rows. It leaves out the problems in the consumer's Health.
func (r *tableReader[K, V]) err() error {
	errs := []error{context.Cause(r.life), r.rows.Undecodable()}
	if waits := r.waits.Load(); waits != nil {
		errs = append(errs, *waits)
	}
	return errors.Join(errs...)
}

// close does not wait for the loop, which may be in a decoder.
func (r *tableReader[K, V]) close() {
	r.end(ErrClosed)
	_ = r.c.Close() // without a group there is no commit that could fail
}
