package consumer_test

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"reflect"
	"runtime"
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

// withCores is withFleet on that many threads. A seed allows only one, so f also gets an option with that many cores.
func withCores(t *testing.T, n, partitions int, f func(*testing.T, *fleet, consumer.Option), opts ...fakebroker.Option) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(n))
	withFleet(t, partitions, func(t *testing.T, fl *fleet) { f(t, fl, withProcessor(n, nil)) }, opts...)
}

// numbered returns n rows, whose keys and values count from 0.
func numbered(n int) (rows []producer.Record) {
	for i := range n {
		rows = append(rows, row(strconv.Itoa(i), strconv.Itoa(i)))
	}
	return rows
}

// tableHistory writes random records, and knows the table that they make.
type tableHistory struct {
	rand    *rand.Rand
	written int
	rows    map[string]int
	bad     map[string]bool
}

// next returns n records. With moves, a key changes its partition.
func (h *tableHistory) next(n int, moves bool, kinds ...string) (list []producer.Record) {
	for range n {
		h.written++
		k := h.rand.IntN(200)
		key, value, partition := strconv.Itoa(k), kinds[h.rand.IntN(len(kinds))], k%3
		if moves {
			partition = h.rand.IntN(3)
		} else {
			key = "stays" + key
		}
		delete(h.rows, key)
		delete(h.bad, key)
		switch value {
		case "":
		case "bad":
			h.bad[key] = true
		default:
			value += ":" + strconv.Itoa(h.written)
			h.rows[key] = h.written
		}
		r := row(key, value).To(int32(partition))
		r.Timestamp = time.Now().Add(time.Duration(h.written) * time.Millisecond)
		list = append(list, r)
	}
	return list
}

// moody returns a decoder of "kind:number". Some kinds are slow, or meet an outage the first time.
func moody() consumer.Decoder[int] {
	var failed sync.Map
	return func(_ string, _ consumer.Headers, data []byte) (int, error) {
		kind, number, _ := bytes.Cut(data, []byte(":"))
		switch string(kind) {
		case "slow":
			time.Sleep(time.Millisecond)
		case "down":
			if _, again := failed.LoadOrStore(string(number), true); !again {
				return 0, registryDown{errors.New("503")}
			}
		}
		return strconv.Atoi(string(number))
	}
}

func TestATableHasTheSameRowsAndErrorsWithOneCoreAndWith16(t *testing.T) {
	good := append(slices.Repeat([]string{"ok", "ok", "ok", "slow", ""}, 20), "down")
	for _, seed := range wiretest.Seeds(t, 2) {
		for _, n := range []int{1, 16} {
			withCores(t, n, 3, func(t *testing.T, fl *fleet, cores consumer.Option) {
				where := fmt.Sprintf("seed %d, %d cores", seed, n)
				h := &tableHistory{rand.New(rand.NewPCG(seed, 0)), 0, map[string]int{}, map[string]bool{}}
				open := func() (*consumer.Table[string, int], error) {
					return consumer.NewTable(within(t, time.Hour), fl.cl, "orders", consumer.String, moody(), cores, consumer.DecodeConcurrently())
				}
				requireBad := func(err error) {
					require.ErrorContains(t, err, fmt.Sprintf("the newest record of %d key(s)", len(h.bad)), where)
					var bad *consumer.DecodeError
					require.ErrorAs(t, err, &bad, where)
					require.True(t, h.bad[string(bad.Record.Key)], where)
					require.Equal(t, "bad", string(bad.Record.Value), where)
				}

				fl.put(h.next(1500, true, good...)...)
				table, err := open()
				require.NoError(t, err, where)
				require.Equal(t, h.rows, maps.Collect(table.All()), where)

				for range 3 {
					fl.put(h.next(1+h.rand.IntN(500), false, good...)...)
					fl.put(h.next(1+h.rand.IntN(50), false, "bad")...)
					require.NoError(t, table.CaughtUp(within(t, time.Hour)), where)
					require.Equal(t, h.rows, maps.Collect(table.All()), where)
					requireBad(table.Err())
				}
				_, err = open()
				requireBad(err)
			})
		}
	}
}

func TestATableDecodesConcurrentlyOnlyWithTheOption(t *testing.T) {
	withCores(t, 4, 1, func(t *testing.T, fl *fleet, cores consumer.Option) {
		fl.put(numbered(40)...)
		var mu sync.Mutex
		var calls, want []string
		note := func(call string) {
			mu.Lock()
			defer mu.Unlock()
			calls = append(calls, call)
		}
		slow := func(_ string, _ consumer.Headers, data []byte) (int, error) {
			note("decode " + string(data))
			time.Sleep(time.Second)
			return 0, nil
		}
		load := func(option consumer.Option) time.Duration {
			began := time.Now()
			table, err := consumer.NewTable(t.Context(), fl.cl, "orders", consumer.String, slow, cores, option,
				consumer.Intercept(func(r *consumer.Record) { note("intercept " + string(r.Value)) }))
			require.NoError(t, err)
			require.Equal(t, 40, table.Len())
			return time.Since(began).Truncate(time.Second)
		}

		require.Equal(t, 40*time.Second, load(nil))
		for i := range 40 {
			want = append(want, fmt.Sprint("intercept ", i), fmt.Sprint("decode ", i))
		}
		require.Equal(t, want, calls)

		calls = nil
		require.Equal(t, 10*time.Second, load(consumer.DecodeConcurrently()))
		require.ElementsMatch(t, want, calls)
		decodes := func(call string) bool { return call[0] == 'd' }
		require.Equal(t, slices.DeleteFunc(want, decodes), slices.DeleteFunc(calls, decodes))
	})
}

func TestOnlyATableDecodesConcurrently(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		_, err := consumer.New(fl.cl, consumer.Topics("orders"), consumer.DecodeConcurrently())
		require.ErrorContains(t, err, "DecodeConcurrently")
		require.ErrorContains(t, err, "only for NewTable")
	})
}

func TestARowWaitsForNoLaterRecord(t *testing.T) {
	withCores(t, 4, 1, func(t *testing.T, fl *fleet, cores consumer.Option) {
		goOn := make(chan struct{})
		defer close(goOn)
		decode := func(_ string, _ consumer.Headers, data []byte) (int, error) {
			if string(data) == "hang" {
				<-goOn
			}
			return strconv.Atoi(string(data))
		}
		table, err := consumer.NewTable(t.Context(), fl.cl, "orders", consumer.String, decode, cores, consumer.DecodeConcurrently())
		require.NoError(t, err)
		fl.put(row("alone", "1"))
		time.Sleep(time.Millisecond)
		require.Equal(t, 1, table.Len())

		fl.put(row("before", "2"), row("hangs", "hang"), row("after", "3"))
		require.Error(t, table.CaughtUp(within(t, time.Second)))
		require.Equal(t, map[string]int{"alone": 1, "before": 2}, maps.Collect(table.All()))
		require.ErrorContains(t, table.Close(), "decoder")
	})
}

func TestOneRecordOfAConcurrentTableProbesAnOutage(t *testing.T) {
	withCores(t, 4, 1, func(t *testing.T, fl *fleet, cores consumer.Option) {
		fl.put(numbered(1000)...)
		up, refused := time.Now().Add(time.Minute), atomic.Int32{}
		decode := func(_ string, _ consumer.Headers, data []byte) (int, error) {
			n, err := strconv.Atoi(string(data))
			if n >= 600 && time.Now().Before(up) {
				refused.Add(1)
				return 0, registryDown{errors.New("503 from the registry")}
			}
			return n, err
		}
		_, err := consumer.NewTable(within(t, time.Second), fl.cl, "orders", consumer.String, decode, cores, consumer.DecodeConcurrently())
		require.ErrorContains(t, err, "503 from the registry")
		table, err := consumer.NewTable(t.Context(), fl.cl, "orders", consumer.String, decode, cores, consumer.DecodeConcurrently())
		require.NoError(t, err)
		require.Equal(t, 1000, table.Len())
		require.NoError(t, table.Err())
		require.Less(t, refused.Load(), int32(36))
	})
}

func TestAConcurrentTableWithASlowDecoderIsLoadedOnce(t *testing.T) {
	withCores(t, 2, 1, func(t *testing.T, fl *fleet, cores consumer.Option) {
		write(t, fl.cl, "prices", 0, 300)
		var calls atomic.Int64
		slow := func(string, consumer.Headers, []byte) (int, error) {
			time.Sleep(time.Second)
			return int(calls.Add(1)), nil
		}
		_, err := consumer.NewTable(within(t, 3*time.Minute), fl.cl, "prices", consumer.String, slow, cores, consumer.DecodeConcurrently())
		require.NoError(t, err)
		require.EqualValues(t, 300, calls.Load())
	}, fakebroker.TopicWith(fakebroker.TopicSpec{Name: "prices", Partitions: 1,
		Configs: map[string]string{"cleanup.policy": "compact", "delete.retention.ms": "0"}}))
}

func TestDecodersAndInterceptorsOfATableMayKeepWhatTheyGet(t *testing.T) {
	withCores(t, 2, 1, func(t *testing.T, fl *fleet, cores consumer.Option) {
		keep := func(_ string, h consumer.Headers, data []byte) ([][]byte, error) {
			return [][]byte{data, h[0].Value, h[1].Value, h[2].Value, h[3].Value}, nil
		}
		want := map[string][][]byte{}
		var values, seen [][]byte
		for _, r := range numbered(10) { // each is a response that is large enough for a recycled buffer
			r.Value = bytes.Repeat(r.Key, 100_000)
			r.Headers = producer.Headers{{Key: "a", Value: r.Key}, {Key: "null"}, {Key: "empty", Value: []byte{}},
				{Key: "b", Value: r.Value[:2]}}
			want[string(r.Key)], _ = keep("", r.Headers, r.Value)
			values = append(values, r.Value)
			fl.put(r)
		}

		intercept := consumer.Intercept(func(r *consumer.Record) { seen = append(seen, r.Value) })
		for i, option := range []consumer.Option{nil, consumer.DecodeConcurrently(), intercept} {
			table, err := consumer.NewTable(t.Context(), fl.cl, "orders", consumer.String, keep, cores, option,
				consumer.MaxPartitionBytes(110_000))
			require.NoError(t, err)
			require.True(t, reflect.DeepEqual(want, maps.Collect(table.All())), "table %d", i)
		}
		require.True(t, slices.EqualFunc(values, seen, bytes.Equal))
	})
}

// A service loads its tables one after the other, so what each keeps adds up.
func TestALoadedTableKeepsNoBuffersOfItsLoad(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		value := strings.Repeat("x", 10_000)
		fl.put(slices.Repeat([]producer.Record{row("key", value)}, 400)...)
		before := liveHeap()
		for _, option := range []consumer.Option{nil, consumer.DecodeConcurrently()} {
			table, err := consumer.NewTable(t.Context(), fl.cl, "orders", consumer.String, consumer.String, option)
			require.NoError(t, err)
			require.Equal(t, 1, table.Len())
		}
		time.Sleep(time.Second)
		require.Less(t, liveHeap()-before, int64(1<<20))
	})
}
