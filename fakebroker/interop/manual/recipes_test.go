package manual

import (
	"context"
	"crypto/rand"
	"errors"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/sasl"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// The tests of this file run the recipes, so each block of the page must be here. Only the address may differ.
func TestEachRecipeIsRun(t *testing.T) {
	flat := func(code string) string { return strings.Join(strings.Fields(code), " ") }
	addresses := strings.NewReplacer(`client.Seeds("localhost:9092")`, "seeds", `client.Seeds("broker.example.com:9093")`, "seeds")

	for page, file := range map[string]string{"recipes.md": "recipes_test.go", "streams-recipes.md": "stream_recipes_test.go"} {
		tests := flat(readFile(t, "fakebroker/interop/manual/"+file))
		blocks := readPage(t, "client/docs/"+page).blocks
		require.NotEmpty(t, blocks)
		for _, b := range blocks {
			if !strings.Contains(tests, flat(addresses.Replace(b.code))) {
				t.Errorf("%s:%d: copy this block into a test of %s", page, b.line, file)
			}
		}
	}
}

// fixture is a broker whose topics have one partition each, a client, and a handler that notes its records.
type fixture struct {
	t   *testing.T
	k   *fakebroker.Cluster
	cl  *client.Client
	p   *producer.Producer
	log wiretest.Log

	mu      sync.Mutex
	offsets []int64
	times   []time.Time
}

// inVirtualTime runs a test that must return nil. Its context ends after 50 minutes.
func inVirtualTime(t *testing.T, test func(context.Context, *fixture, *client.Client, consumer.Handler) error) {
	synctest.Test(t, func(t *testing.T) {
		var topics []fakebroker.Option
		for name := range strings.FieldsSeq("orders replies uploads billing-delayed billing-retry-1m billing-dead") {
			topics = append(topics, fakebroker.Topic(name, 1))
		}
		f := &fixture{t: t, k: fakebroker.Start(t, topics...)}
		var err error
		f.cl, err = client.New(client.Cluster(f.k), client.Logger(f.log.Logger(slog.LevelWarn)))
		require.NoError(t, err)
		defer f.cl.Close()
		f.p, err = producer.New(f.cl)
		require.NoError(t, err)

		ctx, cancel := context.WithTimeout(t.Context(), 50*time.Minute)
		defer cancel()
		require.NoError(t, test(ctx, f, f.cl, f.handle))
	})
}

func (f *fixture) handle(_ context.Context, r consumer.Record) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.offsets, f.times = append(f.offsets, r.Offset), append(f.times, time.Now())
	return nil
}

func (f *fixture) send(topic string, n int, r producer.Record) {
	r.Topic = topic
	for range n {
		require.NoError(f.t, f.p.Submit(f.t.Context(), r, nil))
	}
	require.NoError(f.t, f.p.Flush(f.t.Context()))
}

func (f *fixture) count(topic string) int {
	stored, err := f.k.Records(topic, 0, 0)
	require.NoError(f.t, err)
	return len(stored)
}

// expect checks that the handler has got the offsets from first to before end, once each.
func (f *fixture) expect(first, end int64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	var want []int64
	for offset := first; offset < end; offset++ {
		want = append(want, offset)
	}
	require.Equal(f.t, want, slices.Sorted(slices.Values(f.offsets)))
}

// read gives the handler what a consumer gets within a second.
func (f *fixture) read(c *consumer.Consumer, err error) error {
	require.NoError(f.t, err)
	ctx, cancel := context.WithTimeout(f.t.Context(), time.Second)
	defer cancel()
	for r, err := range c.Records(ctx) {
		if err == nil {
			_ = f.handle(ctx, r) // cannot fail
		}
	}
	return c.Close()
}

func (f *fixture) billing() *consumer.Consumer {
	c, err := consumer.New(f.cl, consumer.Group("billing"), consumer.Topics("orders"))
	require.NoError(f.t, err)
	return c
}

// runFor runs a recipe that ends only with its context.
func (f *fixture) runFor(d time.Duration, recipe func(context.Context) error) {
	ctx, cancel := context.WithTimeout(f.t.Context(), d)
	defer cancel()
	require.ErrorIs(f.t, recipe(ctx), context.DeadlineExceeded)
}

func TestRecipeForAHeader(t *testing.T) {
	r := consumer.Record{Headers: producer.Headers{{Key: "trace-id", Value: []byte("1")}, {Key: "trace-id", Value: []byte("2")}}}
	trace := r.Headers.Get("trace-id") // the last header with that key, or nil
	require.Equal(t, "2", string(trace))
}

func TestRecipeForTheLag(t *testing.T) {
	inVirtualTime(t, func(ctx context.Context, f *fixture, cl *client.Client, _ consumer.Handler) error {
		f.send("orders", 5, producer.Record{})
		require.NoError(t, f.read(f.billing(), nil))
		f.send("orders", 3, producer.Record{})

		groups, err := admin.New(cl).Lag(ctx, "billing")
		if err != nil {
			return err
		}
		lag := groups[0].Total() // of the partitions that have a committed offset
		require.EqualValues(t, 3, lag)
		return nil
	})
}

func TestRecipeForTopics(t *testing.T) {
	inVirtualTime(t, func(ctx context.Context, _ *fixture, cl *client.Client, _ consumer.Handler) error {
		adm := admin.New(cl)
		if _, err := adm.EnsureTopics(ctx, []admin.NewTopic{{Name: "refunds", Partitions: 6}}); err != nil {
			return err
		}
		topics, err := adm.ListTopics(ctx) // sorted by Name
		require.True(t, slices.ContainsFunc(topics, func(x admin.Topic) bool { return x.Name == "refunds" && len(x.Partitions) == 6 }))
		return err
	})
}

func TestRecipeForLargeRecords(t *testing.T) {
	inVirtualTime(t, func(ctx context.Context, f *fixture, cl *client.Client, _ consumer.Handler) error {
		videos := admin.NewTopic{Name: "videos", Configs: map[string]string{"max.message.bytes": "10000000"}}
		if _, err := admin.New(cl).EnsureTopics(ctx, []admin.NewTopic{videos}); err != nil {
			return err
		}
		p, err := producer.New(cl, producer.MaxRequestSize(10_000_000))
		require.NoError(t, err)

		video := make([]byte, 9_000_000)
		rand.Read(video) // so that it does not compress
		_, err = p.Send(ctx, producer.Record{Topic: "videos", Value: video})
		require.NoError(t, f.read(consumer.New(cl, consumer.Topics("videos"), consumer.From(consumer.Earliest))))
		f.expect(0, 1)
		return err
	})
}

func TestALargeRecordThatFailsNeedsRoomInTheDeadLetterTopic(t *testing.T) {
	inVirtualTime(t, func(ctx context.Context, f *fixture, cl *client.Client, _ consumer.Handler) error {
		_, err := admin.New(cl).EnsureTopics(ctx, []admin.NewTopic{
			{Name: "videos", Configs: map[string]string{"max.message.bytes": "2000000"}},
			{Name: "videos-dead", Configs: map[string]string{"max.message.bytes": "2100000"}},
		})
		require.NoError(f.t, err)
		p, err := producer.New(cl, producer.MaxRequestSize(2_000_000))
		require.NoError(f.t, err)
		video := make([]byte, 1_999_800)
		rand.Read(video) // so that it does not compress
		_, err = p.Send(ctx, producer.Record{Topic: "videos", Value: video})
		require.NoError(f.t, err)

		fail := func(context.Context, consumer.Record) error { return consumer.Permanent(errors.New("no video")) }
		run := func(deadLetters string) error {
			c, err := consumer.New(cl, consumer.Group("video"), consumer.Topics("videos"), consumer.UntilEnd())
			require.NoError(f.t, err)
			defer c.Close()
			return c.Run(ctx, fail, consumer.DeadLetter(deadLetters))
		}
		require.ErrorContains(f.t, run("billing-dead"), "MESSAGE_TOO_LARGE")
		require.NoError(f.t, run("videos-dead"))
		require.Equal(f.t, 1, f.count("videos-dead"))
		require.Empty(f.t, f.log.Lines("exceeds max.request.size"), "only the topic's limit applies")
		return nil
	})
}

func TestRecipeForConcurrency(t *testing.T) {
	inVirtualTime(t, func(_ context.Context, f *fixture, _ *client.Client, note consumer.Handler) error {
		f.send("orders", 150, producer.Record{})
		c := f.billing()
		handle := func(ctx context.Context, r consumer.Record) error {
			defer func() { <-ctx.Done() }()
			return note(ctx, r)
		}
		f.runFor(time.Minute, func(ctx context.Context) error {
			return c.Run(ctx, handle, consumer.Concurrency(100)) // the default is 16
		})
		f.expect(0, 100)
		return nil
	})
}

func TestRecipeForAWholeTopic(t *testing.T) {
	inVirtualTime(t, func(ctx context.Context, f *fixture, cl *client.Client, handle consumer.Handler) error {
		f.send("orders", 5, producer.Record{})
		c, err := consumer.New(cl, consumer.Topics("orders"), consumer.UntilEnd())
		if err != nil {
			return err
		}
		defer c.Close()
		for r, err := range c.Records(ctx) {
			if err != nil {
				return err
			}
			if err := handle(ctx, r); err != nil {
				return err
			}
		}
		f.expect(0, 5)
		return nil
	})
}

func TestRecipeForATime(t *testing.T) {
	inVirtualTime(t, func(_ context.Context, f *fixture, cl *client.Client, _ consumer.Handler) error {
		f.send("orders", 3, producer.Record{Timestamp: time.Now().Add(-61 * time.Minute)})
		f.send("orders", 2, producer.Record{Timestamp: time.Now().Add(-59 * time.Minute)})
		c, err := consumer.New(cl, consumer.Topics("orders"), consumer.From(consumer.At(time.Now().Add(-time.Hour))))
		defer f.expect(3, 5)
		return f.read(c, err)
	})
}

func TestRecipeForAnOffset(t *testing.T) {
	inVirtualTime(t, func(_ context.Context, f *fixture, cl *client.Client, _ consumer.Handler) error {
		f.send("orders", 45, producer.Record{})
		c, err := consumer.New(cl, consumer.AssignAt("orders", 0, consumer.AtOffset(42))) // partition 0
		defer f.expect(42, 45)
		return f.read(c, err)
	})
}

func TestRecipeForTheLastRecords(t *testing.T) {
	for _, records := range []int64{0, 4, 25} {
		inVirtualTime(t, func(ctx context.Context, f *fixture, cl *client.Client, _ consumer.Handler) error {
			f.send("orders", int(records), producer.Record{})
			adm, orders := admin.New(cl), admin.TopicPartition{Topic: "orders", Partition: 0}
			first, err := adm.ListOffsets(ctx, admin.Earliest, orders)
			if err != nil {
				return err
			}
			end, err := adm.ListOffsets(ctx, admin.Latest, orders)
			if err != nil {
				return err
			}
			count := end[0].Offset - first[0].Offset
			lastTen := consumer.AtOffset(end[0].Offset - min(count, 10))
			c, err := consumer.New(cl, consumer.AssignAt("orders", 0, lastTen), consumer.UntilEnd())
			require.Equal(f.t, records, count)
			defer f.expect(max(0, records-10), records)
			return f.read(c, err)
		})
	}
}

func TestRecipeForEveryInstance(t *testing.T) {
	inVirtualTime(t, func(ctx context.Context, f *fixture, cl *client.Client, handle consumer.Handler) error {
		start := func() error {
			c, err := consumer.New(cl, consumer.Topics("replies")) // no group; starts at the end
			if err != nil {
				return err
			}
			go func() { // ends with ctx, or when the client closes
				for r, err := range c.Records(ctx) {
					if err == nil {
						err = handle(ctx, r)
					}
					if err != nil {
						slog.Error("reading replies", "error", err)
					}
				}
			}()
			return c.CaughtUp(ctx) // after this, handle gets every new record
		}
		f.send("replies", 2, producer.Record{})
		require.NoError(f.t, start())
		f.send("replies", 3, producer.Record{})
		time.Sleep(time.Second)
		f.expect(2, 5)
		return nil
	})
}

func TestRecipeForCommits(t *testing.T) {
	inVirtualTime(t, func(ctx context.Context, f *fixture, cl *client.Client, handle consumer.Handler) error {
		f.send("orders", 40, producer.Record{})
		f.runFor(10*time.Second, func(ctx context.Context) error {
			c, err := consumer.New(cl, consumer.Group("billing"), consumer.Topics("orders"), consumer.ManualCommit())
			if err != nil {
				return err
			}
			defer c.Close()
			return c.Run(ctx, func(ctx context.Context, r consumer.Record) error {
				if err := handle(ctx, r); err != nil {
					return err
				}
				return c.CommitRecords(ctx, r)
			})
		})
		f.expect(0, 40)
		return f.k.AwaitCommitted(ctx, "billing", "orders")
	})
}

func TestRecipeForADelay(t *testing.T) {
	inVirtualTime(t, func(_ context.Context, f *fixture, _ *client.Client, handle consumer.Handler) error {
		due, c := time.Now().Add(10*time.Minute), f.billing()
		f.send("orders", 100, producer.Record{})
		time.Sleep(20 * time.Millisecond) // no real record arrives at the time of its timestamp
		f.runFor(11*time.Minute, func(ctx context.Context) error {
			return c.Run(ctx, func(ctx context.Context, r consumer.Record) error {
				if wait := time.Until(r.Timestamp.Add(10 * time.Minute)); wait > 0 {
					return consumer.RetryAfter(errors.New("not due yet"), wait)
				}
				return handle(ctx, r)
			}, consumer.RetryTopic("billing-delayed", 9*time.Minute), consumer.RetryTopic("billing-retry-1m", time.Minute),
				consumer.DeadLetter("billing-dead"))
		})
		f.expect(0, 100)
		for _, handled := range f.times {
			require.WithinRange(f.t, handled, due, due.Add(2*time.Second))
		}
		require.Equal(f.t, 100, f.count("billing-delayed"))
		require.LessOrEqual(f.t, f.count("billing-retry-1m"), 100)
		require.Len(f.t, f.log.Lines("no record succeeds"), 1, "the page says so")
		require.Len(f.t, f.log.Lines("level="), 1, "%s", &f.log)
		return nil
	})
}

func TestRecipeForARate(t *testing.T) {
	inVirtualTime(t, func(_ context.Context, f *fixture, _ *client.Client, handle consumer.Handler) error {
		c := f.billing()
		f.send("orders", 200, producer.Record{})
		f.runFor(10*time.Second, func(ctx context.Context) error {
			tick := time.Tick(time.Second / 50) // 50 records a second, in each process
			return c.Run(ctx, func(ctx context.Context, r consumer.Record) error {
				select {
				case <-tick:
					return handle(ctx, r)
				case <-time.After(5 * time.Second): // keep this well below your HandlerTimeout
					return consumer.Busy(errors.New("the rate limit is reached"))
				}
			})
		})
		f.expect(0, 200)
		require.InDelta(f.t, 4, f.times[199].Sub(f.times[0]).Seconds(), 0.1)
		return nil
	})
}

// At this rate, each of 16 workers would wait for longer than the HandlerTimeout.
func TestRecipeForALowRate(t *testing.T) {
	inVirtualTime(t, func(_ context.Context, f *fixture, cl *client.Client, handle consumer.Handler) error {
		c, err := consumer.New(cl, consumer.Group("billing"), consumer.Topics("orders"),
			consumer.HandlerTimeout(10*time.Second))
		require.NoError(f.t, err)
		f.send("orders", 200, producer.Record{})
		f.runFor(210*time.Second, func(ctx context.Context) error {
			tick := time.Tick(time.Second)
			return c.Run(ctx, func(ctx context.Context, r consumer.Record) error {
				defer func() { assert.NoError(f.t, ctx.Err()) }()
				select {
				case <-tick:
					return handle(ctx, r)
				case <-time.After(5 * time.Second): // keep this well below your HandlerTimeout
					return consumer.Busy(errors.New("the rate limit is reached"))
				}
			})
		})
		f.expect(0, 200)
		return nil
	})
}

func TestRecipeForASlowHandler(t *testing.T) {
	inVirtualTime(t, func(_ context.Context, f *fixture, cl *client.Client, handle consumer.Handler) error {
		c, err := consumer.New(cl, consumer.Group("video"), consumer.Topics("uploads"),
			consumer.MaxPollInterval(time.Hour))
		require.NoError(f.t, err)
		time.AfterFunc(10*time.Second, func() { f.send("uploads", 1, producer.Record{}) })
		f.runFor(7*time.Minute, func(ctx context.Context) error {
			return c.Run(ctx, func(ctx context.Context, r consumer.Record) error {
				time.Sleep(6 * time.Minute)
				return handle(ctx, r)
			})
		})
		f.expect(0, 1)
		return nil
	})
}

func TestRecipeForAPrivateCA(t *testing.T) {
	ca := fakebroker.NewAuthority()
	k := fakebroker.Start(t, fakebroker.TLS(ca.Server()), fakebroker.User("billing", "secret"))
	t.Chdir(t.TempDir())
	t.Setenv("KAFKA_PASSWORD", "secret")
	require.NoError(t, os.WriteFile("ca.pem", ca.PEM(), 0o600))

	seeds := client.Cluster(k)
	cl, err := client.New(seeds,
		client.Properties(map[string]string{"security.protocol": "SASL_SSL", "ssl.ca.location": "ca.pem"}),
		client.SASL(sasl.SCRAM512(sasl.User("billing", os.Getenv("KAFKA_PASSWORD")))))
	require.NoError(t, err)
	defer cl.Close()
	require.NoError(t, cl.Health(t.Context()).Err)
}

func TestRecipeForACheckAtTheStart(t *testing.T) {
	check := func(ctx context.Context, cl *client.Client) error {
		ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
		defer cancel()
		if err := cl.Ready(ctx); err != nil {
			return err
		}
		return nil
	}
	inVirtualTime(t, func(ctx context.Context, f *fixture, cl *client.Client, _ consumer.Handler) error {
		refuse := func(context.Context, string, string) (net.Conn, error) { return nil, errors.New("connection refused") }
		cutOff, err := client.New(client.Seeds("nowhere:9092"), client.Dialer(refuse), client.Logger(nil))
		require.NoError(f.t, err)
		defer cutOff.Close()
		require.ErrorContains(f.t, check(ctx, cutOff), "connection refused")
		return check(ctx, cl)
	})
}

func TestRecipeForTheLog(t *testing.T) {
	file, err := os.Create(filepath.Join(t.TempDir(), "stderr"))
	require.NoError(t, err)
	defer file.Close()
	seeds, stderr := client.Cluster(fakebroker.Start(t)), os.Stderr

	os.Stderr = file
	debug := slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelDebug}))
	cl, err := client.New(seeds, client.Logger(debug))
	os.Stderr = stderr
	require.NoError(t, err)
	require.True(t, cl.Health(t.Context()).OK)
	require.NoError(t, cl.Close())

	logged, err := os.ReadFile(file.Name())
	require.NoError(t, err)
	require.Contains(t, string(logged), `level=DEBUG msg="kafka: connected"`)
}

func TestRecipeForAMock(t *testing.T) {
	k := fakebroker.Start(t, fakebroker.Topic("orders", 1))
	cl, err := client.New(client.Cluster(k)) // instead of client.Seeds
	require.NoError(t, err)
	defer cl.Close()
	require.True(t, cl.Health(t.Context()).OK)
}

func TestSendAChangeFeedWithoutGaps(t *testing.T) {
	inVirtualTime(t, func(ctx context.Context, f *fixture, cl *client.Client, _ consumer.Handler) error {
		saved, errEnd := 0, errors.New("no more changes")
		readChanges := func(_ context.Context, from int) (changes []producer.Record, next int, err error) {
			if from == 30 {
				return nil, from, errEnd
			}
			for n := from; n < from+10; n++ {
				changes = append(changes, producer.Record{Topic: "orders", Value: []byte{byte(n)}})
			}
			return changes, from + 10, nil
		}
		save := func(ctx context.Context, checkpoint int) error {
			saved = checkpoint
			if checkpoint == 10 {
				return f.k.Stop(ctx)
			}
			return nil
		}
		feed := func(checkpoint int) error {
			p, err := producer.New(cl, producer.StopOnFailure())
			if err != nil {
				return err
			}
			defer p.Close()
			for {
				changes, next, err := readChanges(ctx, checkpoint) // waits for some changes after the checkpoint
				if err != nil {
					return err
				}
				for _, r := range changes {
					if err := p.Submit(ctx, r, nil); err != nil {
						return err
					}
				}
				if err := p.Flush(ctx); err != nil { // ErrStopped, if any record has failed
					return err
				}
				checkpoint = next
				if err := save(ctx, checkpoint); err != nil {
					return err
				}
			}
		}

		require.ErrorIs(t, feed(saved), producer.ErrStopped)
		require.NoError(t, f.k.Restart(ctx))
		require.ErrorIs(t, feed(saved), errEnd)

		stored, err := f.k.Records("orders", 0, 0)
		require.Len(t, stored, 30)
		for n, r := range stored {
			require.Equal(t, []byte{byte(n)}, r.Value)
		}
		return err
	})
}
