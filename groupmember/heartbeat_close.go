package groupmember

import (
	"cmp"
	"context"
	"fmt"
)

func (h *heartbeater) abandon() {
	h.cancel(ErrClosed)
	<-h.done
}

func (h *heartbeater) close() error {
	ctx, cancel := context.WithTimeout(context.Background(), h.cl.Config().CloseTimeout)
	defer cancel()
	return h.shutdown(ctx)
}

func (h *heartbeater) shutdown(ctx context.Context) error {
	if h.cfg.InstanceID != "" {
		return h.leave(ctx, leaveForNow)
	}
	return h.leave(ctx, leaveForGood)
}

func (h *heartbeater) leave(ctx context.Context, epoch int32) (err error) {
	if ctx.Err() == nil {
		h.change(func() { h.leaving = cmp.Or(h.leaving, epoch); h.protocol.drain() })
		signal(h.wake)
	}
	select {
	case <-h.done:
	case <-ctx.Done():
	}
	h.change(func() {
		if h.ctx.Err() == nil && h.leaveErr == nil && h.schedule.Epoch > 0 {
			h.leaveErr = fmt.Errorf("groupmember: %s group %q: closed without leaving the group, which notices when the session times out: %w",
				h.kind, h.cfg.GroupID, context.Cause(ctx))
		}
		err = h.leaveErr
	})
	h.abandon()
	return err
}
