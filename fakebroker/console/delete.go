package console

import (
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/fakebroker/console/internal/watch"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/loss"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/records"
)

// Each deletion has two requests. GET shows a confirmation with what would be lost. POST needs the field "confirm".

// topicLoss is the confirmation for deleting or emptying a topic.
type topicLoss struct {
	*watch.Topic
	Readers part[reader]
	Before  records.Cursor // for emptying: the end offsets that the confirmation has counted
	Count   int64
	Blocked string // why it cannot be done
}

// deletableTopic returns the page's topic, if the console may delete it or its records.
func (v *view) deletableTopic() (*watch.Topic, error) {
	if !v.Writable() {
		return nil, errReadOnly
	}
	if err := refuseInternal(v.Name); err != nil {
		return nil, err
	}
	// A registry may keep its schemas in a topic of any name.
	if lost := (loss.Change{Deletes: []string{v.Name}}).Losses(v.ctx(), v.c.admin); lost != nil {
		return nil, &failure{http.StatusForbidden, "the console does not do that: " + lost[0].Text}
	}
	v.refresh(apiWait)
	return v.needTopic()
}

func (v *view) confirmDeleteTopic() (any, error) {
	t, err := v.deletableTopic()
	if err != nil {
		return nil, err
	}
	return topicLoss{Topic: t, Readers: v.readers(t.Name), Count: t.Records}, nil
}

func (v *view) confirmEmptyTopic() (any, error) {
	t, err := v.deletableTopic()
	if err != nil {
		return nil, err
	}
	form := topicLoss{Topic: t, Readers: v.readers(t.Name), Count: t.Records}
	for _, p := range t.Partitions {
		form.Before = append(form.Before, p.End)
	}
	if t.Offline > 0 {
		form.Blocked = "Records cannot be deleted now: the topic has " + count(t.Offline, "partition") + " without a leader."
	}
	if rows, err := v.c.admin.DescribeConfigs(v.ctx(), admin.TopicConfigs(t.Name)); err == nil { // on an error, the broker decides later
		if policy, _ := rows[0].Get("cleanup.policy"); !strings.Contains(policy, "delete") {
			form.Blocked = "Kafka does not delete records of a topic with cleanup.policy=" + policy +
				". Add delete to the policy first, or delete the topic."
		}
	}
	return form, nil
}

// confirmedTopic returns the topic if the form has its name, and it is still the topic that the confirmation showed.
func (v *view) confirmedTopic() (*watch.Topic, error) {
	t, err := v.deletableTopic()
	switch id := v.form("id"); {
	case err != nil:
		return nil, err
	case strings.TrimSpace(v.form("confirm")) != t.Name:
		return nil, badRequest("nothing was deleted: type the name of the topic, %s, to confirm", t.Name)
	case id != "" && id != t.ID:
		return nil, &failure{http.StatusConflict, "nothing was deleted, because the topic was created again: reload the page"}
	}
	return t, nil
}

func (v *view) deleteTopic() (actionResult, error) {
	t, err := v.confirmedTopic()
	if err != nil {
		return actionResult{}, err
	}
	_, err = v.c.admin.DeleteTopics(v.ctx(), t.Name)
	return actionResult{"Deleted the topic " + t.Name, "/topics"}, err
}

// emptyTopic deletes the records that the confirmation has counted. Newer ones stay.
func (v *view) emptyTopic() (actionResult, error) {
	t, err := v.confirmedTopic()
	if err != nil {
		return actionResult{}, err
	}
	ends, err := records.ParseCursor(v.form("before"), len(t.Partitions))
	if err != nil || ends == nil {
		return actionResult{}, badRequest("nothing was deleted, because the form lacks the offsets to delete up to: reload the page")
	}
	before := map[admin.TopicPartition]int64{}
	for p, end := range ends {
		if end > t.Partitions[p].Start {
			before[admin.TopicPartition{Topic: t.Name, Partition: int32(p)}] = end
		}
	}
	rows, err := v.c.admin.DeleteRecords(v.ctx(), before)
	if emptied := slices.DeleteFunc(rows, func(r admin.DeletedRecords) bool { return r.Err != nil }); err != nil {
		return actionResult{}, fmt.Errorf("%d of %s were emptied: %w", len(emptied), count(len(before), "partition"), err)
	}
	return actionResult{"Emptied the topic " + t.Name, link("topics", t.Name)}, nil
}

// groupLoss is the confirmation for deleting a group.
type groupLoss struct {
	*watch.Group
	Lists string // see loss.OfLists
}

func (v *view) confirmDeleteGroup() (any, error) {
	if !v.Writable() {
		return nil, errReadOnly
	}
	v.refresh(pageWait)
	g, err := need(v, "group", (*watch.State).Group)
	if err != nil {
		return nil, err
	}
	return groupLoss{g, loss.OfLists(g.ID, g.Offsets())}, nil
}

func (v *view) deleteGroup() (actionResult, error) {
	if v.form("confirm") != "yes" { // not the name: that of a group may have characters that a user cannot type
		return actionResult{}, badRequest("nothing was deleted: the form lacks confirm=yes")
	}
	_, err := v.c.admin.DeleteGroups(v.ctx(), v.Name)
	return actionResult{"Deleted the group " + v.Name, "/groups"}, explainRunning(err)
}
