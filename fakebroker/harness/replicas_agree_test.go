package harness_test

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
)

// pair is a cluster with one partition, table-0, which broker 1 leads and broker 2 follows.
type pair struct {
	t   *testing.T
	ctx context.Context
	k   *fakebroker.Cluster
	cl  *client.Client
	p   *producer.Producer
}

func withPair(t *testing.T, policy string, test func(*testing.T, *pair), opts ...fakebroker.Option) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
		defer cancel()
		k := fakebroker.Start(t, append(opts, fakebroker.Brokers(3), fakebroker.Config("transaction.state.log.num.partitions", "1"),
			fakebroker.TopicWith(fakebroker.TopicSpec{Name: table, Partitions: 1,
				Configs: map[string]string{"cleanup.policy": policy, "delete.retention.ms": "0", "min.insync.replicas": "1"}}))...)
		require.NoError(t, k.MoveLeader(ctx, table, 0, 1))
		require.NoError(t, k.Reassign(ctx, table, 0, 1, 2))
		cl, err := client.New(client.Cluster(k))
		require.NoError(t, err)
		defer cl.Close()
		p, err := producer.New(cl)
		require.NoError(t, err)
		defer p.Close()
		test(t, &pair{t, ctx, k, cl, p})
	})
}

// write writes a key; an empty value deletes it.
func (c *pair) write(key, value string) {
	r := producer.Record{Topic: table, Key: []byte(key)}
	if value != "" {
		r.Value = []byte(value)
	}
	_, err := c.p.Send(c.ctx, r)
	require.NoError(c.t, err)
}

func (c *pair) begin(s *txn.Session, key, value string) *txn.Tx {
	tx, err := s.Begin(c.ctx)
	require.NoError(c.t, err)
	_, err = tx.Send(c.ctx, producer.Record{Topic: table, Key: []byte(key), Value: []byte(value)})
	require.NoError(c.t, err)
	return tx
}

func (c *pair) session(id string) *txn.Session {
	s, err := txn.New(c.ctx, c.cl, id)
	require.NoError(c.t, err)
	return s
}

// purge compacts three times: the data goes, markers get their horizon, markers go.
func (c *pair) purge() {
	time.Sleep(time.Second) // for the last markers
	for i := range 3 {
		c.write("filler", fmt.Sprint(i))
		require.NoError(c.t, c.k.Compact(c.ctx, table))
	}
}

// lead has a broker catch up and lead.
func (c *pair) lead(broker int32) {
	require.NoError(c.t, c.k.AwaitISR(c.ctx, table, 0))
	require.NoError(c.t, c.k.MoveLeader(c.ctx, table, 0, broker))
	time.Sleep(time.Second) // for its high watermark
	c.cl.RefreshMetadata()
	time.Sleep(time.Second)
}

// committed reads all with read_committed.
func (c *pair) committed() (all []string) {
	o, err := c.k.Offsets(table, 0)
	require.NoError(c.t, err)
	require.Equal(c.t, o.HighWatermark, o.LastStable, "a transaction is open")
	for from := int64(0); from < o.LastStable; {
		f, err := fetchRaw(c.ctx, c.cl, table, 0, from, 1<<20, true)
		require.NoError(c.t, err)
		list, next, err := filter{}.visible(f, from)
		require.NoError(c.t, err)
		require.Greater(c.t, next, from)
		for _, r := range list {
			all = append(all, fmt.Sprintf("%s=%s", r.Key, r.Value))
		}
		from = next
	}
	return all
}

func (c *pair) deleteRecords(upTo int64) {
	_, err := admin.New(c.cl).DeleteRecords(c.ctx, map[admin.TopicPartition]int64{{Topic: table}: upTo})
	require.NoError(c.t, err)
}

func (c *pair) writeOneBatch(n int) {
	for range n {
		require.NoError(c.t, c.p.Submit(c.ctx, producer.Record{Topic: table, Value: []byte("x")}, nil))
	}
	require.NoError(c.t, c.p.Flush(c.ctx))
}

func (c *pair) logStart() int64 {
	o, err := c.k.Offsets(table, 0)
	require.NoError(c.t, err)
	return o.LogStart
}

func TestANewReplicaCopiesAnEmptiedMarker(t *testing.T) {
	withPair(t, "compact", func(t *testing.T, c *pair) {
		s := c.session("a")
		defer s.Close()
		require.NoError(t, c.begin(s, "key", "aborted").Abort(c.ctx))
		c.purge()
		require.NoError(t, c.k.Reassign(c.ctx, table, 0, 1, 2, 3))
		c.lead(3)
		require.Equal(t, []string{"filler=2"}, c.committed())
	})
}

func TestAReplicaThatMissedTombstonesAndMarkersAgrees(t *testing.T) {
	for _, killed := range []bool{false, true} {
		withPair(t, "compact", func(t *testing.T, c *pair) {
			a, b := c.session("a"), c.session("b")
			defer a.Close()
			defer b.Close()
			c.write("deleted", "old")
			first, second := c.begin(a, "first", "aborted"), c.begin(b, "second", "old")
			require.NoError(t, c.k.Stop(c.ctx, 2))
			time.Sleep(31 * time.Second) // the leader has given it up
			c.write("deleted", "")
			require.NoError(t, first.Abort(c.ctx))
			require.NoError(t, second.Commit(c.ctx))
			c.write("second", "new")
			require.NoError(t, c.begin(a, "third", "new").Commit(c.ctx))
			require.NoError(t, c.begin(b, "fourth", "new").Commit(c.ctx))
			c.purge()
			if killed { // the leader remembers what it has purged
				require.NoError(t, c.k.Kill(c.ctx, 1))
				require.NoError(t, c.k.Restart(c.ctx, 1, 2))
			} else {
				require.NoError(t, c.k.Restart(c.ctx, 2))
			}
			c.lead(2)
			require.Equal(t, []string{"second=new", "third=new", "fourth=new", "filler=2"}, c.committed())
		})
	}
}

func TestAReplicaThatMissedADeletionInsideABatchAgrees(t *testing.T) {
	withPair(t, "delete", func(t *testing.T, c *pair) {
		require.NoError(t, c.k.Stop(c.ctx, 2))
		c.writeOneBatch(10)
		c.deleteRecords(4)
		require.NoError(t, c.k.Restart(c.ctx, 2))
		c.lead(2)
		require.EqualValues(t, 4, c.logStart())
	})
}

func TestDeletedRecordsStayDeletedAfterAPowerCut(t *testing.T) {
	for _, stays := range []int32{1, 2} {
		withPair(t, "delete", func(t *testing.T, c *pair) {
			c.writeOneBatch(10)
			c.deleteRecords(4)
			require.NoError(t, c.k.PowerOff(c.ctx, 3-stays)) // the other replica now has no leader to learn it from
			require.NoError(t, c.k.Reassign(c.ctx, table, 0, stays))
			require.NoError(t, c.k.PowerOff(c.ctx, stays))
			require.NoError(t, c.k.Restart(c.ctx, 1, 2))
			_, err := c.k.AwaitLeader(c.ctx, table, 0)
			require.NoError(t, err)
			require.EqualValues(t, 4, c.logStart(), "broker %d", stays)
		}, fakebroker.PowerCuts())
	}
}

func TestAReassignmentThatReplacesAnotherEndsAtItsTarget(t *testing.T) {
	for _, target := range [][]int32{{1, 3}, {3, 2, 1}} {
		withPair(t, "delete", func(t *testing.T, c *pair) {
			require.NoError(t, c.k.Reassign(c.ctx, table, 0, 1))
			require.NoError(t, c.k.Stop(c.ctx, 3))
			for _, to := range [][]int32{{2, 3}, target} {
				_, err := admin.New(c.cl).Reassign(c.ctx, map[admin.TopicPartition][]int32{{Topic: table}: to})
				require.NoError(t, err)
			}
			require.NoError(t, c.k.Restart(c.ctx, 3))
			require.NoError(t, c.k.AwaitISR(c.ctx, table, 0, target...))
			moving, err := admin.New(c.cl).ListReassignments(c.ctx)
			require.NoError(t, err)
			require.Empty(t, moving)
		})
	}
}
