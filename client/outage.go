package client

import (
	"errors"
	"log/slog"
	"sync"
	"time"

	"github.com/ottla-kafka/ottla/client/machine"
)

// The first warning about an outage comes after warnAfter. The intervals then double up to maxWarningGap.
const (
	warnAfter     = 3 * time.Second
	maxWarningGap = 10 * time.Minute
	// outageReset is the time without a failed attempt after which an outage counts as over.
	outageReset = time.Minute
)

// outages limits the rate of "cannot connect" warnings. Attempts fail about every second on each connection.
type outages struct {
	log *slog.Logger

	mu    sync.Mutex
	down  map[int32]bool // brokers that could not be reached at the last attempt
	since time.Time
	last  time.Time // newest failure
	next  time.Time // no warning before
	count int       // warnings about this outage
	kind  string    // of the last warning
}

// failed records an attempt to connect that failed or is slow, and logs a warning if one is due.
func (o *outages) failed(broker int32, addr string, began time.Time, err error, hint string) {
	now := time.Now()
	o.mu.Lock()
	defer o.mu.Unlock()
	if len(o.down) == 0 || now.Sub(o.last) > outageReset {
		o.down = map[int32]bool{}
		o.since = began
		o.count = 0
		o.kind = ""
		o.next = began.Add(warnAfter)
	}
	o.down[broker], o.last = true, now
	kind := ""
	if !Retriable(err) || errors.Is(err, ErrAuth) { // warn at once: a retry will not help, or an operator may have to act
		kind = kindOf(err)
	}
	if now.Before(o.next) && (kind == "" || kind == o.kind) {
		return
	}
	o.count++
	gaps := machine.Backoff{First: 2 * warnAfter, Most: maxWarningGap}
	o.kind, o.next = kind, now.Add(gaps.Exact(o.count))
	args := []any{"addr", addr, "error", err}
	if broker >= 0 {
		args = append(args, "broker", broker)
	}
	if hint != "" {
		args = append(args, "hint", hint)
	}
	if lasted := now.Sub(o.since).Round(time.Millisecond); lasted >= warnAfter {
		args = append(args, "for", lasted)
	}
	o.log.Warn("kafka: cannot connect", args...)
}

// connected records that a broker has responded.
func (o *outages) connected(broker int32) {
	o.mu.Lock()
	defer o.mu.Unlock()
	delete(o.down, broker)
}

// kindOf classifies a non-retriable error. A change of class is logged at once.
func kindOf(err error) string {
	for kind, target := range map[string]error{"login": ErrAuth, "TLS": ErrTLS, "protocol": ErrProtocol, "cluster": ErrWrongCluster} {
		if errors.Is(err, target) {
			return kind
		}
	}
	return "other"
}
