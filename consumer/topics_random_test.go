package consumer_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// mixedTopics is a service with quick orders and slow backlogs, which are together several times its memory.
type mixedTopics struct {
	brokers, orderPartitions int
	memory                   int  // the budget, or else what the consumer fetches ahead
	budgeted                 bool // it is the budget
	way                      string
	ordersWay                string // of a second consumer on the client; empty if the first reads the orders too

	backlogs   []workload
	partitions []int           // of each backlog
	calls      []time.Duration // of each backlog
	orders     workload        // five times a second
	orderCall  time.Duration
	burst      int
}

func drawMixedTopics(seed uint64) mixedTopics {
	r := rand.New(rand.NewPCG(seed, 1))
	one := func(of ...int) int { return of[r.IntN(len(of))] }
	codec := func() producer.Codec {
		return []producer.Codec{producer.None, producer.LZ4, producer.Snappy}[r.IntN(3)]
	}
	m := mixedTopics{brokers: one(1, 3), orderPartitions: one(1, 3, 8), memory: one(256, 512, 1024) << 10, budgeted: r.IntN(3) > 0}
	m.way = []string{"Run", "Run", "Run", "Serve"}[r.IntN(4)]
	if m.budgeted && r.IntN(3) == 0 {
		m.ordersWay = []string{"Run", "Serve", "RunBatches", "Deliveries"}[r.IntN(4)]
	}

	topics := one(1, 1, 2, 4, 7, 12)
	for i := range topics {
		l := workload{topic: fmt.Sprint("slow-", i), size: one(500, 2000, 8000), keys: one(0, 0, 0, 5), batch: one(16, 64) << 10, codec: codec()}
		l.records = max(3*m.memory/topics/l.size, 100)
		m.backlogs = append(m.backlogs, l)
		m.partitions = append(m.partitions, one(1, 4, 12))
		m.calls = append(m.calls, time.Duration(one(300, 1000))*time.Millisecond)
	}

	m.orders = workload{topic: "orders", records: one(1, 4), size: m.memory / one(100, 500, 2000), batch: one(16, 64) << 10, codec: codec()}
	m.orderCall = time.Duration(one(0, 1, 3)) * time.Millisecond
	m.burst = one(0, 1, 1) * min(m.memory/m.orders.size, 600)
	return m
}

// pauses keeps the longest time for which a topic with a backlog has had no call.
type pauses struct {
	mu      sync.Mutex
	began   time.Time
	last    map[string]time.Time // when a call last began
	calls   map[string]int
	longest map[string]time.Duration
}

func (p *pauses) note(topic string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.longest[topic] = max(p.longest[topic], p.since(topic))
	p.last[topic] = time.Now()
	p.calls[topic]++
}

func (p *pauses) since(topic string) time.Duration {
	if last, ok := p.last[topic]; ok {
		return time.Since(last)
	}
	return time.Since(p.began)
}

func (m mixedTopics) run(t *testing.T, fl *fleet) {
	var slow []string
	calls := map[string]time.Duration{"orders": m.orderCall}
	for i, l := range m.backlogs {
		fl.load(l)
		slow = append(slow, l.topic)
		calls[l.topic] = m.calls[i]
	}

	var s *service
	var limits []consumer.Option
	if m.budgeted {
		s = fl.service(int64(m.memory))
	} else {
		s = fl.service(0)
		limits = []consumer.Option{consumer.MaxBytes(m.memory / 2), consumer.MaxPartitionBytes(m.memory / 8)}
	}
	waits := pauses{began: time.Now(), last: map[string]time.Time{}, calls: map[string]int{}, longest: map[string]time.Duration{}}
	handle := func(_ context.Context, r consumer.Record) error {
		if r.Topic == "orders" {
			s.orders.add(r)
		}
		waits.note(r.Topic)
		time.Sleep(time.Duration(float64(calls[r.Topic]) * aboutASecond(r).Seconds()))
		return nil
	}
	if m.ordersWay == "" {
		s.readWith(m.way, s.consumer(append(slow, "orders"), limits...), handle)
	} else {
		s.readWith(m.way, s.consumer(slow, limits...), handle)
		s.readWith(m.ordersWay, s.consumer([]string{"orders"}, limits...), handle)
	}
	time.Sleep(3 * time.Second)

	// An order waits for one slow call, and for the orders before it. A burst needs a free worker after each fetch.
	limit := 3*time.Second + time.Duration(m.burst)*m.orderCall
	written := fl.traffic(m.orders, m.burst, 4*time.Second)
	time.Sleep(limit)
	s.orders.isBelow(t, limit, written)

	waits.mu.Lock()
	defer waits.mu.Unlock()
	for _, l := range m.backlogs {
		assert.Less(t, waits.longest[l.topic], 3*time.Second, l.topic)
		if waits.calls[l.topic] < l.records {
			assert.Less(t, waits.since(l.topic), 3*time.Second, l.topic)
		}
	}
}

func TestNoTopicWaitsForTheBacklogOfAnother(t *testing.T) {
	for _, seed := range wiretest.Seeds(t, wiretest.Effort(t, 3, 100)) {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			m := drawMixedTopics(seed)
			t.Logf("%+v", m)
			var opts []fakebroker.Option
			for i, l := range m.backlogs {
				opts = append(opts, fakebroker.Topic(l.topic, m.partitions[i]))
			}
			if m.brokers == 3 {
				opts = append(opts, threeLeaders)
			}
			withFleet(t, m.orderPartitions, m.run, opts...)
		})
	}
}
