package stream_test

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/txn/stream"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// Under steady traffic some other task always has an older record. That must not hold a task up for as long as its
// times are ahead.
func TestARecordDoesNotWaitForOlderOnesThatCameAfterIt(t *testing.T) {
	count := wiretest.Effort(t, 220, 320) // the traffic must last longer than a record may wait
	// The records of partition 0 are ahead. Those of the others must keep their order.
	ahead := map[string]func(n int) time.Duration{
		"a stray record": func(n int) time.Duration {
			if n == 20 {
				return 30 * time.Minute
			}
			return 0
		},
		"a fast clock":   func(n int) time.Duration { return time.Duration(1-min(n%4, 1)) * 50 * time.Second },
		"slow producers": func(n int) time.Duration { return time.Duration(-min(n%4, 1)) * time.Hour },
	}
	inputs := [][]string{{"in"}, {"in", "rows", "out"}, {"in", unmoved}}
	for i, name := range slices.Sorted(maps.Keys(ahead)) {
		skew := ahead[name]
		for _, topics := range wiretest.Effort(t, inputs[i:i+1], inputs) {
			t.Run(fmt.Sprint(name, topics), func(t *testing.T) {
				inCluster(t, 4, func(t *testing.T, c *cluster) {
					var mu sync.Mutex
					var order []int
					handled := map[int]time.Time{}
					c.run(meeting(topics, func(n int) {
						mu.Lock()
						defer mu.Unlock()
						handled[n] = time.Now()
						if n%4 != 0 {
							order = append(order, n)
						}
					}))
					time.Sleep(3 * time.Second)
					began := time.Now()
					for n := range count {
						r := keyed(topics[n%len(topics)], "all", fmt.Sprint(n))
						r.Timestamp = time.Now().Add(skew(n))
						if r.Topic != unmoved {
							r = r.To(int32(n % 4))
						}
						c.submit(r)
						time.Sleep(50 * time.Millisecond)
					}
					time.Sleep(10 * time.Second)
					mu.Lock()
					defer mu.Unlock()
					require.Len(t, handled, count)
					var longest time.Duration
					for n, at := range handled {
						longest = max(longest, at.Sub(began)-time.Duration(n)*50*time.Millisecond)
					}
					t.Log("the longest wait:", longest)
					require.Less(t, longest, 7*time.Second)
					require.IsIncreasing(t, order)
				})
			})
		}
	}
}

// unmoved is a topic that meeting does not repartition.
const unmoved = "dead"

// meeting passes the numbers of some topics to one key's state, each topic through a repartition of its own.
func meeting(topics []string, each func(n int)) *stream.App {
	app := stream.New("app")
	var all *stream.Stream[string, string]
	for _, topic := range topics {
		s := stream.From[string, string](app, topic)
		if topic != unmoved {
			s = stream.KeyBy(s, topic, func(string) string { return "all" })
		}
		if all != nil {
			s = all.Merge(s)
		}
		all = s
	}
	stream.Fold(all, "last", func(_ int, v string) int {
		n, _ := strconv.Atoi(v)
		each(n)
		return n
	})
	return app
}
