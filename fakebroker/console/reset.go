package console

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/fakebroker/console/internal/watch"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/facts"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/loss"
)

// plan is what a reset of offsets would do. The form that executes it has the same rows, so it does exactly what was
// shown.
type plan struct {
	Rows []move `json:"rows"`
	loss.Reset
	Blocked string   `json:"blocked,omitempty"` // why it cannot be executed now
	Notes   []string `json:"notes,omitempty"`   // about a stream application, or consumer.SetAside

	Members int `json:"-"` // that block it; the page makes the plan again when the group has another number

	Time string `json:"time,omitempty"` // how the time of the form was read

	RepeatsOutput bool `json:"repeats_output,omitempty"` // the notes say so, and the form has to confirm it

	Causes []facts.Cause `json:"causes,omitempty"` // why the group lags
}

type move struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	From      int64  `json:"from"`
	To        int64  `json:"to"`
	Lag       int64  `json:"lag"`
	Clamped   bool   `json:"clamped"` // the partition does not have the wanted offset
}

func destination(to, at string) (admin.Where, error) {
	switch to {
	case "start":
		return admin.Earliest, nil
	case "end":
		return admin.Latest, nil
	case "offset":
		n, err := parseInt("offset", at, 0, math.MaxInt64)
		return admin.AtOffset(n), err
	case "shift":
		n, err := parseInt("records", at, math.MinInt64/2, math.MaxInt64/2)
		return admin.ShiftBy(n), err
	case "time":
		t, err := parseTime(strings.TrimSpace(at))
		return admin.At(t), err
	}
	return admin.Where{}, badRequest("to=%s: use start, end, offset, time or shift", to)
}

// SkipLink leads to the plan that skips a record.
func (v *view) SkipLink(r facts.WaitingRecord) string {
	query := url.Values{"to": {"offset"}, "at": {fmt.Sprint(r.SkipTo)}, "topic": {r.Topic}, "partition": {fmt.Sprint(r.Partition)}}
	page := link("groups", v.Name)
	if strings.Contains(page, "?") { // some names do not fit into a path
		return page + "&" + query.Encode()
	}
	return page + "?" + query.Encode()
}

// chosenPartitions returns the partitions that the form names. As with the command's --topic, a topic has all its
// partitions: one without a commit would later start where auto.offset.reset says, and could skip records.
func (v *view) chosenPartitions(g *watch.Group) ([]admin.TopicPartition, error) {
	names := groupData{Group: g}.Topics()
	if topic := v.Query.Get("topic"); topic != "" {
		names = []string{topic}
	}
	if names == nil {
		return nil, nil // PlanReset explains that
	}
	topics, err := v.c.admin.DescribeTopics(v.ctx(), names...)
	if err != nil {
		return nil, err
	}
	chosen := facts.Partitions(topics...)

	if typed := strings.TrimSpace(v.Query.Get("partition")); typed != "" {
		n, err := parseInt("partition", typed, 0, math.MaxInt32)
		if err != nil {
			return nil, err
		}
		chosen = slices.DeleteFunc(chosen, func(tp admin.TopicPartition) bool { return int64(tp.Partition) != n })
		if len(chosen) == 0 {
			return nil, badRequest("there is no partition %d in %s", n, strings.Join(names, " or "))
		}
	}
	if v.Query.Get("to") == "shift" { // it counts from the committed offset
		chosen = slices.DeleteFunc(chosen, func(tp admin.TopicPartition) bool {
			p := g.Position(tp.Topic, tp.Partition)
			return p == nil || p.Committed < 0
		})
		if len(chosen) == 0 {
			return nil, badRequest("the group has no offset there to shift: reset it to an offset or a time")
		}
	}
	return chosen, v.refuseOffline(chosen)
}

// refuseOffline returns an error if a partition has no leader. A plan would wait for one until its timeout.
func (v *view) refuseOffline(partitions []admin.TopicPartition) error {
	for _, tp := range partitions {
		if p := v.Topic(tp.Topic).Partition(tp.Partition); p != nil && p.Leader < 0 {
			return &failure{http.StatusConflict, fmt.Sprintf("partition %d of %s has no leader, so its offsets are unknown: "+
				"start its broker, or reset the other partitions one by one", tp.Partition, tp.Topic)}
		}
	}
	return nil
}

func (v *view) plan(g *watch.Group) (*plan, error) {
	to, err := destination(v.Query.Get("to"), v.Query.Get("at"))
	if err != nil {
		return nil, err
	}
	chosen, err := v.chosenPartitions(g)
	if err != nil {
		return nil, err
	}
	planned, err := v.c.admin.PlanReset(v.ctx(), g.ID, to, chosen...)
	notes := loss.OfStreamReset(v.ctx(), v.c.admin, planned.Group)(&planned) // first, because it may remove rows
	p := &plan{Reset: loss.OfReset(planned), Notes: append(notes, loss.OfSetAside(planned)...)}
	if v.Query.Get("to") == "time" {
		p.Time = describeTime(v.Query.Get("at"))
	}
	p.RepeatsOutput = loss.RepeatsOutput(planned)
	p.Causes = facts.WithoutNoMembers(g.Causes)
	if active, ok := errors.AsType[*admin.ActiveGroupError](err); ok {
		p.Blocked = "The group has " + count(active.Members, "member") + ". Stop its consumers, and make the plan again."
		p.Members = max(1, active.Members) // a rebalance without members ends soon
	} else if err != nil {
		return nil, err
	}
	for _, r := range planned.Rows {
		if r.Err != nil {
			return nil, r.Err
		}
		p.Rows = append(p.Rows, move{r.Topic, r.Partition, r.Committed, r.Offset, r.Lag(), r.Clamped})
	}
	return p, nil
}

// describeTime says how destination has read a time.
func describeTime(typed string) string {
	t, _ := parseTime(strings.TrimSpace(typed)) // destination has checked it
	text := "The time is " + t.UTC().Format("2006-01-02 15:04:05 UTC") + "."
	if time.Until(t) > 0 {
		text += " That is in the future, so the group skips all earlier records."
	}
	return text
}

// reset executes a plan, unless the group has committed other offsets since it was shown, or the log has lost its own.
func (v *view) reset() (actionResult, error) {
	var partitions []admin.TopicPartition
	from, to := map[admin.TopicPartition]int64{}, map[admin.TopicPartition]int64{}
	for _, row := range v.q.PostForm["move"] {
		var m move
		if _, err := fmt.Sscan(row, &m.Topic, &m.Partition, &m.From, &m.To); err != nil || m.To < 0 {
			return actionResult{}, badRequest("%q is no row of a plan: expected TOPIC PARTITION FROM TO", row)
		}
		tp := admin.TopicPartition{Topic: m.Topic, Partition: m.Partition}
		partitions = append(partitions, tp)
		from[tp] = m.From
		to[tp] = m.To
	}
	if len(to) == 0 {
		return actionResult{}, badRequest("the form has no plan: make one first")
	}
	if err := v.refuseOffline(partitions); err != nil {
		return actionResult{}, err
	}
	// The rows have the offsets. The kind of place still decides whether a list of SetAside is kept.
	place, err := destination(cmp.Or(v.form("to"), "end"), v.form("at"))
	if err != nil {
		return actionResult{}, err
	}
	now, err := v.c.admin.PlanReset(v.ctx(), v.Name, place, partitions...)
	if err != nil {
		return actionResult{}, explainRunning(err)
	}
	for i, r := range now.Rows {
		now.Rows[i].Offset = to[r.TopicPartition]
		if was := from[r.TopicPartition]; r.Committed != was {
			return actionResult{}, &failure{http.StatusConflict,
				fmt.Sprintf("nothing was changed, because the group has moved from %d to %d in %v: make the plan again",
					was, r.Committed, r.TopicPartition)}
		}
		if wanted := to[r.TopicPartition]; r.Err == nil && (wanted < r.Start || wanted > r.End) {
			return actionResult{}, &failure{http.StatusConflict,
				fmt.Sprintf("nothing was changed, because %v now has the offsets %d to %d, and not %d: make the plan again",
					r.TopicPartition, r.Start, r.End, wanted)}
		}
	}
	if loss.RepeatsOutput(now) && v.form("repeats_output") != "true" { // a list can appear while its offset stays
		return actionResult{}, &failure{http.StatusConflict,
			"nothing was changed, because output would be repeated, and the form lacks repeats_output=true: make the plan again"}
	}
	_, err = now.Execute(v.ctx(), v.c.admin)
	return actionResult{"Moved " + v.Name + " in " + count(len(to), "partition"), link("groups", v.Name)}, explainRunning(err)
}
