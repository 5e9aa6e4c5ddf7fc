package admin_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// asideGroup has read 50 records. Those of one key wait at 5, 15, 25, 35 and 45, and a single one at 18.
type asideGroup struct {
	*testing.T
	cl  *client.Client
	adm *admin.Admin
	log wiretest.Log
}

func withAsideGroup(t *testing.T, name string, test func(*asideGroup)) {
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			k := fakebroker.Start(t, fakebroker.Topic("orders", 1), fakebroker.Topic("copy", 1),
				fakebroker.Config("offsets.topic.num.partitions", "1"))
			g := &asideGroup{T: t}
			var err error
			g.cl, err = client.New(client.Cluster(k), client.Logger(g.log.Logger(slog.LevelWarn)))
			require.NoError(t, err)
			defer g.cl.Close()
			g.adm = admin.New(g.cl)

			g.write("orders")
			require.Len(t, g.run(5, 18), 44)
			test(g)
		})
	})
}

func (g *asideGroup) write(topic string) {
	p, err := producer.New(g.cl)
	require.NoError(g, err)
	for i := range 50 {
		key := fmt.Sprint(i)
		if i%10 == 5 {
			key = "down"
		}
		require.NoError(g, p.Submit(g.Context(), producer.Record{Topic: topic, Key: []byte(key)}, nil))
	}
	require.NoError(g, p.Close())
}

// run lets a member work for a while, and returns the offsets that it has finished.
func (g *asideGroup) run(failing ...int64) (done []int64) {
	c, err := consumer.New(g.cl, consumer.Group("billing"), consumer.Topics("orders"), consumer.From(consumer.Earliest))
	require.NoError(g, err)
	ctx, cancel := context.WithCancel(g.Context())
	time.AfterFunc(20*time.Second, cancel)
	var mu sync.Mutex
	require.ErrorIs(g, c.Run(ctx, func(_ context.Context, r consumer.Record) error {
		if slices.Contains(failing, r.Offset) {
			return errors.New("down")
		}
		mu.Lock()
		defer mu.Unlock()
		done = append(done, r.Offset)
		return nil
	}, consumer.SetAside(1<<20), consumer.Buffer(10), consumer.Attempts(1000)), context.Canceled)
	require.NoError(g, c.Close())
	slices.Sort(done)
	return done
}

// lag returns the first partition.
func (g *asideGroup) lag() admin.PartitionLag {
	rows, err := g.adm.Lag(g.Context(), "billing")
	require.NoError(g, err)
	return rows[0].Partitions[0]
}

func TestAResetKeepsTheListOfSetAsideUnlessItMovesBack(t *testing.T) {
	var all []int64
	for i := range int64(50) {
		all = append(all, i)
	}
	const skips = "warning: the reset skips what waits at "
	for _, c := range []struct {
		to, lag int64
		note    string
		then    []int64
	}{
		{5, 6, "the list of SetAside is kept", []int64{5, 15, 18, 25, 35, 45}},
		{6, 5, skips + "offset 5; the list of SetAside is kept", []int64{15, 18, 25, 35, 45}},
		// The list does not tell that 15 was among the skipped ones, so the lag is too high until the next commit.
		{19, 4, skips + "offsets 5, 18, and any later record with the same key before offset 19", []int64{25, 35, 45}},
		{50, 0, skips + "offsets 5, 18, and", nil},
		{4, 46, "drops the list of SetAside, so the finished records from offset 5 to 49 are processed again too (about 39)", all[4:]},
	} {
		withAsideGroup(t, fmt.Sprint("to ", c.to), func(g *asideGroup) {
			plan, err := g.adm.PlanReset(g.Context(), "billing", admin.AtOffset(c.to))
			require.NoError(g, err)
			require.Contains(g, plan.String(), c.note)
			require.Equal(g, c.lag, plan.Rows[0].Lag())

			_, err = g.adm.ResetGroupOffsets(g.Context(), "billing", admin.AtOffset(c.to))
			require.NoError(g, err)
			require.Equal(g, c.to != 5, len(g.log.Lines("a reset skips or repeats")) == 1)
			require.Equal(g, c.lag, g.lag().Lag)
			require.Equal(g, c.then, g.run())
			require.Zero(g, g.lag().Lag)
		})
	}
}

func TestAResetByTimeReplaysTheFinishedRecords(t *testing.T) {
	note := func(g *asideGroup, to admin.Where) string {
		plan, err := g.adm.PlanReset(g.Context(), "billing", to)
		require.NoError(g, err)
		return plan.Rows[0].Note()
	}
	reset := func(g *asideGroup, to admin.Where) {
		_, err := g.adm.ResetGroupOffsets(g.Context(), "billing", to)
		require.NoError(g, err)
	}
	withRelease := func(name string, test func(g *asideGroup, released time.Time)) {
		withAsideGroup(t, name, func(g *asideGroup) {
			released := time.Now()
			g.write("orders")
			require.Len(g, g.run(5, 18), 44)
			test(g, released)
		})
	}

	withRelease("within the log", func(g *asideGroup, released time.Time) {
		require.Contains(g, note(g, admin.At(released)), "drops the list of SetAside, so the finished records from offset 50 to 99")
		require.Contains(g, note(g, admin.AtOffset(6)), "is kept", "that skips a record on purpose")

		reset(g, admin.At(released))
		require.Len(g, g.run(), 50)
	})
	withRelease("at its first offset", func(g *asideGroup, _ time.Time) {
		_, err := g.adm.DeleteRecords(g.Context(), map[admin.TopicPartition]int64{{Topic: "orders"}: 5})
		require.NoError(g, err)
		reset(g, admin.Earliest)
		require.Len(g, g.run(), 95)
	})
}

func TestLagCountsWaitingAndUnreadRecords(t *testing.T) {
	withAsideGroup(t, "50 unread", func(g *asideGroup) {
		g.write("orders")
		p := g.lag()
		require.True(g, p.SetAside)
		require.Equal(g, []int64{5, 100, 56}, []int64{p.Committed, p.End, p.Lag})
	})
}

func TestAListInDoubtIsNeverMadeValid(t *testing.T) {
	for _, c := range []struct {
		why, topic string
		offset     int64
		cut        int
	}{
		{"written for offset 5", "orders", 3, 0},
		{"another cluster, topic or partition", "copy", 5, 0},
		{"damaged", "orders", 5, 2},
	} {
		withAsideGroup(t, c.why, func(g *asideGroup) {
			g.write("copy")
			list := g.lag().Metadata
			_, err := g.adm.AlterGroupOffsets(g.Context(), "billing", map[admin.TopicPartition]admin.NewOffset{
				tp(c.topic, 0): {Offset: c.offset, Metadata: list[:len(list)-c.cut]}})
			require.NoError(g, err)
			require.False(g, g.lag().SetAside)
			require.Equal(g, 50-c.offset, g.lag().Lag)

			plan, err := g.adm.ResetGroupOffsets(g.Context(), "billing", admin.AtOffset(5), tp(c.topic, 0))
			require.NoError(g, err)
			require.Contains(g, plan.Rows[0].Note(), c.why)
			require.Empty(g, g.lag().Metadata)
		})
	}
}
