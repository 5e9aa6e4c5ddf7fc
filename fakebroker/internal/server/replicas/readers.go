package replicas

import (
	"slices"
	"sync"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/network"
)

// maxReaders is how many connections a partition remembers. A test has far fewer consumers of one partition.
const maxReaders = 32

// A Read is a consumer's successful fetch of a partition.
type Read struct {
	Conn     *network.Peer
	ClientID string
	Offset   int64
	Arrived  time.Time
}

// Readers holds the last Read of each connection, so that a test can wait until its consumer has a position. It is safe
// for concurrent use.
type Readers struct {
	mu   sync.Mutex
	last []Read // the oldest first
}

// Add replaces the earlier Read of the same connection.
func (r *Readers) Add(read Read) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.last = slices.DeleteFunc(r.last, func(old Read) bool { return old.Conn == read.Conn })
	if len(r.last) == maxReaders {
		r.last = slices.Delete(r.last, 0, 1)
	}
	r.last = append(r.last, read)
}

// Count returns how many connections with a client id have fetched after a time, and last at an offset from start on.
func (r *Readers) Count(clientID string, after time.Time, start int64) (n int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, read := range r.last {
		if read.ClientID == clientID && read.Arrived.After(after) && read.Offset >= start {
			n++
		}
	}
	return n
}

// Last returns the last Read of each connection.
func (r *Readers) Last() []Read {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.last)
}
