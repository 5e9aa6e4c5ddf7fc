package machine

import (
	"math"
	"time"

	clientmachine "github.com/ottla-kafka/ottla/client/machine"
)

// backoff is the pause before attempt number failures+1: retry.backoff.ms
// doubled each time up to retry.backoff.max.ms, 20 % more or less (KIP-580).
func (m *Machine) backoff(failures int) time.Duration {
	most := m.cfg.RetryBackoffMax
	exact := clientmachine.Backoff{First: min(m.cfg.RetryBackoff, most), Most: most}.Exact(failures)
	// The jitter may exceed the limit. Otherwise a limited number of retries would be used up sooner.
	return clientmachine.Backoff{First: exact, Most: math.MaxInt64}.After(1, &m.rand)
}
