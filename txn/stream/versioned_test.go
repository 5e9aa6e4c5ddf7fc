package stream_test

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/txn/stream"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// versionAt returns the value with the highest time that is not after at, or "-".
func versionAt(versions map[int64]string, at int64) string {
	best, value := int64(-1), "-"
	for time, v := range versions {
		if time <= at && time > best {
			best, value = time, v
		}
	}
	return value
}

// The plain loop forgets nothing. A record gets its result or is late, and only one that is older than keep is late.
func TestVersionedIsRightOrLate(t *testing.T) {
	const keep = 30
	late := int64(0)
	for _, seed := range wiretest.Seeds(t, wiretest.Effort(t, 4, 100)) {
		random, a := rand.New(rand.NewPCG(seed, 3)), stream.New("app", stream.DeadLetter("dead"))
		table := texts(a, "t").Versioned("t", keep*time.Millisecond)
		table.Changes().To("newest")
		stream.Join(texts(a, "a"), table, withRow).To("out")
		r := newRig(t, a, nil, faults{abort: 6, yield: 4, restore: 20, disk: seed%2 == 0}, seed)
		all, highest := map[string]map[int64]string{"k0": {}, "k1": {}, "k2": {}}, int64(0)
		for n := range int64(300) {
			key, at := fmt.Sprint("k", random.IntN(3)), 1000+n-random.Int64N(1+random.Int64N(3*keep))
			topic, value := []string{"a", "t"}[random.IntN(2)], []byte(fmt.Sprint(n))
			if topic == "t" && random.IntN(4) == 0 {
				value = nil
			}
			results, lateBefore := len(r.logs[client.TopicPartition{Topic: "out"}]), r.late
			r.send(topic, []byte(key), value, at)
			r.settle()
			switch got := entriesOf(r.read("out", results)); {
			case r.late > lateBefore:
				require.Less(t, at, highest-keep, "seed %d, record %d", seed, n)
				require.Empty(t, got)
			case topic == "a":
				want := entry{key, fmt.Sprint(n, " ", versionAt(all[key], at)), at}
				require.Equal(t, []entry{want}, got, "seed %d", seed)
			case value == nil:
				all[key][at], highest = "-", max(highest, at)
			default:
				all[key][at], highest = string(value), max(highest, at)
			}
			newest := "-"
			for _, change := range r.read("newest", 0) {
				if string(change.Key) == key {
					newest = map[bool]string{true: "-", false: string(change.Value)}[change.Value == nil]
				}
			}
			require.Equal(t, versionAt(all[key], 1<<40), newest, "seed %d, record %d", seed, n)
		}
		require.Len(t, r.read("dead", 0), int(r.late))
		require.LessOrEqual(t, r.storedRows("t-history"), keep)
		late += r.late
	}
	require.Positive(t, late)
}

// A snapshot of a database has its rows in the order of their keys, with times of many years.
func TestVersionedLoadsOldRowsOfNewKeys(t *testing.T) {
	a := stream.New("app")
	texts(a, "t").Versioned("t", time.Second).Changes().To("out")
	r := newRig(t, a, nil, faults{}, 1)
	for n, at := range []int64{900_000, 5, 70_000, 1} {
		r.send("t", fmt.Append(nil, n), []byte("row"), at)
	}
	r.settle()
	require.Len(t, r.read("out", 0), 4)
}
