package producer_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// Each way to close, alone, twice and from two goroutines, delivers all that can be delivered, in time, and leaves no
// goroutine behind: synctest fails when one stays.
func TestClosingDeliversWhatCanBeDelivered(t *testing.T) {
	ended, cancel := context.WithCancel(context.Background())
	cancel()
	closes := map[string]func(cl *client.Client, p *producer.Producer) error{
		"producer": func(_ *client.Client, p *producer.Producer) error { return p.Close() },
		"client":   func(cl *client.Client, _ *producer.Producer) error { return cl.Close() },
		"producer, then client": func(cl *client.Client, p *producer.Producer) error {
			return errors.Join(p.Close(), cl.Close())
		},
		"client, then producer": func(cl *client.Client, p *producer.Producer) error {
			return errors.Join(cl.Close(), p.Close())
		},
		"twice": func(_ *client.Client, p *producer.Producer) error { return errors.Join(p.Close(), p.Close()) },
		"two goroutines": func(cl *client.Client, p *producer.Producer) error {
			other := make(chan error)
			go func() { other <- cl.Close() }()
			return errors.Join(p.Close(), <-other)
		},
	}
	for how, do := range closes {
		for _, records := range []int{0, 100} {
			t.Run(fmt.Sprintf("%s, %d records", how, records), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					l := newLogs(t, "orders")
					cl, err := client.New(client.Cluster(l.Peer))
					require.NoError(t, err)
					p, err := producer.New(cl, producer.Linger(time.Hour), producer.DeliveryTimeout(2*time.Hour))
					require.NoError(t, err)
					ctx, stop := context.WithCancel(t.Context())
					for range records {
						require.NoError(t, p.Submit(ctx, text("orders", "v"), nil))
					}
					stop() // as a signal does
					began := time.Now()
					require.NoError(t, do(cl, p))
					require.Less(t, time.Since(began), time.Second)
					require.Len(t, l.records("orders", -1), records)
					require.ErrorIs(t, p.Submit(t.Context(), text("orders", "late"), nil), producer.ErrClosed)
					require.NoError(t, p.Shutdown(ended))
					p.Abandon()
					require.NoError(t, cl.Close())
				})
			})
		}
	}
}

// A broker that does not respond delays Close only up to its timeout. The error counts the records and has the cause.
func TestCloseIsBounded(t *testing.T) {
	for how, x := range map[string]struct {
		limit time.Duration
		close func(cl *client.Client, p *producer.Producer) error
	}{
		"Close":        {4 * time.Second, func(_ *client.Client, p *producer.Producer) error { return p.Close() }},
		"client.Close": {4 * time.Second, func(cl *client.Client, _ *producer.Producer) error { return cl.Close() }},
		"Shutdown": {time.Second, func(_ *client.Client, p *producer.Producer) error {
			ctx, cancel := context.WithTimeout(context.Background(), time.Second)
			defer cancel()
			return p.Shutdown(ctx)
		}},
		"Abandon": {0, func(_ *client.Client, p *producer.Producer) error { p.Abandon(); return p.Close() }},
		"Abandon while Close waits": {time.Second, func(_ *client.Client, p *producer.Producer) error {
			time.AfterFunc(time.Second, p.Abandon)
			return p.Close()
		}},
	} {
		t.Run(how, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				l, out := newLogs(t, "orders"), &wiretest.Log{}
				l.setFault(func(int, *message.ProduceRequest) misdeed { return misdeed{code: errcode.NotEnoughReplicas} })
				cl, err := client.New(client.Cluster(l.Peer), client.CloseTimeout(4*time.Second),
					client.Logger(out.Logger(slog.LevelInfo)))
				require.NoError(t, err)
				p, err := producer.New(cl)
				require.NoError(t, err)
				heard := 0
				for range 3 {
					require.NoError(t, p.Submit(t.Context(), text("orders", "v").To(0), func(producer.Ack, error) { heard++ }))
				}
				require.NoError(t, p.Submit(t.Context(), text("orders", "v").To(0), nil))
				time.Sleep(time.Second / 2)
				began := time.Now()
				err = x.close(cl, p)
				require.Equal(t, x.limit, time.Since(began))
				var lost *producer.LostError
				require.ErrorAs(t, err, &lost)
				require.Equal(t, 4, lost.NotWritten+lost.Unknown)
				require.Equal(t, []string{"orders"}, lost.Topics)
				require.ErrorIs(t, err, errcode.NotEnoughReplicas, "why it did not get through")
				require.NotContains(t, err.Error(), "\n", "one line: that the time is over is said once")
				require.Equal(t, 3, heard)
				require.Len(t, out.Lines("records without a callback were lost", "topics=orders"), 1)
				_ = cl.Close()
			})
		})
	}
}

// Close ends calls that wait for a topic or for memory, before anything is connected too.
func TestCloseEndsCallsThatWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLogs(t)
		p := l.producer()
		sent := make(chan error)
		go func() { sent <- p.Submit(t.Context(), text("nowhere", "v"), nil) }()
		time.Sleep(time.Second)
		began := time.Now()
		require.NoError(t, p.Close())
		require.ErrorIs(t, <-sent, producer.ErrClosed)
		require.Zero(t, time.Since(began))
	})
}

// A callback that does not return is said to be the reason when Close gives up.
func TestCallbackThatHangsDoesNotHoldUpClose(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLogs(t, "orders")
		p := l.producer()
		hang := make(chan struct{})
		require.NoError(t, p.Submit(t.Context(), text("orders", "v"), func(producer.Ack, error) { <-hang }))
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		require.ErrorContains(t, p.Shutdown(ctx), "a callback has not returned")
		close(hang)
	})
}

// Failed records without a callback are logged at once, and then once a minute.
func TestLostRecordsWithoutACallbackAreLogged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, out := newLogs(t, "orders", "other"), &wiretest.Log{}
		l.setFault(func(int, *message.ProduceRequest) misdeed { return misdeed{code: errcode.TopicAuthorizationFailed} })
		p, err := producer.New(l.client(client.Logger(out.Logger(slog.LevelInfo))))
		require.NoError(t, err)
		submit := func(n int, topic string) {
			for range n {
				require.NoError(t, p.Submit(t.Context(), text(topic, "v"), nil))
				time.Sleep(time.Millisecond)
			}
		}
		submit(100, "orders")
		submit(100, "other")
		time.Sleep(2 * time.Second)
		require.Len(t, out.Lines("WARN"), 1)
		require.Len(t, out.Lines("records without a callback were lost", "topics=orders"), 1)
		require.Len(t, out.Lines("the principal needs Write on the topic"), 1)
		for range 150 {
			submit(1, "orders")
			time.Sleep(time.Second)
		}
		require.Len(t, out.Lines("were lost"), 3, "one a minute")

		require.NoError(t, p.Submit(t.Context(), text("orders", "v"), func(producer.Ack, error) {}))
		_, err = p.Send(t.Context(), text("orders", "v"))
		require.Error(t, err)
		var lost *producer.LostError
		require.ErrorAs(t, p.Close(), &lost)
		require.Equal(t, 350, lost.NotWritten, "those with a callback and those in Send were told before")
	})
}

// A Send whose ctx ends while the record is on its way does not hear how it ends. The log does.
func TestRecordOfAnEndedSendIsLogged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, out := newLogs(t, "orders"), &wiretest.Log{}
		l.setFault(func(int, *message.ProduceRequest) misdeed {
			return misdeed{delay: 2 * time.Second, code: errcode.TopicAuthorizationFailed}
		})
		p, err := producer.New(l.client(client.Logger(out.Logger(slog.LevelInfo))))
		require.NoError(t, err)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		_, err = p.Send(ctx, text("orders", "v"))
		require.ErrorIs(t, err, producer.ErrOutcomeUnknown)
		require.Empty(t, out.Lines("lost"))
		time.Sleep(5 * time.Second)
		require.Len(t, out.Lines("have failed", "TOPIC_AUTHORIZATION_FAILED", "topics=orders"), 1)
		require.Empty(t, out.Lines("lost"))
		require.NoError(t, p.Close(), "the caller has had its error")
	})
}

// A topic that does not exist is one warning, with the name that was probably meant. Its failed records are another.
func TestMissingTopicIsLoggedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, out := newLogs(t, "orders", "other"), &wiretest.Log{}
		p, err := producer.New(l.client(client.Logger(out.Logger(slog.LevelInfo))),
			func(c *producer.Config) { c.MaxBlock = 20 * time.Second })
		require.NoError(t, err)
		for range 3 {
			began := time.Now()
			_, err := p.Send(t.Context(), text("odrers", "v"))
			require.ErrorIs(t, err, client.ErrUnknownTopic)
			require.Equal(t, 20*time.Second, time.Since(began))
		}
		require.Len(t, out.Lines("WARN"), 2)
		require.Len(t, out.Lines("records have failed", "topics=odrers"), 1)
		require.Len(t, out.Lines("records wait for topic odrers", "did you mean orders?"), 1)
		require.NoError(t, p.Close())
	})
}
