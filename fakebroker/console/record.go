package console

import (
	"cmp"
	"fmt"
	"math"
	"net/http"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/records"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/schemajson"
)

// detail is a record as the side panel shows it.
type detail struct {
	records.Record
	Command    string          `json:"command,omitempty"`
	Source     string          `json:"dead_letter_of,omitempty"`
	RetryOf    string          `json:"retry_of,omitempty"`
	SourceLink string          `json:"-"`
	Committed  map[string]bool `json:"committed_by"`
	Batch      consumer.Batch  `json:"-"`
}

// side is the key or the value of a detail.
type side struct {
	records.Data
	Name, Download string
}

func (d detail) Sides() []side {
	at := recordLink(d.Topic, d.Partition, d.Offset)
	return []side{{d.Key, "Key", at + "/key"}, {d.Value, "Value", at + "/value"}}
}

// HasForeignSchema reports whether a subject is named after neither the record's topic nor the one that it came from.
func (d detail) HasForeignSchema(subject string) bool {
	return schemajson.OfOtherTopic(subject, d.Topic) && schemajson.OfOtherTopic(subject, cmp.Or(d.Record.Source, d.Topic))
}

func recordLink(topic string, partition int32, offset int64) string {
	return fmt.Sprintf("%s/records/%d/%d", link("topics", topic), partition, offset)
}

// raw reads the record that the path names. If it names none, the record has only its Topic.
func (v *view) raw() (r consumer.Record, b consumer.Batch, err error) {
	t, err := v.needTopic()
	if err != nil || v.q.PathValue("offset") == "" {
		return consumer.Record{Topic: v.Name}, b, err
	}
	partition, err1 := partitionOf(t, v.q.PathValue("partition"))
	offset, err2 := parseInt("offset", v.q.PathValue("offset"), 0, math.MaxInt64-1)
	if err := cmp.Or(err1, err2); err != nil {
		return r, b, err
	}
	return v.c.source.First(v.ctx(), client.TopicPartition{Topic: t.Name, Partition: partition}, offset, offset+1)
}

func (v *view) record() (any, error) {
	r, batch, err := v.raw()
	if err != nil {
		return nil, err
	}
	decoded := []records.Record{v.c.source.Decode(v.ctx(), r).Within(records.InPanel)}
	if batch.Transactional {
		decoded[0].Transaction = records.Unresolved
		v.c.source.Resolve(v.ctx(), r.Topic, decoded)
	}
	d := detail{Record: decoded[0], Command: records.Command(r, v.c.cfg.Bootstrap),
		Committed: map[string]bool{}, Batch: batch}
	if back, offset := records.Redrive(r); back.Topic != "" {
		d.Source, d.SourceLink = back.Topic, link("topics", back.Topic)
		if p, ok := back.Partition(); ok && offset >= 0 {
			d.SourceLink = recordLink(back.Topic, p, offset)
		}
		if records.IsRetry(r) {
			d.Source, d.RetryOf = "", back.Topic
		}
	}
	for _, g := range v.Groups {
		if p := g.Position(r.Topic, r.Partition); p != nil && len(d.Committed) < tableRows {
			d.Committed[g.ID] = p.Committed > r.Offset || (p.Records == 0 && p.End > r.Offset) // a share group's start offset may trail finished records
		}
	}
	return d, nil
}

// download responds with the bytes of a key or a value, as an attachment, so that no browser renders them.
func download(w http.ResponseWriter, v *view) error {
	r, _, err := v.raw()
	if err != nil {
		return err
	}
	side := v.q.PathValue("side")
	b := map[string][]byte{"key": r.Key, "value": r.Value}[side]
	if b == nil {
		return notFound("the record has no %s", side)
	}
	w.Header().Set("Content-Disposition", fmt.Sprintf(`attachment; filename="%s-%d-%d.%s"`, r.Topic, r.Partition, r.Offset, side))
	respond(w, http.StatusOK, "application/octet-stream", b)
	return nil
}
