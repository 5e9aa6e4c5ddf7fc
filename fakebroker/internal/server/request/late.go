package request

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/network"
	"github.com/ottla-kafka/ottla/wire"
)

// lateRequests are requests that a fault rule holds back until after their connection has closed.
type lateRequests struct {
	waiting atomic.Int64 // len(list), readable without the lock

	mu   sync.Mutex
	list []*lateRequest
}

type lateRequest struct {
	client string
	more   int           // number of the client's requests that must get a response first
	due    chan struct{} // closed when more reaches 0
}

// detach copies r, so that the caller can close its connection, and handles the copy when the fault rule says. The
// goroutine that waits for this ends at the latest when the node stops.
func (l *lateRequests) detach(srv *Server, r *Request) {
	late := r.clone()
	var due <-chan struct{}
	var when <-chan time.Time
	if n := r.outcome.LateAfter; n > 0 {
		due = l.await(r.Client(), n)
	} else {
		when = time.After(r.outcome.LateBy)
	}
	dropped := srv.held.context().Done()
	srv.tasks.Go(func() {
		select {
		case <-srv.tasks.Stopping():
			return
		case <-dropped:
			return
		case <-due:
		case <-when:
		}
		late.Received = time.Now()
		srv.log.Info("a fault rule's request arrives late", "api", late.Key, "peer", late.RemoteAddr)
		srv.handler(late)
	})
}

// clone returns an independent copy of r whose response is discarded.
func (r *Request) clone() *Request {
	frame := slices.Clone(r.x.Frame)
	rd := wire.NewReader(frame)
	_, _ = wire.ReadRequestHeader(rd) // the same bytes were decoded before
	c := *r
	c.session = &session{auth: r.session.auth, principal: r.session.principal}
	c.Body = c.session.body(r.Key)
	_ = c.Body.ReadFrom(rd, r.Version)
	c.x = network.Orphan(r.x.Conn, frame)
	c.outcome.Late = false
	c.outcome.Lose = false
	c.outcome.Answered = nil
	c.late = nil
	return &c
}

// await returns a channel that closes when n more requests of a client have got their responses.
func (l *lateRequests) await(client string, n int) <-chan struct{} {
	w := &lateRequest{client: client, more: n, due: make(chan struct{})}
	l.mu.Lock()
	l.list = append(l.list, w)
	l.mu.Unlock()
	l.waiting.Add(1)
	return w.due
}

// served counts a response for the late requests of the same client.
func (l *lateRequests) served(r *Request) {
	switch r.Key {
	case wire.KeyApiVersions, wire.KeySaslHandshake, wire.KeySaslAuthenticate:
		return // setting up a connection does not count
	}
	client := r.Client()
	l.mu.Lock()
	defer l.mu.Unlock()
	l.list = slices.DeleteFunc(l.list, func(w *lateRequest) bool {
		if w.client != client {
			return false
		}
		w.more--
		if w.more > 0 {
			return false
		}
		close(w.due)
		l.waiting.Add(-1)
		return true
	})
}
