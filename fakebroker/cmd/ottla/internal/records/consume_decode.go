package records

import (
	"context"
	"fmt"
	"strings"

	"github.com/alecthomas/kong"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
	"github.com/ottla-kafka/ottla/fakebroker/internal/registry/seam"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/datatypes"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/rawjson"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/schemajson"
)

// decodeFlag is --decode, --decode=key or --decode=value.
type decodeFlag struct{ key, value bool }

// IsBool implements kong.BoolMapperValue: the flag needs no value.
func (*decodeFlag) IsBool() bool { return true }

// Decode implements kong.MapperValue.
func (f *decodeFlag) Decode(ctx *kong.DecodeContext) error {
	sides := "key,value"
	if ctx.Scan.Peek().Type == kong.FlagValueToken {
		sides = ctx.Scan.Pop().String()
	}
	for side := range strings.SplitSeq(strings.ToLower(sides), ",") {
		switch strings.TrimSuffix(side, "s") {
		case "key":
			f.key = true
		case "value":
			f.value = true
		default:
			return fmt.Errorf("expected key or value, not %q", side)
		}
	}
	return nil
}

// decodedRecord is a record with its key and value as they are printed.
type decodedRecord struct {
	*consumer.Record
	key, value decodedSide
	cluster    string // its id
}

type decodedSide struct {
	data   []byte
	schema string       // such as "orders-value 3, Avro"; empty if data is the record's own bytes
	read   seam.Reading // zero in that case; otherwise its JSON is data
	unfit  bool         // the bytes do not fit their named type
}

// maxDecodeWarnings is how many records that cannot be decoded are described.
const maxDecodeWarnings = 5

// decoder converts keys and values to JSON, if the user has named their type or they name a schema.
type decoder struct {
	schemas    *seam.Client // nil without --decode
	sides      decodeFlag   // to decode with schemas
	types      *datatypes.Set
	needed     decodeFlag // the sides that the output or the filter uses
	std        cli.Streams
	cluster    string     // the id of the cluster that is read
	suggest    decodeFlag // say once that --decode exists, when one of these sides seems to need it
	failed     int
	failedType bool // one of those has a named type
	partial    int  // how many keys and values lack fields
	invalid    int  // how many violate their JSON Schema
	noted      bool // a message with two readings has been reported
}

// decode keeps the bytes of a side that does not fit its schema, so that one poison pill does not hide the other
// records. It returns an error only if the registry is unreachable or refuses the request.
func (d *decoder) decode(ctx context.Context, r *consumer.Record) (out decodedRecord, err error) {
	out = decodedRecord{Record: r, key: decodedSide{data: r.Key}, value: decodedSide{data: r.Value}, cluster: d.cluster}
	keyType, valueType := d.types.Of(r.Topic, schemajson.Key), d.types.Of(r.Topic, schemajson.Value)
	if d.suggest.value && valueType == nil {
		d.suggestDecoding(r, schemajson.Value, r.Value)
	}
	if d.suggest.key && keyType == nil {
		d.suggestDecoding(r, schemajson.Key, r.Key)
	}

	if keyType != nil && d.needed.key {
		d.decodeAs(keyType, r, schemajson.Key, &out.key)
	} else if d.sides.key {
		err = d.decodeSide(ctx, r, schemajson.Key, &out.key)
	}
	if valueType != nil && d.needed.value {
		d.decodeAs(valueType, r, schemajson.Value, &out.value)
	} else if d.sides.value && err == nil {
		err = d.decodeSide(ctx, r, schemajson.Value, &out.value)
	}
	return out, err
}

func (d *decoder) decodeAs(t datatypes.Type, r *consumer.Record, side schemajson.Side, to *decodedSide) {
	if to.data == nil {
		return
	}
	read, err := t.Read(to.data)
	if err != nil {
		d.failedType = true
		to.unfit = true
		d.warn(r, side, err)
		return
	}
	d.accept(r, side, t, read, to)
}

// accept puts the JSON of a reading in place of the bytes.
func (d *decoder) accept(r *consumer.Record, side schemajson.Side, t datatypes.Type, read seam.Reading, to *decodedSide) {
	if !read.IsCompact {
		if !rawjson.Valid(read.JSON) { // the payload of a JSON Schema is whatever the producer wrote
			d.warn(r, side, fmt.Errorf("the bytes are not JSON (%v)", t))
			return
		}
		read.JSON = rawjson.Compact(read.JSON)
	}
	*to = decodedSide{data: read.JSON, schema: t.String(), read: read}
	d.note(r, side, read)
}

func (d *decoder) suggestDecoding(r *consumer.Record, side schemajson.Side, data []byte) {
	if side.SeemsNamed(data, r.Headers) {
		d.suggest = decodeFlag{}
		d.std.Notef("this %s seems to begin with a schema id: add --decode to print and filter it as JSON. "+
			"In another registry the id means another schema: "+
			"use 'ottla copy', or --decode with 'produce --same-schemas'", side)
	}
}

func (d *decoder) decodeSide(ctx context.Context, r *consumer.Record, side schemajson.Side, to *decodedSide) error {
	read, frame, err := schemajson.Read(ctx, d.schemas, r.Topic, side, to.data, r.Headers)
	switch {
	case err == nil && frame == nil:
	case err == nil:
		d.accept(r, side, frame, read, to)
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case schemajson.IsRegistryFailure(err):
		return explainUnreachable(fmt.Errorf("%s-%d at offset %d: %w", r.Topic, r.Partition, r.Offset, err))
	default:
		d.warn(r, side, err)
	}
	return nil
}

// note says what the JSON of a side does not show.
func (d *decoder) note(r *consumer.Record, side schemajson.Side, read seam.Reading) {
	if read.Omitted != "" {
		d.partial++
		if d.partial <= maxDecodeWarnings {
			d.report(r, side, "is printed without what its schema lacks: %s", read.Omitted)
		}
	}
	if read.Violation != "" {
		d.invalid++
		if d.invalid <= maxDecodeWarnings {
			d.report(r, side, "is printed, but violates its schema: %s", read.Violation)
		}
	}
	if read.OtherType != "" && !d.noted {
		d.noted = true
		d.report(r, side, "is read as a %s. Writers that count messages in the other way mean a %s: "+
			"see --count-map-entries", read.Type, read.OtherType)
	}
}

func (d *decoder) warn(r *consumer.Record, side schemajson.Side, cause error) {
	d.failed++
	if d.failed <= maxDecodeWarnings {
		d.report(r, side, "is printed as it is: %v", cause)
	}
}

// report prints a line about one side of a record.
func (d *decoder) report(r *consumer.Record, side schemajson.Side, format string, args ...any) {
	d.std.Notef("%s-%d at offset %d: the %s %s", r.Topic, r.Partition, r.Offset, side, fmt.Sprintf(format, args...))
}

// advice says what to do about values that have stayed binary.
func (d *decoder) advice() string {
	switch {
	case d.failed > 0:
		return "They may be those that could not be decoded"
	case d.sides.value:
		return "To decode them, name their type with --value-type"
	}
	return "To decode them, add --decode for a registry's schemas, or name their type with --value-type"
}

// err reports how many keys and values could not be decoded.
func (d *decoder) err() error {
	if d.failed == 0 {
		return nil
	}
	if d.failedType {
		return fmt.Errorf("%d of the keys and values could not be decoded; --value-type bytes or --key-type bytes leaves a side as it is",
			d.failed)
	}
	return fmt.Errorf("%d of the keys and values could not be decoded; --decode=value or --decode=key decodes one side",
		d.failed)
}
