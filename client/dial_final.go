package client

import (
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ottla-kafka/ottla/client/internal/core"
	"github.com/ottla-kafka/ottla/client/internal/liveness"
	"github.com/ottla-kafka/ottla/client/sasl"
)

// dialHistory is what a client's attempts to connect have shown.
type dialHistory struct {
	disturbed atomic.Bool  // a connection has failed, or the other side has closed one
	took      atomic.Int64 // the time of the last attempt that worked

	mu    sync.Mutex
	state liveness.Dials
}

// succeeded records a new connection to a broker or bootstrap server.
func (h *dialHistory) succeeded(broker int32, took time.Duration) {
	h.took.Store(int64(took))
	if broker < 0 {
		return
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.state.Connected()
}

// markWorked records that a connected bootstrap server has turned out to be a broker.
func (h *dialHistory) markWorked() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.state.Worked = true
}

// failed is liveness.Dials.Failed under the lock.
func (h *dialHistory) failed(now time.Time, f liveness.Failure) (final, tryAll bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.state.Failed(now, f)
}

// judge marks a failure to connect as temporary, unless it is final.
func (l *link) judge(e *dialError) {
	_, programGivesUp := errors.AsType[*sasl.FinalError](e)
	if programGivesUp || Retriable(e) { // the error already has the right class
		return
	}

	final, tryAll := l.c.dials.failed(time.Now(), liveness.Failure{
		TLS: errors.Is(e, ErrTLS), ForRecords: l.purpose.Base() == core.Produce, RetryGap: l.retryGap(),
	})
	if tryAll {
		l.c.tryAllBrokers()
	}
	if !final {
		e.err = &temporaryError{e.err}
	}
}

// tryAllBrokers opens and closes a connection to each broker. Old connections outlive a change of certificates, so
// only new ones show whether a single broker has a bad certificate.
func (c *Client) tryAllBrokers() {
	for id := range c.Topology().Brokers {
		l := c.newLink(id, core.Metadata)
		l.retire()
		l.connectAhead()
	}
}

// temporaryError makes an error retriable that would be final for a new client.
type temporaryError struct{ err error }

func (e *temporaryError) Error() string { return e.err.Error() }
func (e *temporaryError) Unwrap() error { return e.err }
