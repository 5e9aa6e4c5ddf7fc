package serde_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client/serde"
	"github.com/ottla-kafka/ottla/client/serde/avroserde"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
	"github.com/ottla-kafka/ottla/txn/stream"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

type anyRecord = consumer.TypedRecord[string, any]

// program is one way to read typed records. It passes each to done, or writes its key to the topic "out".
type program struct {
	*site
	ctx  context.Context
	in   *consumer.Typed[string, any]
	done func(key string)
}

func (p program) run(opts ...consumer.RunOption) error {
	return p.in.Run(p.ctx, func(_ context.Context, r anyRecord) error { p.done(r.Key); return nil }, opts...)
}

func (p program) loop() error {
	for r, err := range p.in.Records(p.ctx) {
		if err != nil {
			return err
		}
		p.done(r.Key)
	}
	return nil
}

// decodeAll is a handler of batches that decodes them itself.
func (p program) decodeAll(batch []consumer.Record) error {
	for _, r := range batch {
		if _, err := p.in.Decode(r); err != nil {
			return err
		}
	}
	return nil
}

var programs = map[string]func(program) error{
	"Run": func(p program) error { return p.run(consumer.DeadLetter("dead"), consumer.Attempts(1)) },
	"RunBatches": func(p program) error {
		return p.in.RunBatches(p.ctx, func(_ context.Context, batch []anyRecord) error {
			for _, r := range batch {
				p.done(r.Key)
			}
			return nil
		}, consumer.DeadLetter("dead"))
	},
	"RunBatches that decodes": func(p program) error {
		return p.in.Consumer.RunBatches(p.ctx, func(_ context.Context, batch []consumer.Record) error {
			err := p.decodeAll(batch)
			for i := 0; err == nil && i < len(batch); i++ {
				p.done(string(batch[i].Key))
			}
			return err
		})
	},
	"Records":           program.loop,
	"Records, no group": program.loop,
	"Records, share":    program.loop,
	"Run, share":        func(p program) error { return p.run(consumer.DeadLetter("dead")) },
	"Poll": func(p program) error {
		for {
			batch, err := p.in.Poll(p.ctx, 0)
			if err != nil {
				return err
			}
			for _, r := range batch {
				if typed, err := p.in.Decode(r); err == nil {
					p.done(typed.Key)
				}
			}
		}
	},
	"Serve": func(p program) error {
		return p.in.Serve(p.ctx, func(ctx context.Context, claim *consumer.Claim) error {
			for r, err := range claim.Records(ctx) {
				if err != nil {
					return err
				}
				if typed, err := p.in.Decode(r); err == nil {
					p.done(typed.Key)
				}
			}
			return nil
		})
	},
	"PipeTyped": func(p program) error {
		s := must(txn.New(p.ctx, p.cl, "billing-1"))
		defer s.Close()
		return txn.PipeTyped(p.ctx, s, p.in, func(ctx context.Context, tx *txn.Tx, r anyRecord) error {
			return tx.Submit(ctx, r.Raw.Forward("out"), nil)
		}, txn.DeadLetter("dead"))
	},
	"PipeBatches": func(p program) error {
		s := must(txn.New(p.ctx, p.cl, "billing-1"))
		defer s.Close()
		return s.PipeBatches(p.ctx, p.in.Consumer, func(ctx context.Context, tx *txn.Tx, batch []consumer.Record) (err error) {
			for _, r := range batch {
				err = errors.Join(err, tx.Submit(ctx, r.Forward("out"), nil))
			}
			return cmp.Or(err, p.decodeAll(batch))
		})
	},
}

// tally counts keys.
type tally struct {
	mu   sync.Mutex
	keys map[string]int
}

func (y *tally) add(key string) {
	y.mu.Lock()
	defer y.mu.Unlock()
	y.keys[key]++
}

func (y *tally) now() map[string]int {
	y.mu.Lock()
	defer y.mu.Unlock()
	return maps.Clone(y.keys)
}

// follow adds the committed keys of the topic "out", until ctx ends.
func (y *tally) follow(ctx context.Context, s *site) {
	c := must(consumer.New(s.cl, consumer.Topics("out"), consumer.From(consumer.Earliest),
		consumer.Isolation(consumer.ReadCommitted)))
	defer c.Close()
	for r, err := range c.Records(ctx) {
		if err == nil {
			y.add(string(r.Key))
		}
	}
}

func (s *site) createTopics(t *testing.T, names ...string) {
	for _, name := range names {
		require.NoError(t, s.k.CreateTopic(t.Context(), fakebroker.TopicSpec{Name: name, Partitions: 1}))
	}
}

// waitsNow returns the cause and the partition of each wait of the client.
func (s *site) waitsNow() (list []string) {
	for _, w := range s.cl.Metrics().Waits {
		list = append(list, fmt.Sprintf("%s %s-%d", w.Cause, w.Topic, w.Partition))
	}
	return list
}

// As with Debezium's recipe and the topic of its transaction metadata.
func TestAMisfitHoldsBackOnlyItsPartition(t *testing.T) {
	wiretest.LongTest(t)
	quick := []string{"Run", "RunBatches", "Records", "Run, share", "Poll", "Serve", "PipeTyped"}
	for name, run := range wiretest.QuickCases(t, programs, quick...) {
		t.Run(name, func(t *testing.T) {
			withSite(t, func(t *testing.T, s *site) { holdsBackOnlyItsPartition(t, s, name, run) })
		})
	}
}

func holdsBackOnlyItsPartition(t *testing.T, s *site, name string, run func(program) error) {
	s.createTopics(t, "audit", "out")
	registry := numbered(serde.Avro, teaSchema, avroRecord("Transaction", avroField("status", `"string"`)))
	orders := anyDecoder(avroserde.New[teaOrder](registry, ""))
	var corrected atomic.Bool
	decode := func(topic string, h consumer.Headers, data []byte) (any, error) {
		if corrected.Load() {
			return nil, nil
		}
		return orders(topic, h, data)
	}

	p := must(producer.New(s.cl))
	defer p.Close()
	send := func(topic string, value []byte, keys map[string]int, n int) {
		for range n {
			key := fmt.Sprint(topic, len(keys))
			keys[key] = 1
			require.NoError(t, p.Submit(t.Context(), producer.Record{Topic: topic, Key: []byte(key), Value: value}, nil))
		}
	}
	good, held := map[string]int{}, map[string]int{}
	send("audit", framed(2, "\x02a"), held, 20)
	send("orders", framed(1, tea), good, 500)

	opts := []consumer.Option{consumer.Topics("orders", "audit"), consumer.ShareGroup("queue")}
	switch name {
	case "Records, share", "Run, share":
	case "Records, no group":
		opts[1] = consumer.From(consumer.Earliest)
	default:
		opts = append(opts[:1], consumer.Group("billing"), consumer.From(consumer.Earliest),
			consumer.Isolation(consumer.ReadCommitted))
	}
	c := must(consumer.New(s.cl, append(opts, consumer.MaxPollInterval(time.Minute))...))
	defer c.Close()

	done := &tally{keys: map[string]int{}}
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	defer running.Wait()
	defer cancel()
	if strings.HasPrefix(name, "Pipe") { // no other program writes to "out"
		running.Go(func() { done.follow(ctx, s) })
	}
	running.Go(func() {
		if err := run(program{s, ctx, consumer.NewTyped(c, consumer.String, decode), done.add}); ctx.Err() == nil {
			t.Errorf("the program has ended: %v", err)
		}
	})
	time.Sleep(15 * time.Second)
	require.Equal(t, good, done.now())

	time.Sleep(5 * time.Minute) // five locks of a share group would have ended
	send("orders", framed(1, tea), good, 10)
	time.Sleep(3 * time.Second)
	require.Equal(t, good, done.now())
	require.Equal(t, []string{"schema audit-0"}, s.waitsNow())
	h := c.Health()
	require.True(t, h.OK, h.Problems)
	require.Less(t, h.Stuck, 15*time.Second)
	require.Zero(t, h.Outage)
	require.Zero(t, s.cl.Metrics().RecordRetries)

	corrected.Store(true)
	time.Sleep(30 * time.Second)
	maps.Copy(good, held)
	require.Equal(t, good, done.now())
	require.Empty(t, s.waitsNow())
	require.Empty(t, must(s.k.Records("dead", 0, 0)))
}

// sendVersions writes records with one key to one partition. The id 1 fits teaSchema, and the id 2 does not.
func (s *site) sendVersions(t *testing.T, ids ...byte) consumer.Decoder[any] {
	p := must(producer.New(s.cl))
	for _, id := range ids {
		value := framed(id, map[byte]string{1: tea, 2: "\x0e"}[id])
		require.NoError(t, p.Submit(t.Context(), producer.Record{Topic: "orders", Key: []byte("a"), Value: value}.To(0), nil))
	}
	require.NoError(t, p.Close())
	return anyDecoder(avroserde.New[teaOrder](numbered(serde.Avro, teaSchema, avroRecord("Order", idField)), teaSchema))
}

func TestTheRecordsBeforeAMisfitAreCommitted(t *testing.T) {
	for _, name := range []string{"Run", "RunBatches", "Records", "Poll", "Serve", "PipeTyped", "PipeBatches"} {
		withSite(t, func(t *testing.T, s *site) {
			s.createTopics(t, "out")
			decode := s.sendVersions(t, 1, 1, 1, 2, 1)
			c := must(consumer.New(s.cl, consumer.Group("billing"), consumer.Topics("orders"), consumer.From(consumer.Earliest),
				consumer.Isolation(consumer.ReadCommitted)))
			ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
			defer cancel()
			done := &tally{keys: map[string]int{}}
			var following sync.WaitGroup
			following.Go(func() { done.follow(ctx, s) })
			_ = programs[name](program{s, ctx, consumer.NewTyped(c, consumer.String, decode), done.add})
			following.Wait()
			require.NoError(t, c.Close())
			require.Equal(t, map[string]int{"a": 3}, done.now(), name)

			next := must(consumer.New(s.cl, consumer.Group("billing"), consumer.Topics("orders"), consumer.From(consumer.Earliest)))
			defer next.Close()
			require.EqualValues(t, 3, must(next.Poll(t.Context(), 1))[0].Offset, name)
		})
	}
}

// The deploy that stops the program is what ends the wait.
func TestAMisfitDelaysNoShutdown(t *testing.T) {
	for _, name := range []string{"Run", "RunBatches", "RunBatches that decodes", "Records", "Poll", "Serve", "PipeTyped", "PipeBatches"} {
		withSite(t, func(t *testing.T, s *site) {
			s.createTopics(t, "out")
			decode := s.sendVersions(t, 1, 2, 1)
			c := must(consumer.New(s.cl, consumer.Group("billing"), consumer.Topics("orders"), consumer.From(consumer.Earliest),
				consumer.Isolation(consumer.ReadCommitted), consumer.DrainTimeout(20*time.Second)))
			var running sync.WaitGroup
			defer running.Wait()
			running.Go(func() {
				_ = programs[name](program{s, t.Context(), consumer.NewTyped(c, consumer.String, decode), func(string) {}})
			})

			time.Sleep(30 * time.Second)
			began := time.Now()
			require.NoError(t, c.Close())
			assert.Less(t, time.Since(began), time.Second, name)
		})
	}
}

func TestATableTreatsAMisfitAsARecordThatDoesNotDecode(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		decode := s.sendVersions(t, 2, 1)
		table := must(consumer.NewTable(ctx, s.cl, "orders", consumer.String, decode))
		defer table.Close()
		row, _ := table.Get("a")
		require.Equal(t, teaOrder{7, "tea"}, row)

		s.sendVersions(t, 2)
		_, err := consumer.NewTable(ctx, s.cl, "orders", consumer.String, decode)
		require.ErrorAs(t, err, new(*consumer.DecodeError))
		require.NoError(t, ctx.Err())
		time.Sleep(time.Second)
		require.ErrorContains(t, table.Err(), `"item" of Order is missing`)
		require.ErrorContains(t, table.Err(), "except in a Table, the record waits")
	})
}

func TestAMisfitHoldsBackOnlyItsTaskOfAStream(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		s.createTopics(t, "out")
		orders := s.sendVersions(t, 2)
		decode := func(topic string, h consumer.Headers, data []byte) (int, error) {
			_, err := orders(topic, h, data)
			return 0, err
		}
		p := must(producer.New(s.cl))
		defer p.Close()
		must(p.Send(t.Context(), producer.Record{Topic: "orders", Key: []byte("b"), Value: framed(1, tea)}.To(1)))

		app := stream.New("billing", stream.Codec(producer.JSON[int], decode, "orders"), stream.DeadLetter("dead"),
			stream.CommitEvery(2*time.Second))
		stream.From[string, int](app, "orders").To("out")
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		var running sync.WaitGroup
		defer running.Wait()
		running.Go(func() { _ = app.Run(ctx, s.cl) })

		time.Sleep(50 * time.Second)
		require.Equal(t, []string{"schema --1"}, s.waitsNow())
		require.Equal(t, "b", string(must(s.k.Records("out", 0, 0))[0].Key))
		require.Empty(t, must(s.k.Records("dead", 0, 0)))
	})
}
