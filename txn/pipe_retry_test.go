package txn_test

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/txn"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

var errRefused = errors.New("refused")

// splitOnce checks that these values are dead letters in "small", and that all others have come out, each once. It returns the letters.
func (p *plant) splitOnce(dead ...string) (letters []consumer.Record) {
	p.t.Helper()
	p.idle()
	c, err := consumer.New(p.cl, consumer.Topics("small"), consumer.From(consumer.Earliest), consumer.Isolation(consumer.ReadCommitted), consumer.UntilEnd())
	require.NoError(p.t, err)
	defer c.Close()
	out := p.outcome()
	var got, want []string
	for r, err := range c.Records(p.t.Context()) {
		require.NoError(p.t, err)
		letters, got = append(letters, r), append(got, string(r.Value))
	}
	require.ElementsMatch(p.t, dead, got)
	for i := range p.wrote {
		if v := strconv.Itoa(i); !slices.Contains(dead, v) {
			want = append(want, v)
		}
	}
	slices.Sort(want)
	slices.Sort(out)
	require.Equal(p.t, want, out)
	return letters
}

// runs starts a worker with any kind of pipe.
func (p *plant) runs(pipe func(context.Context, *worker) error, opts ...consumer.Option) *worker {
	w := p.reader("classic", opts...)
	var err error
	w.s, err = txn.New(p.t.Context(), w.cl, "w")
	require.NoError(p.t, err)
	var ctx context.Context
	ctx, w.cancel = context.WithCancel(context.Background())
	go func() { defer close(w.ended); w.err = pipe(ctx, w) }()
	return w
}

func TestADeadLetterIsPartOfTheTransaction(t *testing.T) {
	for _, level := range levels {
		inPlant(t, level, 2, func(t *testing.T, p *plant) {
			p.write(40)
			p.k.Inject(fault.On(wire.KeyTxnOffsetCommit).Error(errcode.IllegalGeneration).Times(6)) // aborts transactions that have a letter
			w := p.start("w", "classic", func(ctx context.Context, tx *txn.Tx, r consumer.Record) error {
				err := passOn(ctx, tx, r) // output of a failed call must not count
				switch v := string(r.Value); {
				case v == "5", v == "20" && consumer.Attempt(ctx) == 1:
					return errRefused
				case v == "30":
					return consumer.Permanent(errRefused)
				}
				return err
			}, txn.DeadLetter("small"), txn.Attempts(3))
			for _, l := range p.splitOnce("5", "30") {
				want := map[string][]string{"5": {"in", "1", "2", "g", "3", "refused"}, "30": {"in", "0", "15", "g", "1", "refused"}}[string(l.Value)]
				for i, key := range []string{consumer.HeaderDeadTopic, consumer.HeaderDeadPartition, consumer.HeaderDeadOffset, consumer.HeaderDeadGroup,
					consumer.HeaderDeadCount, consumer.HeaderDeadMessage} {
					require.Equal(t, want[i], string(l.Headers.Get(key)))
				}
			}
			w.stop(t)
		})
	}
}

func TestPipeBatchesFindsTheBadRecords(t *testing.T) {
	for _, named := range []bool{false, true} {
		inPlant(t, 2, 2, func(t *testing.T, p *plant) {
			p.write(100)
			w := p.runs(func(ctx context.Context, w *worker) error {
				return w.s.PipeBatches(ctx, w.c, func(ctx context.Context, tx *txn.Tx, rs []consumer.Record) error {
					failed := consumer.BatchErrors{}
					for i, r := range rs {
						if err := passOn(ctx, tx, r); err != nil {
							return err
						}
						if v := string(r.Value); v == "13" || v == "77" {
							failed[i] = errRefused
						}
					}
					if len(failed) > 0 && !named {
						return errRefused
					}
					return failed
				}, txn.DeadLetter("small"), txn.Attempts(2))
			})
			p.splitOnce("13", "77")
			w.stop(t)
		})
	}
}

func TestPipeWaitsForASystemThatIsDown(t *testing.T) {
	inPlant(t, 2, 2, func(t *testing.T, p *plant) {
		p.write(40)
		up := time.Now().Add(2 * time.Minute)
		var refused atomic.Int64
		w := p.pipe(p.reader("classic", consumer.MaxPollInterval(5*time.Second), consumer.HeartbeatInterval(3*time.Second)), "w",
			func(ctx context.Context, tx *txn.Tx, r consumer.Record) error {
				if assert.Equal(t, 1, consumer.Attempt(ctx)); time.Now().Before(up) {
					refused.Add(1)
					return consumer.Unavailable(errRefused)
				}
				return passOn(ctx, tx, r)
			}, txn.DeadLetter("small"))
		time.Sleep(2 * time.Minute)
		p.splitOnce()
		require.Less(t, refused.Load(), int64(25))
		w.stop(t)
	})
}

func TestAPipeThatWaitsEndsWithItsConsumer(t *testing.T) {
	inPlant(t, 2, 1, func(t *testing.T, p *plant) {
		p.write(1)
		var calls atomic.Int64
		w := p.start("w", "classic", func(context.Context, *txn.Tx, consumer.Record) error {
			calls.Add(1)
			return consumer.RetryAfter(errRefused, time.Hour)
		})
		time.Sleep(20 * time.Second)
		began := time.Now()
		require.NoError(t, w.c.Close())
		<-w.ended
		require.ErrorIs(t, w.err, consumer.ErrClosed)
		require.Less(t, time.Since(began), 2*time.Second)
		require.EqualValues(t, 1, calls.Load())
		w.close(t)
	})
}

func TestPipeTypedTellsADamagedRecordFromAnOutage(t *testing.T) {
	for _, deadLetter := range []string{"small", ""} {
		inPlant(t, 2, 1, func(t *testing.T, p *plant) {
			p.write(20)
			up := time.Now().Add(2 * time.Second)
			decode := func(_ string, _ consumer.Headers, b []byte) (string, error) {
				switch {
				case time.Now().Before(up):
					return "", consumer.Unavailable(errors.New("the registry is down"))
				case string(b) == "7":
					return "", errRefused
				}
				return "number " + string(b), nil
			}
			w := p.runs(func(ctx context.Context, w *worker) error {
				return txn.PipeTyped(ctx, w.s, consumer.NewTyped(w.c, consumer.String, decode), func(ctx context.Context, tx *txn.Tx, r consumer.TypedRecord[string, string]) error {
					assert.Equal(t, "number "+strconv.FormatInt(r.Raw.Offset, 10), r.Value)
					return passOn(ctx, tx, r.Raw)
				}, txn.DeadLetter(deadLetter), txn.OnAbort(func(cause error) {
					assert.True(t, deadLetter == "" || consumer.IsUnavailable(cause), "a damaged record aborts nothing")
				}))
			})
			if deadLetter != "" {
				p.splitOnce("7")
			} else {
				<-w.ended
				var damaged *consumer.DecodeError
				require.ErrorAs(t, w.err, new(*txn.HandlerError))
				require.ErrorAs(t, w.err, &damaged)
				require.EqualValues(t, 7, damaged.Record.Offset)
			}
			w.stop(t)
		})
	}
}

func TestConsumeCommitsNoRecordThatDecodeHasGivenBack(t *testing.T) {
	inPlant(t, 2, 2, func(t *testing.T, p *plant) {
		p.write(20)
		up := time.Now().Add(20 * time.Second)
		w := p.runs(func(ctx context.Context, w *worker) error {
			typed := consumer.NewTyped(w.c, consumer.String, func(_ string, _ consumer.Headers, b []byte) (string, error) {
				if string(b) == "7" && time.Now().Before(up) {
					return "", consumer.Unavailable(errRefused)
				}
				return string(b), nil
			})
			stop, err := w.s.Consume(w.c)
			if err != nil {
				return err
			}
			defer stop()
			for err == nil {
				var list []consumer.Record
				if list, err = w.c.Poll(ctx, 0); err == nil {
					err = w.s.Do(ctx, func(ctx context.Context, tx *txn.Tx) (err error) {
						for _, r := range list {
							if _, skip := typed.Decode(r); skip == nil {
								err = errors.Join(err, passOn(ctx, tx, r))
							}
						}
						return err
					})
				}
			}
			return err
		})
		p.once()
		w.stop(t)
	})
}

func TestWrongOptionsOfRetriesAreRefused(t *testing.T) {
	inPlant(t, 2, 1, func(t *testing.T, p *plant) {
		w := p.start("w", "classic", nil, txn.Attempts(0), txn.DeadLetter("a b"))
		<-w.ended
		require.ErrorContains(t, w.err, "Attempts is 0")
		require.ErrorContains(t, w.err, `DeadLetter "a b" is not a legal topic name`)
		w.close(t)
	})
}
