package journal

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client/seam/wait"
	"github.com/ottla-kafka/ottla/txn/journal/internal/driver"
)

// latePool is a pool whose connections are silent if they are taken before back. It is also its own transaction.
type latePool struct {
	driver.Tx
	back  time.Time
	stale atomic.Int64  // silent connections that it has after that
	queue time.Duration // the wait for a connection
}

func (p *latePool) Begin(ctx context.Context) (driver.Tx, error) {
	if time.Now().Before(p.back) || p.stale.Add(-1) >= 0 {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	return p, wait.Sleep(ctx, p.queue)
}

func (*latePool) Rollback() error { return nil }

func TestStatementsLeaveSilentConnectionsAndSlowOnesFinish(t *testing.T) {
	const s = time.Second
	for name, c := range map[string]struct {
		outage, queue, statement, within time.Duration
		stale                            int64
	}{
		"a long outage":      {outage: time.Hour, within: 5 * s},
		"a warm pool":        {stale: 5, within: 10 * s},
		"a busy pool":        {queue: 20 * s, within: 25 * s},
		"a slow statement":   {statement: 600 * s, within: 3 * 600 * s},
		"an outage and slow": {outage: time.Minute, statement: 8 * s, within: 15 * s},
	} {
		synctest.Test(t, func(t *testing.T) {
			pool := &latePool{back: time.Now().Add(c.outage), queue: c.queue}
			pool.stale.Store(c.stale)
			var p postgres
			p.idle.Store(int64(DefaultConfig().valid()))
			work := func(ctx context.Context, _ driver.Tx) error { return wait.Sleep(ctx, c.statement) }
			for p.transact(t.Context(), pool, work) != nil {
				require.Less(t, time.Since(pool.back), c.within, name)
			}
			require.LessOrEqual(t, time.Since(pool.back), c.within, name)
		})
	}
}
