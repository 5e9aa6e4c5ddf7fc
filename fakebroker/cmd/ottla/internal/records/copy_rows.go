package records

import (
	"cmp"
	"context"
	"fmt"
	"hash/maphash"
	"slices"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/facts"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/schemajson"
)

// copiedRows are the keys whose rows a filtered copy has put into its target. Only those may get a tombstone: any other
// would reveal a key that the filter leaves out, or delete a row of somebody else.
//
// The set grows with the rows, so it holds only a hash of each key, as the target has that key.
type copiedRows struct {
	seed   maphash.Seed
	hashes map[uint64]int32 // the partition of the key's row, or severalPartitions
	keyIDs map[int]int      // the target's id for each schema of the source's keys; 0 if it has none
}

const severalPartitions = -1

// noteRow takes a record of the copy that the target has or gets. A tombstone deletes only the row in its own partition.
// So a key that is in two, as after a topic has grown, still gets its later tombstones.
func (j *copyJob) noteRow(key, value []byte, p int32) {
	if j.Repartition { // each key has one partition in the target
		p = 0
	}
	hash := maphash.Bytes(j.rows.seed, key)
	switch at, hasRow := j.rows.hashes[hash]; {
	case value != nil && hasRow && at != p:
		j.rows.hashes[hash] = severalPartitions
	case value != nil:
		j.rows.hashes[hash] = p
	case at == p:
		delete(j.rows.hashes, hash)
	}
}

// warnOfOldRows is for a filtered copy that starts beside rows whose writer it cannot know.
func (j *copyJob) warnOfOldRows() {
	if j.filtersTable() && !j.continues() && j.plan.targetOffsets > 0 {
		j.from.Notef("warning: this run deletes none of the rows that %s already has, unless it copies their keys again. "+
			"If an earlier copy wrote them, continue with the flags of that run, or copy into an empty topic", j.To)
	}
}

// filtersTable reports whether the copy has to keep track of its rows.
func (j *copyJob) filtersTable() bool { return j.where.filter != nil && j.plan.isTable() }

// readRows finds the rows of the runs that this one continues.
func (j *copyJob) readRows(ctx context.Context) error {
	j.rows = copiedRows{maphash.MakeSeed(), map[uint64]int32{}, map[int]int{}}
	if !j.filtersTable() || !j.continues() || len(j.after.written) == 0 {
		return nil
	}
	list := slices.DeleteFunc(facts.Partitions(j.plan.target), func(tp admin.TopicPartition) bool {
		return j.after.written[tp.Partition] == nil
	})
	cfg := j.to.Consumer
	cfg.Group = j.cfg.Group
	cfg.Isolation = j.cfg.Isolation
	cfg.MaxBytes = j.cfg.MaxBytes
	target := newSource(j.to, positions{kind: atStart}, cfg)
	ranges, err := target.ranges(ctx, list)
	for i, r := range ranges {
		ranges[i].Start = min(max(r.Start, j.after.written[r.Partition][0].from), r.End)
	}
	if err == nil {
		err = target.readRanges(ctx, ranges, func(r *consumer.Record) error {
			if j.after.hasWritten(r) {
				j.noteRow(r.Key, r.Value, r.Partition)
			} else { // another writer takes the row over
				delete(j.rows.hashes, maphash.Bytes(j.rows.seed, r.Key))
			}
			return nil
		})
	}
	if err != nil {
		return fmt.Errorf("a filtered copy of a compacted topic needs to read its target %s to continue: %w", j.To, err)
	}
	return nil
}

// hasRow reports whether the copy has a row for the key of a record.
func (j *copyJob) hasRow(ctx context.Context, r *consumer.Record, key copySide) (bool, error) {
	if len(j.rows.hashes) == 0 {
		return false, nil
	}
	inTarget := r.Key
	if j.other != nil && key.frame != nil && r.Headers.Get(key.Header()) == nil {
		id, err := j.keyID(ctx, key)
		if id == 0 {
			return false, err
		}
		inTarget = schemajson.WithID(r.Key, id)
	}
	_, ok := j.rows.hashes[maphash.Bytes(j.rows.seed, inTarget)]
	return ok, nil
}

// keyID returns the target's id for the schema of a key, or 0. It registers nothing, because the filter may leave out
// all keys with that schema.
func (j *copyJob) keyID(ctx context.Context, key copySide) (int, error) {
	if id, known := j.rows.keyIDs[key.frame.ID]; known || !j.continues() {
		return id, nil
	}
	if err := j.connectTarget(); err != nil {
		return 0, err
	}
	id, err := j.lookUpID(ctx, key)
	if schemajson.IsRegistryFailure(err) || ctx.Err() != nil {
		return 0, cmp.Or(err, context.Cause(ctx))
	}
	j.rows.keyIDs[key.frame.ID] = id
	return id, nil
}

// chooseInTable corrects the filter's choice for a table. A tombstone is wanted if the copy has its row. So is a value
// that no longer matches, which then becomes a tombstone: otherwise the target would keep the old value.
func (j *copyJob) chooseInTable(ctx context.Context, r *consumer.Record, sides []copySide, matches bool) (wanted bool, _ error) {
	isBad := slices.ContainsFunc(sides, copySide.isBad) // nobody knows whether it matches
	switch {
	case isBad && !matches:
		return false, nil
	case r.Value == nil:
	case matches:
		return true, nil
	case j.NoTombstones || !j.plan.sourceIsTable():
		return false, nil
	}
	return j.hasRow(ctx, r, sides[0])
}
