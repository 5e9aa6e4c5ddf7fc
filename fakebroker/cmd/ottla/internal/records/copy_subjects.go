package records

import (
	"context"
	"fmt"
	"slices"

	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
	browse "github.com/ottla-kafka/ottla/fakebroker/internal/tools/records"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/schemajson"
	"github.com/ottla-kafka/ottla/producer"
)

// connectSource makes the client of the source's registry, once.
func (j *copyJob) connectSource() error {
	if j.schemas.From != nil {
		return nil
	}
	r, err := j.RegistryClient(j.from.Streams)
	if err != nil {
		return err
	}
	j.schemas.From = j.wrap(r, j.from.Streams)
	if j.other == nil {
		j.schemas.To = r
	}
	return nil
}

// connectTarget makes the client of the target's registry, once. It comes after connectSource.
func (j *copyJob) connectTarget() (err error) {
	if j.schemas.To != nil {
		return nil
	}
	j.schemas.To, err = j.other.RegistryClient(j.from.Streams)
	if err != nil {
		return fmt.Errorf("%w\nottla: for the target, the flag is --to-registry URL", err)
	}
	return nil
}

// copiedSchema is a schema of the source, for keys or for values.
type copiedSchema struct {
	side schemajson.Side
	id   int
}

// targetID returns the id that the schema of a side has in the target's registry.
func (j *copyJob) targetID(ctx context.Context, t *schemajson.Translator, side copySide) (_ int, err error) {
	key := copiedSchema{side.Side, side.frame.ID}
	if j.places[key] == nil {
		j.places[key], err = schemajson.Places(ctx, t.From, side.frame.Version, side.Side, j.Topic, j.To)
		if err != nil {
			return 0, err
		}
	}
	return t.ID(ctx, j.places[key])
}

// lookUpID is targetID without registering.
func (j *copyJob) lookUpID(ctx context.Context, side copySide) (int, error) {
	lookUp := schemajson.Translator{From: j.schemas.From, To: j.schemas.To, Report: func(schemajson.Step) {}}
	return j.targetID(ctx, &lookUp, side)
}

// planSubjects finds out what the target's registry lacks, and changes nothing. A topic without schemas needs no
// registry, so it connects only for --register, or if a sample seems to name a schema.
func (j *copyJob) planSubjects(ctx context.Context) error {
	hasSchemas := false
	for _, r := range j.plan.samples {
		for _, side := range j.sidesOf(&producer.Record{Key: r.Key, Value: r.Value}) {
			hasSchemas = hasSchemas || side.seemsToNameSchema(r.Headers)
		}
	}
	if !j.Register && (j.other == nil || !hasSchemas) {
		return nil
	}

	j.schemas.Register, j.schemas.DryRun = j.Register, true
	j.schemas.Report = func(step schemajson.Step) {
		if step.Action == schemajson.Missing {
			j.from.Notef("warning: subject %s of the target %s", step.Subject, step.Detail)
		}
		j.plan.subjects = append(j.plan.subjects, step)
	}
	err := j.prepareSubjects(ctx)
	if err != nil && !hasSchemas && ctx.Err() == nil {
		j.from.Notef("warning: the subjects are not checked: %v", err)
		j.plan.subjects = nil
		return nil
	}
	return err
}

// registerSubjects makes the changes of planSubjects. A version that only later records have is added when they come.
func (j *copyJob) registerSubjects(ctx context.Context) error {
	j.schemas = schemajson.Translator{From: j.schemas.From, To: j.schemas.To, Register: j.Register,
		Report: func(step schemajson.Step) {
			switch step.Action {
			case schemajson.Registers:
				j.from.Notef("registered version %d of %s: %s", step.Version, step.Subject, step.Detail)
			case schemajson.Configures:
				j.from.Notef("subject %s: %s", step.Subject, step.Detail)
			case schemajson.Warns:
				j.from.Notef("warning: subject %s %s", step.Subject, step.Detail)
			}
		}}
	changes := slices.ContainsFunc(j.plan.subjects, func(s schemajson.Step) bool { return s.Action == schemajson.Registers })
	if !changes {
		return nil
	}
	return j.prepareSubjects(ctx)
}

// prepareSubjects gives the translator the subjects of the topic, and then the schemas of the samples.
func (j *copyJob) prepareSubjects(ctx context.Context) error {
	var needed []copySide
	for _, r := range j.plan.samples {
		sides := j.sidesOf(&producer.Record{Key: r.Key, Value: r.Value})
		if err := j.decodeSides(ctx, &r, sides); err != nil {
			return fmt.Errorf("%v: %w", placeOf(&r), err)
		}
		isBad := sides[0].bad != nil || sides[1].bad != nil // the copy reports it, and says where to continue
		if !isBad && j.where.filter.Matches(browse.ForFilter(r, sides[0].read, sides[1].read)) {
			needed = append(needed, slices.DeleteFunc(sides, func(s copySide) bool { return s.frame == nil })...)
		}
	}
	if needed == nil && !j.Register {
		return nil
	}
	if err := j.connectSource(); err != nil {
		return err
	}
	if err := j.connectTarget(); err != nil {
		return err
	}

	defer cli.ReportRegistryWait(j.from.Streams)()
	for _, side := range j.sidesOf(&producer.Record{}) {
		if side.raw {
			continue
		}
		if err := j.schemas.Prepare(ctx, side.Subject(j.To), side.Subject(j.Topic)); err != nil {
			return fmt.Errorf("subject %s: %w", side.Subject(j.To), err)
		}
	}
	for _, side := range needed {
		if _, err := j.targetID(ctx, &j.schemas, side); err != nil {
			return fmt.Errorf("the %s (%v): %w", side.Side, side.frame, err)
		}
	}
	return nil
}
