package consumer_test

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

const notKept = "the offsets are kept only for"

var forAMonth = consumer.KeepOffsets(30 * 24 * time.Hour)

var keepers = map[string]consumer.Option{
	"classic":  consumer.GroupProtocol("classic"),
	"consumer": consumer.GroupProtocol("consumer"),
	"static":   func(c *consumer.Config) { c.Group.Protocol, c.Group.InstanceID = "classic", "a" },
	"assigned": func(c *consumer.Config) {
		c.Topics, c.Assigned = nil, []consumer.Assignment{{TopicPartition: tp("orders", 0)}}
	},
}

// keeping selects the commits with a retention.
func keeping() fault.Rule {
	return fault.On(wire.KeyOffsetCommit).When(func(p fault.Point) bool { return p.Version <= 4 })
}

func TestKeptOffsetsOutliveALongStop(t *testing.T) {
	for name, how := range keepers {
		t.Run(name, func(t *testing.T) {
			withShortWeeks(t, 1, func(t *testing.T, fl *fleet) {
				write(t, fl.cl, "orders", 0, 300)
				c, _, w := fl.watched(how, forAMonth, consumer.From(consumer.Earliest), consumer.ManualCommit())
				take(t, c, 300)
				mine := map[consumer.TopicPartition]consumer.Offset{tp("orders", 0): {At: 300, Metadata: "mine"}}
				require.NoError(t, c.CommitOffsets(t.Context(), mine))
				require.NoError(t, c.Close())
				require.Empty(t, w.Lines("WARN"))

				write(t, fl.cl, "orders", 300, 700)
				time.Sleep(3 * week)
				next, _, _ := fl.watched(how, consumer.UntilEnd())
				got, err := next.Committed(t.Context(), tp("orders", 0))
				require.NoError(t, err)
				require.Equal(t, "mine", got[tp("orders", 0)].Metadata)
				require.Equal(t, 700, job(t, next))
			})
		})
	}
}

func TestMembersThatStopTogetherKeepAllOffsets(t *testing.T) {
	gaps := []time.Duration{0, 50 * time.Millisecond, time.Second, 20 * time.Second}
	for protocol, apart := range pairs(t, groupProtocols, gaps) {
		withShortWeeks(t, 3, func(t *testing.T, fl *fleet) {
			write(t, fl.cl, "orders", 0, 300)
			var closing sync.WaitGroup
			for i := range 3 {
				c, _, w := fl.watched(consumer.GroupProtocol(protocol), forAMonth, consumer.From(consumer.Earliest))
				running(t, c, nop)
				closing.Go(func() {
					time.Sleep(time.Minute + time.Duration(i)*apart)
					assert.NoError(t, c.Close())
					assert.Empty(t, w.Lines("WARN"))
				})
			}
			closing.Wait()
			time.Sleep(2 * week)
			require.Len(t, fl.offsetsOf("g"), 3, "%s, %s apart", protocol, apart)
		})
	}
}

func TestOnlyOwnPartitionsAreKept(t *testing.T) {
	withShortWeeks(t, 2, func(t *testing.T, fl *fleet) {
		write(t, fl.cl, "orders", 0, 300)
		job(t, fl.alone([]int32{1}, consumer.UntilEnd()))
		own := job(t, fl.alone([]int32{0}, consumer.UntilEnd(), forAMonth))
		time.Sleep(2 * week)
		require.Equal(t, []int64{int64(own)}, fl.offsetsOf("g"))
	})
}

func TestTheGenerationFencesADelayedCommitOfKeepOffsets(t *testing.T) {
	for _, name := range []string{"classic", "static"} {
		withFleet(t, 1, func(t *testing.T, fl *fleet) {
			write(t, fl.cl, "orders", 0, 300)
			late := fl.k.Inject(keeping().Times(1).Late(3 * time.Minute))
			job(t, fl.member(keepers[name], forAMonth, consumer.UntilEnd()))
			write(t, fl.cl, "orders", 300, 700)
			job(t, fl.member(keepers[name], forAMonth, consumer.UntilEnd()))

			time.Sleep(5 * time.Minute)
			require.Equal(t, 1, late.Hits())
			require.Equal(t, []int64{1000}, fl.offsetsOf("g"))
		})
	}
}

// withoutRetention answers ApiVersions like a broker that has dropped the old versions of OffsetCommit.
func withoutRetention(t *testing.T, fl *fleet) fault.Rule {
	resp, err := fl.cl.Request(t.Context(), client.AnyBroker().Versions(0, 2), message.NewApiVersionsRequest())
	require.NoError(t, err)
	versions := resp.(*message.ApiVersionsResponse)
	for i, api := range versions.ApiKeys {
		if wire.Key(api.ApiKey) == wire.KeyOffsetCommit {
			versions.ApiKeys[i].MinVersion = 5
		}
	}
	return fault.On(wire.KeyApiVersions).Respond(func(fault.Point) message.Response { return versions })
}

func TestCloseSucceedsIfOffsetsCannotBeKept(t *testing.T) {
	for trouble, rule := range map[string]func(*testing.T, *fleet) fault.Rule{
		"versions 2 to 4":     withoutRetention,
		"UNSUPPORTED_VERSION": func(*testing.T, *fleet) fault.Rule { return keeping().Error(errcode.UnsupportedVersion) },
		"error=":              func(*testing.T, *fleet) fault.Rule { return keeping().Error(errcode.CoordinatorLoadInProgress) },
	} {
		for name, how := range keepers {
			t.Run(trouble+"/"+name, func(t *testing.T) {
				withFleet(t, 1, func(t *testing.T, fl *fleet) {
					write(t, fl.cl, "orders", 0, 10)
					fl.k.Inject(rule(t, fl))
					c, _, w := fl.watched(how, forAMonth, consumer.From(consumer.Earliest), consumer.UntilEnd())
					require.NoError(t, c.Run(t.Context(), nop))
					require.NoError(t, c.Shutdown(within(t, 4*time.Second)))
					require.Len(t, w.Lines(notKept, trouble), 1, w.String())
					require.Equal(t, []int64{10}, fl.offsetsOf("g"))
				})
			})
		}
	}
}

func TestAStaticMemberOfKIP848KeepsOffsetsOnlyIfItLeaves(t *testing.T) {
	for _, leaves := range []bool{false, true} {
		withShortWeeks(t, 1, func(t *testing.T, fl *fleet) {
			write(t, fl.cl, "orders", 0, 10)
			c, _, w := fl.watched(keepers["consumer"], consumer.InstanceID("a"), forAMonth, consumer.From(consumer.Earliest), consumer.UntilEnd())
			require.NoError(t, c.Run(t.Context(), nop))
			if !leaves {
				require.NoError(t, c.Close())
				require.Len(t, w.Lines(notKept, "call Leave"), 1)
				return
			}
			require.NoError(t, c.Leave(context.Background()))
			time.Sleep(2 * week)
			require.Equal(t, []int64{10}, fl.offsetsOf("g"))
		})
	}
}

func TestKeepOffsetsRefusesWhatCannotHelp(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		for _, d := range []time.Duration{-1, 0, 7*24*time.Hour - 1} {
			_, err := consumer.New(fl.cl, consumer.Group("g"), consumer.Topics("orders"), consumer.KeepOffsets(d))
			require.ErrorContains(t, err, "at least seven days")
		}
		for _, group := range []consumer.Option{nil, consumer.ShareGroup("g")} {
			_, err := consumer.New(fl.cl, group, consumer.Topics("orders"), forAMonth)
			require.ErrorContains(t, err, "needs Group")
		}
	})
}

func TestASecondRedriveAfterWeeksSendsNothing(t *testing.T) {
	withShortWeeks(t, 1, func(t *testing.T, fl *fleet) {
		write(t, fl.cl, "orders", 0, 37)
		require.NoError(t, fl.member(consumer.UntilEnd()).Run(t.Context(), failAll, consumer.Attempts(1), consumer.DeadLetter("dead")))
		retentions := make(chan int64, 10)
		fl.k.Inject(keeping().OnArrival(func(p fault.Point) { retentions <- p.Request().(*message.OffsetCommitRequest).RetentionTimeMs }))

		for _, want := range []int{37, 0, 0} {
			sent, err := consumer.Redrive(t.Context(), fl.cl, "dead")
			require.NoError(t, err)
			require.Equal(t, want, sent.Sent["orders"])
			require.Greater(t, <-retentions, (100 * 365 * 24 * time.Hour).Milliseconds(), "it replaces a long retention of the broker too")

			_, err = consumer.Redrive(t.Context(), fl.cl, "dead", consumer.RedriveDryRun())
			require.NoError(t, err)
			require.Empty(t, retentions, "a dry run commits nothing")
			time.Sleep(2 * week)
		}
	}, fakebroker.Topic("dead", 1))
}
