package table

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/ottla-kafka/ottla/client/seam/wait"
	"github.com/ottla-kafka/ottla/consumer/internal/decoding"
	"github.com/ottla-kafka/ottla/consumer/internal/fetch"
	"github.com/ottla-kafka/ottla/consumer/internal/machine"
)

// errOutdated ends a pass when the table must be reloaded: its rows may include records that are gone, or miss
// tombstones.
var errOutdated = errors.New("the rows are outdated")

// Source is the consumer of a pass. Its methods are safe for concurrent use.
type Source interface {
	// Read decodes records into the rows until ctx ends. It reports everything else to its Pass.
	Read(ctx context.Context)
	CaughtUp(ctx context.Context) error
	Partitions() []fetch.Info
	// Problems are those of the consumer's Health.
	Problems() []string
	// Outage returns the error of a decoder that waits for another system, or nil.
	Outage() error
	// Close does not wait for Read.
	Close()
}

// Pass is one pass over the topic of a table.
type Pass struct {
	cfg    *Config
	log    *slog.Logger
	source Source
	rows   *Store

	life    context.Context // its cause says why the rows do not follow the topic any more
	end     context.CancelCauseFunc
	running sync.WaitGroup

	ahead   decoding.Ahead
	keyless sync.Once
	behind  behind
}

func open(cfg *Config) (p *Pass, err error) {
	p = &Pass{cfg: cfg, log: cfg.Client.Logger().With("topic", cfg.Topic)}
	p.life, p.end = context.WithCancelCause(context.Background())
	p.source, p.rows, err = cfg.Open(p)
	if err != nil {
		p.end(err)
		return nil, err
	}
	p.running.Go(func() { p.source.Read(p.life) }) // ends with p.life
	p.running.Go(p.watch)                          // ends with p.life
	return p, nil
}

// Outdate ends the pass, so that the table is loaded again.
func (p *Pass) Outdate(why error) { p.end(fmt.Errorf("%w: %w", errOutdated, why)) }

// ReadFailed handles an error of the consumer's loop. A partition that is retried or halted is a wait of the consumer.
func (p *Pass) ReadFailed(err error) {
	switch {
	case errors.Is(err, fetch.ErrClosed):
		p.end(err)
	case errors.Is(err, machine.ErrTopicReplaced): // its event may come later
		p.Outdate(err)
	}
}

// SkipKeyless reports a record without a key.
func (p *Pass) SkipKeyless(partition int32, offset int64) {
	p.keyless.Do(func() {
		p.log.Warn("kafka consumer: a table skips records without a key", "partition", partition, "offset", offset)
	})
}

// LacksRow reports a record that cannot be decoded.
func (p *Pass) LacksRow(err error) { p.log.Warn("kafka consumer: a table lacks a row", "error", err) }

// Look shows other records of the topic to a decoder that has failed, if it is in doubt.
func (p *Pass) Look(f decoding.Failure, decode Decoder) {
	decoding.Look(p.life, &p.ahead, p.cfg.Client, f, decode)
}

// loadingLogEvery is the interval of the log lines about a table that is still loading.
const loadingLogEvery = 10 * time.Second

// load waits until the rows have all records that are committed at the call.
func (p *Pass) load(ctx context.Context) error {
	loading, loaded := context.WithCancel(ctx)
	var progress sync.WaitGroup
	progress.Go(func() { // ends before this function
		for wait.Sleep(loading, loadingLogEvery) == nil {
			var left int64
			for _, part := range p.source.Partitions() {
				left += max(part.HighWatermark-max(part.Position.Offset, 0), 0)
			}
			p.log.Info("kafka consumer: a table is being loaded", "rows", p.rows.Len(), "offsets left", left)
		}
	})
	err := p.caughtUp(ctx)
	loaded()
	progress.Wait()
	if down := p.source.Outage(); err != nil && down != nil {
		return fmt.Errorf("%w: %w", err, down)
	}
	p.rows.Loaded()
	if err == nil {
		p.loaded(ctx)
	}
	return err
}

// caughtUp calls Source.CaughtUp, and fails if the pass ends meanwhile, or may have missed a tombstone.
func (p *Pass) caughtUp(ctx context.Context) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer context.AfterFunc(p.life, func() { cancel(context.Cause(p.life)) })()
	switch err := p.source.CaughtUp(ctx); {
	case err == nil:
		p.checkBehind(ctx)
	case errors.Is(err, machine.ErrTopicReplaced):
		p.Outdate(err)
	case p.life.Err() == nil:
		return err
	}
	return context.Cause(p.life)
}

// err returns what is wrong with the rows. It leaves out the problems in the consumer's Health.
func (p *Pass) err() error {
	return errors.Join(context.Cause(p.life), p.rows.Undecodable(), p.source.Outage())
}

// close does not wait for the goroutine that reads, which may be in a decoder.
func (p *Pass) close() {
	p.end(fetch.ErrClosed)
	p.source.Close()
}
