package cli

import (
	"context"

	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/loss"
)

// WarnOf prints what a change would destroy. Every command that changes topics or the configs of brokers calls it
// first, also for a plan or a dry run. It never stops the command, because scripts rely on it.
func (s *Session) WarnOf(ctx context.Context, io Streams, change loss.Change) {
	for _, l := range change.Losses(ctx, s.Admin) {
		io.Notef("warning: %s", l.Text)
	}
}
