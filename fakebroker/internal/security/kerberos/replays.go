package kerberos

import (
	"crypto/sha256"
	"sync"
	"time"
)

// maxRequests bounds each half of the replay cache: 50,000 need about 3 MB.
const maxRequests = 50_000

// replays is the replay cache: it remembers recent requests, so that a copy of one is refused. When its newer half is
// old or full, that half replaces the older one. A copy of a forgotten request still fails, because its sender cannot
// sign the last message of the login.
type replays struct {
	mu           sync.Mutex
	newer, older map[[sha256.Size]byte]struct{}
	since        time.Time // when newer was started
}

// first reports whether a request comes for the first time.
func (r *replays) first(request []byte, now time.Time) bool {
	sum := sha256.Sum256(request)
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.newer == nil || now.Sub(r.since) > 2*skew || len(r.newer) >= maxRequests {
		r.older = r.newer
		r.newer = make(map[[sha256.Size]byte]struct{})
		r.since = now
	}
	_, inNewer := r.newer[sum]
	_, inOlder := r.older[sum]
	r.newer[sum] = struct{}{}
	return !inNewer && !inOlder
}
