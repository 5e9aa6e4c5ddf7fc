package consumer_test

import (
	"log/slog"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

func TestWhereANewShareGroupStarts(t *testing.T) {
	for name, c := range map[string]struct {
		from   []consumer.Option
		config string
		old    int
	}{
		"by default":              {old: 700},
		"Earliest":                {from: []consumer.Option{consumer.From(consumer.Earliest)}, old: 700},
		"Latest":                  {from: []consumer.Option{consumer.From(consumer.Latest)}},
		"the group says latest":   {config: "latest"},
		"the group says earliest": {from: []consumer.Option{consumer.From(consumer.Latest)}, config: "earliest", old: 700},
	} {
		t.Run(name, func(t *testing.T) {
			withFleet(t, 3, func(t *testing.T, fl *fleet) {
				write(t, fl.cl, "orders", 0, 700)
				if c.config != "" {
					configure(t, fl.cl, "share.auto.offset.reset", c.config)
				}
				cl, log := logging(t, fl.k, slog.LevelWarn)
				defer cl.Close()
				var l tally
				running(t, sharer(t, cl, c.from...), l.handle, tenAMinute)
				time.Sleep(time.Minute)
				write(t, fl.cl, "orders", 700, 5)
				time.Sleep(time.Second)
				l.once(t, c.old+5)
				if overruled := c.from != nil && c.config != ""; overruled {
					require.Len(t, log.Lines("From(Latest) has no effect"), 1)
				} else {
					require.Empty(t, log.String())
				}
			})
		})
	}
}

func TestNewShareMembersThatStartTogetherGetEachJobOnce(t *testing.T) {
	wiretest.LongTest(t)
	for _, apart := range []time.Duration{0, time.Millisecond, 7 * time.Millisecond, 30 * time.Millisecond} {
		withFleet(t, 3, func(t *testing.T, fl *fleet) {
			write(t, fl.cl, "orders", 0, 700)
			fl.link(10*time.Millisecond, 1<<30)
			var l tally
			for range 8 {
				cl, log := logging(t, fl.k, slog.LevelWarn)
				defer cl.Close()
				defer func() { require.Empty(t, log.String()) }()
				running(t, sharer(t, cl), l.handle, tenAMinute)
				time.Sleep(apart)
			}
			time.Sleep(time.Minute)
			l.once(t, 700)
		})
	}
}

func TestAShareGroupThatReturnsKeepsItsOffsetsAndReadsANewTopic(t *testing.T) {
	withFleet(t, 2, func(t *testing.T, fl *fleet) {
		write(t, fl.cl, "orders", 0, 100)
		write(t, fl.cl, "refunds", 100, 100)
		var l tally
		for i, topics := range [][]string{{"orders"}, {"orders", "refunds"}} {
			c := sharer(t, fl.cl)
			require.NoError(t, c.Subscribe(topics...))
			_ = c.Run(within(t, 20*time.Second), l.handle, tenAMinute)
			require.NoError(t, c.Close())
			l.once(t, 100*(i+1))
		}
	}, fakebroker.Topic("refunds", 1))
}

func TestAnOlderShareGroupSaysThatItSkipsANewTopic(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		write(t, fl.cl, "refunds", 0, 100)
		var l tally
		running(t, sharer(t, fl.cl, consumer.From(consumer.Latest)), l.handle, tenAMinute) // it leaves the config unset
		time.Sleep(10 * time.Second)
		cl, log := logging(t, fl.k, slog.LevelWarn)
		defer cl.Close()
		c, err := consumer.New(cl, consumer.ShareGroup("billing"), consumer.Topics("orders", "refunds"))
		require.NoError(t, err)
		running(t, c, l.handle, tenAMinute)
		time.Sleep(20 * time.Second)
		require.Len(t, log.Lines("skips the records", "refunds", "share.auto.offset.reset=earliest"), 1)
	}, fakebroker.Topic("refunds", 1))
}

func TestAShareGroupThatStartsBeforeItsTopicGetsAllJobs(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		c, err := consumer.New(fl.cl, consumer.ShareGroup("billing"), consumer.Topics("jobs"))
		require.NoError(t, err)
		var l tally
		running(t, c, l.handle, tenAMinute)
		time.Sleep(time.Minute)
		require.Contains(t, problemsOf(c), "jobs does not exist")
		require.NoError(t, fl.k.CreateTopic(t.Context(), fakebroker.TopicSpec{Name: "jobs", Partitions: 2}))
		write(t, fl.cl, "jobs", 0, 50)
		time.Sleep(20 * time.Second)
		l.once(t, 50)
	}, fakebroker.Config("auto.create.topics.enable", "false"))
}

func TestTheStartOfAShareGroupOutlastsFailuresAndShortPolls(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		write(t, fl.cl, "orders", 0, 1)
		fl.link(50*time.Millisecond, 1<<30)
		fl.k.Inject(fault.On(wire.KeyAlterShareGroupOffsets).Times(20).Error(errcode.CoordinatorNotAvailable))
		c := sharer(t, fl.cl)
		var got []consumer.Delivery
		for end := time.Now().Add(time.Minute); len(got) == 0 && time.Now().Before(end); {
			got, _ = c.PollDeliveries(within(t, 20*time.Millisecond), 1)
		}
		require.Len(t, got, 1)
	})
}

func TestAShareGroupStartsAtTheBeginningWithoutTheFirstOffsets(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		write(t, fl.cl, "orders", 0, 100)
		fl.deleteBefore("orders", 30)
		fl.k.Inject(fault.On(wire.KeyListOffsets).Error(errcode.LeaderNotAvailable))
		var l tally
		running(t, sharer(t, fl.cl), l.handle, tenAMinute)
		time.Sleep(20 * time.Second)
		l.once(t, 70)
	})
}

func TestAShareMemberClosesWhileItWaitsToStart(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		c, err := consumer.New(fl.cl, consumer.ShareGroup("billing"), consumer.Topics("jobs"))
		require.NoError(t, err)
		closed := make(chan error, 1)
		time.AfterFunc(time.Second, func() { closed <- c.Close() })
		require.ErrorIs(t, c.Run(within(t, 2*time.Second), failAll, tenAMinute), consumer.ErrClosed)
		require.NoError(t, <-closed)
	}, fakebroker.Config("auto.create.topics.enable", "false"))
}

func TestAShareGroupGetsAllJobsOfATopicThatIsCreatedLater(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		c, err := consumer.New(fl.cl, consumer.ShareGroup("billing"), consumer.Topics("orders", "jobs"))
		require.NoError(t, err)
		var l tally
		running(t, c, l.handle, tenAMinute)
		time.Sleep(time.Minute)
		require.NoError(t, fl.k.CreateTopic(t.Context(), fakebroker.TopicSpec{Name: "jobs", Partitions: 2}))
		write(t, fl.cl, "jobs", 0, 10)
		time.Sleep(time.Minute)
		l.once(t, 10)
	}, fakebroker.Config("auto.create.topics.enable", "false"))
}
