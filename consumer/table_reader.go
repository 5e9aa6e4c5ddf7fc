package consumer

import (
	"bytes"
	"context"
	"fmt"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer/internal/fetch"
	"github.com/ottla-kafka/ottla/consumer/internal/table"
)

// tableSource is the table.Source of one pass over the topic of a Table.
type tableSource struct {
	c     *Consumer
	pass  *table.Pass
	apply applyRecord
}

// applyRecord decodes a record into the rows. It waits out an outage of a decoder, until ctx ends.
type applyRecord func(ctx context.Context, c *Consumer, r Record)

func openTableSource(cl *client.Client, cfg *Config, pass *table.Pass, apply applyRecord) (table.Source, error) {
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
	return &tableSource{c, pass, apply}, err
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
			s.apply(ctx, s.c, r)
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

// decodeRow decodes a record of a table.
func decodeRow[K comparable, V any](r *Record, key Decoder[K], value Decoder[V]) table.Change[K, V] {
	c := table.Change[K, V]{RawKey: r.Key, Tombstone: r.Value == nil,
		From: table.Origin{Timestamp: r.Timestamp.UnixMilli(), Partition: r.Partition}}
	var err error
	c.Key, err = key(r.Topic, r.Headers, r.Key)
	if err != nil {
		c.NoKey, c.Err = true, &DecodeError{*r, "key", err}
	} else if !c.Tombstone {
		c.Value, err = value(r.Topic, r.Headers, r.Value)
		if err != nil {
			c.Err = &DecodeError{*r, "value", err}
		}
	}
	return c
}
