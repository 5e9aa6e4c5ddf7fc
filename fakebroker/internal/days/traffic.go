package days

import (
	"context"
	"strconv"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/producer/partition"
)

// Record is one record of the traffic, and what has become of it.
type Record struct {
	ID        string // its number, from 1
	Key       string // a proposal for Service.Message
	Size      int    // likewise, in bytes; 0: the usual size
	Topic     string
	Partition int32
	Offset    int64 // once the day has written it
	Message   producer.Record

	Made    time.Duration
	Due     time.Duration // from when the service could have it; 0 while it is not written
	Done    time.Duration // when the service first finished it
	Times   int           // how often the service has finished it
	Deleted bool          // Kafka deleted it before the service had finished it

	Unheard   bool // a process has finished it after its kill
	AfterExit bool // a goroutine has finished it after its commit, and after its process had returned
	Committed bool // the groups of a foreign service had passed it at the kill

	finisher *pod // that of the process which last finished it
}

// The traffic is light and comes in bursts, since each request costs CPU and virtual time costs none.
const (
	firstBurst = 20 * time.Second
	interval   = 10 * time.Second
	burst      = 12
	keys       = 15
)

// PerHour is the number of records in an hour of traffic.
const PerHour = burst * int(time.Hour/interval)

// feed makes the traffic until ctx ends.
func (r *Run) feed(ctx context.Context) {
	for next := firstBurst; Sleep(ctx, next-r.Now()); next += interval {
		r.Feed(burst)
	}
}

// Feed makes n records now.
func (r *Run) Feed(n int) {
	var records []*Record
	for range n {
		records = append(records, r.newRecord())
	}
	if r.Service.Produces {
		r.Offers <- records
		return
	}
	for _, rec := range records {
		skipped := (r.missing.Load() && lastTopic(r, rec)) || (r.quiet.Load() && first(r, rec))
		if skipped {
			continue
		}
		r.must(r.feeder.Submit(r.ctx, rec.Message, func(ack producer.Ack, err error) {
			if err == nil {
				r.update(func() { rec.Due, rec.Offset = r.Now(), ack.Offset })
			}
		}))
	}
}

// FeederMetrics returns the metrics of the client that writes the traffic.
func (r *Run) FeederMetrics() client.Metrics { return r.feeder.Client().Metrics() }

func (r *Run) newRecord() *Record {
	r.mu.Lock()
	defer r.mu.Unlock()
	n := len(r.Records) + 1
	rec := &Record{ID: strconv.Itoa(n), Key: "key-" + strconv.Itoa(n%keys), Topic: r.Service.Topics[0], Made: r.Now()}
	if n%6 == 2 { // so that other records come before and after it
		rec.Topic = r.lastTopic()
	}
	if r.Troubled() && r.Day.Shape != nil {
		r.Day.Shape(rec)
	}
	if r.Service.Produces {
		rec.Due = rec.Made
	}

	message := r.Service.Message(rec)
	rec.Topic = message.Topic
	topic := &partition.Topic{Partitions: int32(r.topics[rec.Topic].Partitions)}
	if firstTopic(r, rec) {
		topic.Partitions += r.added.Load()
	}
	rec.Partition = int32(n) % topic.Partitions
	if message.Key != nil {
		rec.Partition = partition.Default.Partition(topic, message.Key, nil)
	}
	rec.Message = message.To(rec.Partition)
	r.Records = append(r.Records, rec)
	return rec
}

// bytesPerSecond estimates the usual traffic.
func (r *Run) bytesPerSecond() float64 {
	const overhead = 50 // of a record, with its share of a batch
	m := r.Find("1").Message
	return float64(burst*(len(m.Key)+len(m.Value)+overhead)) / interval.Seconds()
}

// Find returns the record with this id, or nil.
func (r *Run) Find(id string) *Record {
	r.mu.Lock()
	defer r.mu.Unlock()
	n, err := strconv.Atoi(id)
	if err != nil || n < 1 || n > len(r.Records) {
		return nil
	}
	return r.Records[n-1]
}

// Select returns the records that the service could have, and that match. No record changes during a call of match.
func (r *Run) Select(match func(*Record) bool) (some []*Record) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, rec := range r.Records {
		if rec.Due > 0 && match(rec) {
			some = append(some, rec)
		}
	}
	return some
}

// Unfinished reports whether Kafka has the record, and the service has not finished it.
func Unfinished(rec *Record) bool { return rec.Times == 0 && !rec.Deleted }

// Finish notes that the service has finished the record.
func (r *Run) Finish(rec *Record) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if rec.Times == 0 {
		rec.Done = r.Now()
	}
	rec.Times++
}

func (r *Run) update(change func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	change()
}
