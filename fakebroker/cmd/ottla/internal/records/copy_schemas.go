package records

import (
	"context"
	"encoding/binary"
	"fmt"
	"slices"
	"strings"

	"github.com/ottla-kafka/ottla/client/serde"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/schemajson"
	"github.com/ottla-kafka/ottla/fakebroker/registry/seam"
	"github.com/ottla-kafka/ottla/producer"
)

// copySide is the key or the value of a record that is copied.
type copySide struct {
	schemajson.Side
	data *[]byte // in the new record
	raw  bool

	frame *seam.Frame // nil if the bytes name no schema
	shown []byte      // for the filter
}

// convert returns the record for the target, unless the filter leaves it out.
func (j *copyJob) convert(ctx context.Context, r *consumer.Record) (out producer.Record, wanted bool, err error) {
	out = producer.Record{Topic: j.To, Key: r.Key, Value: r.Value,
		Headers: slices.Clone(r.Headers), Timestamp: r.Timestamp}
	if !j.Repartition {
		out = out.To(r.Partition)
	}
	if j.other == nil && j.where.filter == nil {
		return out, true, nil
	}

	sides := []copySide{{Side: schemajson.Key, data: &out.Key, raw: j.Raw.key},
		{Side: schemajson.Value, data: &out.Value, raw: j.Raw.value}}
	for i, side := range sides {
		if err := j.decode(ctx, r, &sides[i]); err != nil {
			return out, false, fmt.Errorf("the %s seems to name a schema: %w\nottla: if it names none, add --raw=%[1]s",
				side.Side, explainUnreachable(err))
		}
	}
	if !matches(ctx, j.where.filter, *r, sides[0].shown, sides[1].shown) {
		return out, false, nil
	}

	for _, side := range sides {
		if side.frame == nil || j.other == nil {
			continue
		}
		if err := j.translate(ctx, side, out.Headers); err != nil {
			return out, false, fmt.Errorf("the %s (%v): %w", side.Side, side.frame, err)
		}
	}
	return out, true, nil
}

// decode finds the schema of a side. Binary data may begin like a schema id by chance, so the bytes have to fit it.
func (j *copyJob) decode(ctx context.Context, r *consumer.Record, side *copySide) (err error) {
	data := *side.data
	side.shown = data
	beginsWithID := len(data) >= 5 && data[0] == 0 && int32(binary.BigEndian.Uint32(data[1:])) > 0
	if side.raw || (!beginsWithID && r.Headers.Get(side.Header()) == nil) {
		return nil
	}
	if j.schemas.From == nil {
		j.schemas.From, err = j.connectRegistry(&j.Connection, j.from.Streams)
		if err != nil {
			return err
		}
	}

	defer cli.ReportRegistryWait(j.from.Streams)()
	read, frame, err := schemajson.Read(ctx, j.schemas.From, r.Topic, side.Side, data, r.Headers)
	if frame == nil {
		return err
	}
	if side.Side == schemajson.Key && strings.HasSuffix(frame.Subject, "-value") { // as many keys that are numbers do
		return fmt.Errorf("that is a schema of values (%v)", frame)
	}
	side.frame, side.shown = frame, read.JSON
	return nil
}

// translate gives a side the id that its schema has in the target's registry.
func (j *copyJob) translate(ctx context.Context, side copySide, headers producer.Headers) (err error) {
	if j.schemas.To == nil {
		if j.Register {
			j.schemas.Registered = func(s serde.Schema) {
				j.from.Notef("registered version %d of %s", s.Version, s.Subject)
			}
		}
		j.schemas.To, err = j.other.RegistryClient(j.from.Streams)
		if err != nil {
			return fmt.Errorf("%w\nottla: for the target, the flag is --to-registry URL", err)
		}
	}

	// Forwarded bytes, as in a retry topic, have the subject of another topic, which must not change.
	subject := side.frame.Subject
	namedAfterTopic := strings.HasSuffix(subject, "-key") || strings.HasSuffix(subject, "-value")
	if subject == "" || namedAfterTopic {
		subject = side.Subject(j.To)
	}
	defer cli.ReportRegistryWait(j.from.Streams)()
	id, err := j.schemas.ID(ctx, subject, side.frame.Version)
	if err != nil {
		return err
	}

	name := side.data
	for i, h := range headers {
		if h.Key == side.Header() && h.Value != nil {
			name = &headers[i].Value
		}
	}
	*name = schemajson.WithID(*name, id)
	return nil
}
