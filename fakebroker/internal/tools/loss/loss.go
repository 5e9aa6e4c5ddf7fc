// Package loss says what a change to topics would destroy, before it is made. The command prints that as a warning. The
// console asks for a confirmation, and refuses changes to internal topics.
//
// The package judges the effect, not the kind of request: a smaller retention.ms deletes records as surely as
// DeleteRecords does. It only reads from the cluster.
package loss

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/shown"
)

// Change is what a command or a form is about to do.
type Change struct {
	Configs    []admin.ConfigChange // of topics and brokers; each sets or deletes a value
	Partitions []admin.MorePartitions
	Writes     []string // topics that are created or moved, or get records
	Deletes    []string // topics that are deleted, or lose records

	// MayHoldSchemas says that a topic of Writes is like that of a registry: compacted, with one partition.
	MayHoldSchemas bool
}

// Loss is one effect that cannot be undone.
type Loss struct {
	Text    string // such as "orders: retention of 30 ms instead of 7 days: deletes all 81,204 records"
	Records bool   // records that exist now are deleted, or may be
}

// timeout limits all lookups of one change. People lower a retention when disks are full and brokers are down, and
// that must not wait for a count.
const timeout = 5 * time.Second

// Losses returns what the change would destroy. A failed lookup is no error: the loss then says what is unknown. A
// topic that does not exist has nothing to lose.
func (c Change) Losses(ctx context.Context, adm *admin.Admin) []Loss {
	ctx, cancel := context.WithTimeoutCause(ctx, timeout, fmt.Errorf("no response within %v", timeout))
	defer cancel()
	l := lookup{adm.SkipOffline(), time.Now()}
	losses := slices.Concat(l.partitions(ctx, c.Partitions), l.configs(ctx, c.Configs))
	return append(c.internal(ctx, l), losses...) // last, because a broker that hangs would use up the timeout
}

// lookup reads what the cluster has at one time.
type lookup struct {
	adm *admin.Admin
	now time.Time
}

func (l lookup) partitions(ctx context.Context, more []admin.MorePartitions) (losses []Loss) {
	if len(more) == 0 {
		return nil
	}
	totals := map[string]int{}
	var names []string
	for _, m := range more {
		totals[m.Topic] = m.Total
		names = append(names, m.Topic)
	}
	topics, _ := l.adm.DescribeTopics(ctx, names...) // each row has its own error
	for _, t := range topics {
		if isMissing(t.Err) || totals[t.Name] <= len(t.Partitions) {
			continue
		}
		grown := shown.Count(totals[t.Name], "partition")
		if t.Err == nil {
			grown += " instead of " + shown.Number(len(t.Partitions))
		}
		losses = append(losses, Loss{Text: t.Name + ": " + grown + ": partitions cannot be removed, " +
			"and new records of a key may go to another partition than its older ones"})
	}
	return losses
}
