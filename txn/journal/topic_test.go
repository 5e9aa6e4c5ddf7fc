package journal

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/ottla-kafka/ottla/client/seam/wait"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn/journal/internal/sending"
)

// cluster is Kafka, as far as the crash test needs it.
type cluster struct {
	without string

	mu       sync.Mutex
	epoch    int
	log      []producer.Record // what is committed, in all topics
	receipts []receipt         // likewise
	first    int64             // the offsets of the topic of receipts
	end      int64
	topics   int             // of receipts, so far
	made     int64           // receipts, so far
	rejects  map[string]bool // the topics "missing", "denied" and "small", while they reject records
}

var scopes = map[string]sending.Scope{"denied": sending.AllRecords, "small": sending.Larger}

// values are those with that key in the topic "orders".
func (k *cluster) values(key string) (all []string) {
	k.mu.Lock()
	defer k.mu.Unlock()
	for _, r := range k.log {
		if r.Topic == "orders" && string(r.Key) == key {
			all = append(all, string(r.Value))
		}
	}
	return all
}

func (k *cluster) reject(topic string, on bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.rejects[topic] = on
}

// loseReceipts deletes the records of the topic, or the topic itself.
func (k *cluster) loseReceipts(recreate bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.receipts, k.first = nil, k.end
	if recreate {
		k.first, k.end, k.topics = 0, 0, k.topics+1
	}
}

// brokersOf is what one process sees of the cluster.
type brokersOf struct {
	k *cluster
	p *process
}

func (b brokersOf) request(ctx context.Context, f func(k *cluster) error) error {
	return b.p.callKafka(ctx, func() error {
		b.k.mu.Lock()
		defer b.k.mu.Unlock()
		return f(b.k)
	})
}

func (b brokersOf) cluster(ctx context.Context) (string, error) { return "the cluster", b.prepare(ctx) }

func (b brokersOf) prepare(ctx context.Context) error {
	return b.request(ctx, func(*cluster) error { return nil })
}

func (b brokersOf) fence(ctx context.Context) (link, error) {
	l := &memoryLink{brokersOf: b}
	return l, b.request(ctx, func(k *cluster) error {
		k.epoch++
		l.epoch = k.epoch
		return nil
	})
}

func (b brokersOf) firstOffset(ctx context.Context) (first int64, err error) {
	err = b.request(ctx, func(k *cluster) error { first = k.first; return nil })
	return first, err
}

// receipts fails as a consumer does if the topic is recreated, or its position is deleted.
func (b brokersOf) receipts(ctx context.Context, from int64, each func(receipt) bool) error {
	b.k.mu.Lock()
	topic := b.k.topics
	b.k.mu.Unlock()
	for idle := 0; idle < 20; idle++ {
		var fetched []receipt
		err := b.request(ctx, func(k *cluster) error {
			if k.topics != topic || from < k.first {
				return errors.New("the position is out of range")
			}
			fetched = slices.DeleteFunc(slices.Clone(k.receipts), func(r receipt) bool { return r.offset < from })
			return nil
		})
		if err != nil {
			return err
		}
		for _, r := range fetched {
			if r.rows, from = slices.Clone(r.rows), r.offset+1; b.k.without == "receipts" {
				r.rows = nil
			}
			if !each(r) {
				return nil
			}
		}
		if err := wait.Sleep(ctx, 100*time.Millisecond); err != nil {
			return err
		}
	}
	return errors.New("no more receipts have come")
}

func (b brokersOf) receiptsSince(ctx context.Context, _ time.Time, each func(receipt) bool) error {
	first, err := b.firstOffset(ctx)
	return errors.Join(err, b.receipts(ctx, first, each))
}

func (brokersOf) witnesses(context.Context, int, string) (map[string]int64, error) {
	return nil, errors.ErrUnsupported
}

func (b brokersOf) cutOff(context.Context, time.Duration) bool { return b.trouble() != nil }

func (b brokersOf) trouble() error {
	b.p.mu.Lock()
	defer b.p.mu.Unlock()
	if time.Now().Before(b.p.away) {
		return errors.New("no broker responds")
	}
	return nil
}

type memoryLink struct {
	brokersOf
	epoch int
}

func (*memoryLink) close() {}

func (*memoryLink) learn(context.Context, []sending.Unit, func(error)) error { return nil }

func (l *memoryLink) absent() sending.Absent {
	l.k.mu.Lock()
	defer l.k.mu.Unlock()
	isMissing := l.k.rejects["missing"]
	return func(r *producer.Record) string {
		if isMissing && r.Topic == "missing" {
			return "missing rejects it"
		}
		return ""
	}
}

// step is a request of a transaction.
func (l *memoryLink) step(ctx context.Context, f func(k *cluster) error) error {
	return l.request(ctx, func(k *cluster) error {
		if k.epoch != l.epoch {
			return errors.New("fenced")
		}
		return f(k)
	})
}

func (l *memoryLink) commit(ctx context.Context, units []sending.Unit) (r receipt, err error) {
	var records []producer.Record
	for _, u := range units {
		records = append(records, u.Records...)
	}
	var topic int
	err = l.step(ctx, func(k *cluster) error {
		k.made++
		r, topic = receipt{offset: k.end, id: k.made}, k.topics
		k.end += 2 // with the marker
		for _, record := range records {
			if k.rejects[record.Topic] {
				return sending.Rejection{Reason: record.Topic + " rejects it", Topic: record.Topic, Scope: scopes[record.Topic]}
			}
		}
		return nil
	})
	if err != nil {
		return r, err
	}
	return r, l.step(ctx, func(k *cluster) error {
		k.log = append(k.log, records...)
		if k.topics == topic && r.offset >= k.first {
			k.receipts = append(k.receipts, receipt{r.offset, r.id, idsOf(units)})
		}
		return nil
	})
}
