package txn_test

import (
	"context"
	"crypto/rand"
	"fmt"
	"slices"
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

// inStrictPlant is inTransformPlant with the compacted topic "table", which rejects records without a key.
func inStrictPlant(t *testing.T, level int16, parts int32, f func(*testing.T, *plant)) {
	table := fakebroker.TopicSpec{Name: "table", Partitions: 2, Configs: map[string]string{"cleanup.policy": "compact"}}
	inPlant(t, level, parts, f, fakebroker.Topic("dead", 1), fakebroker.Topic("retry", 1), fakebroker.TopicWith(table))
}

// withBad copies each record to "out" and "table", and adds a record for the numbers that are bad.
func withBad(bad func(n int) bool, extra producer.Record) transformHandler {
	return func(_ context.Context, r consumer.Record) ([]producer.Record, error) {
		out := append(copyOf(r), producer.Record{Topic: "table", Key: r.Value, Value: r.Value})
		if bad(numberOf(r)) {
			out = append(out, extra)
		}
		return out, nil
	}
}

var keyless = producer.Record{Topic: "table"}

func among(list ...int) func(int) bool { return func(n int) bool { return slices.Contains(list, n) } }

// requireSplit waits for the input, and checks that the bad numbers are dead letters and all others output, once.
func (p *plant) requireSplit(bad func(int) bool) {
	p.t.Helper()
	p.idle()
	var good, dead []string
	for n := range p.wrote {
		if bad(n) {
			dead = append(dead, fmt.Sprint(n))
		} else {
			good = append(good, fmt.Sprint(n))
		}
	}
	require.ElementsMatch(p.t, good, p.outcome())
	require.ElementsMatch(p.t, dead, committed(p.t, p.cl, "dead"))
}

func TestOutputThatABrokerRejectsFailsItsCall(t *testing.T) {
	future := producer.Record{Topic: "out", Timestamp: time.Date(2100, 1, 1, 0, 0, 0, 0, time.UTC)}
	for name, c := range map[string]struct {
		extra producer.Record
		level int16
		call  time.Duration
		opts  []consumer.RunOption
	}{
		"no key, quick calls":       {keyless, 2, 0, nil},
		"no key, SetAside":          {keyless, 2, 30 * time.Millisecond, []consumer.RunOption{consumer.SetAside(1 << 20)}},
		"too large, old protocol":   {producer.Record{Topic: "small", Value: padding[:2000]}, 0, time.Millisecond, nil},
		"a timestamp, with retries": {future, 1, 0, []consumer.RunOption{consumer.RetryTopic("retry", time.Hour)}},
	} {
		t.Run(name, func(t *testing.T) {
			inStrictPlant(t, c.level, 3, func(t *testing.T, p *plant) {
				p.write(600)
				bad := among(0, 100, 101, 350, 599)
				w := p.pod("a").transform(func(ctx context.Context, r consumer.Record) ([]producer.Record, error) {
					time.Sleep(c.call * time.Duration(1+numberOf(r)%3))
					return withBad(bad, c.extra)(ctx, r)
				}, append(c.opts, consumer.DeadLetter("dead"))...)
				p.requireSplit(bad)
				require.EqualValues(t, 600, w.calls.Load())
			})
		})
	}
}

func TestRejectionsCostNoBackoff(t *testing.T) {
	inStrictPlant(t, 2, 1, func(t *testing.T, p *plant) {
		p.write(400)
		began, bad := time.Now(), func(n int) bool { return n%5 == 0 }
		p.pod("a", client.RetryBackoff(time.Minute, time.Minute)).
			transform(withBad(bad, producer.Record{Topic: "small", Value: padding[:2000]}), consumer.DeadLetter("dead"),
				consumer.DeadLettersPerMinute(1000))
		p.idle()
		require.Less(t, time.Since(began), time.Minute)
		p.requireSplit(bad)
	})
}

func TestRecordsThatAreQueuedBehindARejectedOneAreNoDeadLetters(t *testing.T) {
	inStrictPlant(t, 2, 1, func(t *testing.T, p *plant) {
		p.k.Net().Delay(5 * time.Millisecond)
		p.write(100)
		p.pod("a").transform(func(_ context.Context, r consumer.Record) ([]producer.Record, error) {
			size := 600 // so each needs a batch of its own
			if numberOf(r) == 20 {
				size = 2000
			}
			return append(copyOf(r), producer.Record{Topic: "small", Value: padding[:size]}), nil
		}, consumer.DeadLetter("dead"))
		p.requireSplit(among(20))
	})
}

func TestOutputOfABatchThatABrokerRejectsFailsItsRecord(t *testing.T) {
	inStrictPlant(t, 2, 2, func(t *testing.T, p *plant) {
		p.write(300)
		bad := func(n int) bool { return n%20 == 7 }
		w := p.pod("a", consumer.UntilEnd())
		w.start(func(ctx context.Context) error {
			return w.s.TransformBatches(ctx, w.c, func(ctx context.Context, batch []consumer.Record) (lists [][]producer.Record, _ error) {
				for _, r := range batch {
					out, _ := withBad(bad, keyless)(ctx, r)
					lists = append(lists, out)
				}
				return lists, nil
			}, consumer.DeadLetter("dead"))
		})
		require.NoError(t, w.wait())
		require.Zero(t, p.lag())
		p.requireSplit(bad)
	})
}

func TestARejectedRecordIsFoundIfTheBrokerDoesNotNameIt(t *testing.T) {
	inStrictPlant(t, 2, 1, func(t *testing.T, p *plant) {
		p.k.Inject(fault.Produce().Topic("small").Error(errcode.InvalidRecord))
		p.write(200)
		p.pod("a").transform(withBad(among(77), producer.Record{Topic: "small"}), consumer.DeadLetter("dead"))
		p.requireSplit(among(77))
	})
}

func TestARejectionThatPassesMakesNoDeadLetter(t *testing.T) {
	inStrictPlant(t, 2, 1, func(t *testing.T, p *plant) {
		p.write(20)
		p.k.Inject(fault.Produce().Topic("table").Times(1).Error(errcode.InvalidRecord))
		w := p.pod("a").transform(withBad(among(), keyless), consumer.DeadLetter("dead"))
		p.requireSplit(among())
		require.EqualValues(t, 20, w.calls.Load())
	})
}

func TestWithoutDeadLetterARejectionNamesItsInput(t *testing.T) {
	inStrictPlant(t, 2, 1, func(t *testing.T, p *plant) {
		p.write(50)
		w := p.pod("a").transform(withBad(among(30), keyless))
		var failed *consumer.RecordError
		require.ErrorAs(t, w.wait(), &failed)
		require.EqualValues(t, 30, failed.Record.Offset)
		require.ErrorIs(t, w.err, errcode.InvalidRecord)
		require.Equal(t, numbers(0, 30), p.outcome())
	})
}

func TestAFaultOfATopicMakesNoDeadLetters(t *testing.T) {
	for _, code := range []errcode.Code{errcode.TopicAuthorizationFailed, errcode.UnknownTopicOrPartition, errcode.KafkaStorageError} {
		inStrictPlant(t, 2, 1, func(t *testing.T, p *plant) {
			p.write(5)
			p.k.Inject(fault.Produce().Topic("table").Error(code))
			w := p.pod("a").transform(withBad(among(), keyless), consumer.DeadLetter("dead"))
			time.Sleep(3 * time.Minute)
			_ = w.stop() // the missing right has ended it, and the others let it wait
			require.Empty(t, committed(t, p.cl, "dead"), code)
			require.EqualValues(t, 5, p.lag())
		})
	}
}

func onlyKeyless(context.Context, consumer.Record) ([]producer.Record, error) {
	return []producer.Record{keyless}, nil
}

func TestATopicThatRejectsAllOutputEndsTransform(t *testing.T) {
	inStrictPlant(t, 2, 1, func(t *testing.T, p *plant) {
		w := p.pod("a").transform(onlyKeyless, consumer.DeadLetter("dead"))
		for range 15 {
			time.Sleep(2 * time.Second)
			p.write(1)
		}
		require.ErrorIs(t, w.wait(), errcode.InvalidRecord)
		require.ErrorContains(t, w.err, "topic table has rejected the output of 10 records and accepted none in between, the last for in-0 offset 9")
		require.Equal(t, numbers(0, 9), committed(t, p.cl, "dead"))
		require.NoError(t, w.c.Close())

		p.write(500)
		require.ErrorIs(t, p.pod("a").transform(onlyKeyless, consumer.DeadLetter("dead")).wait(), errcode.InvalidRecord)
		require.Less(t, len(committed(t, p.cl, "dead")), 19, "a backlog stays too")
	})
}

func TestRejectionsCountAgainstTheLimitOfDeadLetters(t *testing.T) {
	inStrictPlant(t, 2, 2, func(t *testing.T, p *plant) {
		p.write(60)
		w := p.pod("a").transform(onlyKeyless, consumer.DeadLetter("dead"), consumer.DeadLettersPerMinute(12))
		time.Sleep(100 * time.Second)
		require.InDelta(t, 18, len(committed(t, p.cl, "dead")), 6)
		require.Contains(t, w.log.String(), "DeadLettersPerMinute is 12")

		time.Sleep(5 * time.Minute)
		p.requireSplit(func(int) bool { return true })
	})
}

func TestAnOutageCostsATransformTenRecordsAMinute(t *testing.T) {
	inStrictPlant(t, 2, 2, func(t *testing.T, p *plant) {
		p.write(300)
		up := time.Now().Add(5 * time.Minute)
		p.pod("a").transform(func(_ context.Context, r consumer.Record) ([]producer.Record, error) {
			if time.Now().Before(up) {
				return nil, errRefused
			}
			return copyOf(r), nil
		}, consumer.DeadLetter("dead"))
		time.Sleep(7 * time.Minute)
		dead := len(committed(t, p.cl, "dead"))
		require.InDelta(t, 45, dead, 5)
		require.Len(t, p.outcome(), 300-dead)
	})
}

func TestOutputContinuesWhenTheConfigOfItsTopicIsCorrected(t *testing.T) {
	for _, opts := range [][]consumer.RunOption{patient, withAside} {
		inStrictPlant(t, 2, 3, func(t *testing.T, p *plant) {
			p.write(300)
			w := p.pod("a").transform(func(_ context.Context, r consumer.Record) ([]producer.Record, error) {
				time.Sleep(time.Duration(numberOf(r)%7) * time.Millisecond)
				return append(copyOf(r), producer.Record{Topic: "small", Value: padding[:2000]}), nil
			}, append(opts, consumer.DeadLetter("dead"), consumer.DeadLettersPerMinute(10))...)
			time.Sleep(100 * time.Second)
			require.Contains(t, w.log.String(), "DeadLettersPerMinute is 10")
			require.Less(t, w.c.Health().Stuck, 20*time.Second)

			p.limitTopics(1<<20, "small")
			began := time.Now()
			p.idle()
			require.Less(t, time.Since(began), 6*time.Second)
			require.Len(t, committed(t, p.cl, "dead"), 20)
			require.Len(t, p.outcome(), 280)
			require.EqualValues(t, 300, w.calls.Load())
		})
	}
}

func TestARejectionDoesNotInterruptOtherCalls(t *testing.T) {
	inStrictPlant(t, 2, 1, func(t *testing.T, p *plant) {
		p.write(50)
		release := make(chan struct{})
		w := p.pod("a").transform(stuckAt(0, release, withBad(among(20), keyless)), append(withAside, consumer.DeadLetter("dead"))...)
		time.Sleep(5 * time.Second)
		require.Equal(t, []string{"20"}, committed(t, p.cl, "dead"))
		close(release)
		p.requireSplit(among(20))
		require.EqualValues(t, 50, w.calls.Load())
	})
}

func TestTheDeadLetterOfARejectedRetryNamesTheOriginalRecord(t *testing.T) {
	inStrictPlant(t, 2, 1, func(t *testing.T, p *plant) {
		p.write(10)
		p.pod("a").transform(func(ctx context.Context, r consumer.Record) ([]producer.Record, error) {
			if r.Offset == 7 && consumer.Attempt(ctx) == 1 {
				return nil, errCall
			}
			return withBad(among(7), keyless)(ctx, r)
		}, consumer.Attempts(1), consumer.RetryTopic("retry", time.Second), consumer.DeadLetter("dead"))
		time.Sleep(20 * time.Second)
		p.requireSplit(among(7))

		c, err := consumer.New(p.cl, consumer.Assign("dead", 0), consumer.From(consumer.Earliest), consumer.Isolation(consumer.ReadCommitted))
		require.NoError(t, err)
		letters, err := c.Poll(t.Context(), 1)
		require.NoError(t, err)
		for name, want := range map[string]string{consumer.HeaderDeadTopic: "in", consumer.HeaderDeadOffset: "7", consumer.HeaderDeadCount: "2"} {
			require.Equal(t, want, string(letters[0].Headers.Get(name)))
		}
	})
}

func TestRejectedOutputWaitsUntilItsInputCanBeFetched(t *testing.T) {
	for name, c := range map[string]struct {
		code errcode.Code
		dead int
		logs string
	}{
		"its leader is away": {errcode.NotLeaderOrFollower, 1, "fetching that record for its dead letter has failed"},
		"it is deleted":      {errcode.OffsetOutOfRange, 0, "gets no dead letter"},
	} {
		t.Run(name, func(t *testing.T) {
			inStrictPlant(t, 2, 1, func(t *testing.T, p *plant) {
				p.write(10)
				atInput := func(at fault.Point) bool {
					list := at.Request().(*message.FetchRequest).Topics
					return len(list) > 0 && list[0].Partitions[0].FetchOffset == 4
				}
				rule := p.k.Inject(fault.Fetch().Client("a").When(atInput).Error(c.code))
				w := p.pod("a").transform(withBad(among(4), keyless), consumer.DeadLetter("dead"))
				time.Sleep(40 * time.Second)
				require.Contains(t, w.log.String(), c.logs)

				rule.Remove()
				p.idle()
				require.Len(t, p.outcome(), 9)
				require.Len(t, committed(t, p.cl, "dead"), c.dead)
			})
		})
	}
}

func TestARejectedPartitionIsGivenUpInARebalance(t *testing.T) {
	inStrictPlant(t, 2, 1, func(t *testing.T, p *plant) {
		p.write(10)
		release := make(chan struct{})
		w := p.pod("a").transform(stuckAt(0, release, withBad(among(3, 5), keyless)), consumer.DeadLetter("dead"),
			consumer.DeadLettersPerMinute(1))
		time.Sleep(5 * time.Second)
		time.AfterFunc(time.Second, func() { close(release) })
		began := time.Now()
		require.NoError(t, w.c.Close())
		require.Less(t, time.Since(began), 5*time.Second)
		require.Equal(t, []string{"0", "1", "2", "4"}, p.outcome())

		p.pod("b").transform(withBad(among(3, 5), keyless), consumer.DeadLetter("dead"))
		p.requireSplit(among(3, 5))
	})
}

func TestTheErrorOfPipeNamesTheInputsOfARejectedTransaction(t *testing.T) {
	inStrictPlant(t, 2, 2, func(t *testing.T, p *plant) {
		p.write(7)
		w := p.start("a", "classic", func(ctx context.Context, tx *txn.Tx, r consumer.Record) error {
			return tx.Submit(ctx, keyless, nil)
		})
		<-w.ended
		require.IsType(t, &txn.Error{}, w.err)
		require.ErrorIs(t, w.err, errcode.InvalidRecord)
		require.ErrorContains(t, w.err, "one of these input records: in-0 offsets 0 to 3, in-1 offsets 0 to 2")
	})
}

// failLarge writes an input record, and runs a Transform that fails on it once, or always.
func (p *plant) failLarge(value []byte, opts ...any) *pod {
	input, err := producer.New(p.cl, producer.MaxRequestSize(8<<20), producer.Compression(producer.Gzip))
	require.NoError(p.t, err)
	_, err = input.Send(p.t.Context(), producer.Record{Topic: "in", Value: value})
	require.NoError(p.t, err)
	return p.pod("a", opts...).transform(func(context.Context, consumer.Record) ([]producer.Record, error) {
		return nil, errCall
	}, consumer.Attempts(1), consumer.RetryTopic("retry", time.Second), consumer.DeadLetter("dead"))
}

func (p *plant) limitTopics(bytes int, topics ...string) {
	for _, topic := range topics {
		change := admin.ConfigChange{Resource: admin.TopicConfigs(topic), Name: "max.message.bytes", Value: fmt.Sprint(bytes)}
		_, err := admin.New(p.cl).AlterConfigs(p.t.Context(), change)
		require.NoError(p.t, err)
	}
}

func randomBytes(n int) []byte {
	b := make([]byte, n)
	_, _ = rand.Read(b) // it never fails
	return b
}

func TestOnlyItsTopicLimitsTheSizeOfALetter(t *testing.T) {
	wiretest.LongTest(t)
	for name, c := range map[string]struct {
		limit int
		value []byte
	}{
		"above MaxRequestSize":               {5 << 20, randomBytes(2 << 20)},
		"above it only with its headers":     {5 << 20, randomBytes(1<<20 - 150)},
		"fits only with compression":         {1 << 20, make([]byte, 1500_000)},
		"the same, and below MaxRequestSize": {50_000, make([]byte, 200_000)},
	} {
		t.Run(name, func(t *testing.T) {
			inTransformPlant(t, 1, func(t *testing.T, p *plant) {
				p.limitTopics(c.limit, "in", "retry", "dead")
				p.failLarge(c.value)
				time.Sleep(20 * time.Second)
				dead := committed(t, p.cl, "dead")
				require.Len(t, dead, 1)
				require.True(t, dead[0] == string(c.value))
			})
		})
	}
}

func TestALetterThatCannotBeWrittenEndsTransform(t *testing.T) {
	for name, c := range map[string]struct {
		limit int
		opts  []any
		want  error
	}{
		"its topic":     {limit: 50_000, want: errcode.MessageTooLarge},
		"buffer.memory": {5 << 20, []any{producer.BufferMemory(2 << 20)}, producer.ErrRecordTooLarge},
	} {
		t.Run(name, func(t *testing.T) {
			inTransformPlant(t, 1, func(t *testing.T, p *plant) {
				p.limitTopics(5<<20, "in")
				p.limitTopics(c.limit, "retry")
				w := p.failLarge(randomBytes(3<<20), c.opts...)
				require.ErrorIs(t, w.wait(), c.want)
				require.ErrorAs(t, w.err, new(*consumer.RecordError))
				require.EqualValues(t, 1, p.lag())
			})
		})
	}
}
