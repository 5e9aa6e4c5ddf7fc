package journal

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/ottla-kafka/ottla/producer"
)

// topic is a topic with the transactions of the members, as far as the crash test needs them.
type topic struct {
	without string

	mu      sync.Mutex
	epochs  map[int]int
	witness map[int]int64
	open    map[int]*batch
	log     []*batch
}

// batch is a Kafka transaction.
type batch struct {
	records   []producer.Record
	n         int64
	committed bool
}

func newTopic(without string) *topic {
	return &topic{without: without, epochs: map[int]int{}, witness: map[int]int64{}, open: map[int]*batch{}}
}

// values are those with that key, as a reader with read_committed gets them.
func (k *topic) values(key string) (all []string) {
	k.mu.Lock()
	defer k.mu.Unlock()
	for _, b := range k.log {
		for _, r := range b.records {
			if b.committed && string(r.Key) == key {
				all = append(all, string(r.Value))
			}
		}
	}
	return all
}

func (p *process) take(ctx context.Context, m member) (link, error) {
	l := &memoryLink{p: p, k: p.w.topic, member: m.number}
	return l, p.callKafka(ctx, func() error {
		l.k.mu.Lock()
		defer l.k.mu.Unlock()
		l.k.epochs[m.number]++
		l.epoch = l.k.epochs[m.number]
		delete(l.k.open, m.number)
		return nil
	})
}

func (p *process) cutOff() bool { return false }

func (p *process) reach(ctx context.Context) error {
	return p.callKafka(ctx, func() error { return nil })
}

func (p *process) trouble() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if time.Now().Before(p.away) {
		return errors.New("no broker responds")
	}
	return nil
}

type memoryLink struct {
	p             *process
	k             *topic
	member, epoch int
}

func (l *memoryLink) close() {}

// step is a request of a transaction.
func (l *memoryLink) step(ctx context.Context, f func()) error {
	return l.p.callKafka(ctx, func() error {
		l.k.mu.Lock()
		defer l.k.mu.Unlock()
		if l.k.epochs[l.member] != l.epoch {
			return errors.New("fenced")
		}
		f()
		return nil
	})
}

func (l *memoryLink) witnesses(ctx context.Context, topics []string) (all []int64, err error) {
	err = l.p.callKafka(ctx, func() error {
		l.k.mu.Lock()
		defer l.k.mu.Unlock()
		if l.k.without != "witness" && (len(topics) == 0 || slices.Contains(topics, "orders")) {
			all = []int64{l.k.witness[l.member]}
		}
		return nil
	})
	return all, err
}

func (l *memoryLink) send(ctx context.Context, records []producer.Record, n int64) error {
	k, b := l.k, &batch{records: records}
	if err := l.step(ctx, func() { k.open[l.member], k.log = b, append(k.log, b) }); err != nil {
		return err
	}
	if err := l.step(ctx, func() { b.n = n }); err != nil {
		return err
	}
	return l.step(ctx, func() { b.committed, k.witness[l.member] = true, b.n })
}
