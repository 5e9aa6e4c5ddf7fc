package consumer_test

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// offsetSink stores its rows together with each partition's next offset, and skips the records below that offset.
type offsetSink struct {
	next map[int32]int64
	rows int
}

func (s *offsetSink) store(batch []consumer.Record) {
	for _, r := range batch {
		if r.Offset >= s.next[r.Partition] {
			s.next[r.Partition] = r.Offset + 1
			s.rows++
		}
	}
}

// writeDistinct writes the values from, from+1 and so on, each with a key of its own.
func (fl *fleet) writeDistinct(p *producer.Producer, from, n int) {
	for i := from; i < from+n; i++ {
		r := producer.Record{Topic: "orders", Key: fmt.Append(nil, i), Value: fmt.Append(nil, i)}
		require.NoError(fl.t, p.Submit(fl.t.Context(), r, nil))
	}
}

func (fl *fleet) distinctBacklog(n int) {
	p, err := producer.New(fl.cl)
	require.NoError(fl.t, err)
	fl.writeDistinct(p, 0, n)
	require.NoError(fl.t, p.Close())
}

// failFrom reports that the records of a batch have failed from an index on.
func failFrom(first, size int, err error) consumer.BatchErrors {
	failed := consumer.BatchErrors{first: err}
	for i := first + 1; i < size; i++ {
		failed[i] = consumer.ErrNotTried
	}
	return failed
}

func TestASinkThatStoresItsOffsetsLosesNoRowWhenAWriteFails(t *testing.T) {
	whole := func(err error) func(*offsetSink, []consumer.Record) error {
		return func(*offsetSink, []consumer.Record) error { return err }
	}
	for name, of := range map[string]struct {
		rows int
		fail func(*offsetSink, []consumer.Record) error
	}{
		"an error without a mark": {50_000, whole(errWrite)},
		"RetryAfter":              {6000, whole(consumer.RetryAfter(errWrite, 20*time.Second))},
		"Busy":                    {6000, whole(consumer.Busy(errWrite))},
		"Unavailable":             {6000, whole(consumer.Unavailable(errWrite))},
		"BatchErrors for the end of the batch": {6000, func(s *offsetSink, batch []consumer.Record) error {
			s.store(batch[:100])
			return failFrom(100, len(batch), errWrite)
		}},
		"BatchErrors for a sorted batch": {6000, func(_ *offsetSink, batch []consumer.Record) error {
			slices.SortFunc(batch[300:], func(a, b consumer.Record) int { return cmp.Compare(b.Offset, a.Offset) })
			return failFrom(0, len(batch), errWrite)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			withFleet(t, 6, func(t *testing.T, fl *fleet) {
				fl.distinctBacklog(of.rows)
				s, calls := &offsetSink{next: map[int32]int64{}}, 0
				err := fl.member(consumer.UntilEnd()).RunBatches(within(t, time.Hour), func(_ context.Context, batch []consumer.Record) error {
					time.Sleep(5 * time.Millisecond)
					calls++
					if calls == 3 {
						return of.fail(s, batch)
					}
					s.store(batch)
					return nil
				})
				require.NoError(t, err)
				require.Equal(t, of.rows, s.rows)
			})
		})
	}
}

func TestRecordsThatComeAloneKeepTheOrderOfTheirPartition(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		write(t, fl.cl, "orders", 0, 300)
		s, calls := &offsetSink{next: map[int32]int64{}}, 0
		err := fl.member(consumer.UntilEnd()).RunBatches(within(t, time.Hour), func(_ context.Context, batch []consumer.Record) error {
			calls++
			if calls > 1 {
				s.store(batch)
				return nil
			}
			batch[50], batch[250] = batch[250], batch[50] // so the error may be about either
			failed := failFrom(0, len(batch), consumer.ErrNotTried)
			failed[50] = errWrite
			return failed
		})
		require.NoError(t, err)
		require.Equal(t, 300, s.rows)
	})
}

func TestABadRowCostsASinkThatStoresItsOffsetsNoOtherRow(t *testing.T) {
	withFleet(t, 2, func(t *testing.T, fl *fleet) {
		fl.distinctBacklog(6000)
		s := &offsetSink{next: map[int32]int64{}}
		err := fl.member(consumer.UntilEnd()).RunBatches(within(t, time.Hour), func(_ context.Context, batch []consumer.Record) error {
			if hasValue(batch, "123") {
				return errWrite
			}
			s.store(batch)
			return nil
		}, consumer.DeadLetter("dead"))
		require.NoError(t, err)
		require.Equal(t, 5999, s.rows)
		require.Equal(t, []string{"123"}, valuesOf(fl.all("dead")))
	}, fakebroker.Topic("dead", 1))
}

func TestWhichRecordsWaitForAFailedBatch(t *testing.T) {
	plain := func([]consumer.Record) error { return errWrite }
	for name, of := range map[string]struct {
		fail      func(batch []consumer.Record) error
		opts      []consumer.RunOption
		overtakes bool
	}{
		"one batch at a time": {fail: plain, opts: []consumer.RunOption{consumer.BatchRecords(10)}},
		"no later record is done": {fail: func(batch []consumer.Record) error {
			return consumer.BatchErrors{len(batch) - 1: errWrite}
		}},
		"a later record is a dead letter": {opts: []consumer.RunOption{consumer.DeadLetter("dead")}, fail: func(batch []consumer.Record) error {
			return consumer.BatchErrors{len(batch) - 2: errWrite, len(batch) - 1: consumer.Permanent(errWrite)}
		}},
		"a later record is done": {overtakes: true, fail: func([]consumer.Record) error { return consumer.BatchErrors{3: errWrite} }},
		"a later record of the key is reported as done": {overtakes: true, fail: func(batch []consumer.Record) error {
			return consumer.BatchErrors{len(batch) - 1 - 97: errWrite}
		}},
		"Concurrency": {fail: plain, overtakes: true, opts: []consumer.RunOption{consumer.Concurrency(2), consumer.BatchRecords(10)}},
		"SetAside":    {fail: plain, overtakes: true, opts: []consumer.RunOption{consumer.SetAside(1 << 20), consumer.BatchRecords(10)}},
		"RetryTopic": {fail: plain, overtakes: true, opts: []consumer.RunOption{consumer.RetryTopic("retry", time.Minute),
			consumer.Attempts(3), consumer.BatchRecords(10)}},
	} {
		t.Run(name, func(t *testing.T) {
			withFleet(t, 1, func(t *testing.T, fl *fleet) {
				write(t, fl.cl, "orders", 0, 400)
				var mu sync.Mutex
				var attempts []int
				opts := append([]consumer.RunOption{consumer.BatchRecords(100), consumer.RetryBackoff(5 * time.Second)}, of.opts...)
				batching(t, fl.member(), func(ctx context.Context, batch []consumer.Record) error {
					mu.Lock()
					defer mu.Unlock()
					attempts = append(attempts, consumer.Attempt(ctx))
					if batch[0].Offset == 0 && consumer.Attempt(ctx) == 1 {
						return of.fail(batch)
					}
					return nil
				}, opts...)
				time.Sleep(time.Minute)
				mu.Lock()
				defer mu.Unlock()
				require.Contains(t, attempts, 2)
				require.Equal(t, of.overtakes, slices.Index(attempts, 2) > 1, "the attempts of the calls: %v", attempts)
				require.Equal(t, map[int32]int64{0: 400}, fl.committed(0))
			}, fakebroker.Topic("dead", 1), fakebroker.Topic("retry", 1))
		})
	}
}

func TestOtherPartitionsDoNotWaitForAFailedBatch(t *testing.T) {
	withFleet(t, 2, func(t *testing.T, fl *fleet) {
		fl.writeTo("orders", 0, 10)
		s := &sink{fails: func(_ int, batch []consumer.Record) error {
			if batch[0].Partition == 0 && batch[0].Offset == 0 {
				return consumer.RetryAfter(errWrite, time.Hour)
			}
			return nil
		}}
		batching(t, fl.member(), s.write)
		time.Sleep(5 * time.Second)
		fl.writeTo("orders", 0, 20)
		fl.writeTo("orders", 1, 7)
		time.Sleep(5 * time.Second)
		require.Equal(t, []int{7}, s.written())
	})
}

func TestOneBatchAtATimeKeepsUpWithOneBadRecordIn50(t *testing.T) {
	wiretest.LongTest(t)
	const seconds, limit = 600, 150 * time.Second
	isBad := func(r consumer.Record) bool {
		n, _ := strconv.Atoi(string(r.Value))
		return n%50 == 7
	}
	plain := func(batch []consumer.Record) error {
		if slices.ContainsFunc(batch, isBad) {
			return errWrite
		}
		return nil
	}
	named := func(batch []consumer.Record) error {
		failed := consumer.BatchErrors{}
		for i, r := range batch {
			if isBad(r) {
				failed[i] = errWrite
			}
		}
		return failed
	}
	for name, of := range map[string]struct {
		partitions, rate int
		result           func([]consumer.Record) error
	}{
		"errors without a mark":                {6, 30, plain},
		"errors without a mark, one partition": {1, 12, plain},
		"BatchErrors":                          {6, 30, named},
		"BatchErrors, one partition":           {1, 30, named},
	} {
		t.Run(name, func(t *testing.T) {
			withFleet(t, of.partitions, func(t *testing.T, fl *fleet) {
				var mu sync.Mutex
				var longest time.Duration
				done := map[string]bool{}
				batching(t, fl.member(), func(_ context.Context, batch []consumer.Record) error {
					mu.Lock()
					defer mu.Unlock()
					err := of.result(batch)
					for _, r := range batch {
						if err != errWrite && !isBad(r) {
							done[string(r.Value)] = true
							longest = max(longest, time.Since(r.Timestamp))
						}
					}
					return err
				}, consumer.DeadLetter("dead"))

				p, err := producer.New(fl.cl)
				require.NoError(t, err)
				for i := range seconds / 2 {
					fl.writeDistinct(p, 2*i*of.rate, 2*of.rate)
					time.Sleep(2 * time.Second)
				}
				require.NoError(t, p.Close())
				time.Sleep(limit)

				mu.Lock()
				defer mu.Unlock()
				t.Logf("a good record has waited for up to %s", longest)
				require.Equal(t, seconds*of.rate*49/50, len(done))
				require.Less(t, longest, limit)
			}, fakebroker.Topic("dead", 1))
		})
	}
}

// Each batch has ten records. The handler's results for its first calls are given, and all later calls succeed.
func TestWhichFailuresHoldAPartitionOnceAHandlerHasPassedARecord(t *testing.T) {
	passes, last := consumer.BatchErrors{3: errWrite}, consumer.BatchErrors{9: errWrite}
	all := consumer.BatchErrors{}
	for i := range 10 {
		all[i] = errWrite
	}
	for name, of := range map[string]struct {
		first, second error
		holds         bool
	}{
		"the last record":          {passes, last, false},
		"the whole batch":          {passes, errWrite, true},
		"each record":              {passes, all, true},
		"ErrNotTried":              {passes, failFrom(8, 10, errWrite), true},
		"it has passed a dead one": {consumer.BatchErrors{3: consumer.Permanent(errWrite)}, last, true},
		"it has passed none":       {last, last, true}, // so it may be storing its last offset
	} {
		t.Run(name, func(t *testing.T) {
			withFleet(t, 1, func(t *testing.T, fl *fleet) {
				fl.distinctBacklog(40)
				var starts []int64
				stop := batching(t, fl.member(), func(_ context.Context, batch []consumer.Record) error {
					starts = append(starts, batch[0].Offset)
					switch {
					case slices.Contains(starts[:len(starts)-1], batch[0].Offset):
					case batch[0].Offset == 0:
						return of.first
					case batch[0].Offset == 10:
						return of.second
					}
					return nil
				}, consumer.BatchRecords(10), consumer.RetryBackoff(5*time.Second), toDeadTopic)
				fl.awaitOrders()
				require.ErrorIs(t, stop(), context.Canceled)
				between := starts[slices.Index(starts, 10)+1 : slices.Index(starts, 20)]
				retried := slices.ContainsFunc(between, func(at int64) bool { return at >= 10 })
				require.Equal(t, of.holds, retried, "the first offsets of the calls: %v", starts)
			}, withDeadTopic)
		})
	}
}

func TestASinkThatStoresItsLastOffsetSurvivesTwoFailuresOfALastRecord(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		fl.distinctBacklog(3000)
		s, failures := &offsetSink{next: map[int32]int64{}}, map[int64]int{}
		err := fl.member(consumer.UntilEnd()).RunBatches(within(t, time.Hour), func(_ context.Context, batch []consumer.Record) error {
			last := len(batch) - 1
			if failures[batch[last].Offset]++; failures[batch[last].Offset] <= 2 {
				s.store(batch[:last])
				return consumer.BatchErrors{last: errWrite}
			}
			s.store(batch)
			return nil
		})
		require.NoError(t, err)
		require.Equal(t, 3000, s.rows)
	})
}

// The former owner has let later records pass, but this handler may store its last offset.
func TestInheritedRecordsHoldTheirPartitionIfTheirBatchFailsAsAWhole(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		fl.writeKeys(100, ownKeys)
		former := fl.member()
		running(t, former, (&picky{isBad: oneIn(100)}).handle, toDeadTopic)
		time.Sleep(10 * time.Second)
		require.NoError(t, former.Close())

		fl.writeKeys(100, func(i int) string { return ownKeys(100 + i) })
		s, failures := &offsetSink{next: map[int32]int64{}}, 0
		err := fl.member(consumer.UntilEnd()).RunBatches(within(t, time.Hour), func(_ context.Context, batch []consumer.Record) error {
			if batch[0].Offset == 3 && failures < 2 {
				failures++
				return errWrite
			}
			s.store(batch)
			return nil
		}, consumer.BatchRecords(1))
		require.NoError(t, err)
		require.Equal(t, []int{2, 101}, []int{failures, s.rows})
	}, withDeadTopic)
}

// It may be an outage. If keys come in bursts, each further batch would then use up its attempts too.
func TestAFailedBatchOfOneKeyHoldsItsPartition(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		var written atomic.Int64
		fl.writeKeys(2, func(i int) string { return []string{"bad once", "good"}[i] })
		batching(t, fl.member(quiet), skippingBadKeys(&written, consumer.ErrNotTried), toDeadTopic)
		time.Sleep(time.Minute)

		fl.writeKeys(20, func(int) string { return "bad" })
		time.Sleep(5 * time.Second)
		fl.writeKeys(10, ownKeys)
		time.Sleep(5 * time.Second)
		require.EqualValues(t, 1, written.Load())
	}, withDeadTopic)
}

// skippingBadKeys counts the good records. A batch's first record whose key begins with "bad" fails, and the others of
// that kind get the result later.
func skippingBadKeys(written *atomic.Int64, later error) func(context.Context, []consumer.Record) error {
	return func(_ context.Context, batch []consumer.Record) error {
		failed := consumer.BatchErrors{}
		for i, r := range batch {
			switch {
			case !strings.HasPrefix(string(r.Key), "bad"):
				written.Add(1)
			case len(failed) == 0:
				failed[i] = errWrite
			default:
				failed[i] = later
			}
		}
		return failed
	}
}

// A record that waits behind the inherited backlog of its key would hold its partition for all attempts of each of those.
func TestAnInheritedKeyThatKeepsFailingHoldsUpNoOtherKey(t *testing.T) {
	laterResults := map[string]error{"not tried": consumer.ErrNotTried, "failed": errWrite}
	arrivals := map[string][]string{"none": nil, "that key": {"bad"}, "another, and that key": {"good", "bad"}}
	for _, later := range namesOf(laterResults) {
		for _, arrived := range namesOf(arrivals) {
			t.Run(later+"/"+arrived, func(t *testing.T) {
				withFleet(t, 1, func(t *testing.T, fl *fleet) {
					var written atomic.Int64
					handle := skippingBadKeys(&written, laterResults[later])
					fl.writeKeys(100, func(i int) string { return []string{"bad", ownKeys(i)}[i%2] })
					former := fl.member(quiet)
					batching(t, former, handle, toDeadTopic)
					time.Sleep(10 * time.Second)
					require.NoError(t, former.Close())
					require.EqualValues(t, 50, written.Load())

					keys := arrivals[arrived]
					fl.writeKeys(len(keys), func(i int) string { return keys[i] })
					batching(t, fl.member(quiet), handle, toDeadTopic)
					time.Sleep(10 * time.Second)
					written.Store(0)
					fl.writeKeys(10, ownKeys)
					time.Sleep(5 * time.Second)
					require.EqualValues(t, 10, written.Load())
				}, withDeadTopic)
			})
		}
	}
}

func TestAFailedBatchComesAgainWhateverItsHandlerDidToTheSlice(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		fl.distinctBacklog(3000)
		s, calls := &offsetSink{next: map[int32]int64{}}, 0
		err := fl.member(consumer.UntilEnd()).RunBatches(within(t, time.Hour), func(_ context.Context, batch []consumer.Record) error {
			defer clear(batch)
			if calls++; calls%3 == 0 {
				return errWrite
			}
			for _, r := range batch {
				require.Equal(t, fmt.Sprint(r.Offset), string(r.Value))
			}
			s.store(batch)
			return nil
		}, consumer.BatchRecords(300))
		require.NoError(t, err)
		require.Equal(t, []int64{3000, 3000}, []int64{int64(s.rows), fl.offset()})
	})
}
