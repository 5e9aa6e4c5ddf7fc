package consumer

import (
	"bytes"
	"context"
	"fmt"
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
	intercept func(*decoding.Sampled) // may be nil
}

func openTableSource(cl *client.Client, cfg *Config, pass *table.Pass, rows *table.Store) (table.Source, error) {
	var intercept func(*decoding.Sampled)
	if cfg.mergeRows == nil && len(cfg.Interceptors) > 0 { // one that builds the rows must see no sample
		intercept = forSamples(func(r Record) Record { return intercepted(cfg.Interceptors, r) })
	}

	c, err := New(cl, func(own *Config) {
		*own = *cfg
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
	return &tableSource{c, pass, rows, intercept}, err
}

func (s *tableSource) Read(ctx context.Context) {
	for r, err := range s.c.Records(ctx) {
		switch {
		case err != nil:
			s.pass.ReadFailed(err)
		case r.Key == nil:
			s.pass.SkipKeyless(r.Partition, r.Offset)
		default: // a row may point into its bytes, and must not keep a whole response in memory
			r.Key, r.Value = bytes.Clone(r.Key), bytes.Clone(r.Value)
			s.apply(ctx, r)
		}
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

// apply decodes a record into the rows. It waits out an outage of a decoder, until ctx ends.
func (s *tableSource) apply(ctx context.Context, r Record) {
	change := table.Change{RawKey: r.Key, Tombstone: r.Value == nil,
		From: table.Origin{Timestamp: r.Timestamp.UnixMilli(), Partition: r.Partition}}
	decode := func() retry.Decision {
		change.Err = s.decode(&r, "key", r.Key, s.rows.DecodeKey)
		change.NoKey = change.Err != nil
		if !change.NoKey && !change.Tombstone {
			change.Err = s.decode(&r, "value", r.Value, s.rows.DecodeValue)
		}
		if retry.IsMisfit(change.Err) { // a newer record may replace it, and a table has no dead letters to protect
			return retry.Decision{Action: retry.Stop, Err: change.Err}
		}
		return retry.Decoded(change.Err)
	}
	d := decode()
	if d.AwaitsOutage() {
		d = s.c.retrier.WaitOut(ctx, d, decode, r.TopicPartition(), r.Offset)
	}
	if !d.AwaitsOutage() && s.rows.Apply(change) {
		s.pass.LacksRow(change.Err)
	}
}

func (s *tableSource) decode(r *Record, part string, data []byte, decode table.Decoder) error {
	_, err := decode(r.Topic, r.Headers, data)
	if err == nil {
		return nil
	}
	if !retry.IsMisfit(err) {
		s.pass.Look(decoding.Failure{Topic: r.Topic, Key: part == "key", Err: err, Intercept: s.intercept}, decode)
	}
	return &DecodeError{*r, part, err}
}
