package records

import (
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
)

// scene is a topic on three brokers, and the link to them.
type scene struct {
	partitions, each int
	size, batch      int  // the bytes of a record, and the records of a batch
	largeOneIn       int  // if set, only one in so many records has that size, and the others are tiny
	hot              bool // partition 0 has the newest records, and those of the others are tiny
	leaderless       bool // the broker of the last partition is stopped
	bandwidth        int  // bytes a second
	roundTrip        time.Duration
}

// start returns a query for the partitions that have a leader, and the keys of their records, oldest first.
func (c scene) start(t *testing.T) (_ Source, q Query, keys []string) {
	k := fakebroker.Start(t, fakebroker.Brokers(3),
		fakebroker.TopicWith(fakebroker.TopicSpec{Name: "t", Partitions: c.partitions, Replicas: 1}))
	cl, err := client.New(client.Cluster(k), client.Logger(slog.New(slog.DiscardHandler)))
	require.NoError(t, err)
	t.Cleanup(func() { cl.Close() })
	top, err := cl.AwaitTopics(t.Context(), "t")
	require.NoError(t, err)
	q = Query{Topic: "t", Ends: make(Cursor, c.partitions), Leaders: map[int32]int32{}}
	last := top.Topic("t").Partitions[c.partitions-1].Leader
	for _, p := range top.Topic("t").Partitions {
		if !c.leaderless || p.Leader != last {
			q.Partitions, q.Leaders[p.ID] = append(q.Partitions, p.ID), p.Leader
		}
	}
	keys = c.write(t, cl, q.Partitions)
	if c.leaderless {
		require.NoError(t, k.Stop(t.Context(), last))
	}
	k.Net().Bandwidth(c.bandwidth, fakebroker.Clients)
	k.Net().Delay(c.roundTrip/2, fakebroker.Clients)
	return Source{Client: cl}, q, keys
}

func (c scene) write(t *testing.T, cl *client.Client, partitions []int32) (keys []string) {
	w, err := producer.New(cl, producer.Linger(time.Second), producer.BatchSize(1_000_000),
		producer.Properties(map[string]string{"compression.type": "none"}))
	require.NoError(t, err)
	value, began := make([]byte, c.size), time.Now()
	for i := range value {
		value[i] = 'a' + byte(rand.N(26))
	}
	random := rand.New(rand.NewPCG(1, 1))
	for i := range c.each {
		for _, p := range partitions {
			r := producer.Record{Topic: "t", Value: value, Timestamp: began.Add(time.Duration(len(keys)) * time.Millisecond)}
			if c.largeOneIn > 0 && random.IntN(c.largeOneIn) > 0 {
				r.Value = value[:20]
			}
			if c.hot && p > 0 {
				r.Value, r.Timestamp = value[:1], r.Timestamp.Add(-24*time.Hour)
			}
			r.Key = fmt.Append(nil, r.Timestamp.UnixMilli())
			keys = append(keys, string(r.Key))
			require.NoError(t, w.Submit(t.Context(), r.To(p), nil))
		}
		if (i+1)%c.batch == 0 {
			require.NoError(t, w.Flush(t.Context()))
		}
	}
	require.NoError(t, w.Close())
	slices.Sort(keys)
	return keys
}

func keysOf(page *Page) (keys []string) {
	for _, r := range page.Records {
		keys = append(keys, r.Key.Text)
	}
	return keys
}

func TestPagesAreFullAndInOrder(t *testing.T) {
	const ms = time.Millisecond
	for name, c := range map[string]scene{
		"a hot partition":   {partitions: 6, each: 120, size: 5000, batch: 19, hot: true, bandwidth: 200_000, roundTrip: 80 * ms},
		"large batches":     {partitions: 6, each: 900, size: 100, batch: 900, bandwidth: 250_000, roundTrip: 80 * ms},
		"no leader":         {partitions: 3, each: 14, size: 1, batch: 1, leaderless: true, bandwidth: 1 << 30, roundTrip: 600 * ms},
		"almost too slow":   {partitions: 1, each: 100, size: 10_000, batch: 1, bandwidth: 220_000, roundTrip: 2 * ms},
		"a slow last batch": {partitions: 1, each: 100, size: 1000, batch: 97, bandwidth: 23_000, roundTrip: 2 * ms},
		"many partitions":   {partitions: 50, each: 40, size: 300, batch: 7, bandwidth: 250_000, roundTrip: 80 * ms},
		"only a share fits": {partitions: 6, each: 120, size: 5000, batch: 19, bandwidth: 400_000, roundTrip: 2 * ms},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s, q, keys := c.start(t)
				for _, q.Forward = range []bool{false, true} {
					slices.Reverse(keys)
					q.Cursor = nil
					for want := range slices.Chunk(keys[:min(len(keys), 2*pageSize)], pageSize) {
						page, err := s.Page(t.Context(), q)
						require.NoError(t, err)
						require.Equal(t, want, keysOf(page), "forward: %v, cursor: %v", q.Forward, q.Cursor)
						require.Empty(t, page.Problem)
						q.Cursor = page.Next
					}
				}
			})
		})
	}
}

func TestAFewLargeRecordsCostFewRoundTrips(t *testing.T) {
	for _, c := range []scene{
		{partitions: 1, each: 600, size: 800_000, largeOneIn: 50},
		{partitions: 3, each: 400, size: 800_000, largeOneIn: 50},
		{partitions: 3, each: 400, size: 200_000, largeOneIn: 30},
		{partitions: 6, each: 200, size: 30_000, largeOneIn: 8},
	} {
		c.batch, c.bandwidth, c.roundTrip = 1, 1<<30, 80*time.Millisecond
		synctest.Test(t, func(t *testing.T) {
			s, q, keys := c.start(t)
			within := func(roundTrips time.Duration) *Page {
				began := time.Now()
				page, err := s.Page(t.Context(), q)
				require.NoError(t, err)
				t.Logf("%d round trips", time.Since(began)/c.roundTrip)
				assert.Less(t, time.Since(began), roundTrips*c.roundTrip, "%+v", c)
				return page
			}
			require.Len(t, within(20).Records, pageSize)

			var err error
			q.Filter, err = ParseFilter("key:" + keys[0])
			require.NoError(t, err)
			assert.Equal(t, keys[:1], keysOf(within(20)))
		})
	}
}

func TestAPageEndsWhereNewerRecordsAreUnread(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, q, keys := scene{partitions: 3, each: 60, size: 20_000, batch: 1, hot: true, bandwidth: 150_000, roundTrip: 2 * time.Millisecond}.start(t)
		slices.Reverse(keys)
		for len(keys) > 0 {
			page, err := s.Page(t.Context(), q)
			require.NoError(t, err)
			require.NotEmpty(t, page.Records)
			require.Equal(t, keys[:len(page.Records)], keysOf(page))
			keys, q.Cursor = keys[len(page.Records):], page.Next
		}
	})
}

func TestAPageSkipsWhatRetentionRemovesMeanwhile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, q, _ := scene{partitions: 1, each: 5, size: 1, batch: 1, bandwidth: 1 << 30, roundTrip: 2 * time.Millisecond}.start(t)
		for _, q.Forward = range []bool{false, true} {
			l := &partitionScan{leader: q.Leaders[0], unread: span{-5, 9}} // more than the log has, at both ends
			page := &Page{}
			require.NoError(t, s.search(t.Context(), q, NewSearch(nil), map[int32]*partitionScan{0: l}, page))
			require.Len(t, l.found, 5)
			require.False(t, page.Early)
		}
	})
}

func TestAPageFindsLeadersThatHaveMoved(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, q, keys := scene{partitions: 3, each: 5, size: 1, batch: 1, bandwidth: 1 << 30, roundTrip: 2 * time.Millisecond}.start(t)
		q.Forward, q.Leaders = true, map[int32]int32{0: 1, 1: 1, 2: 1}
		page, err := s.Page(t.Context(), q)
		require.NoError(t, err)
		require.Equal(t, keys, keysOf(page))
	})
}
