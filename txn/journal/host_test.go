package journal

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// fleet is pods with the default Lease, which take orders in turn. A round trip to the broker takes 6 ms.
type fleet struct {
	*shop
	opts   []Option
	log    wiretest.Log
	calls  sync.WaitGroup
	killed atomic.Bool

	mu     sync.Mutex
	pods   []*Journal
	delays []time.Duration // of the calls of Do, which wait for Kafka
}

func newFleet(t *testing.T, pods int, opts ...Option) *fleet {
	f := &fleet{shop: newShop(t, noAutoCreation), opts: opts}
	f.k.Net().Delay(3 * time.Millisecond)
	for range pods {
		f.pods = append(f.pods, f.newPod())
	}
	return f
}

func (f *fleet) newPod() *Journal { return f.newPodOn(f.database()) }

func (f *fleet) newPodOn(db Database) *Journal {
	cl, err := client.New(client.Cluster(f.k), client.Jitter(1), client.Logger(f.log.Logger(slog.LevelWarn)))
	require.NoError(f.t, err)
	f.t.Cleanup(func() { _ = cl.Close() })
	j, err := Open(f.t.Context(), cl, db, "orders", f.opts...)
	require.NoError(f.t, err)
	return j
}

// offer takes orders at a fixed rate, and returns how long each took to reach Kafka, in ascending order.
func (f *fleet) offer(perSecond int, d time.Duration, key func() int) []time.Duration {
	f.begin(perSecond, d, key)
	f.calls.Wait()
	f.requireTopicEqualsDatabase()
	return slices.Sorted(slices.Values(f.delays))
}

// sendsOf returns how many records a second reach Kafka while orders come, and kills the pods.
func (f *fleet) sendsOf(perSecond int, d time.Duration, key func() int) (sent int64) {
	f.begin(perSecond, d, key)
	for _, j := range f.pods {
		sent += j.sentRows.Load()
	}
	f.killed.Store(true)
	for _, j := range f.pods {
		j.abandon()
	}
	f.calls.Wait()
	return sent / int64(d/time.Second)
}

func (f *fleet) begin(perSecond int, d time.Duration, key func() int) {
	for i := range perSecond * int(d/time.Second) {
		time.Sleep(time.Second / time.Duration(perSecond))
		r := producer.Record{Topic: "orders", Key: fmt.Append(nil, key()), Value: fmt.Append(nil, i)}
		f.calls.Go(func() {
			began := time.Now()
			f.mu.Lock()
			j := f.pods[i%len(f.pods)]
			f.mu.Unlock()
			if err := commitOrder(f.t.Context(), j, r, false, nil); !f.killed.Load() {
				assert.NoError(f.t, err)
			}
			f.mu.Lock()
			defer f.mu.Unlock()
			f.delays = append(f.delays, time.Since(began))
		})
	}
}

func (f *fleet) requireTopicEqualsDatabase() {
	time.Sleep(time.Second)
	c, err := consumer.New(f.cl, consumer.Topics("orders"), consumer.From(consumer.Earliest), consumer.UntilEnd(),
		consumer.Isolation(consumer.ReadCommitted))
	require.NoError(f.t, err)
	defer c.Close()
	sent := map[string][]string{}
	for r, err := range c.Records(f.t.Context()) {
		require.NoError(f.t, err)
		sent[string(r.Key)] = append(sent[string(r.Key)], string(r.Value))
	}
	require.Equal(f.t, f.w.db.committedOrders(), sent)
}

func oneKey() int { return 0 }

func hostOf(t *testing.T, all ...*Journal) int {
	at := slices.IndexFunc(all, func(j *Journal) bool {
		s := j.hosted.Load()
		return s != nil && s.life.Err() == nil
	})
	require.GreaterOrEqual(t, at, 0, "no host")
	return at
}

// OTTLA_EFFORT sets the seconds.
func TestOneSenderKeepsUpWithBusyKeys(t *testing.T) {
	wiretest.LongTest(t)
	var random *rand.Rand
	skewed := func() int { // the largest of 1,000 customers has a tenth
		if random.IntN(10) == 0 {
			return 0
		}
		return 1 + random.IntN(999)
	}
	for name, c := range map[string]struct {
		pods, rate int
		key        func() int
	}{
		"skewed":   {10, 500, skewed},
		"ten keys": {3, 300, func() int { return random.IntN(10) }},
		"one key":  {3, 200, oneKey},
	} {
		t.Run(name, func(t *testing.T) {
			random = rand.New(rand.NewPCG(1, 1)) // the cases run in any order
			seconds := time.Duration(wiretest.Amount(t, 2)) * time.Second
			synctest.Test(t, func(t *testing.T) {
				delays := newFleet(t, c.pods, OneSender()).offer(c.rate, seconds, c.key)
				p99 := delays[len(delays)*99/100]
				t.Logf("%d records: half within %s, 99 %% within %s", len(delays), delays[len(delays)/2], p99)
				require.Less(t, p99, time.Second)
			})
			synctest.Test(t, func(t *testing.T) {
				sent := newFleet(t, c.pods).sendsOf(c.rate, seconds, c.key)
				t.Logf("the default sends %d of %d a second", sent, c.rate)
				require.Less(t, sent, int64(c.rate*95/100), "the load is too low to need the option")
			})
		})
	}
}

func TestTheWarningAboutTurnsNamesOneSender(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFleet(t, 3)
		delays := f.offer(200, 2*time.Second, oneKey)
		require.Greater(t, delays[len(delays)-1], longTurns)
		require.NotEmpty(t, f.log.Lines("take turns", "journal.OneSender"))
	})
}

func TestARollingDeployDelaysRecordsBriefly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFleet(t, 3, OneSender())
		var deploy sync.WaitGroup
		deploy.Go(func() {
			for range 4 { // always the host, which is the worst order
				time.Sleep(500 * time.Millisecond)
				next := f.newPod()
				f.mu.Lock()
				at := hostOf(t, f.pods...)
				old := f.pods[at]
				f.pods[at] = next
				f.mu.Unlock()
				assert.NoError(t, old.Close())
			}
		})
		delays := f.offer(200, 5*time.Second, oneKey)
		deploy.Wait()
		t.Logf("the longest delay is %s, with %d members", delays[len(delays)-1], f.members())
		require.Less(t, delays[len(delays)-1], time.Second)
		require.Empty(t, f.log.String())

		for _, j := range f.pods {
			require.NoError(t, j.Close())
		}
		all, err := f.pods[0].db.members(t.Context(), "orders")
		require.NoError(t, err)
		require.False(t, slices.ContainsFunc(all, func(o memberLease) bool { return !o.released }), "%+v", all)
	})
}

func TestAnIdleHostMakesFewQueries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newShop(t)
		p := &process{w: s.w}
		j, err := Open(t.Context(), s.cl, view{s.w.db, p}.database(), "orders", OneSender())
		require.NoError(t, err)
		defer j.Close()
		guest := s.startPod(s.k, false, OneSender())
		time.Sleep(5 * time.Second)
		require.Zero(t, hostOf(t, j, guest.Journal))

		before := p.calls.Load()
		time.Sleep(time.Minute)
		perSecond := float64(p.calls.Load()-before) / 60
		t.Logf("%.2f queries a second", perSecond)
		require.LessOrEqual(t, perSecond, 5.0)

		began := time.Now()
		require.NoError(t, s.order(t.Context(), guest.Journal))
		require.Less(t, time.Since(began), time.Second)
	})
}

func TestAHostThatIsCutOffOrDeadIsReplaced(t *testing.T) {
	for name, c := range map[string]struct {
		strike func(*pod)
		within time.Duration
	}{
		"cut off": {func(p *pod) { p.setCut(true) }, 15 * time.Second},
		"dead":    {func(p *pod) { p.abandon() }, DefaultConfig().Lease},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newShop(t)
				host := s.startPod(s.k, false, OneSender())
				time.Sleep(time.Second)
				one, two := s.startPod(s.k, false, OneSender()), s.startPod(s.k, false, OneSender())
				s.serve(3*time.Second, host, one, two)
				c.strike(host)
				pods := []*pod{one, two}
				if name == "cut off" {
					pods = append(pods, host)
				}
				longest := s.serve(20*time.Second, pods...)
				t.Logf("records wait for %s", longest)
				require.Less(t, longest, c.within)
				require.Less(t, s.serve(time.Minute, pods...), time.Second)
				s.requireInOrder(1, s.n)
			})
		})
	}
}

func TestAHostThatIsCutOffGivesWayToProcessesWithoutTheOption(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newShop(t)
		host, plain := s.startPod(s.k, false, OneSender()), s.startPod(s.k, false)
		s.serve(3*time.Second, host, plain)
		host.setCut(true)
		longest := s.serve(time.Minute, host, plain)
		t.Logf("records wait for %s", longest)
		require.Less(t, longest, 20*time.Second)
		host.setCut(false)
		time.Sleep(20 * time.Second)
		s.requireInOrder(1, s.n)
	})
}

// In their own members, the rows would take turns after the outage.
func TestRowsStayInOneMemberWhileKafkaIsDown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newShop(t)
		one, two := s.startPod(s.k, false, OneSender()), s.startPod(s.k, false, OneSender())
		time.Sleep(2 * time.Second)
		require.NoError(t, s.k.Stop(t.Context()))
		s.serve(time.Minute, one, two)
		next := s.startPod(s.k, false, OneSender())
		soon, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		require.ErrorIs(t, one.Shutdown(soon), ErrPending)
		s.serve(time.Minute, next, two)
		h, err := two.Health(t.Context())
		require.NoError(t, err)
		require.True(t, slices.ContainsFunc(h.Members, func(m Member) bool { return m.Rows == s.n }), "%s", h)
		require.Len(t, h.Members, 4)
		require.Error(t, h.Trouble)

		require.NoError(t, s.k.Restart(t.Context()))
		time.Sleep(10 * time.Second)
		s.requireInOrder(1, s.n)
	})
}

func TestARejectedRowOfAGuestIsNamedAndTakesFewMembers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFleet(t, 3, OneSender())
		time.Sleep(time.Second)
		for i := range 120 {
			require.NoError(t, f.refund(t.Context(), f.pods[i%3], producer.Record{Topic: "refunds"}, NoWait()))
			time.Sleep(time.Second)
			if i == 28 {
				require.NotEmpty(t, f.log.Lines("row n = ", "refunds"), f.log.String())
			}
		}
		require.LessOrEqual(t, f.members(), 6)
		require.NoError(t, f.k.CreateTopic(t.Context(), fakebroker.TopicSpec{Name: "refunds", Partitions: 1}))
		require.NoError(t, f.order(t.Context(), f.pods[0]))
		time.Sleep(time.Second)
		f.requireInOrder(1, f.n)
	})
}

// startWithOneSender starts a process of the model, and waits until there is a host.
func (m *model) startWithOneSender() *Journal {
	p := &process{w: m.w}
	cfg := Config{Lease: lease, closeTimeout: time.Minute, oneSender: true}
	j, err := open(m.t.Context(), view{m.w.db, p}.backend(), p, "orders", cfg, m.log.Logger(slog.LevelWarn), false)
	require.NoError(m.t, err)
	m.t.Cleanup(j.abandon)
	time.Sleep(lease / 4)
	return j
}

// oddCommit is a transaction whose COMMIT is replaced.
type oddCommit struct {
	transaction
	commit func(transaction) error
}

func (o oddCommit) Commit() error { return o.commit(o.transaction) }

func (m *model) orderWith(j *Journal, value int, commit func(transaction) error) error {
	t, err := j.db.begin(m.t.Context())
	require.NoError(m.t, err)
	r := producer.Record{Topic: "orders", Key: []byte("k"), Value: fmt.Append(nil, value)}
	return j.commitGiven(m.t.Context(), oddCommit{t, commit}, []producer.Record{r})
}

func TestAGuestFindsOutWhetherItsLostCommitWasApplied(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newModel(t, way{})
		m.startWithOneSender()
		guest := m.startWithOneSender()
		lost := func(end func(transaction) error, then func()) func(transaction) error {
			return func(tx transaction) error {
				require.NoError(t, end(tx))
				time.Sleep(lease / 4) // the host sends the row, and deletes it
				then()
				return errNoResponse
			}
		}
		failOver := func() { m.w.db.backUp()() }

		require.NoError(t, m.orderWith(guest, 1, lost(transaction.Commit, func() { require.Zero(t, m.rows()) })))
		err := m.orderWith(guest, 0, lost(transaction.Rollback, func() {}))
		require.Equal(t, errNoResponse, err)
		require.ErrorIs(t, m.orderWith(guest, 2, lost(transaction.Commit, failOver)), ErrOutcomeUnknown)
		m.n = 2
		m.requireAllSent()
	})
}

func TestASuspendedGuestDelaysOthersForHalfALease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newModel(t, way{})
		host, guest := m.startWithOneSender(), m.startWithOneSender()
		var failed atomic.Bool
		go func() {
			failed.Store(m.orderWith(guest, 0, func(tx transaction) error {
				time.Sleep(2 * lease)
				return tx.Commit()
			}) != nil)
		}()
		time.Sleep(50 * time.Millisecond)

		began := time.Now()
		require.NoError(t, m.order(t.Context(), host))
		require.InDelta(t, lease/2, time.Since(began), float64(100*time.Millisecond))
		m.requireAllSent()
		require.True(t, failed.Load())
	})
}

func TestAHostReportsACommitThatDoesNotEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newModel(t, way{})
		m.w.db.idle = time.Hour // a backend that waits for a lock is not idle
		host, guest := m.startWithOneSender(), m.startWithOneSender()
		var calls sync.WaitGroup
		calls.Go(func() {
			assert.NoError(t, m.orderWith(guest, 0, func(tx transaction) error {
				time.Sleep(3 * lease)
				return tx.Commit()
			}))
		})
		time.Sleep(50 * time.Millisecond)
		calls.Go(func() { assert.NoError(t, m.order(t.Context(), host)) })

		time.Sleep(2 * lease)
		health, err := host.Health(t.Context())
		require.NoError(t, err)
		require.ErrorContains(t, health.Trouble, "the COMMIT of one call")
		require.Len(t, host.waits(), 1)

		calls.Wait()
		require.Equal(t, []string{"0", "1"}, m.w.topic.values("k"))
		require.Empty(t, host.waits())
	})
}

// All processes are new, and have no NumberFromClock. The host dies before it has sent a row.
func TestAnOfferIsAboveTheWitnessesFromBeforeARestore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newModel(t, way{})
		restore := m.w.db.backUp()
		j := m.startWithOneSender()
		m.orders(j, 30)
		require.NoError(t, j.Close())
		restore()

		j = m.startWithOneSender()
		cutOff := j.kafka.(*process)
		cutOff.mu.Lock()
		cutOff.away = time.Now().Add(time.Hour)
		cutOff.mu.Unlock()
		m.orders(j, 5)
		j.abandon()
		m.start(0)
		m.requireAllSent()
	})
}

func TestCloseOfAGuestWaitsForItsRows(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newModel(t, way{})
		host, one, two := m.startWithOneSender(), m.startWithOneSender(), m.startWithOneSender()
		m.orders(one, 3)
		require.NoError(t, one.Close())
		require.Len(t, m.w.topic.values("k"), 3)

		host.abandon()
		m.orders(two, 1)
		soon, cancel := context.WithTimeout(t.Context(), lease/10)
		defer cancel()
		require.True(t, errors.Is(two.Shutdown(soon), ErrPending))
		m.start(0)
		m.requireAllSent()
	})
}

// The host sleeps while another process sends its rows, and wakes in a database that has forgotten that.
func TestAHostRepeatsNothingAfterAForgottenTakeover(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newModel(t, way{})
		host := m.startWithOneSender()
		p := host.kafka.(*process)
		p.mu.Lock()
		p.away = time.Now().Add(lease / 4)
		p.mu.Unlock()
		m.orders(host, 1)
		time.Sleep(lease / 20) // the first row is on its way, and the others are not settled yet
		m.orders(host, 3)
		restore := m.w.db.backUp()
		p.stand(3 * lease)

		adopter := m.start(0)
		time.Sleep(2 * lease)
		require.Zero(t, m.rows())
		adopter.abandon()
		restore()
		m.requireAllSent()
	})
}
