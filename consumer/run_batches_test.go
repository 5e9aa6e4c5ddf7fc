package consumer_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

var errWrite = errors.New("the write failed")

// sink is a database that writes a whole batch or nothing.
type sink struct {
	tally
	fails func(call int, batch []consumer.Record) error // may be nil

	calls atomic.Int64
	sizes []int // of the batches that were written; protected by tally.mu
}

func (s *sink) write(_ context.Context, batch []consumer.Record) error {
	call := int(s.calls.Add(1))
	time.Sleep(20 * time.Millisecond)
	if s.fails != nil {
		if err := s.fails(call, batch); err != nil {
			return err
		}
	}
	for _, r := range batch {
		s.add(r)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.sizes = append(s.sizes, len(batch))
	return nil
}

func (s *sink) written() []int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.sizes)
}

// batching is running for RunBatches.
func batching(t *testing.T, c *consumer.Consumer, f func(context.Context, []consumer.Record) error, opts ...consumer.RunOption) (stop func() error) {
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- c.RunBatches(ctx, f, opts...) }()
	stop = sync.OnceValue(func() error { cancel(); return <-done })
	t.Cleanup(func() { stop() })
	return stop
}

// trickle writes 200 records a second for some seconds.
func (fl *fleet) trickle(seconds int) {
	p, err := producer.New(fl.cl)
	require.NoError(fl.t, err)
	for i := range 200 * seconds {
		require.NoError(fl.t, p.Submit(fl.t.Context(), producer.Record{Topic: "orders", Key: fmt.Append(nil, i%97), Value: fmt.Append(nil, i)}, nil))
		if i%50 == 49 {
			time.Sleep(250 * time.Millisecond)
		}
	}
	require.NoError(fl.t, p.Close())
}

// all reads a topic to its end.
func (fl *fleet) all(topic string) (list []consumer.Record) {
	c, err := consumer.New(fl.cl, consumer.Topics(topic), consumer.From(consumer.Earliest), consumer.UntilEnd())
	require.NoError(fl.t, err)
	defer c.Close()
	for r, err := range c.Records(within(fl.t, time.Minute)) {
		require.NoError(fl.t, err)
		list = append(list, r)
	}
	return list
}

func valuesOf(list []consumer.Record) (values []string) {
	for _, r := range list {
		values = append(values, string(r.Value))
	}
	return values
}

func hasValue(batch []consumer.Record, values ...string) bool {
	return slices.ContainsFunc(batch, func(r consumer.Record) bool { return slices.Contains(values, string(r.Value)) })
}

func TestABatchEndsAtItsRecordsItsBytesOrItsWait(t *testing.T) {
	for name, of := range map[string]struct {
		opts       []consumer.RunOption
		soon, late []int
	}{
		"records":          {[]consumer.RunOption{consumer.BatchRecords(100)}, []int{100, 100}, []int{100, 100, 50}},
		"more than Buffer": {[]consumer.RunOption{consumer.BatchRecords(200), consumer.Buffer(10)}, []int{200}, []int{200, 50}},
		"bytes":            {[]consumer.RunOption{consumer.BatchBytes(1200)}, []int{120, 120}, []int{120, 120, 10}},
		"wait":             {nil, nil, []int{250}},
		"one large record": {[]consumer.RunOption{consumer.BatchBytes(1)}, slices.Repeat([]int{1}, 250), slices.Repeat([]int{1}, 250)},
	} {
		t.Run(name, func(t *testing.T) {
			withFleet(t, 3, func(t *testing.T, fl *fleet) {
				p, err := producer.New(fl.cl)
				require.NoError(t, err)
				for i := range 250 {
					require.NoError(t, p.Submit(t.Context(), producer.Record{Topic: "orders", Value: fmt.Appendf(nil, "%010d", i)}.To(int32(i%3)), nil))
				}
				require.NoError(t, p.Close())
				s := &sink{}
				batching(t, fl.member(), s.write, append(of.opts, consumer.BatchWait(10*time.Second))...)
				time.Sleep(9 * time.Second)
				require.Equal(t, of.soon, s.written())
				time.Sleep(2 * time.Second)
				require.Equal(t, of.late, s.written())
				s.once(t, 250)
			})
		})
	}
}

func TestABatchDoesNotWaitForRecordsThatTheBudgetHasNoRoomFor(t *testing.T) {
	wiretest.LongTest(t)
	for name, of := range map[string]struct {
		consumers int
		within    time.Duration
	}{
		"its own records fill it":   {1, 10 * time.Second},
		"several consumers fill it": {4, 10 * time.Minute},
	} {
		t.Run(name, func(t *testing.T) {
			withFleet(t, 3, func(t *testing.T, fl *fleet) {
				p, err := producer.New(fl.cl)
				require.NoError(t, err)
				for range 200 {
					_, err := p.Send(t.Context(), producer.Record{Topic: "orders", Value: make([]byte, 4<<10)})
					require.NoError(t, err)
				}
				require.NoError(t, p.Close())
				cl, err := client.New(client.Cluster(fl.k), client.MemoryBudget(128<<10))
				require.NoError(t, err)
				defer cl.Close()
				sinks := make([]sink, of.consumers)
				for i := range sinks {
					c, err := consumer.New(cl, consumer.Group(fmt.Sprint("sink", i)), consumer.Topics("orders"),
						consumer.From(consumer.Earliest))
					require.NoError(t, err)
					batching(t, c, sinks[i].write, consumer.BatchWait(time.Hour))
				}
				time.Sleep(of.within)
				for i := range sinks {
					written := 0
					for _, size := range sinks[i].written() {
						written += size
					}
					assert.GreaterOrEqual(t, written, 200-16, "only half of the budget may still wait")
					assert.Less(t, len(sinks[i].written()), 100, "batches are still batches")
				}
			})
		})
	}
}

// Each long poll reserves a quarter of the budget, so a fetch waits for seconds although hardly any memory is in use.
func TestABatchWaitsWhileFetchesOnlyTakeTurns(t *testing.T) {
	wiretest.LongTest(t)
	withFleet(t, 3, func(t *testing.T, fl *fleet) {
		p, err := producer.New(fl.cl)
		require.NoError(t, err)
		defer p.Close()
		cl, err := client.New(client.Cluster(fl.k), client.MemoryBudget(4<<20))
		require.NoError(t, err)
		defer cl.Close()
		sinks := make([]sink, 20)
		for i := range sinks {
			c, err := consumer.New(cl, consumer.Group(fmt.Sprint("sink", i)), consumer.Topics("orders"),
				consumer.From(consumer.Earliest))
			require.NoError(t, err)
			batching(t, c, sinks[i].write, consumer.BatchWait(time.Minute))
		}
		for range 6 {
			_, err := p.Send(t.Context(), producer.Record{Topic: "orders", Value: []byte("x")})
			require.NoError(t, err)
			time.Sleep(5 * time.Second)
		}
		time.Sleep(time.Minute)
		for i := range sinks {
			require.Equal(t, []int{6}, sinks[i].written())
		}
	})
}

func TestASinkWritesEachRecordOnceThroughFailuresAndRebalances(t *testing.T) {
	for _, protocol := range []string{"classic", "consumer"} {
		t.Run(protocol, func(t *testing.T) {
			withFleet(t, 6, func(t *testing.T, fl *fleet) {
				s := &sink{fails: func(call int, _ []consumer.Record) error {
					if call%3 == 0 {
						return errWrite
					}
					return nil
				}}
				var load sync.WaitGroup
				load.Go(func() { fl.trickle(30) })
				var members []*consumer.Consumer
				for range 3 {
					members = append(members, fl.member(consumer.GroupProtocol(protocol)))
					batching(t, members[len(members)-1], s.write)
					time.Sleep(7300 * time.Millisecond)
				}
				require.NoError(t, members[0].Close())
				load.Wait()
				require.NoError(t, fl.k.AwaitCommitted(within(t, time.Minute), "g", "orders"))
				s.once(t, 6000)
			})
		})
	}
}

func TestAnUnfinishedBatchIsWrittenAtClose(t *testing.T) {
	withFleet(t, 2, func(t *testing.T, fl *fleet) {
		write(t, fl.cl, "orders", 0, 70)
		c, s := fl.member(), &sink{}
		stop := batching(t, c, s.write, consumer.BatchWait(time.Hour))
		time.Sleep(20 * time.Second)
		require.Zero(t, fl.committed(0, 1)[0]+fl.committed(0, 1)[1], "nothing is done before it is written")
		require.NoError(t, c.Close())
		require.Equal(t, []int{70}, s.written())
		require.ErrorIs(t, stop(), consumer.ErrClosed)
		require.NoError(t, fl.k.AwaitCommitted(within(t, time.Second), "g", "orders"))
	})
}

// The process is killed at its first request, its second, and so on, until it gets through. Its records fail in every way.
// The sample is one of nine requests, and OTTLA_EFFORT=9 tries all nine.
func TestASinkLosesNothingIfKilledAtAnyRequest(t *testing.T) {
	const n = 60
	opts := []consumer.RunOption{consumer.BatchRecords(16), consumer.Attempts(2), consumer.RetryTopic("retry", time.Second), consumer.DeadLetter("dead")}
	stride := max(9/wiretest.Amount(t, 1), 1)
	for nth, killed := 1, true; killed; nth += stride {
		withFleet(t, 2, func(t *testing.T, fl *fleet) {
			write(t, fl.cl, "orders", 0, n)
			began := time.Now()
			s := &sink{fails: func(call int, batch []consumer.Record) error {
				if call == 2 || hasValue(batch, "7") || hasValue(batch, "40") && time.Since(began) < time.Second {
					return errWrite
				}
				return nil
			}}
			cl, err := client.New(client.Cluster(fl.k), client.ClientID("victim"))
			require.NoError(t, err)
			defer cl.Close()
			c, err := consumer.New(cl, consumer.Group("g"), consumer.Topics("orders"), consumer.From(consumer.Earliest), consumer.AutoCommit(700*time.Millisecond),
				consumer.GroupProtocol("classic"), consumer.SessionTimeout(6*time.Second), consumer.HeartbeatInterval(2*time.Second), consumer.MaxWait(5*time.Second))
			require.NoError(t, err)
			kill := fl.k.Inject(fault.Any().Client("victim").Nth(nth).OnAnswer(func(fault.Point) { go c.Abandon() }))
			_ = c.RunBatches(within(t, 4*time.Second), s.write, opts...) // it ends one way or the other
			_ = c.Close()
			killed = kill.Hits() > 0
			kill.Remove()

			stop := batching(t, fl.member(consumer.HeartbeatInterval(3*time.Second), consumer.MaxWait(5*time.Second)), s.write, opts...)
			require.NoError(t, fl.k.AwaitCommitted(within(t, time.Minute), "g", "orders"), "request %d", nth)
			require.NoError(t, fl.k.AwaitCommitted(within(t, time.Minute), "g-retry", "retry"), "request %d", nth)
			require.ErrorIs(t, stop(), context.Canceled)
			require.Equal(t, n-1, s.len(), "request %d", nth)
			require.Equal(t, []string{"7"}, slices.Compact(valuesOf(fl.all("dead"))), "request %d", nth)
		}, fakebroker.Topic("retry", 1), fakebroker.Topic("dead", 1))
		if killed = killed && !t.Failed(); !killed {
			t.Logf("the process makes fewer than %d requests", nth)
			require.Greater(t, nth, 20)
		}
	}
}

func TestHalvingFindsTheBadRecords(t *testing.T) {
	for name, of := range map[string]struct {
		err      error
		attempts string
	}{"retried first": {errWrite, "3"}, "permanent": {consumer.Permanent(errWrite), "1"}} {
		t.Run(name, func(t *testing.T) {
			withFleet(t, 1, func(t *testing.T, fl *fleet) {
				write(t, fl.cl, "orders", 0, 500)
				last := map[string]int64{}
				s := &sink{fails: func(_ int, batch []consumer.Record) error {
					if hasValue(batch, "123", "400") {
						return of.err
					}
					for _, r := range batch {
						assert.GreaterOrEqual(t, r.Offset, last[string(r.Key)], "the order of a key")
						last[string(r.Key)] = r.Offset
					}
					return nil
				}}
				require.NoError(t, fl.member(consumer.UntilEnd()).RunBatches(within(t, time.Hour), s.write, consumer.Attempts(3), consumer.DeadLetter("dead")))
				s.once(t, 498)
				dead := fl.all("dead")
				require.Equal(t, []string{"123", "400"}, valuesOf(dead))
				require.Equal(t, of.attempts, string(dead[0].Headers.Get(consumer.HeaderDeadCount)))
				require.LessOrEqual(t, s.calls.Load(), int64(3+2*2*9))
			}, fakebroker.Topic("dead", 1))
		})
	}
}

func TestWithoutDeadLettersABadRecordEndsRunBatchesAndIsNamed(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		write(t, fl.cl, "orders", 0, 500)
		s := &sink{fails: func(_ int, batch []consumer.Record) error {
			if hasValue(batch, "123") {
				return errWrite
			}
			return nil
		}}
		var failed *consumer.RecordError
		require.ErrorAs(t, fl.member().RunBatches(within(t, time.Hour), s.write), &failed)
		require.EqualValues(t, 123, failed.Record.Offset)
		require.Equal(t, 10, failed.Attempts)
		require.Equal(t, map[int32]int64{0: 123}, fl.committed(0))
	})
}

func TestBatchErrorsFailOnlyTheRecordsThatTheyName(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		write(t, fl.cl, "orders", 0, 200) // 3, 100 and 197 have one key, 5 and 102 another
		var batches [][]string
		err := fl.member(consumer.UntilEnd()).RunBatches(within(t, time.Hour), func(ctx context.Context, batch []consumer.Record) error {
			batches = append(batches, valuesOf(batch))
			assert.Equal(t, len(batches), consumer.Attempt(ctx))
			failed := consumer.BatchErrors{}
			if len(batches) == 1 {
				failed[3], failed[5], failed[6] = errWrite, consumer.Permanent(errWrite), nil
				return fmt.Errorf("bulk request: %w", failed)
			}
			return failed
		}, consumer.DeadLetter("dead"))
		require.NoError(t, err)
		require.Equal(t, [][]string{{"3", "100", "197"}}, batches[1:], "the key ends with its newest record")
		require.Equal(t, []string{"5"}, valuesOf(fl.all("dead")))
		require.Equal(t, map[int32]int64{0: 200}, fl.committed(0))
	}, fakebroker.Topic("dead", 1))
}

func TestBatchErrorsThatCannotBeTrustedFinishNothing(t *testing.T) {
	for want, err := range map[string]error{
		"index 10, but the batch has 10 records": consumer.BatchErrors{10: errWrite},
		"offset 0 failed":                        errors.Join(errWrite, consumer.BatchErrors{}),
	} {
		withFleet(t, 1, func(t *testing.T, fl *fleet) {
			write(t, fl.cl, "orders", 0, 10)
			require.ErrorContains(t, fl.member().RunBatches(within(t, time.Hour), func(context.Context, []consumer.Record) error { return err }), want)
			require.Zero(t, fl.committed(0)[0])
		})
	}
}

func TestAKeyIsNeverInTwoBatchesAtOnce(t *testing.T) {
	withFleet(t, 3, func(t *testing.T, fl *fleet) {
		write(t, fl.cl, "orders", 0, 2000)
		var mu sync.Mutex
		owner, last, under, most := map[string]int{}, map[string]int{}, 0, 0
		var l tally
		calls := 0
		err := fl.member(consumer.UntilEnd()).RunBatches(within(t, time.Hour), func(_ context.Context, batch []consumer.Record) error {
			mu.Lock()
			calls, under = calls+1, under+1
			call := calls
			most = max(most, under)
			for _, r := range batch {
				n, _ := strconv.Atoi(string(r.Value))
				key := string(r.Key)
				assert.True(t, (owner[key] == 0 || owner[key] == call) && n >= last[key], "record %d", n)
				owner[key], last[key] = call, n
				l.add(r)
			}
			mu.Unlock()
			time.Sleep(time.Duration(call%7+1) * time.Millisecond)
			mu.Lock()
			defer mu.Unlock()
			for _, r := range batch {
				delete(owner, string(r.Key))
			}
			under--
			return nil
		}, consumer.BatchRecords(10), consumer.Concurrency(4))
		require.NoError(t, err)
		l.once(t, 2000)
		require.Equal(t, 4, most)
	})
}

func TestTypedBatchesLeaveOutWhatCannotBeDecoded(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		write(t, fl.cl, "orders", 0, 200)
		typed := consumer.NewTyped(fl.member(consumer.UntilEnd()), consumer.String, func(_ string, _ consumer.Headers, b []byte) (int, error) {
			if string(b) == "100" { // behind another record with its key
				return 0, errors.New("damaged")
			}
			return strconv.Atoi(string(b))
		})
		var sizes []int
		require.NoError(t, typed.RunBatches(within(t, time.Hour), func(ctx context.Context, batch []consumer.TypedRecord[string, int]) error {
			assert.Equal(t, 1, consumer.Attempt(ctx))
			sizes = append(sizes, len(batch))
			return consumer.BatchErrors{100: consumer.Permanent(fmt.Errorf("refused %d", batch[100].Value))}
		}, consumer.DeadLetter("dead")))
		require.Equal(t, []int{199}, sizes)
		dead := fl.all("dead")
		require.Equal(t, []string{"100", "101"}, valuesOf(dead))
		require.Equal(t, "refused 101", string(dead[1].Headers.Get(consumer.HeaderDeadMessage)))
	}, fakebroker.Topic("dead", 1))
}

func TestSeekForgetsABatchThatWaitsForItsRetry(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		write(t, fl.cl, "orders", 0, 10)
		c := fl.member()
		s := &sink{fails: func(call int, _ []consumer.Record) error {
			if call == 1 {
				return consumer.RetryAfter(errWrite, 8*time.Second)
			}
			return nil
		}}
		batching(t, c, s.write)
		time.Sleep(5 * time.Second)
		require.NoError(t, c.Seek(tp("orders", 0), consumer.AtOffset(6)))
		time.Sleep(10 * time.Second)
		require.Equal(t, []int{4}, s.written())
	})
}

func TestWrongOptionsOfBatchesAndRetriesAreRefused(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		c, s := fl.member(), &sink{}
		for want, opts := range map[string][]consumer.RunOption{
			"BatchRecords is 0":           {consumer.BatchRecords(0)},
			"BatchBytes is -1":            {consumer.BatchBytes(-1)},
			"BatchWait is -1s":            {consumer.BatchWait(-time.Second)},
			"not a legal topic name":      {consumer.RetryTopic("a b", time.Second)},
			"has the delay 0s":            {consumer.RetryTopic("r", 0)},
			"has the delays 1s and 1m0s":  {consumer.RetryTopic("r", time.Second), consumer.RetryTopic("r", time.Minute)},
			"both a RetryTopic and the":   {consumer.RetryTopic("r", time.Second), consumer.DeadLetter("r")},
			"reads the RetryTopic orders": {consumer.RetryTopic("orders", time.Second)},
			"retention.ms=604800000, so":  {consumer.RetryTopic("r", 8*24*time.Hour)},
			"cleanup.policy=compact, so":  {consumer.RetryTopic("compacted", time.Second)},
		} {
			require.ErrorContains(t, c.RunBatches(within(t, time.Minute), s.write, opts...), want)
		}
		require.ErrorContains(t, c.RunBatches(t.Context(), nil), "the handler is nil")
		queue, err := consumer.New(fl.cl, consumer.ShareGroup("q"), consumer.Topics("orders"))
		require.NoError(t, err)
		require.ErrorIs(t, queue.RunBatches(t.Context(), s.write), consumer.ErrSharing)
		require.ErrorContains(t, queue.Run(t.Context(), nop, consumer.RetryTopic("r", time.Second)), "needs no RetryTopic")
	}, fakebroker.Topic("r", 1), fakebroker.TopicWith(fakebroker.TopicSpec{Name: "compacted", Partitions: 1, Configs: map[string]string{"cleanup.policy": "compact"}}))
}
