package console

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/ottla-kafka/ottla/fakebroker/console/internal/watch"
	"github.com/ottla-kafka/ottla/fakebroker/internal/registry/seam"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/records"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/producer/partition"
)

// sendForm is the form for a record.
type sendForm struct {
	Fields    []sendField
	Headers   string
	Partition string // of the record that is sent again; empty for a new one
}

type sendField struct {
	records.Field
	Name  string
	Empty bool // the original is empty, and not null
}

func (v *view) draft() (any, error) {
	if !v.Writable() {
		return nil, errReadOnly
	}
	if err := refuseInternal(v.Name); err != nil {
		return nil, err
	}
	original, _, err := v.raw()
	if err != nil {
		return nil, err
	}
	d := v.c.source.Draft(v.ctx(), original)
	key := sendField{d.Key, "key", original.Key != nil && d.Key.Text == "" && d.Key.Format != records.Same}
	form := sendForm{[]sendField{key, {Field: d.Value, Name: "value"}}, d.Headers, v.q.PathValue("partition")}
	for i := range form.Fields {
		f := &form.Fields[i]
		subject := v.Name + "-" + f.Name
		hasSubject := slices.ContainsFunc(v.Subjects, func(s seam.Version) bool { return s.Subject == subject })
		if f.Frame == nil && f.Named == nil && hasSubject {
			f.Frame, _ = v.c.source.Registry.Newest(v.ctx(), subject) // on an error, the form does not offer the schema
		}
		blank := form.Partition == "" || (f.Name == "key" && f.Format == records.Null)
		if blank && (f.Frame != nil || f.Named != nil) {
			f.Format = records.Schema
		} else if blank {
			f.Format = records.Text
		}
	}
	return form, nil
}

// field returns the key or the value of the submitted form.
func (v *view) field(name string) (records.Field, error) {
	id, err := v.optionalCount(name+"-schema", math.MaxInt32)
	return records.Field{Format: v.form(name + "-format"), Text: v.form(name), Message: v.form(name + "-message"), SchemaID: int(id)}, err
}

func (v *view) send() (actionResult, error) {
	original, _, err := v.raw()
	if err != nil {
		return actionResult{}, err
	}
	key, err1 := v.field("key")
	value, err2 := v.field("value")
	if err := cmp.Or(err1, err2); err != nil {
		return actionResult{}, err
	}
	r, err := v.c.source.Build(v.ctx(), records.Draft{Key: key, Value: value, Headers: v.form("headers")}, original)
	if err != nil {
		return actionResult{}, badRequest("%v", err)
	}

	t, typed := v.Topic(v.Name), strings.TrimSpace(v.form("partition"))
	sameKey := (r.Key == nil) == (original.Key == nil) && slices.Equal(r.Key, original.Key)
	keepsPartition := typed == "" && v.q.PathValue("offset") != "" && sameKey // its producer may have a partitioner of its own
	if keepsPartition {
		r = r.To(original.Partition)
	} else if typed != "" {
		p, err := partitionOf(t, typed)
		if err != nil {
			return actionResult{}, err
		}
		r = r.To(p)
	}
	out, err := v.check(r, t, records.Origin{Partition: keepsPartition})
	if err == nil {
		err = v.askOfMisfit(out)
	}
	if err != nil {
		return actionResult{}, err
	}
	return v.produce(out)
}

// outgoing is a record with the result of the check that it fits its topic.
type outgoing struct {
	producer.Record
	partitioner partition.Partitioner
	misfit      []string // the sentences of a question; nil if it fits
}

// check applies the check that the command has for each record that it writes. Its warnings become a question too,
// because a write cannot be taken back.
func (v *view) check(r producer.Record, t *watch.Topic, from records.Origin) (outgoing, error) {
	out := outgoing{Record: r}
	if err := refuseInternal(r.Topic); err != nil {
		return out, err
	}
	fit := v.c.source.Fit(r.Topic, len(t.Partitions), func(format string, args ...any) {
		out.misfit = append(out.misfit, capital(fmt.Sprintf(format, args...)))
	})
	if _, placed := r.Partition(); r.Key != nil && (!placed || from.Partition) {
		fit.FindPartitioner(v.ctx())
	}
	from.Partition = from.Partition && fit.IsKnown // as in 'ottla copy': nothing is known of a custom partitioner
	switch err := fit.Check(v.ctx(), &r, from); {
	case errors.Is(err, records.ErrMisplaced):
		out.misfit = append(out.misfit, capital(err.Error()), "To send it there, cancel and type that partition")
	case errors.Is(err, records.ErrUnplaced):
		out.misfit = append(out.misfit, capital(err.Error()), "Cancel and type its partition, or it may end up in two")
	case err != nil:
		out.misfit = append(out.misfit, capital(err.Error()), "The readers of "+r.Topic+" may stop at this record, or misread it")
	}
	out.partitioner = fit.Partitioner
	return out, nil
}

// askOfMisfit returns a question for a record that does not fit its topic, unless the form has the answer.
func (v *view) askOfMisfit(out outgoing) error {
	if out.misfit == nil {
		return nil
	}
	return v.ask(question{Title: "Send it as it is?", Button: "Send it", Answer: "unchecked", behind: recordsPage, Effects: out.misfit})
}

// maxRecord is larger than brokers usually accept, so that the topic's max.message.bytes is the limit.
const maxRecord = 30 << 20

// produce sends a checked record.
func (v *view) produce(out outgoing) (actionResult, error) {
	p, err := producer.New(v.c.source.Client, producer.Linger(0), producer.MaxRequestSize(maxRecord),
		producer.Partitioner(out.partitioner))
	if err != nil {
		return actionResult{}, err
	}
	defer p.Shutdown(v.ctx()) // Send has already returned the record's result
	ack, err := p.Send(v.ctx(), out.Record)
	if err != nil {
		return actionResult{}, err
	}
	if ack.Offset < 0 {
		return actionResult{"Sent to " + out.Topic, link("topics", out.Topic)}, nil
	}
	return actionResult{fmt.Sprintf("Sent to %s, partition %d, offset %s", out.Topic, ack.Partition, number(ack.Offset)),
		recordLink(out.Topic, ack.Partition, ack.Offset)}, nil
}
