package serde_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client/serde/avroserde"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
	"github.com/ottla-kafka/ottla/txn/stream"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// reading is a program that reads the topic orders until ctx ends, and counts its records.
type reading struct {
	*site
	ctx           context.Context
	decode        consumer.Decoder[int]
	good, refused atomic.Int64 // refused is for loops, which write no dead letters
}

type number = consumer.TypedRecord[string, any]

func (r *reading) typed(member consumer.Option, read func(*consumer.Typed[string, any]) error) error {
	c := must(consumer.New(r.cl, member, consumer.Topics("orders"), func(c *consumer.Config) {
		if c.ShareGroup == "" {
			c.From = consumer.Earliest
		}
	}))
	defer c.Close()
	return read(consumer.NewTyped(c, consumer.String, boxed(r.decode)))
}

func (r *reading) run(in *consumer.Typed[string, any]) error {
	return in.Run(r.ctx, func(context.Context, number) error {
		r.good.Add(1)
		return nil
	}, consumer.DeadLetter("dead"))
}

func (r *reading) runBatches(in *consumer.Typed[string, any]) error {
	return in.RunBatches(r.ctx, func(_ context.Context, batch []number) error {
		r.good.Add(int64(len(batch)))
		return nil
	}, consumer.DeadLetter("dead"))
}

func (r *reading) loop(in *consumer.Typed[string, any]) error {
	for _, err := range in.Records(r.ctx) {
		switch {
		case err == nil:
			r.good.Add(1)
		case errors.As(err, new(*consumer.DecodeError)):
			r.refused.Add(1)
		default:
			return err
		}
	}
	return nil
}

func (r *reading) pipe(in *consumer.Typed[string, any]) error {
	session := must(txn.New(r.ctx, r.cl, "billing"))
	defer session.Close()
	var seen sync.Map // an aborted transaction is repeated
	return txn.PipeTyped(r.ctx, session, in, func(_ context.Context, _ *txn.Tx, n number) error {
		_, again := seen.LoadOrStore(fmt.Sprint(n.Raw.Partition, n.Raw.Offset), true)
		if !again {
			r.good.Add(1)
		}
		return nil
	}, txn.DeadLetter("dead"))
}

func (r *reading) stream() error {
	app := stream.New("billing", stream.Codec(producer.JSON[int], r.decode, "orders"), stream.DeadLetter("dead"),
		stream.CommitEvery(2*time.Second))
	stream.Map(stream.From[string, int](app, "orders"), func(stream.Record[string, int], func(int)) error {
		r.good.Add(1)
		return nil
	}).To("out")
	must(admin.New(r.cl).CreateTopics(r.ctx, admin.NewTopic{Name: "out", Partitions: 1, Replicas: 1}))
	return app.Run(r.ctx, r.cl)
}

const garbage = 99

// sendIDs writes records with the ids, to the two partitions of orders.
func (s *site) sendIDs(ctx context.Context, partitions [2][]int) {
	p := must(producer.New(s.cl))
	defer p.Close()
	for i, ids := range partitions {
		for _, id := range ids {
			r := producer.Record{Topic: "orders", Key: []byte("k"), Value: seven(id)}
			must(p.Send(ctx, r.To(int32(i))))
		}
	}
}

func TestGarbageThatComesFirstIsGivenUpIfOtherRecordsDecode(t *testing.T) {
	wiretest.LongTest(t)
	group := consumer.Group("billing")
	forms := map[string]func(*reading) error{
		"Run":                   func(r *reading) error { return r.typed(group, r.run) },
		"RunBatches":            func(r *reading) error { return r.typed(group, r.runBatches) },
		"Records":               func(r *reading) error { return r.typed(group, r.loop) },
		"Records without group": func(r *reading) error { return r.typed(nil, r.loop) },
		"pipe":                  func(r *reading) error { return r.typed(group, r.pipe) },
		"share group":           func(r *reading) error { return r.typed(consumer.ShareGroup("queue"), r.loop) },
		"stream":                (*reading).stream,
	}
	cases := map[string]struct {
		before, later [2][]int // the ids in two partitions, before the start and two minutes after it
		good, dead    int
	}{
		"behind it":          {before: [2][]int{{garbage, 1, 1}}, good: 2, dead: 1},
		"behind much of it":  {before: [2][]int{append(slices.Repeat([]int{garbage}, 60), 1)}, good: 1, dead: 60},
		"later":              {before: [2][]int{{garbage}}, later: [2][]int{{1}}, good: 1, dead: 1},
		"later, elsewhere":   {before: [2][]int{{garbage}}, later: [2][]int{1: {1, 1}}, good: 2, dead: 1},
		"in each partition":  {before: [2][]int{{garbage, 1}, {98, 1}}, good: 2, dead: 2},
		"the wrong registry": {before: [2][]int{{2, 3}, {2, 4}}, later: [2][]int{{5}}},
	}

	stride := wiretest.Effort(t, len(cases), 1) // the quick sample has each case and each form, but not each pair
	for i, name := range slices.Sorted(maps.Keys(cases)) {
		for j, form := range slices.Sorted(maps.Keys(forms)) {
			if (i+j)%stride != 0 {
				continue
			}
			c := cases[name]
			t.Run(fmt.Sprint(form, " ", name), func(t *testing.T) {
				withSite(t, func(t *testing.T, s *site) {
					ctx, stop := context.WithTimeout(t.Context(), 6*time.Minute)
					defer stop()
					s.sendIDs(ctx, c.before)
					defer time.AfterFunc(2*time.Minute, func() { s.sendIDs(ctx, c.later) }).Stop()
					numbers := must(avroserde.New[int](uneven(404, notFound), `"int"`))
					r := &reading{site: s, ctx: ctx, decode: numbers.Decode}
					err := forms[form](r)
					require.Error(t, ctx.Err(), "it has ended early: %v", err)
					require.EqualValues(t, c.good, r.good.Load())
					require.Equal(t, c.dead, len(must(s.k.Records("dead", 0, 0)))+int(r.refused.Load()))
				})
			})
		}
	}
}

func TestATableLoadsBehindGarbage(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		ctx, stop := context.WithTimeout(t.Context(), 5*time.Minute)
		defer stop()
		s.sendIDs(ctx, [2][]int{{garbage, 1}})
		numbers := must(avroserde.New[int](uneven(404, notFound), `"int"`))
		table, err := consumer.NewTable(ctx, s.cl, "orders", consumer.String, numbers.Decode)
		require.NoError(t, err)
		defer table.Close()
		value, _ := table.Get("k")
		require.Equal(t, 7, value)
	})
}
