package fetch

import (
	"time"

	"github.com/ottla-kafka/ottla/client/seam"
)

// grownShare is the part of client.MemoryBudget that one fetch may grow to. A consumer that is not read keeps two
// responses of each broker, and the client's other consumers need the rest.
const grownShare = 64

// boundedWindow keeps the client's window within the settings that the application has chosen.
type boundedWindow struct {
	measured seam.Window
	least    int // fetch.min.bytes: a broker would hold a smaller fetch for all of fetch.max.wait.ms
	most     int // what a fetch may grow to, well below the client's MaxResponseBytes
}

func (w boundedWindow) Size(usual int) int {
	size := min(w.measured.Size(usual), max(usual, w.most))
	return max(size, min(usual, w.least))
}

// slowResponse is the wait for one broker's response. It continues if the response is dropped for a smaller one.
type slowResponse struct {
	since   time.Time // when the first fetch was sent
	arrived time.Time // when bytes last arrived; zero once a response is complete
	overdue bool      // the wait has exceeded request.timeout.ms
}

// arrivalPause is the longest time without bytes within one slowResponse. It covers a new connection.
const arrivalPause = 10 * time.Second

func (s *slowResponse) continues(now time.Time) bool { return now.Sub(s.arrived) < arrivalPause }
