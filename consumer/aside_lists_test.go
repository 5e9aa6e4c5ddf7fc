package consumer_test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client/seam/aside"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
)

// These tests change the log or the group's offset under a list of SetAside.

func TestAListInDoubtCostsRepeatsAndNoRecord(t *testing.T) {
	for why, change := range map[string]func(*sampleOffset){
		"written for offset 3": func(o *sampleOffset) { o.Offset = 5 },
		"damaged or cut off":   func(o *sampleOffset) { o.Metadata = o.Metadata[:len(o.Metadata)-4] },
	} {
		withKeyDown(t, func(t *testing.T, fl *fleet, _ *endpoint) {
			o := sampleOffset{"orders", 0, 3, fl.metadata()}
			change(&o)
			fl.readsAllFrom(o, why)
		})
	}

	var mirrored sampleOffset
	withKeyDown(t, func(_ *testing.T, fl *fleet, _ *endpoint) { mirrored = sampleOffset{"orders", 0, 3, fl.metadata()} })
	withFleet(t, 1, func(_ *testing.T, fl *fleet) {
		fl.writeKeys(allRecords, ownKeys)
		fl.readsAllFrom(mirrored, "another cluster")
	}, fakebroker.ClusterID("mirror")) // under a seed of ottla test, each cluster would draw the same id
}

func (fl *fleet) readsAllFrom(o sampleOffset, why string) {
	fl.loadOffsets([]sampleOffset{o})
	var l tally
	c, log := fl.logged()
	running(fl.t, c, l.handle, asideOptions()...)
	fl.awaitOrders()
	l.once(fl.t, allRecords-int(o.Offset))
	require.Len(fl.t, log.Lines("is ignored", why), 1)
}

// After a truncation, a new leader has written other records at offsets that the list calls finished.
func TestARecordOfALaterLeaderEndsTheList(t *testing.T) {
	withKeyDown(t, func(t *testing.T, fl *fleet, _ *endpoint) {
		list, err := aside.Parse(3, fl.metadata())
		require.NoError(t, err)
		list.End += 50
		longer, _ := list.Text(aside.MaxText)
		fl.loadOffsets([]sampleOffset{{"orders", 0, 3, longer}})
		require.NoError(t, fl.k.MoveLeader(t.Context(), "orders", 0, fl.k.Leader("orders", 0)%3+1))
		write(t, fl.cl, "orders", allRecords, 80)

		var l tally
		c, log := fl.logged()
		running(t, c, l.handle, asideOptions()...)
		fl.awaitOrders()
		l.once(t, downRecords+80)
		require.Len(t, log.Lines("is ignored", "from offset 1000 on", "truncated"), 1)
	}, fakebroker.Brokers(3))
}

func TestRetentionCostsOnlyTheRecordsThatItHasDeleted(t *testing.T) {
	for _, sameMember := range []bool{false, true} {
		withKeyDown(t, func(t *testing.T, fl *fleet, e *endpoint) {
			c, log := fl.logged(consumer.From(consumer.Latest))
			stop := func() error { return context.Canceled }
			if sameMember {
				stop = running(t, c, e.handle, asideOptions()...)
				time.Sleep(5 * time.Second)
			}
			_, err := fl.admin().DeleteRecords(t.Context(), map[admin.TopicPartition]int64{tp("orders", 0): 20})
			require.NoError(t, err)
			require.ErrorIs(t, stop(), context.Canceled)

			e.back.Store(true)
			running(t, c, e.handle, asideOptions()...)
			fl.awaitOrders()
			e.once(t, allRecords-2)
			require.Len(t, log.Lines("position reset"), 1)
		})
	}
}

func TestAKeyStaysListedWhenCompactionRemovesItsFailedRecord(t *testing.T) {
	withKeyDown(t, func(t *testing.T, fl *fleet, e *endpoint) {
		require.NoError(t, fl.k.Compact(t.Context(), "orders"))
		e.back.Store(true)
		running(t, fl.member(), e.handle, asideOptions()...)
		fl.awaitOrders()
		e.once(t, goodRecords+1)
	}, fakebroker.Config("log.cleanup.policy", "compact"))
}

func TestASeekForgetsTheListEvenAtTheSameOffset(t *testing.T) {
	withKeyDown(t, func(t *testing.T, fl *fleet, e *endpoint) {
		c := fl.member()
		running(t, c, e.handle, asideOptions()...)
		time.Sleep(2 * time.Second)
		c.PauseAll()
		require.NoError(t, c.Seek(tp("orders", 0), consumer.AtOffset(3)))
		require.NoError(t, c.Close())
		require.EqualValues(t, 3, fl.offset())
		require.Empty(t, fl.metadata())
	})
}

func TestALoopIgnoresTheListWithAWarning(t *testing.T) {
	withKeyDown(t, func(t *testing.T, fl *fleet, _ *endpoint) {
		c, log := fl.logged()
		require.Equal(t, []int64{3, 4, 5}, fl.poll(c, 3))
		require.NoError(t, c.Close())
		require.Len(t, log.Lines("is ignored", "only Run and RunBatches"), 1)
	})
}

func TestAListThatTheBrokerRefusesIsShortened(t *testing.T) {
	for _, runsFor := range []time.Duration{2 * time.Second, time.Minute} { // the first has only its final commit
		withFleet(t, 1, func(t *testing.T, fl *fleet) {
			e := &endpoint{t: t}
			fl.writeKeys(allRecords, ownKeys)
			c, log := fl.logged()
			running(t, c, e.handle, asideOptions()...)
			time.Sleep(runsFor)
			require.NoError(t, c.Close())
			require.True(t, aside.IsList(fl.metadata()))
			require.NotEmpty(t, log.Lines("as too large", "offset.metadata.max.bytes"))

			e.back.Store(true)
			running(t, fl.member(), e.handle)
			fl.awaitOrders()
			require.Equal(t, allRecords, e.len())
		}, fakebroker.Config("offset.metadata.max.bytes", "200"))
	}
}
