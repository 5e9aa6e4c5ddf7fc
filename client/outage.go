package client

import (
	"errors"
	"log/slog"
	"sync"
	"time"
)

// An outage is warned about when it has lasted for patience, and then in gaps that double up to mostSilence.
const (
	patience    = 3 * time.Second
	mostSilence = 10 * time.Minute
	// calm ends an outage whose broker nobody tries to reach any more.
	calm = time.Minute
)

// outages turns failed attempts to connect, which come every second and from each connection, into few warnings.
type outages struct {
	log *slog.Logger

	mu    sync.Mutex
	down  map[int32]bool // brokers that could not be reached at the last attempt
	since time.Time
	last  time.Time // newest failure
	next  time.Time // no warning before
	gap   time.Duration
	kind  string // of the last warning
}

// failed notes an attempt that began at began and failed, or that has no outcome yet.
func (o *outages) failed(broker int32, addr string, began time.Time, err error, hint string) {
	now := time.Now()
	o.mu.Lock()
	defer o.mu.Unlock()
	if len(o.down) == 0 || now.Sub(o.last) > calm {
		o.down, o.since, o.gap, o.kind = map[int32]bool{}, began, 2*patience, ""
		o.next = began.Add(patience)
	}
	o.down[broker], o.last = true, now
	kind := ""
	if !Retriable(err) || errors.Is(err, ErrAuth) { // the next attempt will fail too, or an operator may have to act
		kind = kindOf(err)
	}
	if now.Before(o.next) && (kind == "" || kind == o.kind) {
		return
	}
	o.kind, o.next = kind, now.Add(o.gap)
	o.gap = min(2*o.gap, mostSilence)
	args := []any{"addr", addr, "error", err}
	if broker >= 0 {
		args = append(args, "broker", broker)
	}
	if hint != "" {
		args = append(args, "hint", hint)
	}
	if lasted := now.Sub(o.since).Round(time.Millisecond); lasted >= patience {
		args = append(args, "for", lasted)
	}
	o.log.Warn("kafka: cannot connect", args...)
}

// connected notes that a broker answered.
func (o *outages) connected(broker int32) {
	o.mu.Lock()
	defer o.mu.Unlock()
	delete(o.down, broker)
}

// kindOf sorts the errors that waiting does not help.
func kindOf(err error) string {
	for kind, target := range map[string]error{"login": ErrAuth, "TLS": ErrTLS, "protocol": ErrProtocol, "cluster": ErrWrongCluster} {
		if errors.Is(err, target) {
			return kind
		}
	}
	return "other"
}
