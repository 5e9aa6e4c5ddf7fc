package journal

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/producer"
)

// writeInput writes the values prefix0, prefix1 and so on to the topic input, and returns them.
func (s *shop) writeInput(prefix string, n int) (values []string) {
	p, err := producer.New(s.cl)
	require.NoError(s.t, err)
	for i := range n {
		values = append(values, fmt.Sprint(prefix, i))
		require.NoError(s.t, p.Submit(s.t.Context(), producer.Record{Topic: "input", Value: []byte(values[i])}, nil))
	}
	require.NoError(s.t, p.Close())
	return values
}

// piping is a call of Pipe that runs until the test ends. Its handler takes 100 ms.
type piping struct {
	c     *consumer.Consumer
	ended chan struct{}
	err   error // with ended

	mu          sync.Mutex
	got         []string
	conflicts   int       // the next calls of the handler fail so often
	lockedUntil time.Time // until then, they run into the lock timeout of MySQL
}

func (s *shop) pipe(j *Journal, group string, opts ...consumer.Option) *piping {
	opts = append([]consumer.Option{consumer.Group(group), consumer.Topics("input"), consumer.From(consumer.Earliest)}, opts...)
	c, err := consumer.New(s.cl, opts...)
	require.NoError(s.t, err)
	p := &piping{c: c, ended: make(chan struct{})}
	go func() {
		defer close(p.ended)
		p.err = j.Pipe(s.t.Context(), c, func(_ context.Context, _ *Tx, r consumer.Record) error {
			time.Sleep(100 * time.Millisecond)
			p.mu.Lock()
			isLocked := time.Now().Before(p.lockedUntil)
			p.mu.Unlock()
			if isLocked {
				time.Sleep(50 * time.Second)
				return &MySQLError{Number: 1205}
			}
			p.mu.Lock()
			defer p.mu.Unlock()
			if p.conflicts > 0 {
				p.conflicts--
				return sqlState("40001")
			}
			p.got = append(p.got, string(r.Value))
			return nil
		})
	}()
	s.t.Cleanup(func() { <-p.ended })
	return p
}

// result is the error of Pipe, nil while it runs.
func (p *piping) result() error {
	select {
	case <-p.ended:
		return p.err
	default:
		return nil
	}
}

func (p *piping) values() []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Clone(p.got)
}

func TestPipeGivesEachGroupAllRecords(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newShop(t)
		want := s.writeInput("", 100)
		j := s.open()
		defer j.abandon()
		billing, shipping := s.pipe(j, "billing"), s.pipe(j, "shipping")
		time.Sleep(30 * time.Second)
		require.Equal(t, want, billing.values())
		require.Equal(t, want, shipping.values())
	})
}

func TestPipeOutlastsPartitionWithoutLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newShop(t, fakebroker.Brokers(3))
		s.replaceInput() // with one replica
		j := s.open()
		defer j.abandon()
		patient, hasty := s.pipe(j, "patient"), s.pipe(j, "hasty", consumer.FailFast())
		time.Sleep(10 * time.Second)
		leader := s.k.Leader("input", 0)
		require.NoError(t, s.k.Stop(t.Context(), leader))
		time.Sleep(90 * time.Second)
		require.NoError(t, s.k.Restart(t.Context(), leader))
		want := s.writeInput("", 3)
		time.Sleep(20 * time.Second)
		require.NoError(t, patient.result())
		require.Equal(t, want, patient.values())
		require.ErrorIs(t, hasty.result(), consumer.ErrNoLeader)
	})
}

func (s *shop) replaceInput() {
	_, err := admin.New(s.cl).DeleteTopics(s.t.Context(), "input")
	require.NoError(s.t, err)
	require.NoError(s.t, s.k.CreateTopic(s.t.Context(), fakebroker.TopicSpec{Name: "input", Partitions: 1, Replicas: 1}))
}

// Each of these waits is longer than MaxPollInterval.
func TestPipeOutlastsASilentHostAndALockedRow(t *testing.T) {
	const trouble = 12 * time.Minute
	for _, isSilent := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			s := newShop(t)
			j := s.open()
			defer j.abandon()
			p := s.pipe(j, "billing")
			time.Sleep(10 * time.Second)
			if host := &j.db.names.(view).p.poolWait; isSilent {
				host.Store(int64(trouble))
				time.AfterFunc(trouble, func() { host.Store(0) })
			} else {
				p.mu.Lock()
				p.lockedUntil = time.Now().Add(trouble)
				p.mu.Unlock()
			}
			want := s.writeInput("", 3)
			time.Sleep(trouble + 2*time.Minute)
			require.NoError(t, p.result())
			require.Equal(t, want, p.values())
		})
	}
}

func TestPipeEndsWhenItsPartitionIsHalted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newShop(t)
		s.writeInput("", 3)
		j := s.open()
		defer j.abandon()
		p := s.pipe(j, "g", consumer.From(consumer.Fail))
		time.Sleep(10 * time.Second)
		require.ErrorIs(t, p.result(), consumer.ErrNoPosition)
	})
}

func TestPipeStopsAtARecreatedTopicAndTheNextOneReadsIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newShop(t)
		s.writeInput("old", 5)
		j := s.open()
		defer j.abandon()
		first := s.pipe(j, "g")
		time.Sleep(10 * time.Second)
		s.replaceInput()
		want := s.writeInput("new", 3)
		time.Sleep(30 * time.Second)
		require.ErrorIs(t, first.result(), consumer.ErrTopicReplaced)
		_ = first.c.Close() // it may have an offset of the old topic

		next := s.pipe(j, "g")
		time.Sleep(time.Minute)
		require.Equal(t, want, next.values())
	})
}

// A record of the old topic is still being repeated when the client learns the new id.
func TestPipeSkipsNothingOfAnAdoptedTopic(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newShop(t)
		s.writeInput("old", 50)
		j := s.open()
		defer j.abandon()
		p := s.pipe(j, "g", consumer.GroupProtocol("classic"), consumer.OnTopicReplaced(consumer.ReplacedAdopt))
		for len(p.values()) < 5 {
			time.Sleep(100 * time.Millisecond)
		}
		p.mu.Lock()
		p.conflicts = 8
		p.mu.Unlock()
		s.replaceInput()
		want := s.writeInput("new", 60)
		time.Sleep(30 * time.Second)
		require.Equal(t, want, slices.DeleteFunc(p.values(), func(v string) bool { return v[0] == 'o' }))
	})
}

func TestOpenEndsWhenItsClientIsClosed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newShop(t)
		s.k.Inject(fault.InitProducerID().Hang())
		time.AfterFunc(time.Second, func() { s.cl.Close() })
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		_, err := Open(ctx, s.cl, view{s.w.db, &process{w: s.w}}.database(), "orders")
		require.ErrorIs(t, err, client.ErrClosed)
		require.NoError(t, ctx.Err())
	})
}
