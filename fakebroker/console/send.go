package console

import (
	"fmt"
	"slices"
	"strings"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker/internal/registry/seam"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/records"
	"github.com/ottla-kafka/ottla/producer"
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

func (v *view) send() (actionResult, error) {
	original, _, err := v.raw()
	if err != nil {
		return actionResult{}, err
	}
	field := func(name string) records.Field {
		return records.Field{Format: v.form(name + "-format"), Text: v.form(name), Message: v.form(name + "-message")}
	}
	r, err := v.c.source.Build(v.ctx(), records.Draft{Key: field("key"), Value: field("value"), Headers: v.form("headers")}, original)
	if err != nil {
		return actionResult{}, badRequest("%v", err)
	}
	switch text := strings.TrimSpace(v.form("partition")); {
	case text != "":
		p, err := partitionOf(v.Topic(v.Name), text)
		if err != nil {
			return actionResult{}, err
		}
		r = r.To(p)
	case r.Key != nil && original.Key != nil && slices.Equal(r.Key, original.Key): // the original producer may use another partitioner
		r = r.To(original.Partition)
	}
	t, err := v.needTopic()
	if err != nil {
		return actionResult{}, err
	}
	return v.produce(r, len(t.Partitions))
}

// redrive sends a dead letter back to its source topic. It asks before it sends one a second time.
func (v *view) redrive() (actionResult, error) {
	letter, _, err := v.raw()
	if err != nil {
		return actionResult{}, err
	}
	id := letterID{letter.Topic, v.Topic(v.Name).ID, letter.Partition, letter.Offset}
	first := v.c.sentBack.add(id)
	again := question{Title: "Send it back again?", Button: "Send a duplicate", Answer: "yes", behind: recordsPage,
		Effects: []string{"This dead letter was sent back before, so its consumers would get it twice"}}
	if err := v.ask(again); err != nil && !first {
		return actionResult{}, err
	}
	result, err := v.sendBack(letter)
	if err != nil && first {
		v.c.sentBack.remove(id)
	}
	return result, err
}

func (v *view) sendBack(letter consumer.Record) (actionResult, error) {
	r, offset := records.Redrive(letter)
	if r.Topic == "" {
		return actionResult{}, badRequest("the record is no dead letter: no header names its source")
	}
	defer func(dead string) { v.Name = dead }(v.Name) // a question stands beside the dead letters
	v.Name = r.Topic
	t, err := v.needTopic()
	if err != nil {
		return actionResult{}, err
	}
	p, chosen := r.Partition()
	if chosen && t.Partition(p) == nil {
		return actionResult{}, notFound("the dead letter is from partition %d, and %s has only %s", p, t.Name, count(len(t.Partitions), "partition"))
	}
	// A share group's dead letter may have only headers. Key and value then come from the original record.
	onlyHeaders := r.Key == nil && r.Value == nil
	if onlyHeaders && chosen && offset >= 0 {
		original, _, err := v.c.source.First(v.ctx(), client.TopicPartition{Topic: t.Name, Partition: p}, offset, offset+1)
		if err != nil {
			return actionResult{}, err
		}
		r.Key = original.Key
		r.Value = original.Value
		r.Headers = original.Headers
	}
	return v.produce(r, len(t.Partitions))
}

// maxRecord is larger than brokers usually accept, so that the topic's max.message.bytes is the limit.
const maxRecord = 30 << 20

// produce asks before it sends a record that does not fit its topic.
func (v *view) produce(r producer.Record, partitions int) (actionResult, error) {
	if err := refuseInternal(r.Topic); err != nil {
		return actionResult{}, err
	}
	var warnings string
	fit := v.c.source.Fit(r.Topic, partitions, func(format string, args ...any) {
		warnings += ". Warning: " + fmt.Sprintf(format, args...)
	})
	if _, placed := r.Partition(); !placed && r.Key != nil {
		fit.FindPartitioner(v.ctx())
	}
	if misfit := fit.Check(v.ctx(), &r, records.Origin{}); misfit != nil {
		anyway := question{Title: "Send it as it is?", Button: "Send it", Answer: "yes", behind: recordsPage,
			Effects: []string{misfit.Error(), "The readers of " + r.Topic + " may stop at this record, or misread it"}}
		if err := v.ask(anyway); err != nil {
			return actionResult{}, err
		}
	}
	p, err := producer.New(v.c.source.Client, producer.Linger(0), producer.MaxRequestSize(maxRecord),
		producer.Partitioner(fit.Partitioner))
	if err != nil {
		return actionResult{}, err
	}
	defer p.Shutdown(v.ctx()) // Send has already returned the record's result
	ack, err := p.Send(v.ctx(), r)
	if err != nil {
		return actionResult{}, err
	}
	if ack.Offset < 0 {
		return actionResult{"Sent to " + r.Topic + warnings, link("topics", r.Topic)}, nil
	}
	return actionResult{fmt.Sprintf("Sent to %s, partition %d, offset %s", r.Topic, ack.Partition, number(ack.Offset)) + warnings,
		recordLink(r.Topic, ack.Partition, ack.Offset)}, nil
}
