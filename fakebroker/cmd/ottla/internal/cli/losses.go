package cli

import (
	"context"
	"fmt"
	"time"

	"github.com/ottla-kafka/ottla/client/seam/wait"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/loss"
)

// WarnOf prints what a change would destroy. Every command that changes topics or the configs of brokers calls it
// first, also for a plan or a dry run. It reports whether records that exist now may be deleted.
func (s *Session) WarnOf(ctx context.Context, change loss.Change) (deletes bool) {
	for _, l := range change.Losses(ctx, s.Admin) {
		s.Notef("warning: %s", l.Text)
		deletes = deletes || l.Records
	}
	return deletes
}

// CountdownFlag is for commands that change configs without a plan. Scripts rely on that, so they ask no question.
type CountdownFlag struct {
	Yes bool `short:"y" help:"On a terminal, do not wait 10 s before a change that deletes records."`
}

// WarnInTime is WarnOf. On a terminal it then leaves time to stop a change that deletes records.
func (f CountdownFlag) WarnInTime(ctx context.Context, s *Session, change loss.Change, dryRun bool) error {
	deletes := s.WarnOf(ctx, change)
	watched := IsTerminal(s.Err) || IsTerminal(s.In) // the output may go through tee
	waits := deletes && watched && !f.Yes
	if !waits || dryRun {
		return nil
	}

	screen := Unescaped(s.Err)
	defer fmt.Fprintln(screen)
	for left := 10; left > 0; left-- {
		fmt.Fprintf(screen, "\rottla: the change is made in %2d s. Ctrl-C stops it, and --yes skips this wait", left)
		if err := wait.Sleep(ctx, time.Second); err != nil {
			return err
		}
	}
	return nil
}
