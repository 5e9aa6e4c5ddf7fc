package console

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/records"
	"github.com/ottla-kafka/ottla/producer"
)

type letterID struct {
	topicID   string
	partition int32
	offset    int64
}

// sentBack has the dead letters whose send has begun, and those of them that were acknowledged.
type sentBack struct{ begun, written recent[letterID] }

// UnknownSends says which duplicates of a dead letter the console cannot prevent, since it stores nothing.
func (v *view) UnknownSends() string {
	return "'ottla redrive' does not know of this send, so its next run may send the record again. " +
		"This console cannot know of sends before " + v.c.started.UTC().Format(time.DateTime) + " UTC, or of those of another console."
}

// redrive sends a dead letter back to its source topic. It asks first if that may have been done before.
func (v *view) redrive() (actionResult, error) {
	letter, batch, err := v.raw()
	if err == nil && batch.Transactional {
		err = v.refuseUncommitted(letter)
	}
	if err != nil {
		return actionResult{}, err
	}
	id := letterID{v.Topic(v.Name).ID, letter.Partition, letter.Offset}
	out, err := v.recordToSendBack(letter)
	if err != nil {
		return actionResult{}, err
	}
	earlier := v.redrivenBy(letter)

	sent := &v.c.sentBack
	first := sent.begun.add(id)
	if sent.written.has(id) {
		earlier = append(earlier, "This dead letter was sent back before, so its consumers would get it twice")
	} else if !first {
		earlier = append(earlier, "An earlier send of this dead letter has no result, so its consumers may get it twice")
	}
	if earlier == nil {
		err = v.askOfMisfit(out)
	} else {
		err = v.ask(question{Title: "Send it back again?", Button: "Send a duplicate", Answer: "yes", behind: recordsPage,
			Effects: slices.Concat(earlier, out.misfit)})
	}
	if err != nil {
		if first {
			sent.begun.remove(id)
		}
		return actionResult{}, err
	}

	result, err := v.produce(out)
	if err == nil {
		sent.written.add(id)
	} else if first && errors.Is(err, producer.ErrNotWritten) { // after any other error, it may be written
		sent.begun.remove(id)
	}
	return result, err
}

// refuseUncommitted returns an error unless the transaction of a dead letter has committed. After an abort, the group
// handles the original record again.
func (v *view) refuseUncommitted(letter consumer.Record) error {
	list := []records.Record{{Partition: letter.Partition, Offset: letter.Offset, Transaction: records.Unresolved}}
	v.c.source.Resolve(v.ctx(), letter.Topic, list)
	switch list[0].Transaction {
	case records.Committed:
		return nil
	case records.Aborted:
		return &failure{http.StatusConflict, "the record is no dead letter: its transaction was aborted"}
	}
	return &failure{http.StatusConflict, "the dead letter may yet be aborted: try again when its transaction has committed"}
}

// redrivenBy returns a sentence for each group whose offset suggests that 'ottla redrive' has sent a letter back.
func (v *view) redrivenBy(letter consumer.Record) (sentences []string) {
	ctx, cancel := context.WithTimeout(v.ctx(), apiWait)
	defer cancel()
	usual := letter.Topic + "-redrive"
	offsets, _ := v.c.admin.ListGroupOffsetsNow(ctx, usual, letter.TopicPartition()) // the panel says that the console may not know
	if len(offsets) == 1 && offsets[0].Offset > letter.Offset {
		sentences = append(sentences, fmt.Sprintf("'ottla redrive' has passed this dead letter with the group %s, "+
			"so its consumers would get it twice", usual))
	}

	// With --group it may have any name. It assigns its partitions by hand, so that group is classic and has no members.
	for _, g := range v.c.watcher.Fresh(ctx, apiWait).Groups {
		p := g.Position(letter.Topic, letter.Partition)
		mayRedrive := g.ID != usual && g.Type == string(admin.ClassicGroup) && len(g.Members) == 0
		hasPassed := p != nil && p.Committed > letter.Offset
		if mayRedrive && hasPassed && len(sentences) < tableRows {
			sentences = append(sentences, fmt.Sprintf("The group %s has passed this dead letter. If it is a group of "+
				"'ottla redrive', the consumers may get the record twice", g.ID))
		}
	}
	return sentences
}

// recordToSendBack returns the checked record that undoes a dead letter.
func (v *view) recordToSendBack(letter consumer.Record) (outgoing, error) {
	r, offset := records.Redrive(letter)
	switch {
	case r.Topic == "":
		return outgoing{}, badRequest("the record is no dead letter: no header names its source")
	case records.IsRetry(letter):
		return outgoing{}, badRequest("the record is no dead letter: it is in a retry topic, from which its group handles it again")
	}
	defer func(dead string) { v.Name = dead }(v.Name) // a question stands beside the dead letters
	v.Name = r.Topic
	t, err := v.needTopic()
	if err != nil {
		return outgoing{}, err
	}
	p, chosen := r.Partition()
	if chosen && t.Partition(p) == nil {
		return outgoing{}, notFound("the dead letter is from partition %d, and %s has only %s", p, t.Name, count(len(t.Partitions), "partition"))
	}
	// A share group's dead letter may have only headers. Key and value then come from the original record.
	onlyHeaders := r.Key == nil && r.Value == nil
	if onlyHeaders && chosen && offset >= 0 {
		original, _, err := v.c.source.First(v.ctx(), client.TopicPartition{Topic: t.Name, Partition: p}, offset, offset+1)
		if err != nil {
			return outgoing{}, err
		}
		r.Key = original.Key
		r.Value = original.Value
		r.Headers = original.Headers
	}
	return v.check(r, t, records.Origin{})
}
