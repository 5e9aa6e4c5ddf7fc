package records

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
)

// refuseLosses returns why the target would not end up like the source. Each reason names the flag that accepts it.
// The plan has only samples, so write checks each record again.
func (j *copyJob) refuseLosses() error {
	samples := j.plan.samples
	hasKeys := slices.ContainsFunc(samples, func(r consumer.Record) bool { return r.Key != nil })
	tooOld := j.checkPolicy()
	for i := 0; i < len(samples) && j.where.filter == nil; i++ { // a filter may leave a sample out
		tooOld = cmp.Or(tooOld, j.checkAge(&samples[i], time.Now()))
	}
	return cli.JoinErrors([]error{j.checkContinuation(), j.checkPlacement(hasKeys), j.checkPartitioner(), tooOld})
}

// checkPlacement refuses keys that keep their partitions in a topic with another number of them.
func (j *copyJob) checkPlacement(hasKeys bool) error {
	from, to := len(j.plan.source.Partitions), len(j.plan.target.Partitions)
	if !hasKeys || from == to || !j.mayMisplaceKeys() {
		return nil
	}
	return j.misplacedKeys(fmt.Sprintf("go from %s into %d", cli.Count(from, "partition"), to))
}

// checkPartitioner refuses Java's placement for the keys of other clients, unless the target's keys have it.
func (j *copyJob) checkPartitioner() error {
	isGuess := j.Repartition && !j.fit.IsKnown && len(j.plan.target.Partitions) > 1
	if !isGuess || cmp.Or(j.plan.placement.Name(), "java") == "java" {
		return nil
	}
	return fmt.Errorf("--repartition places keys as Java's producer does; %s, or --partitioner java", j.plan.placementAdvice())
}

// checkPolicy refuses a target whose configs would delete records that the source keeps, whatever their age.
func (j *copyJob) checkPolicy() error {
	from, to := j.plan.sourceConfigs, j.plan.targetConfigs
	keepsForEver := from.compacts() && !from.deletes()
	expires := to.deletes() && min(to.limit("retention.ms"), to.limit("retention.bytes")) < math.MaxInt64
	isSmaller := to.deletes() && to.limit("retention.bytes") < from.limit("retention.bytes")
	var reason string
	switch {
	case j.AllowLoss || from == nil:
		return nil
	case keepsForEver && expires:
		reason = fmt.Sprintf("the source is compacted, but the target %s has cleanup.policy=%s: retention (%s) deletes keys "+
			"that have not changed", j.To, to.value("cleanup.policy"), cmp.Or(to["retention.ms"].Meaning, "unknown"))
	case !from.compacts() && to.compacts():
		reason = fmt.Sprintf("the target %s is compacted, and the source is not: only the last record of each key stays", j.To)
	case isSmaller:
		reason = fmt.Sprintf("the target %s has retention.bytes=%s, and the source %s: it may delete records that the source keeps",
			j.To, to.value("retention.bytes"), from.value("retention.bytes"))
	default:
		return nil
	}
	return fmt.Errorf("%s. Change the target, or add --allow-loss", reason)
}

// checkAge refuses a record that the target would delete at once, and the source keeps.
func (j *copyJob) checkAge(r *consumer.Record, now time.Time) error {
	if j.AllowLoss || !j.plan.targetLimits.expires(r.Timestamp, now) || j.plan.sourceLimits.isPast(r.Timestamp, now) {
		return nil
	}
	return j.plan.targetConfigs.expiredError(j.To, r.Timestamp)
}
