package run

import (
	"context"
	"fmt"
	"time"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/txn/stream/internal/machine"
	"github.com/ottla-kafka/ottla/txn/stream/internal/placement"
)

// An application that is new, or was reset, may read records from before its input has gained partitions. A key's old and
// new records then reach different tasks, although all counts fit. Only the oldest keys show that.

// formerCount returns the number of partitions from which an input has grown, if state is about to get the records of that
// time. Otherwise it returns 0, as it does if the topic cannot be read: the workers report that.
func formerCount(ctx context.Context, cl *client.Client, plan *machine.Plan, f *machine.Feed, partitions int32,
	offsets []admin.GroupOffset) int32 {
	if !f.Keyed || partitions <= 1 || len(assignmentsOf(f.Topic, offsets)) > 0 {
		return 0
	}
	from := admin.Earliest
	if where, isSet := plan.Starts[f.Topic]; isSet {
		switch timestamp, moves := where.Moves(time.Now()); {
		case moves && timestamp < 0: // the end
			return 0
		case moves:
			from = admin.At(time.UnixMilli(timestamp))
		}
	}

	spans, err := spansOf(ctx, cl, from, partitionsOf(f.Topic, partitions))
	if err != nil || len(spans) == 0 {
		return 0
	}
	last := spans[len(spans)-1].sample(ctx, cl)
	return placement.FormerCount(partitions, firstKeys(ctx, cl, spans), last)
}

// warnOfMovedKeys logs each input whose keys will have state in two tasks. A sample is no proof, so Run continues.
func (i *instance) warnOfMovedKeys(ctx context.Context) {
	l := i.layout
	for _, f := range l.Plan.Inputs {
		partitions := l.Topics[f.Topic].Partitions
		if former := formerCount(ctx, i.cl, l.Plan, f, partitions, i.offsets); former%l.Width(f) != 0 {
			i.log.Warn("kafka streams: the keys of an input have moved, because it has gained partitions. The old and the new "+
				"records of a key reach different tasks, so results will be wrong. Call Repartition right after From, and "+
				"then reset the application with "+l.Plan.ResetCommand(),
				"topic", f.Topic, "partitions", partitions, "former_partitions", former)
		}
	}
}

// checkFormerTasks fails if a first start with AllowGrowth needs the option Tasks. A reset forgets the number of tasks,
// and the default would be that of the grown input.
func checkFormerTasks(ctx context.Context, cl *client.Client, plan *machine.Plan, found map[string]admin.Topic,
	offsets []admin.GroupOffset) error {
	if _, hasStarted := found[plan.TasksTopic()]; hasStarted || !plan.AllowGrowth || plan.Tasks > 0 {
		return nil
	}
	for _, f := range plan.Inputs {
		partitions := int32(len(found[f.Topic].Partitions))
		former := formerCount(ctx, cl, plan, f, partitions, offsets)
		if former > 0 && fitsWithGrowth(ctx, cl, *plan, former, found, offsets) {
			return fmt.Errorf("the topic %q has grown from %d to %d partitions before the application's first start, so "+
				"the old and the new records of a key would reach different tasks. Set stream.Tasks(%[2]d), or call "+
				"Repartition right after From", f.Topic, former, partitions)
		}
	}
	return nil
}
