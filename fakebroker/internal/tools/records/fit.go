package records

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/schemajson"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/producer/partition"
	"github.com/ottla-kafka/ottla/wire/errcode"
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
	// Partitioner places keys as the topic's writers do. Give it to the producer: it places all keys of a run.
	Partitioner partition.Partitioner
	// IsKnown says that the user or the topic's keys have chosen Partitioner.
	IsKnown bool

	source Source
	shape  partition.Topic
	rows   map[string][]int32 // the partitions in which the sample has a value of a key
	// guess names Partitioner if the topic has keys that show no single one. Only then, or with isUnread, is
	// isCompacted looked up.
	guess                      string
	isCompacted, warnedOfGuess bool
	isUnread                   bool // the sample has failed, although the user may read the topic
	key, value                 subjectCheck
	warn                       func(format string, args ...any)
}

// Origin says what a record keeps from the topic that it was read from.
type Origin struct {
	Partition bool // it was not chosen for this topic
	// The bytes of these sides are from another cluster, where a schema id means another schema.
	ForeignKey, ForeignValue bool
}

// Fit returns the check for a topic. It sends no request. Without a registry, it checks no subject. warn gets the
// checks that are left out for lack of a right, and a partitioner that is only a guess.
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
	sample, err := f.source.sampleKeys(ctx, f.shape)
	keys := sample.placement()
	name = cmp.Or(keys.Name(), keys.fitsAll(), "java")
	f.Partitioner, f.IsKnown = PartitionerNamed(name), keys.Name() != ""
	f.rows = sample.rows()
	switch {
	case keys.showsOne():
		return name
	case !keys.fitsJava():
		f.guess, f.isCompacted = name, f.lookUpCompaction(ctx)
	case err != nil && ctx.Err() == nil:
		f.warn("cannot read where topic %s has its keys, so new ones get Java's partitioner: %v", f.shape.Name, err)
		if !errors.Is(err, errcode.TopicAuthorizationFailed) { // a later run may see the keys, so a row can wait
			f.isUnread, f.isCompacted = true, f.lookUpCompaction(ctx)
		}
	}
	return ""
}

// lookUpCompaction returns false if the user may not describe the topic's configs. A value then gets only the warning.
func (f *Fit) lookUpCompaction(ctx context.Context) bool {
	rows, _ := admin.New(f.source.Client).DescribeConfigs(ctx, admin.TopicConfigs(f.shape.Name))
	policy, _ := rows[0].Get("cleanup.policy")
	return strings.Contains(policy, "compact")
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
	err := f.checkSide(ctx, &f.key, r.Key, r.Headers, from.ForeignKey)
	if errors.Is(err, ErrSchema) && r.Value == nil && !from.ForeignKey {
		return fmt.Errorf("%w. If its row has this plain key, write the tombstone as it is: "+
			"with a schema it has another key, and deletes nothing", err)
	}
	if err != nil {
		return err
	}
	return f.checkSide(ctx, &f.value, r.Value, r.Headers, from.ForeignValue)
}

// checkPlaceable refuses a tombstone that may miss its row. In a compacted topic whose partitioner is a guess, it also
// refuses a value that would leave a sampled row in another partition. Other guesses cause one warning.
func (f *Fit) checkPlaceable(r *producer.Record) error {
	_, named := r.Partition()
	rows := f.rows[string(r.Key)]
	isHashed := !named && len(r.Key) > 0
	replacesRow := r.Value == nil || f.isCompacted
	if isHashed && f.isUnread && replacesRow {
		return fmt.Errorf("%w: the keys of topic %s could not be read, so this record may miss its row; try again", ErrUnplaced, f.shape.Name)
	}
	if !isHashed || (rows == nil && f.guess == "") {
		return nil
	}

	to := f.Partitioner.Partition(&f.shape, r.Key, r.Value)
	elsewhere := slices.IndexFunc(rows, func(p int32) bool { return p != to })
	switch {
	case elsewhere >= 0 && replacesRow:
		return fmt.Errorf("%w: topic %s has a value of it in partition %d, but this record would go to partition %d",
			ErrUnplaced, f.shape.Name, rows[elsewhere], to)
	case f.guess == "" || (rows != nil && elsewhere < 0):
	case r.Value == nil:
		return fmt.Errorf("%w: the keys of topic %s show no single partitioner, so a tombstone may miss its row",
			ErrUnplaced, f.shape.Name)
	case !f.warnedOfGuess:
		f.warnedOfGuess = true
		f.warn("the keys of topic %s show no single partitioner, so this write uses that of %s", f.shape.Name, f.guess)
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
		return fmt.Errorf("%w: the %s seems to have %s", ErrSchema, side, foreignID)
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
