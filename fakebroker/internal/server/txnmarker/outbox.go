package txnmarker

import (
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/server/cluster"
	"github.com/ottla-kafka/ottla/fakebroker/internal/transaction"
	"github.com/ottla-kafka/ottla/wire/message"
)

// maxMarkersPerRequest is how many markers go to a broker in one request.
const maxMarkersPerRequest = 1000

// A delivery is the markers of one transaction for the partitions that one broker leads.
type delivery struct {
	to      int32 // broker
	marker  message.WritableTxnMarker
	results []message.WritableTxnMarkerResult // nil: it has come back, the partitions have other leaders now
	done    chan<- *delivery                  // has room
}

func (l *delivery) partitions() (all []transaction.TopicPartition) {
	for i := range l.marker.Topics {
		for _, p := range l.marker.Topics[i].PartitionIndexes {
			all = append(all, transaction.TopicPartition{Topic: l.marker.Topics[i].Name, Partition: p})
		}
	}
	return all
}

// A outbox holds what waits for one other broker. There is one request under way at a time, with everything that has come
// meanwhile; so the markers of a transaction never overtake those of the last one. While the broker cannot be reached the outbox
// keeps trying, and not each transaction: letters come back when other brokers lead their partitions. It holds one letter of a
// transaction at most.
//
//	post ──► waiting ──► under way ──► answered
//	            ▲            │ no answer: pause
//	            └────────────┘
//
// The lock of its Sender protects it.
type outbox struct {
	s       *Sender
	broker  int32
	waiting []*delivery // oldest first
	busy    bool        // a request is under way, or a pause
	backoff time.Duration
	timer   *time.Timer // of the pause
}

// post puts a letter into the outbox of its broker.
func (s *Sender) enqueue(l *delivery) {
	s.mu.Lock()
	defer s.mu.Unlock()
	o := s.outboxes[l.to]
	if o == nil {
		o = &outbox{s: s, broker: l.to, backoff: minBackoff}
		s.outboxes[l.to] = o
	}
	o.waiting = append(o.waiting, l)
	o.send()
}

// withdraw takes letters back that have not been sent. Those under way may still arrive: the next ones to that broker come later.
func (s *Sender) withdraw(deliveries []*delivery) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, l := range deliveries {
		if o := s.outboxes[l.to]; o != nil {
			o.waiting = slices.DeleteFunc(o.waiting, func(w *delivery) bool { return w == l })
		}
	}
}

// sort gives back the letters whose partitions the broker does not lead any more.
func (o *outbox) returnMisrouted() {
	img := o.s.image.Load()
	o.waiting = slices.DeleteFunc(o.waiting, func(l *delivery) bool {
		stays := o.s.brokers.Reachable(img, o.broker)
		for _, p := range l.partitions() {
			leader, _ := cluster.LeaderOf(img, p)
			stays = stays && leader == o.broker
		}
		if !stays {
			l.done <- l
		}
		return !stays
	})
}

// send sends what waits, if nothing is under way. Markers of one producer travel one after the other: an answer could not tell them apart.
func (o *outbox) send() {
	if o.busy || o.s.closed {
		return
	}
	o.returnMisrouted()
	var sent, later []*delivery
	req := &message.WriteTxnMarkersRequest{}
	producers := make(map[int64]bool)
	for _, l := range o.waiting {
		if len(sent) == maxMarkersPerRequest || producers[l.marker.ProducerId] {
			later = append(later, l)
			continue
		}
		producers[l.marker.ProducerId] = true
		sent, req.Markers = append(sent, l), append(req.Markers, l.marker)
	}
	if len(sent) == 0 {
		return
	}
	o.waiting, o.busy = later, true
	o.s.brokers.Send(o.s.image.Load(), o.broker, req, func(resp message.Response, err error) { o.handleResponse(sent, resp, err) })
}

// arrived hands out the answer to some letters. Without one they wait for another attempt.
func (o *outbox) handleResponse(sent []*delivery, resp message.Response, err error) {
	o.s.mu.Lock()
	defer o.s.mu.Unlock()
	if o.s.closed {
		return
	}
	if err == nil {
		results := resp.(*message.WriteTxnMarkersResponse).Markers
		for _, l := range sent {
			if i := slices.IndexFunc(results, func(r message.WritableTxnMarkerResult) bool { return r.ProducerId == l.marker.ProducerId }); i >= 0 {
				l.results = results[i : i+1]
			}
			l.done <- l
		}
		o.busy, o.backoff = false, minBackoff
		o.send()
		return
	}
	o.s.log.Debug("end markers come again", "broker", o.broker, "transactions", len(sent), "err", err)
	o.waiting = append(sent, o.waiting...)
	o.timer = time.AfterFunc(o.backoff, o.retry) // until stop
	o.backoff = min(2*o.backoff, maxBackoff)
	o.returnMisrouted()
}

func (o *outbox) retry() {
	o.s.mu.Lock()
	defer o.s.mu.Unlock()
	o.busy = false
	o.send()
}

// stop ends the pause, if there is one. The sender is closed.
func (o *outbox) stop() {
	if o.timer != nil {
		o.timer.Stop()
	}
}
