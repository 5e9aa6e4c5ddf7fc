package records

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
	"github.com/ottla-kafka/ottla/fakebroker/internal/registry/seam"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/datatypes"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/rawjson"
	browse "github.com/ottla-kafka/ottla/fakebroker/internal/tools/records"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/schemajson"
	"github.com/ottla-kafka/ottla/producer"
)

// copySide is the key or the value of a record that is copied.
type copySide struct {
	schemajson.Side
	data    *[]byte        // in the new record
	named   datatypes.Type // nil unless the user has named one
	raw     bool
	decoded *bool // this side of an earlier record has fit its schema

	frame *seam.Frame  // nil if the bytes name no schema
	read  seam.Reading // for the filter; zero unless the side is decoded
	bad   error        // why the bytes do not fit their type, or the schema that they seem to name
}

func (j *copyJob) sidesOf(out *producer.Record) []copySide {
	sides := []copySide{{Side: schemajson.Key, data: &out.Key, raw: j.Raw.key, decoded: &j.decoded.key},
		{Side: schemajson.Value, data: &out.Value, raw: j.Raw.value, decoded: &j.decoded.value}}
	for i := range sides {
		sides[i].named = j.types.Of(j.Topic, sides[i].Side)
	}
	return sides
}

// seemsToNameSchema reports whether the side of a record has what may be a schema id. Bytes that fit their named type
// begin with none. Others may: the topic can have moved to a registry since a profile got the type.
func (s *copySide) seemsToNameSchema(headers producer.Headers) bool {
	data := *s.data
	beginsWithID := len(data) >= 5 && data[0] == 0 && int32(binary.BigEndian.Uint32(data[1:])) > 0
	if beginsWithID && s.named != nil {
		_, err := s.named.Read(data)
		beginsWithID = err != nil
	}
	return !s.raw && (beginsWithID || headers.Get(s.Header()) != nil)
}

// convert returns the record for the target, unless the filter or --bad-records leaves it out.
func (j *copyJob) convert(ctx context.Context, r *consumer.Record) (out producer.Record, wanted bool, err error) {
	out = producer.Record{Topic: j.To, Key: r.Key, Value: r.Value, Headers: r.Headers, Timestamp: r.Timestamp}
	if !j.Repartition {
		out = out.To(r.Partition)
	}
	if j.other == nil && j.where.filter == nil {
		return out, true, nil
	}
	return j.rewrite(ctx, r, out)
}

// rewrite filters a record, and translates its schema ids. It stands apart because it moves out to the heap.
func (j *copyJob) rewrite(ctx context.Context, r *consumer.Record, out producer.Record) (_ producer.Record, wanted bool, err error) {
	out.Headers = slices.Clone(out.Headers)
	sides := j.sidesOf(&out)
	if err := j.decodeSides(ctx, r, sides); err != nil {
		return out, false, err
	}
	wanted, err = j.choose(ctx, r, sides)
	isRow := j.filtersTable() && r.Key != nil
	if matches := wanted; isRow && err == nil {
		wanted, err = j.chooseInTable(ctx, r, sides, matches)
		if !matches && r.Value != nil {
			out.Value, sides[1].frame = nil, nil
			out.Headers = slices.DeleteFunc(out.Headers, func(h producer.Header) bool { return h.Key != schemajson.Key.Header() })
		}
	}
	if !wanted {
		return out, false, err
	}

	for _, side := range sides {
		if side.frame == nil || j.other == nil {
			continue
		}
		if err := j.translate(ctx, side, out.Headers); err != nil {
			return out, false, fmt.Errorf("the %s (%v): %w", side.Side, side.frame, err)
		}
	}
	if isRow {
		j.noteRow(out.Key, out.Value, r.Partition)
	}
	return out, true, nil
}

// choose applies --bad-records and the filter.
func (j *copyJob) choose(ctx context.Context, r *consumer.Record, sides []copySide) (wanted bool, _ error) {
	if i := slices.IndexFunc(sides, copySide.isBad); i >= 0 {
		if !j.keyPasses(r, sides) {
			return false, nil
		}
		return j.handleBad(ctx, r, sides[i])
	}
	if j.where.filter == nil || j.search.Matches(browse.ForFilter(*r, sides[0].read, sides[1].read)) {
		return true, nil
	}
	if j.BadRecords == "stop" && j.search.Blind() != "" { // at once, so that a later run continues with this record
		return false, errors.New("the filter cannot see the fields of a binary value: name its type with --value-type, " +
			"or add --bad-records skip to leave such records out")
	}
	return false, nil
}

func (s copySide) isBad() bool { return s.bad != nil }

func (j *copyJob) keyPasses(r *consumer.Record, sides []copySide) bool {
	return sides[0].isBad() || j.where.filter.OnKey().Matches(browse.ForFilter(*r, sides[0].read, sides[1].read))
}

const badRecordsAdvice = "add --bad-records copy or --bad-records skip for this record and others like it"

// handleBad does what --bad-records says.
func (j *copyJob) handleBad(ctx context.Context, r *consumer.Record, side copySide) (wanted bool, _ error) {
	if side.named != nil && j.BadRecords == "stop" {
		return false, fmt.Errorf("the filter cannot read the %s: %w\nottla: %s", side.Side, side.bad, badRecordsAdvice)
	}
	if advice := j.stopsAt(ctx, side); advice != "" {
		return false, fmt.Errorf("the %s seems to name a schema: %w\nottla: %s", side.Side, side.bad, advice)
	}

	outcome := "is copied"
	switch {
	case j.BadRecords == "skip" && j.plan.isTable():
		outcome = "is skipped, so its key may keep an old value"
	case j.BadRecords == "skip":
		outcome = "is skipped"
	case side.frame == nil && side.named == nil && j.other != nil:
		outcome = "is copied as it is, and in the target its id may mean another schema"
	}
	j.bad++
	if j.bad <= maxDecodeWarnings {
		j.from.Notef("%v %s: the %s: %v", placeOf(r), outcome, side.Side, side.bad)
	}
	return j.BadRecords == "copy", nil
}

// stopsAt returns what to do about a bad record that ends the copy, or "". Good binary data can begin like a schema id,
// so nothing is skipped for a side that shows no other sign of schemas. Numbers as keys can even fit one by chance.
func (j *copyJob) stopsAt(ctx context.Context, side copySide) (advice string) {
	hasFormat := *side.decoded || side.named != nil
	if j.BadRecords == "copy" || (j.BadRecords == "skip" && hasFormat) {
		return ""
	}
	unproven := side.frame == nil && (!*side.decoded || side.Side == schemajson.Key)
	if unproven && side.LacksSchemas(ctx, j.schemas.From, j.Topic, nil) {
		advice = fmt.Sprintf("if no %s of the topic names a schema, add --raw=%[1]s. Otherwise ", side.Side)
	}

	switch {
	case j.BadRecords == "stop":
		return advice + badRecordsAdvice
	case advice != "":
		return advice + "continue after this record"
	}
	return ""
}

// decodeSides returns an error only if the registry fails.
func (j *copyJob) decodeSides(ctx context.Context, r *consumer.Record, sides []copySide) error {
	for i := range sides {
		if err := j.decode(ctx, r, &sides[i]); err != nil {
			return fmt.Errorf("the %s seems to name a schema: %w", sides[i].Side, explainUnreachable(err))
		}
	}
	return nil
}

// decode finds the schema of a side. Binary data may begin like a schema id by chance, so the bytes have to fit it,
// unless the schema is that of the topic.
func (j *copyJob) decode(ctx context.Context, r *consumer.Record, side *copySide) error {
	data := *side.data
	if j.other != nil && side.seemsToNameSchema(r.Headers) {
		side.named = nil // in the target, the id may mean another schema
	}
	filter := j.where.filter
	isFiltered := filter != nil && (side.Side == schemajson.Key || len(filter.OnKey()) < len(filter))
	if side.named != nil && data != nil && isFiltered {
		side.read, side.bad = side.named.Read(data)
		side.read.JSON = compact(side.read.JSON)
	}
	if side.named != nil || !side.seemsToNameSchema(r.Headers) {
		return nil
	}
	if err := j.connectSource(); err != nil {
		return fmt.Errorf("%w\nottla: if the topic has no schemas, add --raw", err)
	}

	read, frame, err := schemajson.Read(ctx, j.schemas.From, r.Topic, side.Side, data, r.Headers)
	switch {
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case schemajson.IsRegistryFailure(err):
		return err
	case j.isPlainKey(ctx, r, side, frame):
		side.read = read
	case err != nil:
		side.bad = err
		named := schemajson.Named(ctx, j.schemas.From, r.Topic, side.Side, data, r.Headers)
		hasSchemas := *side.decoded && side.Side == schemajson.Value // a key may have fit by chance
		if named != nil && (hasSchemas || named.Subject == side.Subject(r.Topic)) {
			side.frame = named
		}
	case frame == nil:
	case side.Side == schemajson.Key && strings.HasSuffix(frame.Subject, "-value"): // as many keys that are numbers do
		side.bad = errors.New("that is a schema of values (" + frame.String() + ")")
	default:
		side.frame, side.read = frame, read
		*side.decoded = true
	}
	return nil
}

// isPlainKey reports whether a side is a number that only begins like a schema id. fits is the schema that it fits, or
// nil. A topic without a subject for its keys still has schemas in them if earlier keys had, or if the subject is named
// after a record.
func (j *copyJob) isPlainKey(ctx context.Context, r *consumer.Record, side *copySide, fits *seam.Frame) bool {
	hasSchema := fits != nil && (*side.decoded || schemajson.TopicOf(fits.Subject) == "")
	if side.Side != schemajson.Key || hasSchema || !schemajson.HasNumberSize(*side.data) {
		return false
	}
	topic := cmp.Or(string(r.Headers.Get(consumer.HeaderDeadTopic)), r.Topic) // a dead letter has its source's schemas
	return side.LacksSchemas(ctx, j.schemas.From, topic, r.Headers)
}

// translate gives a side the id that its schema has in the target's registry.
func (j *copyJob) translate(ctx context.Context, side copySide, headers producer.Headers) error {
	if err := j.connectTarget(); err != nil {
		return err
	}
	defer cli.ReportRegistryWait(j.from.Streams)()
	id, err := j.targetID(ctx, &j.schemas, side)
	if err != nil {
		return err
	}

	name := side.data
	for i, h := range headers {
		if h.Key == side.Header() && h.Value != nil {
			name = &headers[i].Value
		}
	}
	changesKey := side.Side == schemajson.Key && name == side.data && id != side.frame.ID
	if changesKey && j.mayMisplaceKeys() {
		return j.misplacedKeys(newSchemaID) // the plan may have sampled no such key
	}
	if side.Side == schemajson.Key {
		j.rows.keyIDs[side.frame.ID] = id
	}
	*name = schemajson.WithID(*name, id)
	return nil
}

// compact returns JSON as consume prints it, so that a text filter finds the same records. It returns nil for nil.
func compact(text []byte) []byte {
	if !rawjson.Valid(text) {
		return text
	}
	return rawjson.Compact(text)
}
