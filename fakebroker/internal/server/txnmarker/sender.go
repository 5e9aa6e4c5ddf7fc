package txnmarker

import (
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/coordinator"
	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/cluster"
	"github.com/ottla-kafka/ottla/fakebroker/internal/transaction"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// Pauses between attempts to write markers that could not be written: they grow from the first to the last.
const (
	minBackoff = 20 * time.Millisecond
	maxBackoff = time.Second
)

// A Sender carries out the orders of the transaction coordinators: it writes the markers of each decided
// transaction to all its partitions, as often as it takes, and reports when all are there. The decision is in the log, so
// there is no other way out: a partition is given up only when it does not exist any more, and an order only when the
// coordinator has resigned or a newer one has been there. What passes for a newer one may be a marker that an operator has
// written with too high an epoch: then the transaction stays prepared until the coordinator is elected anew, as in Apache
// Kafka.
//
// Partitions that wait for a leader are tried again when the metadata change, and after a pause.
type Sender struct {
	meta    *cluster.Metadata
	brokers *cluster.Brokers
	writer  *Writer
	submit  Submit
	log     *slog.Logger
	// image is the metadata of which a partition that is missing was deleted. It is newer than Broker.Image while a new image
	// is taken over: a coordinator that is elected by it may have loaded, and give its orders, before handlers see it.
	image atomic.Pointer[image.Image]

	mu       sync.Mutex
	pending  map[string]*pendingTxn // in the works, by transactional id
	outboxes map[int32]*outbox      // by broker
	closed   bool
	work     sync.WaitGroup
	changed  chan struct{} // closed and replaced by follow
	stop     chan struct{}
}

// A pendingTxn is one transaction on its way to complete.
type pendingTxn struct {
	transaction.Markers
	partition int32 // of the coordinator's log
	cancel    chan struct{}
	cancelled sync.Once
	ended     chan struct{} // closed when its goroutine ends
	// replaces is the order that this one takes the place of, if there is one: the coordinator has been loaded again. No marker
	// of that one may be written later than those of this one, for the next transaction follows those; and its report comes
	// to nothing (Incarnation).
	replaces *pendingTxn
}

func (o *pendingTxn) stop() { o.cancelled.Do(func() { close(o.cancel) }) }

// Submit passes a request to the transaction coordinator of a partition of __transaction_state. It calls done
// exactly once, also while the coordinator closes.
type Submit func(partition int32, r coordinator.Request, done func(any, errcode.Code))

// NewSender returns a sender that writes local markers with w and sends the others through brokers.
func NewSender(w *Writer, brokers *cluster.Brokers, submit Submit) *Sender {
	s := &Sender{meta: w.Metadata, brokers: brokers, writer: w, submit: submit, log: w.Logger,
		pending: make(map[string]*pendingTxn), outboxes: make(map[int32]*outbox),
		changed: make(chan struct{}), stop: make(chan struct{})}
	s.image.Store(s.meta.Image())
	return s
}

// send takes an order of the coordinator of a partition and returns at once. Its goroutine ends with the order, or with drop or close.
func (s *Sender) Send(partition int32, m transaction.Markers) {
	o := &pendingTxn{Markers: m, partition: partition, cancel: make(chan struct{}), ended: make(chan struct{})}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return
	}
	if o.replaces = s.pending[m.ID]; o.replaces != nil {
		o.replaces.stop()
	}
	s.pending[m.ID] = o
	s.work.Add(1)
	go s.run(o)
}

// know takes a new image, before the coordinators follow it and when the partitions have.
func (s *Sender) SetImage(img *image.Image) { s.image.Store(img) }

// follow has waiting orders try again: leaders may have moved, topics gone.
func (s *Sender) Retry(changes []image.TopicChange) {
	if len(changes) == 0 {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	close(s.changed)
	s.changed = make(chan struct{})
	for _, id := range slices.Sorted(maps.Keys(s.outboxes)) {
		s.outboxes[id].returnMisrouted()
	}
}

// drop ends the orders of a coordinator that has resigned; the next one gives them anew.
func (s *Sender) Drop(partition int32) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, o := range s.pending {
		if o.partition == partition {
			o.stop()
		}
	}
}

// close ends all orders and returns when their goroutines have ended.
func (s *Sender) Close() {
	s.mu.Lock()
	s.closed = true
	for _, o := range s.outboxes {
		o.stop()
	}
	s.mu.Unlock()
	close(s.stop)
	s.work.Wait()
}

// run works on one order until it is done.
func (s *Sender) run(o *pendingTxn) {
	defer s.work.Done()
	defer close(o.ended)
	defer s.forget(o)
	if o.replaces != nil {
		<-o.replaces.ended
		o.replaces = nil
	}
	left := o.Partitions
	for backoff := minBackoff; ; backoff = min(2*backoff, maxBackoff) {
		s.mu.Lock()
		changed := s.changed // before looking at the image, so that no change is missed
		s.mu.Unlock()
		var fenced bool
		if left, fenced = s.write(o, left); fenced {
			return
		}
		if len(left) == 0 && s.report(o) {
			s.forget(o)
			return
		}
		timer := time.NewTimer(backoff)
		select {
		case <-timer.C:
		case <-changed:
		case <-o.cancel:
			timer.Stop()
			return
		case <-s.stop:
			timer.Stop()
			return
		}
		timer.Stop()
	}
}

// forget takes an order off the list.
func (s *Sender) forget(o *pendingTxn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.pending[o.ID] == o {
		delete(s.pending, o.ID)
	}
}

// write tries to write the markers of some partitions and returns those that still need theirs. fenced says that another
// coordinator has taken over.
func (s *Sender) write(o *pendingTxn, parts []transaction.TopicPartition) (left []transaction.TopicPartition, fenced bool) {
	img := s.image.Load()
	var deliveries []*delivery // one for each leader
	for _, p := range parts {
		leader, exists := cluster.LeaderOf(img, p)
		switch {
		case !exists: // the topic was deleted, and its part of the transaction with it
		case leader != s.meta.NodeID && !s.brokers.Reachable(img, leader):
			left = append(left, p)
		default:
			i := slices.IndexFunc(deliveries, func(l *delivery) bool { return l.to == leader })
			if i < 0 {
				i = len(deliveries)
				deliveries = append(deliveries, &delivery{to: leader, marker: message.WritableTxnMarker{ProducerId: o.Producer.ID,
					ProducerEpoch: o.Producer.Epoch, TransactionResult: o.Commit, CoordinatorEpoch: o.CoordinatorEpoch, TransactionVersion: int8(o.Version)}})
			}
			addMarkerPartition(&deliveries[i].marker, p)
		}
	}
	results := make(chan *delivery, len(deliveries))
	for _, l := range deliveries {
		l.done = results
		if l.to == s.meta.NodeID {
			s.writer.Write(&message.WriteTxnMarkersRequest{Markers: []message.WritableTxnMarker{l.marker}}, func(resp *message.WriteTxnMarkersResponse) {
				l.results = resp.Markers
				results <- l
			})
		} else {
			s.enqueue(l)
		}
	}
	for range deliveries {
		select {
		case l := <-results:
			more, newer := s.classify(o, l)
			left, fenced = append(left, more...), fenced || newer
		case <-o.cancel:
			s.withdraw(deliveries)
			return parts, false
		case <-s.stop:
			return parts, false
		}
	}
	return left, fenced
}

// addMarkerPartition adds a partition; those of one topic come together.
func addMarkerPartition(m *message.WritableTxnMarker, p transaction.TopicPartition) {
	if n := len(m.Topics); n == 0 || m.Topics[n-1].Name != p.Topic {
		m.Topics = append(m.Topics, message.WritableTxnMarkerTopic{Name: p.Topic})
	}
	last := &m.Topics[len(m.Topics)-1]
	last.PartitionIndexes = append(last.PartitionIndexes, p.Partition)
}

// judge sorts the partitions of an answer into those that are done and those that come again.
func (s *Sender) classify(o *pendingTxn, l *delivery) (left []transaction.TopicPartition, fenced bool) {
	if l.results == nil { // it has come back
		return l.partitions(), false
	}
	for i := range l.results {
		for j := range l.results[i].Topics {
			t := &l.results[i].Topics[j]
			for _, p := range t.Partitions {
				switch code := errcode.Code(p.ErrorCode); code {
				case errcode.None, errcode.UnsupportedVersion, errcode.UnsupportedForMessageFormat:
				case errcode.InvalidProducerEpoch, errcode.TransactionCoordinatorFenced:
					s.log.Warn("transaction is not ended by this coordinator: a newer epoch was there", "id", o.ID,
						"producer", o.Producer.ID, "epoch", o.Producer.Epoch, "topic", t.Name, "partition", p.PartitionIndex, "code", code.Name())
					fenced = true
				default:
					s.log.Debug("end marker comes again", "id", o.ID, "topic", t.Name, "partition", p.PartitionIndex, "code", code.Name())
					left = append(left, transaction.TopicPartition{Topic: t.Name, Partition: p.PartitionIndex})
				}
			}
		}
	}
	return left, fenced
}

// report tells the coordinator that all markers are there, and returns whether it has taken note, or has gone.
func (s *Sender) report(o *pendingTxn) bool {
	done := make(chan errcode.Code, 1)
	s.submit(o.partition, coordinator.Request{Body: o.Written()}, func(_ any, code errcode.Code) { done <- code })
	select {
	case code := <-done:
		switch code {
		case errcode.None, errcode.CoordinatorLoadInProgress:
			return true
		case errcode.NotCoordinator: // which is also the answer when its disk is full
			return !s.stillAwaited(o)
		}
		s.log.Warn("the end of a transaction was not noted; it will be", "id", o.ID, "code", code.Name())
		return false
	case <-o.cancel:
	case <-s.stop:
	}
	return true
}

// awaited reports whether the coordinator still waits for the report about an order.
func (s *Sender) stillAwaited(o *pendingTxn) bool {
	question := o.Written()
	question.OnlyAsks = true
	done := make(chan errcode.Code, 1)
	s.submit(o.partition, coordinator.Request{Body: question}, func(_ any, code errcode.Code) { done <- code })
	return <-done != errcode.NotCoordinator // the runtime answers also when it closes
}
