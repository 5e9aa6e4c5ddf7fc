package consumer_test

import (
	"context"
	"fmt"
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
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

const replayWarning = "the group has no offset, and processes records that are over seven days old"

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

// transact writes n old records to a topic in one transaction, and commits or aborts it.
func (fl *fleet) transact(topic string, n int, commit bool) {
	ctx := fl.t.Context()
	s, err := txn.New(ctx, fl.cl, "writer")
	require.NoError(fl.t, err)
	tx, err := s.Begin(ctx)
	require.NoError(fl.t, err)
	for range n {
		require.NoError(fl.t, tx.Submit(ctx, producer.Record{Topic: topic, Timestamp: monthAgo()}, nil))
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

func monthAgo() time.Time { return time.Now().AddDate(0, 0, -30) }

func (fl *fleet) writeOldRecord() {
	p, err := producer.New(fl.cl)
	require.NoError(fl.t, err)
	_, err = p.Send(fl.t.Context(), producer.Record{Topic: "orders", Timestamp: monthAgo()})
	require.NoError(fl.t, err)
}

func TestAGroupWithoutAnOffsetReadsWhatIsThere(t *testing.T) {
	for name, prepare := range map[string]func(*fleet){
		"new": func(fl *fleet) { write(fl.t, fl.cl, "orders", 0, 700) },
		"expired": func(fl *fleet) {
			write(fl.t, fl.cl, "orders", 0, 300)
			require.Equal(fl.t, 300, job(fl.t, fl.member(consumer.UntilEnd())))
			write(fl.t, fl.cl, "orders", 300, 400)
			time.Sleep(2 * week)
		},
		"recreated": func(fl *fleet) {
			write(fl.t, fl.cl, "orders", 0, 300)
			require.Equal(fl.t, 300, job(fl.t, fl.member(consumer.UntilEnd())))
			fl.recreate(0, 700)
		},
	} {
		t.Run(name, func(t *testing.T) {
			withShortWeeks(t, 1, func(t *testing.T, fl *fleet) {
				prepare(fl)
				service, _, w := fl.watched()
				var l tally
				running(t, service, l.handle)
				time.Sleep(3 * time.Minute)
				require.Equal(t, 700, l.len())
				require.Empty(t, w.Lines("WARN"))
			})
		})
	}
}

func TestTheDefaultOfFrom(t *testing.T) {
	type options = []consumer.Option
	topics, assign, group := consumer.Topics("orders"), consumer.Assign("orders", 0), consumer.Group("g")
	file := consumer.Properties(map[string]string{"group.id": "g", "fetch.min.bytes": "1"})
	onBroker(t, func(t *testing.T, _ *fakebroker.Cluster, cl *client.Client) {
		for name, c := range map[string]struct {
			options options
			want    consumer.Where
		}{
			"a member":                {options{topics, group}, consumer.Earliest},
			"Assign with a group":     {options{assign, group}, consumer.Earliest},
			"a group from a file":     {options{topics, file}, consumer.Earliest},
			"a share group":           {options{topics, consumer.ShareGroup("g")}, consumer.Earliest},
			"UntilEnd":                {options{topics, consumer.UntilEnd()}, consumer.Earliest},
			"Topics":                  {options{topics}, consumer.Latest},
			"Assign":                  {options{assign}, consumer.Latest},
			"the option":              {options{topics, group, consumer.From(consumer.Latest)}, consumer.Latest},
			"the field, in any order": {options{func(c *consumer.Config) { c.From = consumer.Latest }, topics, group}, consumer.Latest},
		} {
			made, err := consumer.New(cl, c.options...)
			require.NoError(t, err, name)
			require.Equal(t, c.want, made.Config().From, name)
			require.NoError(t, made.Close())
		}
	}, fakebroker.Topic("orders", 1))
}

func TestAJobWarnsOfRecordsThatItMayHaveProcessedBefore(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		fl.writeOldRecord()
		write(t, fl.cl, "orders", 1, 699)
		fl.k.Net().Delay(50 * time.Millisecond)
		c, _, w := fl.watched(consumer.UntilEnd())
		require.Equal(t, 700, job(t, c))
		require.Len(t, w.Lines(replayWarning, "group=g", "partitions=orders-0", "records=1"), 1, w.String())
	}, fakebroker.Config("log.retention.ms", "-1"))
}

func byTime(p fault.Point) bool {
	return p.Request().(*message.ListOffsetsRequest).Topics[0].Partitions[0].Timestamp >= 0
}

func TestARecordThatArrivesDuringTheLookupsIsNotOld(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		c, _, w := fl.watched()
		fl.k.Inject(fault.ListOffsets().When(byTime).Times(1).OnAnswer(func(fault.Point) { write(t, fl.cl, "orders", 0, 1) }))
		take(t, c, 1)
		time.Sleep(time.Minute)
		require.Empty(t, w.Lines("WARN"))
	})
}

func TestTheCountOfOldRecordsDelaysNoStart(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		fl.writeOldRecord()
		c, _, w := fl.watched()
		fl.k.Inject(fault.ListOffsets().When(byTime).Error(errcode.OffsetNotAvailable))

		began := time.Now()
		take(t, c, 1)
		require.NoError(t, c.Close())
		require.Less(t, time.Since(began), 2*time.Second)
		require.Empty(t, w.Lines("WARN"))
	}, fakebroker.Config("log.retention.ms", "-1"))
}

func TestAStartThatRepeatsNothingOrWasChosenIsQuiet(t *testing.T) {
	old := (*fleet).writeOldRecord
	for name, c := range map[string]struct {
		prepare func(*fleet)
		option  consumer.Option
	}{
		"an empty topic":     {func(*fleet) {}, nil},
		"Latest":             {old, consumer.From(consumer.Latest)},
		"Latest by property": {old, consumer.Properties(map[string]string{"auto.offset.reset": "latest"})},
		"Earliest":           {old, consumer.From(consumer.Earliest)},
		"young records":      {func(fl *fleet) { write(fl.t, fl.cl, "orders", 0, 700) }, nil},
		"all is deleted": {func(fl *fleet) {
			old(fl)
			fl.deleteBefore("orders", 1)
		}, nil},
		"only a marker is left": {func(fl *fleet) {
			fl.transact("orders", 5, true)
			fl.deleteBefore("orders", 5)
		}, nil},
		"only aborted records": {func(fl *fleet) { fl.transact("orders", 5, false) }, nil},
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

func TestRetentionCostsOnlyTheRecordsThatItDeletes(t *testing.T) {
	for _, from := range []consumer.Where{{}, consumer.Latest, consumer.Nearest, consumer.ByDuration(time.Second)} {
		for deleted, counted := range map[int]int64{1: 0, 5: 5} { // one offset may be a marker
			withFleet(t, 1, func(t *testing.T, fl *fleet) {
				write(t, fl.cl, "orders", 0, 10)
				job(t, fl.member(consumer.UntilEnd()))
				write(t, fl.cl, "orders", 10, 1000)
				fl.deleteBefore("orders", int64(10+deleted))
				time.Sleep(time.Minute)

				c, cl, w := fl.watched(consumer.From(from), consumer.UntilEnd())
				require.Equal(t, 1000-deleted, job(t, c), from)
				require.Equal(t, counted, skipped(cl))
				require.Len(t, w.Lines("position reset", fmt.Sprintf("records=%d ", deleted)), 1, w.String())
			})
		}
	}
}

// That is the upgrade step for a reader that wants to drop its backlog.
func TestASeekAtAResetShedsTheBacklog(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		write(t, fl.cl, "orders", 0, 10)
		job(t, fl.member(consumer.UntilEnd()))
		write(t, fl.cl, "orders", 10, 5000)
		fl.deleteBefore("orders", 11)

		var c *consumer.Consumer
		c, _, _ = fl.watched(consumer.OnEvent(func(e consumer.Event) {
			if e.Kind == consumer.EventReset {
				require.NoError(t, c.SeekToEnd(e.TopicPartition))
			}
		}))
		var l tally
		running(t, c, func(_ context.Context, r consumer.Record) error {
			l.add(r)
			time.Sleep(time.Second)
			return nil
		})
		time.Sleep(time.Minute)
		require.Less(t, l.len(), 100)
		require.Equal(t, []int64{5010}, fl.offsetsOf("g"))
	})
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
