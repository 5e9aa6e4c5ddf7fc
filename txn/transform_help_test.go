package txn_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

type transformHandler = func(context.Context, consumer.Record) ([]producer.Record, error)

var errCall = errors.New("the call has failed")

// inTransformPlant is inPlant with the topics "dead" and "retry".
func inTransformPlant(t *testing.T, parts int32, f func(*testing.T, *plant)) {
	inPlant(t, 2, parts, f, fakebroker.Topic("dead", 1), fakebroker.Topic("retry", 1))
}

// A pod has a client, a consumer of group "g", and a session.
type pod struct {
	t     *testing.T
	cl    *client.Client
	c     *consumer.Consumer
	s     *txn.Session
	log   wiretest.Log
	calls atomic.Int64

	cancel  context.CancelFunc
	running sync.WaitGroup
	err     error
}

// assigned is an option of plant.pod: the consumer reads in-0 without joining its group.
type assigned struct{}

// pod takes options of the client, the consumer and the session. id is the client id and the transactional id.
func (p *plant) pod(id string, opts ...any) *pod {
	w := &pod{t: p.t}
	ofClient := []client.Option{client.Cluster(p.k), client.ClientID(id), client.Logger(w.log.Logger(slog.LevelWarn))}
	ofConsumer := []consumer.Option{consumer.Topics("in"), consumer.Group("g"), consumer.From(consumer.Earliest),
		consumer.Isolation(consumer.ReadCommitted), consumer.GroupProtocol("classic")}
	var ofSession []txn.Option
	for _, o := range opts {
		switch o := o.(type) {
		case assigned:
			ofConsumer[0] = consumer.Assign("in", 0)
		case client.Option:
			ofClient = append(ofClient, o)
		case consumer.Option:
			ofConsumer = append(ofConsumer, o)
		case producer.Option:
			ofSession = append(ofSession, txn.Producer(o))
		default:
			ofSession = append(ofSession, o.(txn.Option))
		}
	}

	var err error
	w.cl, err = client.New(ofClient...)
	require.NoError(p.t, err)
	p.t.Cleanup(func() {
		w.running.Wait()
		_ = w.cl.Close()
	})
	w.c, err = consumer.New(w.cl, ofConsumer...)
	require.NoError(p.t, err)
	w.s, err = txn.New(p.t.Context(), w.cl, id, ofSession...)
	require.NoError(p.t, err)
	return w
}

// start runs f for at most a quarter of an hour.
func (w *pod) start(f func(context.Context) error) *pod {
	ctx, cancel := context.WithTimeout(w.t.Context(), 15*time.Minute)
	w.cancel = cancel
	w.running.Go(func() { w.err = f(ctx) })
	return w
}

func (w *pod) transform(handle transformHandler, opts ...consumer.RunOption) *pod {
	counted := func(ctx context.Context, r consumer.Record) ([]producer.Record, error) {
		w.calls.Add(1)
		return handle(ctx, r)
	}
	return w.start(func(ctx context.Context) error { return w.s.Transform(ctx, w.c, counted, opts...) })
}

func (w *pod) wait() error {
	w.running.Wait()
	return w.err
}

func (w *pod) stop() error {
	w.cancel()
	return w.wait()
}

func copyOf(r consumer.Record) []producer.Record {
	return []producer.Record{producer.Record{Topic: "out", Value: r.Value}.To(r.Partition % 2)}
}

func copyRecord(_ context.Context, r consumer.Record) ([]producer.Record, error) {
	return copyOf(r), nil
}

func numberOf(r consumer.Record) int {
	n, _ := strconv.Atoi(string(r.Value))
	return n
}

// stuckAt makes the calls for one number wait until release is closed.
func stuckAt(number int, release chan struct{}, handle transformHandler) transformHandler {
	return func(ctx context.Context, r consumer.Record) ([]producer.Record, error) {
		if numberOf(r) == number {
			select {
			case <-release:
			case <-ctx.Done():
				return nil, ctx.Err()
			}
		}
		return handle(ctx, r)
	}
}

func numbers(from, to int) (list []string) {
	for n := from; n < to; n++ {
		list = append(list, fmt.Sprint(n))
	}
	return list
}
