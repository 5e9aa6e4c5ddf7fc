package groupmember

import (
	"fmt"
	"log/slog"
	"slices"
	"strings"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/groupmember/internal/machine"
)

// report logs what a step did to the membership: assignments and revocations at level Info, losses at level Warn. A
// consumer logs those of its member itself.
func (m *Member) report(eff *machine.Effects) {
	if m.cfg.owned {
		return
	}
	log := m.cl.Logger().With("group", m.cfg.GroupID)
	if eff.Err != nil {
		log.Warn("kafka group member: membership ended", "lost", names(lostIn(eff)), "error", eff.Err)
		return
	}
	for _, l := range eff.Lost {
		level := slog.LevelWarn
		if l.Cause == machine.ErrClosed {
			level = slog.LevelInfo // the application closed the member
		}
		log.Log(m.ctx, level, "kafka group member: partitions lost", "partitions", names(l.Parts), "cause", l.Cause)
	}
	if eff.Revoke != nil {
		log.Info("kafka group member: giving up partitions", "partitions", names(eff.Revoke.Parts))
	}
	if a := eff.Assigned; a != nil {
		log.Info("kafka group member: new assignment", "generation", a.Generation.ID, "gained", names(a.Added), "partitions", len(a.All))
	}
}

func lostIn(eff *machine.Effects) (parts []TopicPartition) {
	for _, l := range eff.Lost {
		parts = append(parts, l.Parts...)
	}
	return parts
}

// mostNames limits the partitions that one log line lists.
const mostNames = 20

// names formats partitions compactly: orders-0,1,2 payments-0.
func names(parts []TopicPartition) string {
	parts = slices.SortedFunc(slices.Values(parts), client.TopicPartition.Compare)
	var b strings.Builder
	for i, tp := range parts {
		switch {
		case i == mostNames:
			fmt.Fprintf(&b, " and %d more", len(parts)-i)
			return b.String()
		case i > 0 && parts[i-1].Topic == tp.Topic:
			fmt.Fprintf(&b, ",%d", tp.Partition)
		case i > 0:
			b.WriteString(" " + tp.String())
		default:
			b.WriteString(tp.String())
		}
	}
	return b.String()
}
