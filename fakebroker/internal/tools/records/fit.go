package records

import (
	"context"
	"errors"
	"fmt"
	"maps"

	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/schemajson"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/producer/partition"
)

// The errors of Fit.Check match one of these. The caller adds how to write the record on purpose.
var (
	ErrMisplaced = errors.New("the key would be in two partitions")
	ErrUnplaced  = errors.New("the key's partition is unknown")
	ErrSchema    = errors.New("the record does not fit the topic's schemas")
)

// Fit is the one check that a record fits the topic that it enters, in its partition and in its schemas. All commands
// and pages that write records use it. It is for one goroutine.
type Fit struct {
	// Partitioner places keys as the topic's writers do. Give it to the producer.
	Partitioner partition.Partitioner
	// IsKnown says that the user or the topic's keys have chosen Partitioner.
	IsKnown bool

	source     Source
	shape      partition.Topic
	placeable  map[string]sighting // if not nil, only these keys have a known partition
	hasUnread  bool                // the topic may have other keys too
	key, value subjectCheck
	warn       func(format string, args ...any)
}

// Origin says what a record keeps from the topic that it was read from.
type Origin struct {
	Partition bool // it was not chosen for this topic
	// The bytes of these sides are from another cluster, where a schema id means another schema.
	ForeignKey, ForeignValue bool
}

// Fit returns the check for a topic. It sends no request. Without a registry, it checks no subject. warn gets the
// checks that are left out for lack of a right.
func (s Source) Fit(topic string, partitions int, warn func(format string, args ...any)) *Fit {
	return &Fit{Partitioner: partition.Default, source: s, warn: warn,
		shape: partition.Topic{Name: topic, Partitions: int32(partitions)},
		key:   subjectCheck{side: schemajson.Key, subject: schemajson.Key.Subject(topic)},
		value: subjectCheck{side: schemajson.Value, subject: schemajson.Value.Subject(topic)}}
}

// FindPartitioner sets Partitioner from the topic's first and last keys. It returns the partitioner's name, or "" unless
// the keys show exactly one.
func (f *Fit) FindPartitioner(ctx context.Context) (name string) {
	if f.shape.Partitions < 2 {
		return ""
	}
	keys, rows, err := f.source.samplePlacement(ctx, f.shape)
	f.Partitioner, f.IsKnown = keys.partitioner(rows), keys.Name() != ""
	switch {
	case keys.showsOne():
		return keys.Name()
	case !keys.mayBeJavas():
		f.placeable, f.hasUnread = map[string]sighting{}, keys.isPartial
		maps.Copy(f.placeable, rows.seen)
	case err != nil && ctx.Err() == nil:
		f.warn("cannot read where topic %s has its keys, so new ones get Java's partitioner: %v", f.shape.Name, err)
	}
	return ""
}

// Check returns an error if the topic's readers would misread a record. Other errors are those of the registry.
func (f *Fit) Check(ctx context.Context, r *producer.Record, from Origin) error {
	if err := f.checkPlaceable(r); err != nil {
		return err
	}
	if from.Partition {
		if err := f.Misplaced(r); err != nil {
			return err
		}
	}
	if err := f.checkSide(ctx, &f.key, r.Key, r.Headers, from.ForeignKey); err != nil {
		return err
	}
	return f.checkSide(ctx, &f.value, r.Value, r.Headers, from.ForeignValue)
}

// checkPlaceable refuses a key that the topic may have in an unknown partition. A key that is certainly new only
// causes a warning.
func (f *Fit) checkPlaceable(r *producer.Record) error {
	_, named := r.Partition()
	_, seen := f.placeable[string(r.Key)]
	isHashed := !named && len(r.Key) > 0
	switch {
	case !isHashed || seen || f.placeable == nil:
	case f.hasUnread:
		return fmt.Errorf("%w: the first and last keys of topic %s do not include it, and show no single partitioner",
			ErrUnplaced, f.shape.Name)
	case !f.IsKnown:
		f.placeable = nil
		f.warn("the keys of topic %s do not show their partitioner, so new keys get Java's", f.shape.Name)
	}
	return nil
}

// Misplaced returns an error if a record names a partition to which the topic's writers would not send its key.
func (f *Fit) Misplaced(r *producer.Record) error {
	p, named := r.Partition()
	if !named || r.Key == nil {
		return nil
	}
	usual := f.Partitioner.Partition(&f.shape, r.Key, r.Value)
	if usual < 0 || usual == p {
		return nil
	}
	if !f.IsKnown && IsUsualPartition(&f.shape, r.Key, p) {
		return nil
	}
	return fmt.Errorf("%w: the record is of partition %d, but writers of topic %s send its key to partition %d",
		ErrMisplaced, p, f.shape.Name, usual)
}

// maxFittingIDs bounds the ids that a subjectCheck remembers.
const maxFittingIDs = 1000

// subjectCheck is what a Fit knows about the subject of the keys or of the values.
type subjectCheck struct {
	side    schemajson.Side
	subject string

	lookedUp, exists bool
	fitting          map[string]bool // schema ids and GUIDs, with their magic bytes
}

func (f *Fit) checkSide(ctx context.Context, c *subjectCheck, data []byte, headers producer.Headers, isForeign bool) error {
	if data == nil {
		return nil
	}
	if f.source.Registry != nil && !c.lookedUp {
		if err := f.lookUp(ctx, c); err != nil {
			return err
		}
	}
	if !c.exists && !isForeign {
		return nil
	}

	if isForeign && c.side.SeemsNamed(data, headers) {
		if err := f.checkForeign(ctx, c.side, data, headers); err != nil {
			return err
		}
	}
	header := headers.Get(c.side.Header())
	name := schemajson.NameIn(data, header)
	if !c.exists || c.fitting[string(name)] {
		return nil
	}

	fits, err := schemajson.IsOfSubject(ctx, f.source.Registry, c.subject, data, header)
	switch {
	case err != nil:
		return fmt.Errorf("cannot check the %s against the subject %s: %w", c.side, c.subject, err)
	case !fits:
		return fmt.Errorf("%w: the %s has no schema of the subject %s", ErrSchema, c.side, c.subject)
	case c.fitting == nil || len(c.fitting) == maxFittingIDs:
		c.fitting = map[string]bool{}
	}
	c.fitting[string(name)] = true
	return nil
}

// checkForeign refuses bytes of another cluster that seem to name a schema, unless they are a plain key.
func (f *Fit) checkForeign(ctx context.Context, side schemajson.Side, data []byte, headers producer.Headers) error {
	const foreignID = "a schema id of another cluster, which may mean another schema here"
	isBareKey := side == schemajson.Key && headers.Get(side.Header()) == nil
	switch {
	case isBareKey && side.LacksSchemas(ctx, f.source.Registry, f.shape.Name, headers):
		return nil
	case !isBareKey || f.key.exists:
		return fmt.Errorf("%w: the %s has %s", ErrSchema, side, foreignID)
	case schemajson.HasNumberSize(data) && data[2] != 0: // a time in milliseconds, say; few registries have 65,536 ids
		return nil
	}
	return fmt.Errorf("%w: the key seems to have %s. If the keys are plain, -r URL lets the registry confirm that", ErrSchema, foreignID)
}

// lookUp finds out whether the subject exists.
func (f *Fit) lookUp(ctx context.Context, c *subjectCheck) error {
	_, err := f.source.Registry.Version(ctx, c.subject, "latest")
	switch {
	case schemajson.IsDenied(err):
		f.warn("the %ss are not checked against the subject %s: %v", c.side, c.subject, err)
	case err != nil && !schemajson.IsNotFound(err):
		return fmt.Errorf("cannot check whether the topic has the subject %s: %w", c.subject, err)
	}
	c.lookedUp, c.exists = true, err == nil
	return nil
}
