package records

import (
	"cmp"
	"context"
	"fmt"

	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/schemajson"
	"github.com/ottla-kafka/ottla/producer"
)

// placementAdvice names the flag that places keys as the source's writers do.
func (p *copyPlan) placementAdvice() string {
	switch name := p.placement.Name(); name {
	case "":
		return "add --repartition if the writers use Java's partitioner, or else --partitioner librdkafka or --partitioner sarama"
	case "java":
		return "the source's keys fit Java's partitioner, so add --repartition"
	default:
		return fmt.Sprintf("the source's keys fit %s's partitioner, so add --partitioner %[1]s", name)
	}
}

// planFit prepares the check that records fit the target.
func (j *copyJob) planFit(ctx context.Context) error {
	connection := cmp.Or(j.other, &j.Connection)
	schemas, err := j.checkingRegistry(connection, j.to.Streams)
	if err != nil {
		return err
	}
	j.fit = j.newFit(j.to, schemas, j.plan.target)
	hasKeys := j.plan.targetOffsets != 0 && !j.KeepPartitions
	if hasKeys || j.partitioner != nil || j.to.Sets("partitioner.class", "partitioner") {
		choosePartitioner(ctx, j.to, j.fit, j.partitioner)
	}
	return nil
}

// planKeys refuses keys that would not be in the partitions to which their writers send them. A schema id is a part of the
// bytes that a partitioner hashes. A key with a new id would then be in two partitions, and compaction never repairs that.
func (j *copyJob) planKeys(ctx context.Context) error {
	p := &j.plan
	if len(p.target.Partitions) == 1 {
		return nil
	}
	p.keyChange = j.keyChange(ctx)
	if p.keyChange != "" && j.mayMisplaceKeys() {
		return j.misplacedKeys(p.keyChange)
	}
	return nil
}

// keyChange says what happens to the first sampled key that begins with a schema id. It returns "" if the bytes stay.
func (j *copyJob) keyChange(ctx context.Context) string {
	if j.other == nil {
		return ""
	}
	for _, r := range j.plan.samples {
		key := j.sidesOf(&producer.Record{Key: r.Key})[0]
		if r.Headers.Get(key.Header()) != nil || j.decode(ctx, &r, &key) != nil || key.frame == nil {
			continue
		}
		if j.connectTarget() != nil { // the copy reports it, if the filter lets such a record pass
			return ""
		}
		switch id, err := j.lookUpID(ctx, key); {
		case err != nil: // the registry chooses the id when it gets the schema
			return "may get another schema id"
		case id != key.frame.ID:
			return newSchemaID
		}
		return ""
	}
	return ""
}

const newSchemaID = "get another schema id"

// mayMisplaceKeys reports whether the records keep their partitions, although the user has not asked for that.
func (j *copyJob) mayMisplaceKeys() bool {
	return !j.Repartition && !j.KeepPartitions && len(j.plan.target.Partitions) > 1
}

func (j *copyJob) misplacedKeys(change string) error {
	return fmt.Errorf("the keys %s. Writers that hash them would send a key to another partition than its copy has, "+
		"and readers may end with its old value\nottla: %s. --keep-partitions copies them unchanged", change, j.plan.placementAdvice())
}

// addKeys adds a row to the plan if the bytes of the keys change.
func (j *copyJob) addKeys(t *cli.Table) {
	if j.plan.keyChange == "" {
		return
	}
	outcome := "keep their partitions"
	if j.Repartition {
		outcome = "are placed by their new bytes"
	}
	t.Add("keys", schemajson.Key.Subject(j.To), "rewrite", nil, nil, nil, "they "+j.plan.keyChange+", and "+outcome)
}
