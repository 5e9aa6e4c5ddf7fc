package consumer_test

import (
	"context"
	"log/slog"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

const skipWarning = "the group has no offset, and skips"

// watched makes a consumer of group "g" with the default From, on a client of its own that logs warnings.
func (fl *fleet) watched(opts ...consumer.Option) (*consumer.Consumer, *client.Client, *wiretest.Log) {
	cl, w := logging(fl.t, fl.k, slog.LevelWarn)
	fl.t.Cleanup(func() { _ = cl.Close() })
	c, err := consumer.New(cl, append([]consumer.Option{consumer.Group("g"), consumer.Topics("orders"), quiet}, opts...)...)
	require.NoError(fl.t, err)
	return c, cl, w
}

// job processes what there is, closes its consumer, and returns the number of records.
func job(t *testing.T, c *consumer.Consumer, opts ...consumer.RunOption) int {
	var l tally
	require.NoError(t, c.Run(t.Context(), func(_ context.Context, r consumer.Record) error {
		l.add(r)
		return nil
	}, opts...))
	require.NoError(t, c.Close())
	return len(l.seen)
}

// transact writes n records to a topic in one transaction, and commits or aborts it.
func (fl *fleet) transact(topic string, n int, commit bool) {
	ctx := fl.t.Context()
	s, err := txn.New(ctx, fl.cl, "writer")
	require.NoError(fl.t, err)
	tx, err := s.Begin(ctx)
	require.NoError(fl.t, err)
	for range n {
		require.NoError(fl.t, tx.Submit(ctx, producer.Record{Topic: topic, Value: []byte("v")}, nil))
	}
	require.NoError(fl.t, tx.Flush(ctx))
	if commit {
		require.NoError(fl.t, tx.Commit(ctx))
	} else {
		require.NoError(fl.t, tx.Abort(ctx))
	}
	require.NoError(fl.t, s.Close())
	time.Sleep(time.Second)
}

func (fl *fleet) deleteBefore(topic string, offset int64) {
	_, err := admin.New(fl.cl).DeleteRecords(fl.t.Context(), map[admin.TopicPartition]int64{tp(topic, 0): offset})
	require.NoError(fl.t, err)
}

func TestAGroupThatHasLostItsOffsetsWarnsOfWhatItSkips(t *testing.T) {
	for name, c := range map[string]struct {
		lose func(*fleet)
		want string
	}{
		"expired": {func(fl *fleet) {
			write(fl.t, fl.cl, "orders", 300, 700)
			time.Sleep(2 * week)
		}, "records=1000"}, // nothing tells how many of them the group has read
		"recreated": {func(fl *fleet) { fl.recreate(0, 700) }, "records=700"},
	} {
		t.Run(name, func(t *testing.T) {
			withShortWeeks(t, 1, func(t *testing.T, fl *fleet) {
				write(t, fl.cl, "orders", 0, 300)
				require.Equal(t, 300, job(t, fl.member(consumer.UntilEnd())))
				c.lose(fl)

				service, cl, w := fl.watched()
				running(t, service, nop)
				time.Sleep(3 * time.Minute)
				require.Len(t, w.Lines("WARN"), 1)
				require.Len(t, w.Lines(skipWarning, "group=g", "partitions=orders-0", c.want), 1, w.String())
				require.NoError(t, cl.Ready(t.Context()))
				require.NoError(t, cl.Live())
			})
		})
	}
}

func TestAJobThatSkipsEverythingStillWarns(t *testing.T) {
	withFleet(t, 3, func(t *testing.T, fl *fleet) {
		write(t, fl.cl, "orders", 0, 700)
		fl.k.Net().Delay(50 * time.Millisecond)
		c, _, w := fl.watched(consumer.UntilEnd())
		require.Zero(t, job(t, c))
		require.Len(t, w.Lines(skipWarning, "records=700"), 1, w.String())
	})
}

func TestTheCountOfSkippedRecordsDelaysNoStart(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		write(t, fl.cl, "orders", 0, 700)
		c, _, w := fl.watched()
		fl.k.Inject(fault.ListOffsets().After(1).Hang())
		nothing(t, c, time.Second)
		write(t, fl.cl, "orders", 700, 1)

		began := time.Now()
		take(t, c, 1)
		require.NoError(t, c.Close())
		require.Less(t, time.Since(began), 2*time.Second)
		require.Empty(t, w.Lines("WARN"))
	})
}

func TestAStartThatSkipsNothingOrIsMeantToIsQuiet(t *testing.T) {
	old := func(fl *fleet) {
		p, err := producer.New(fl.cl)
		require.NoError(fl.t, err)
		_, err = p.Send(fl.t.Context(), producer.Record{Topic: "orders", Timestamp: time.Now().AddDate(0, 0, -30)})
		require.NoError(fl.t, err)
	}
	for name, c := range map[string]struct {
		prepare func(*fleet)
		option  consumer.Option
	}{
		"an empty topic":     {func(*fleet) {}, nil},
		"Latest":             {old, consumer.From(consumer.Latest)},
		"Latest by property": {old, consumer.Properties(map[string]string{"auto.offset.reset": "latest"})},
		"Earliest":           {old, consumer.From(consumer.Earliest)},
		"all is deleted": {func(fl *fleet) {
			old(fl)
			fl.deleteBefore("orders", 1)
		}, nil},
		"only a marker is left": {func(fl *fleet) {
			fl.transact("orders", 5, true)
			fl.deleteBefore("orders", 5)
		}, nil},
		"only aborted records": {func(fl *fleet) { fl.transact("orders", 5, false) }, consumer.Isolation(consumer.ReadCommitted)},
	} {
		t.Run(name, func(t *testing.T) {
			withFleet(t, 1, func(t *testing.T, fl *fleet) {
				c.prepare(fl)
				service, _, w := fl.watched(c.option)
				running(t, service, nop)
				time.Sleep(2 * time.Minute)
				require.Empty(t, w.Lines("WARN"))
			}, fakebroker.Config("log.retention.ms", "-1"))
		})
	}
}

func skipped(cl *client.Client) (n int64) {
	for _, m := range cl.Metrics().Topics {
		if m.Group == "g" && m.Topic == "orders" {
			n += m.SkippedRecords
		}
	}
	return n
}

func TestRecordsThatRetentionHasCostAreCounted(t *testing.T) {
	for from, want := range map[consumer.Where]int64{consumer.Latest: 1000, consumer.Earliest: 5} {
		withFleet(t, 1, func(t *testing.T, fl *fleet) {
			write(t, fl.cl, "orders", 0, 10)
			job(t, fl.member(consumer.UntilEnd()))
			write(t, fl.cl, "orders", 10, 1000)
			fl.deleteBefore("orders", 15)

			c, cl, _ := fl.watched(consumer.From(from))
			running(t, c, nop)
			time.Sleep(time.Minute)
			require.Equal(t, want, skipped(cl))
		})
	}
}

func TestADeletedMarkerIsNoSkippedRecord(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		fl.transact("orders", 5, true)
		first := fl.member(consumer.ManualCommit())
		require.NoError(t, first.CommitRecords(t.Context(), take(t, first, 5)[4]))
		require.NoError(t, first.Close())
		fl.deleteBefore("orders", 6)

		c, cl, _ := fl.watched()
		running(t, c, nop)
		time.Sleep(time.Minute)
		require.Equal(t, []int64{6}, fl.offsetsOf("g"))
		require.Zero(t, skipped(cl))
	})
}

func TestCompactionSkipsNoRecord(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		write(t, fl.cl, "orders", 0, 10)
		job(t, fl.member(consumer.UntilEnd()))
		write(t, fl.cl, "orders", 10, 1000)
		require.NoError(t, fl.k.Compact(t.Context(), "orders"))

		c, cl, w := fl.watched(consumer.UntilEnd())
		require.Equal(t, 97, job(t, c))
		require.Zero(t, skipped(cl))
		require.Empty(t, w.Lines("WARN"))
	}, fakebroker.Config("log.cleanup.policy", "compact"))
}
