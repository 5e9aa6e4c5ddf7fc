package txn_test

import (
	"context"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// picked returns the numbers below n that are selected.
func picked(n int, selects func(int) bool) []string {
	return slices.DeleteFunc(numbers(0, n), func(text string) bool {
		i, _ := strconv.Atoi(text)
		return !selects(i)
	})
}

// pipeForms start a pipe with a dead-letter topic, whose handler fails for some numbers.
var pipeForms = map[string]func(*plant, func(int) bool, ...txn.PipeOption) *worker{
	"Pipe": func(p *plant, fails func(int) bool, opts ...txn.PipeOption) *worker {
		return p.start("w", "classic", func(ctx context.Context, tx *txn.Tx, r consumer.Record) error {
			if fails(numberOf(r)) {
				return errRefused
			}
			return passOn(ctx, tx, r)
		}, append(opts, txn.DeadLetter("small"))...)
	},
	"whole batches": func(p *plant, fails func(int) bool, opts ...txn.PipeOption) *worker {
		return p.batching(func(rs []consumer.Record) error {
			if slices.ContainsFunc(rs, func(r consumer.Record) bool { return fails(numberOf(r)) }) {
				return errRefused
			}
			return nil
		}, opts...)
	},
	"BatchErrors": func(p *plant, fails func(int) bool, opts ...txn.PipeOption) *worker {
		return p.batching(func(rs []consumer.Record) error {
			failed := consumer.BatchErrors{}
			for i, r := range rs {
				if fails(numberOf(r)) {
					failed[i] = errRefused
				}
			}
			return failed
		}, opts...)
	},
}

func TestAFewBadRecordsDoNotHoldAPipeUp(t *testing.T) {
	for name, start := range pipeForms {
		t.Run(name, func(t *testing.T) {
			inPlant(t, 2, 2, func(t *testing.T, p *plant) {
				const records = 1200
				p.write(records)
				isBad := func(n int) bool { return n%25 == 7 }
				w := start(p, isBad, txn.Attempts(1))
				time.Sleep(time.Minute)
				for _, l := range p.splitOnce(picked(records, isBad)...) {
					require.Equal(t, "1", string(l.Headers.Get(consumer.HeaderDeadCount)), "no limit has kept record %s", l.Value)
				}
				w.stop(t)
			})
		})
	}
}

// The handler ignores four records in five, and each abort repeats their success.
func TestRepeatedSuccessesDoNotCloseTheBreakerOfAPipe(t *testing.T) {
	wiretest.LongTest(t)
	for name, start := range pipeForms {
		t.Run(name, func(t *testing.T) {
			inPlant(t, 2, 2, func(t *testing.T, p *plant) {
				p.write(1000)
				up := time.Now().Add(170 * time.Second)
				w := start(p, func(n int) bool { return n%5 == 0 && time.Now().Before(up) }, txn.Attempts(2))
				time.Sleep(4 * time.Minute)
				dead := committed(t, p.cl, "small")
				require.LessOrEqual(t, len(dead), 20+3*10, "about twenty open the breaker")
				p.splitOnce(dead...)
				w.stop(t)
			})
		})
	}
}

func TestTheSuccessesOfAQuickTransformKeepTheBreakerClosed(t *testing.T) {
	wiretest.LongTest(t)
	inTransformPlant(t, 1, func(t *testing.T, p *plant) {
		w := p.pod("a").transform(func(ctx context.Context, r consumer.Record) ([]producer.Record, error) {
			if numberOf(r)%500 == 7 {
				return nil, errCall
			}
			return nil, nil
		}, consumer.RetryTopic("retry", 5*time.Second), consumer.DeadLetter("dead"))
		for range 60 {
			p.write(1000)
			time.Sleep(time.Second)
		}
		time.Sleep(45 * time.Second)
		require.Len(t, committed(t, p.cl, "dead"), 120)
		_ = w.stop()
	})
}

func TestTheListOfATransformCarriesTheBreaker(t *testing.T) {
	inTransformPlant(t, 3, func(t *testing.T, p *plant) {
		const records = 3000
		p.write(records)
		isBad := func(n int) bool { return n%34 == 7 }
		start := func(id string) *pod {
			return p.pod(id).transform(func(ctx context.Context, r consumer.Record) ([]producer.Record, error) {
				if isBad(numberOf(r)) {
					return nil, errCall
				}
				return copyRecord(ctx, r)
			}, consumer.SetAside(1<<20), consumer.DeadLetter("dead"))
		}
		first := start("a")
		time.Sleep(15 * time.Second)
		_ = first.stop()
		require.NoError(t, first.c.Close())
		require.Empty(t, committed(t, p.cl, "dead"))

		second := start("b")
		time.Sleep(27 * time.Second)
		require.ElementsMatch(t, picked(records, isBad), committed(t, p.cl, "dead"))
		require.ElementsMatch(t, picked(records, func(n int) bool { return !isBad(n) }), p.outcome())
		_ = second.stop()
	})
}
