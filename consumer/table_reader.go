package consumer

import (
	"bytes"
	"context"
	"fmt"
	"reflect"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer/internal/decoding"
	"github.com/ottla-kafka/ottla/consumer/internal/fetch"
	"github.com/ottla-kafka/ottla/consumer/internal/retry"
	"github.com/ottla-kafka/ottla/consumer/internal/table"
)

// tableSource is the table.Source of one pass over the topic of a Table.
type tableSource struct {
	c         *Consumer
	pass      *table.Pass
	rows      *table.Store
	window    tableWindow
	intercept func(*decoding.Sampled) // may be nil

	// These parts need no copy: their decoder makes one.
	lendsKey, lendsValue bool
}

func openTableSource(cl *client.Client, cfg *Config, pass *table.Pass, rows *table.Store) (table.Source, error) {
	s, cores := &tableSource{pass: pass, rows: rows}, 1
	if cfg.decodeConcurrently {
		cores = cfg.processor.NumCores()
	}
	s.window = tableWindow{source: s, cores: cores, limit: cores}
	key, value := rows.Decoders()
	s.lendsKey, s.lendsValue = isString(key), isString(value)
	if cfg.mergeRows == nil && len(cfg.Interceptors) > 0 { // one that builds the rows must see no sample
		s.intercept = forSamples(func(r Record) Record { return s.c.intercept(r) })
	}

	var err error
	s.c, err = New(cl, func(own *Config) {
		*own = *cfg
		own.decodeConcurrently = false
		own.OnEvent = func(e Event) {
			switch e.Kind {
			case EventReset, EventTruncated, EventReplaced:
				pass.Outdate(fmt.Errorf("%s: %s", e.TopicPartition, e.text()))
			}
			if cfg.OnEvent != nil {
				cfg.OnEvent(e)
			}
		}
	})
	return s, err
}

// isString reports whether a decoder is String. Go cannot compare functions, but the address of their code shows that.
func isString(decoder any) bool {
	return reflect.ValueOf(decoder).Pointer() == reflect.ValueOf(String).Pointer()
}

func (s *tableSource) Read(ctx context.Context) {
	leave, err := s.c.enter(ctx, readMode{})
	if err != nil {
		s.pass.ReadFailed(err)
		return
	}
	defer leave()

	take := func(r Record, _ error) bool {
		s.take(ctx, &r)
		return true
	}
	for {
		rd, failed, err := s.c.reader.Next(ctx, s.window.empty()) // no record waits for others to arrive
		if rd != nil {
			s.c.yieldBatch(ctx, rd, take)
			continue
		}
		s.flush(ctx)
		if err != nil {
			s.pass.ReadFailed(err)
			return
		}
		if failed != nil {
			s.pass.ReadFailed(s.c.partitionError(failed))
		}
	}
}

// take passes a record to the window.
func (s *tableSource) take(ctx context.Context, r *Record) {
	if r.Key == nil {
		s.pass.SkipKeyless(r.Partition, r.Offset)
	} else {
		s.detach(r)
		s.window.add(r)
	}
	if s.window.full() || s.window.empty() {
		s.flush(ctx)
	}
}

// flush empties the window, and tells CaughtUp that the records up to the positions are done.
func (s *tableSource) flush(ctx context.Context) {
	s.window.flush(ctx)
	s.c.requested()
}

// detach copies what a row may point into. A row must not keep a whole response in memory.
func (s *tableSource) detach(r *Record) {
	if !s.lendsKey {
		r.Key = bytes.Clone(r.Key)
	}
	if !s.lendsValue {
		r.Value = bytes.Clone(r.Value)
	}
}

func (s *tableSource) Partitions() []fetch.Info {
	parts := s.c.driver.Partitions()
	for i := range parts {
		if p := &parts[i]; s.c.cfg.Rack != "" && p.Failing.IsZero() { // the fetches of a follower confirm nothing
			p.HighWatermarkAt = time.Now()
		}
	}
	return parts
}

func (s *tableSource) CaughtUp(ctx context.Context) error { return s.c.CaughtUp(ctx) }

func (s *tableSource) Problems() []string { return s.c.Health().Problems }

func (s *tableSource) Outage() error {
	_, err := s.c.retrier.Down()
	return err
}

func (s *tableSource) Close() { _ = s.c.Close() } // without a group there is no commit that could fail

// decode calls the decoders once. Several goroutines may do so, each for another record.
func (s *tableSource) decode(r *tableRecord) {
	_, err := r.row.DecodeKey(r.Topic, r.Headers, r.Key)
	r.noKey = err != nil
	if err == nil && r.Value != nil {
		_, err = r.row.DecodeValue(r.Topic, r.Headers, r.Value)
	}
	r.decision = retry.Decision{}
	if err != nil {
		r.decision = s.decide(r, err)
	}
}

// decide says what follows the error of a decoder.
func (s *tableSource) decide(r *tableRecord, err error) retry.Decision {
	failure, decode := &DecodeError{r.Record, "value", err}, r.row.DecodeValue
	if r.noKey {
		failure.Part, decode = "key", r.row.DecodeKey
	}
	failure.Record.Key, failure.Record.Value = bytes.Clone(r.Key), bytes.Clone(r.Value) // one may be lent

	if retry.IsMisfit(err) { // a newer record may replace it, and a table has no dead letters to protect
		return retry.Decision{Action: retry.Stop, Err: failure}
	}
	s.pass.Look(decoding.Failure{Topic: r.Topic, Key: r.noKey, Err: err, Intercept: s.intercept}, decode)
	return retry.Decoded(failure)
}

// awaitDecoder decodes a record again while a decoder reports an outage, until ctx ends.
func (s *tableSource) awaitDecoder(ctx context.Context, r *tableRecord) {
	if !r.decision.AwaitsOutage() {
		return
	}
	again := func() retry.Decision {
		s.decode(r)
		return r.decision
	}
	s.c.retrier.WaitOut(ctx, r.decision, again, r.TopicPartition(), r.Offset)
}

// apply stores what the decoders have made of a record, unless that is an outage.
func (s *tableSource) apply(r *tableRecord) {
	change := table.Change{Row: r.row, RawKey: r.Key, Tombstone: r.Value == nil, NoKey: r.noKey, Err: r.decision.Err,
		From: table.Origin{Timestamp: r.Timestamp.UnixMilli(), Partition: r.Partition}}
	if !r.decision.AwaitsOutage() && s.rows.Apply(change) {
		s.pass.LacksRow(change.Err)
	}
}
