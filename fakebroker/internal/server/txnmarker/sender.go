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
	"github.com/ottla-kafka/ottla/fakebroker/internal/wait"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// backoff is the wait between attempts to write markers.
var backoff = wait.Backoff{First: 20 * time.Millisecond, Most: time.Second}

// A Sender writes the markers of each decided transaction to all its partitions, and then notifies the coordinator. The
// decision is final, so it retries without limit, after a backoff or when the metadata changes. It skips a partition
// only if that was deleted.
//
// It gives up a transaction only if the coordinator resigns, or a partition has seen a newer epoch. An operator's
// marker with too high an epoch has that effect too. The transaction then stays prepared until the next election, as in
// Kafka.
type Sender struct {
	meta    *cluster.Metadata
	brokers *cluster.Brokers
	writer  *Writer
	submit  Submit
	log     *slog.Logger
	// image decides which partitions still exist. It is newer than the published image while an image is being applied:
	// a coordinator that this image elects may send markers before handlers see it.
	image atomic.Pointer[image.Image]

	mu       sync.Mutex
	pending  map[string]*pendingTxn // by transactional id
	outboxes map[int32]*outbox      // by broker
	closed   bool
	work     sync.WaitGroup
	changed  wait.Signal // notified by Retry
	stop     chan struct{}
}

// A pendingTxn is a decided transaction whose markers are being written.
type pendingTxn struct {
	transaction.Markers
	partition int32 // the coordinator's partition of __transaction_state
	cancel    chan struct{}
	cancelled sync.Once
	ended     chan struct{} // closed when its goroutine ends
	// replaces is the earlier pendingTxn of the same id, if the coordinator was reloaded. It must end first, or its
	// markers could land in the producer's next transaction. The coordinator ignores its report, by Incarnation.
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
		stop: make(chan struct{})}
	s.image.Store(s.meta.Image())
	return s
}

// Send starts writing the markers of a transaction for the coordinator of a partition, and returns at once.
func (s *Sender) Send(partition int32, m transaction.Markers) {
	o := &pendingTxn{Markers: m, partition: partition, cancel: make(chan struct{}), ended: make(chan struct{})}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return
	}
	o.replaces = s.pending[m.ID]
	if o.replaces != nil {
		o.replaces.stop()
	}
	s.pending[m.ID] = o
	s.work.Add(1)
	go s.run(o)
}

// SetImage stores a new image. Call it after the partitions have applied the image, and before the coordinators do.
func (s *Sender) SetImage(img *image.Image) { s.image.Store(img) }

// Retry retries the pending transactions at once if topics have changed: leaders may have moved, or topics been
// deleted.
func (s *Sender) Retry(changes []image.TopicChange) {
	if len(changes) == 0 {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.changed.Notify()
	for _, id := range slices.Sorted(maps.Keys(s.outboxes)) {
		s.outboxes[id].returnMisrouted()
	}
}

// Drop cancels the transactions of a coordinator that has resigned. The next coordinator sends them again.
func (s *Sender) Drop(partition int32) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, o := range s.pending {
		if o.partition == partition {
			o.stop()
		}
	}
}

// Close cancels all pending transactions and waits for their goroutines.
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

// run writes the markers of one transaction, until they are complete or it is cancelled.
func (s *Sender) run(o *pendingTxn) {
	defer s.work.Done()
	defer close(o.ended)
	defer s.forget(o)
	if o.replaces != nil {
		<-o.replaces.ended
		o.replaces = nil
	}
	left := o.Partitions
	for attempt := 1; ; attempt++ {
		changed := s.changed.Next() // before the image is read, so that no change is missed
		var fenced bool
		left, fenced = s.write(o, left)
		if fenced {
			return
		}
		if len(left) == 0 && s.report(o) {
			s.forget(o)
			return
		}
		select {
		case <-time.After(backoff.After(attempt)):
		case <-changed:
		case <-o.cancel:
			return
		case <-s.stop:
			return
		}
	}
}

// forget removes a transaction from s.pending, unless a newer one has replaced it.
func (s *Sender) forget(o *pendingTxn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.pending[o.ID] == o {
		delete(s.pending, o.ID)
	}
}

// write makes one attempt to write markers, and returns the partitions that still lack theirs. fenced is true if a
// partition has seen a newer epoch.
func (s *Sender) write(o *pendingTxn, parts []transaction.TopicPartition) (left []transaction.TopicPartition,
	fenced bool) {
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
					ProducerEpoch: o.Producer.Epoch, TransactionResult: o.Commit, CoordinatorEpoch: o.CoordinatorEpoch,
					TransactionVersion: int8(o.Version)}})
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

// addMarkerPartition adds a partition to a marker. The partitions of a topic must be added consecutively.
func addMarkerPartition(m *message.WritableTxnMarker, p transaction.TopicPartition) {
	if n := len(m.Topics); n == 0 || m.Topics[n-1].Name != p.Topic {
		m.Topics = append(m.Topics, message.WritableTxnMarkerTopic{Name: p.Topic})
	}
	last := &m.Topics[len(m.Topics)-1]
	last.PartitionIndexes = append(last.PartitionIndexes, p.Partition)
}

// classify returns the partitions of a delivery that must be retried, and whether a newer epoch has fenced the
// transaction.
func (s *Sender) classify(o *pendingTxn, l *delivery) (left []transaction.TopicPartition, fenced bool) {
	if l.results == nil { // returned unsent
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
						"producer", o.Producer.ID, "epoch", o.Producer.Epoch, "topic", t.Name, "partition",
						p.PartitionIndex, "code", code.Name())
					fenced = true
				default:
					s.log.Debug("end marker comes again", "id", o.ID, "topic", t.Name, "partition", p.PartitionIndex,
						"code", code.Name())
					left = append(left, transaction.TopicPartition{Topic: t.Name, Partition: p.PartitionIndex})
				}
			}
		}
	}
	return left, fenced
}

// report notifies the coordinator that all markers are written. It returns false if the report must be repeated.
func (s *Sender) report(o *pendingTxn) bool {
	done := make(chan errcode.Code, 1)
	s.submit(o.partition, coordinator.Request{Body: o.Written()}, func(_ any, code errcode.Code) { done <- code })
	select {
	case code := <-done:
		switch code {
		case errcode.None, errcode.CoordinatorLoadInProgress:
			return true
		case errcode.NotCoordinator: // also returned when the coordinator's disk is full
			return !s.stillAwaited(o)
		}
		s.log.Warn("the end of a transaction was not noted; it will be", "id", o.ID, "code", code.Name())
		return false
	case <-o.cancel:
	case <-s.stop:
	}
	return true
}

// stillAwaited reports whether the coordinator still waits for the report about a transaction.
func (s *Sender) stillAwaited(o *pendingTxn) bool {
	question := o.Written()
	question.CheckOnly = true
	done := make(chan errcode.Code, 1)
	s.submit(o.partition, coordinator.Request{Body: question}, func(_ any, code errcode.Code) { done <- code })
	return <-done != errcode.NotCoordinator // the runtime replies even while it closes
}
