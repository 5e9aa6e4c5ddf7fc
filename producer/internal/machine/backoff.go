package machine

import (
	"math"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/client/seam/backoff"
)

// backoff is the pause before attempt number failures+1: retry.backoff.ms
// doubled each time up to retry.backoff.max.ms, 20 % more or less (KIP-580).
func (m *Machine) backoff(failures int) time.Duration {
	// The jitter may exceed the limit. Otherwise a limited number of retries would be used up sooner.
	return backoff.Exponential{First: m.exactBackoff(failures), Most: math.MaxInt64}.After(1, &m.rand)
}

func (m *Machine) exactBackoff(failures int) time.Duration {
	most := m.cfg.RetryBackoffMax
	return backoff.Exponential{First: min(m.cfg.RetryBackoff, most), Most: most}.Exact(failures)
}

// retryAt returns when a partition of the broker is due again after that many failures. It joins a retry that is planned
// within its jitter. With a time of its own, each of thousands of partitions would cost a request and a scan of all.
func (b *broker) retryAt(now time.Time, failures int) time.Time {
	exact := b.machine.exactBackoff(failures)
	b.retries = slices.DeleteFunc(b.retries, func(at time.Time) bool { return !at.After(now) })
	for _, at := range b.retries {
		if (at.Sub(now) - exact).Abs() <= exact/5 {
			return at
		}
	}

	at := now.Add(b.machine.backoff(failures))
	b.retries = append(b.retries, at)
	return at
}
