package txnmarker

import (
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/server/cluster"
	"github.com/ottla-kafka/ottla/fakebroker/internal/transaction"
	"github.com/ottla-kafka/ottla/wire/message"
)

// maxMarkersPerRequest limits the size of a WriteTxnMarkers request.
const maxMarkersPerRequest = 1000

// A delivery is the marker of one transaction for the partitions that one broker leads.
type delivery struct {
	to      int32 // broker id
	marker  message.WritableTxnMarker
	results []message.WritableTxnMarkerResult // nil if it was returned unsent, because the leaders have changed
	done    chan<- *delivery                  // buffered, so a send never blocks
}

func (l *delivery) partitions() (all []transaction.TopicPartition) {
	for _, t := range l.marker.Topics {
		for _, p := range t.PartitionIndexes {
			all = append(all, transaction.TopicPartition{Topic: t.Name, Partition: p})
		}
	}
	return all
}

// An outbox queues the deliveries for one other broker. It has one request in flight at a time, so the markers of a
// transaction never overtake those of the previous one. While the broker is unreachable, the outbox retries for all
// transactions together. It returns a delivery unsent when its partitions get other leaders. It holds at most one
// delivery for each transaction.
//
//	enqueue ──► waiting ──► in flight ──► done
//	               ▲            │ no response: backoff
//	               └────────────┘
//
// The Sender's lock protects it.
type outbox struct {
	s        *Sender
	broker   int32
	waiting  []*delivery // oldest first
	busy     bool        // a request is in flight, or the backoff is running
	failures int         // requests in a row that failed
	timer    *time.Timer // of the backoff
}

// enqueue adds a delivery to the outbox of its broker.
func (s *Sender) enqueue(l *delivery) {
	s.mu.Lock()
	defer s.mu.Unlock()
	o := s.outboxes[l.to]
	if o == nil {
		o = &outbox{s: s, broker: l.to}
		s.outboxes[l.to] = o
	}
	o.waiting = append(o.waiting, l)
	o.send()
}

// withdraw removes deliveries that have not been sent. Those in flight may still arrive, but before any later ones.
func (s *Sender) withdraw(deliveries []*delivery) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, l := range deliveries {
		if o := s.outboxes[l.to]; o != nil {
			o.waiting = slices.DeleteFunc(o.waiting, func(w *delivery) bool { return w == l })
		}
	}
}

// returnMisrouted hands back the deliveries whose broker is down, or no longer leads all their partitions.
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

// send sends the waiting deliveries, unless a request is in flight. A request has one marker for each producer at most,
// because results are matched by producer id.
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
	o.s.brokers.Send(o.s.image.Load(), o.broker, req, func(resp message.Response, err error) {
		o.handleResponse(sent, resp, err)
	})
}

// handleResponse passes the results of a request to its deliveries. After an error it queues them again and backs off.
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
		o.busy, o.failures = false, 0
		o.send()
		return
	}
	o.s.log.Debug("end markers come again", "broker", o.broker, "transactions", len(sent), "err", err)
	o.waiting = append(sent, o.waiting...)
	o.failures++
	o.timer = time.AfterFunc(backoff.After(o.failures), o.retry) // stop cancels it
	o.returnMisrouted()
}

func (o *outbox) retry() {
	o.s.mu.Lock()
	defer o.s.mu.Unlock()
	o.busy = false
	o.send()
}

// stop cancels the backoff timer. The Sender is closed by then.
func (o *outbox) stop() {
	if o.timer != nil {
		o.timer.Stop()
	}
}
