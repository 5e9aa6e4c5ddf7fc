package wait

import (
	"context"
	"math/rand/v2"
	"time"

	"github.com/ottla-kafka/ottla/client/seam/backoff"
)

// Backoff returns the wait after a number of failures: b.Exact, less a jitter of up to a fifth. The jitter keeps
// clients from retrying at the same moment, and never delays a recovery.
//
// seed is the client's Config.Seed. The same arguments give the same wait, unless seed is zero.
//
// Use b.Exact for a poll, and where shorter waits would use up a limited number of attempts too early.
func Backoff(b backoff.Exponential, failures int, seed uint64) time.Duration {
	if seed == 0 {
		seed = rand.Uint64()
	}
	ofSeed := backoff.NewRand(seed) // so that neighbouring seeds share no waits
	ofAttempt := backoff.NewRand(ofSeed.Uint64() + uint64(failures))
	exact := b.Exact(failures)
	jitter := ofAttempt.Uint64() % uint64(exact/5+1)
	return exact - time.Duration(jitter)
}

// Sleep waits for d, or until ctx ends. It returns the cause if ctx has ended, even if d has passed too.
func Sleep(ctx context.Context, d time.Duration) error {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-ctx.Done():
	}
	return context.Cause(ctx)
}
