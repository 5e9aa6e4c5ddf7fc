package txn

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync/atomic"

	"github.com/ottla-kafka/ottla/client"
	clientseam "github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/client/seam/backoff"
	"github.com/ottla-kafka/ottla/client/seam/wait"
)

// writerSession is one transactional id of a Writer, with the session that has it at present. The machine lets one
// worker at a time prepare it or write with it.
type writerSession struct {
	cl      *client.Client
	cfg     Config
	rand    backoff.Rand
	current atomic.Pointer[Session] // nil while none has started; explain reads it from any goroutine
}

func (ws *writerSession) init(cl *client.Client, cfg Config, n int) {
	cfg.ID = fmt.Sprint(cfg.ID, "-", n)
	ws.cl, ws.cfg = cl, cfg
	ws.rand = backoff.NewRand(rand.Uint64())
}

// prepare returns when the session can begin a transaction at once. It replaces one that has ended. The new one has the
// same id, so it aborts what the old one has left open.
func (ws *writerSession) prepare(ctx context.Context, failures int) error {
	if failures > 1 { // a single failure, such as an expired id, is no outage
		cfg := ws.cl.Config()
		delays := backoff.Exponential{First: cfg.RetryBackoff, Most: cfg.RetryBackoffMax}
		if err := wait.Sleep(ctx, delays.After(failures-1, &ws.rand)); err != nil {
			return err
		}
	}
	if s := ws.current.Load(); s != nil {
		if err := s.awaitIdle(ctx); err != nil || s.whyEnded("Begin") == nil {
			return err
		}
		ws.current.Store(nil)
		s.Abandon() // it has nothing left to send
	}

	s, err := start(ctx, ws.cl, ws.cfg, true)
	ws.current.Store(s)
	return err
}

// explain returns the cause of a ctx that has ended, with the last error of what the session waits for.
func (ws *writerSession) explain(ctx context.Context) error {
	if s := ws.current.Load(); s != nil {
		if err := s.interrupted(ctx); errors.Is(err, context.Cause(ctx)) {
			return err
		}
	}
	return clientseam.Explain(ws.cl, context.Cause(ctx), transactionWait(ws.cfg.ID))
}

func (ws *writerSession) close(ctx context.Context) error {
	if s := ws.current.Load(); s != nil {
		return s.Shutdown(ctx)
	}
	return nil
}
