package console

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker/console/internal/watch"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/records"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/when"
)

// need returns the page's topic or group. If the last poll lacks it, need polls again, because it may be new.
func need[T any](v *view, kind string, find func(*watch.State, string) *T) (*T, error) {
	if find(v.State, v.Name) == nil {
		v.refresh(apiWait)
	}
	if found := find(v.State, v.Name); found != nil {
		return found, nil
	}
	if why := v.Trouble(); why != "" {
		return nil, errors.New(why)
	}
	return nil, notFound("the %s %q does not exist", kind, v.Name)
}

func (v *view) needTopic() (*watch.Topic, error) { return need(v, "topic", (*watch.State).Topic) }

func (v *view) PartitionTable() part[watch.Partition] {
	return paged(v, cmp.Or(v.Topic(v.Name), &watch.Topic{}).Partitions)
}

func partitionOf(t *watch.Topic, text string) (int32, error) {
	p, err := parseInt("partition", text, 0, int64(len(t.Partitions)-1))
	return int32(p), err
}

// recordQuery parses the query parameters of a topic's page.
func (v *view) recordQuery(cursor string) (q records.Query, err error) {
	t, err := v.needTopic()
	if err != nil {
		return q, err
	}
	q.Topic, q.Forward = t.Name, v.Query.Get("from") != ""
	q.Leaders = map[int32]int32{}
	for _, p := range t.Partitions {
		q.Leaders[p.ID] = p.Leader
		q.Partitions, q.Ends = append(q.Partitions, p.ID), append(q.Ends, p.End)
	}
	if v.Query.Get("committed") != "" {
		q.Isolation = consumer.ReadCommitted
	}
	var errs [4]error
	if text := v.Query.Get("partition"); text != "" {
		q.Partitions = make([]int32, 1)
		q.Partitions[0], errs[0] = partitionOf(t, text)
	}
	q.Filter, errs[1] = records.ParseFilter(v.Query.Get("filter"))
	q.Cursor, errs[2] = records.ParseCursor(cursor, len(t.Partitions))
	switch from, at := v.Query.Get("from"), strings.TrimSpace(v.Query.Get("at")); from {
	case "", "start":
	case "offset":
		q.Offset, errs[3] = parseInt("offset", at, 0, math.MaxInt64)
	case "time":
		q.Time, errs[3] = parseTime(at)
	default:
		errs[3] = fmt.Errorf("from=%s: use start, offset or time", from)
	}
	if err := cmp.Or(errs[:]...); err != nil {
		return q, badRequest("%v", err)
	}
	return q, nil
}

// parseTime parses a time as the command line does.
func parseTime(text string) (time.Time, error) {
	t, err := when.Time(text, time.Now())
	if err == nil && t.UnixMilli() < 0 {
		err = fmt.Errorf("%q is before 1970, where Kafka's timestamps begin", text)
	}
	if err != nil {
		return t, badRequest("%v", err)
	}
	return t, nil
}

// Tails reports whether the page shows the newest records, so that new ones belong on top.
func (v *view) Tails() bool { return v.Query.Get("from") == "" && v.Query.Get("cursor") == "" }

func (v *view) records() (any, error) {
	q, err := v.recordQuery(v.Query.Get("cursor"))
	if err != nil {
		return nil, err
	}
	away := v.Away()
	q.Partitions = slices.DeleteFunc(q.Partitions, func(p int32) bool { return slices.Contains(away, p) })
	page, err := v.c.source.Page(v.ctx(), q)
	if err == nil && away != nil {
		page.Problem = strings.TrimSpace("Older records of these partitions are missing, because no leader responded: " +
			joined(away) + ". " + page.Problem)
	}
	return page, err
}

// NextLabel returns the text of the link to the next page of records.
func (v *view) NextLabel(page *records.Page) string {
	switch {
	case page.Early && page.Searched == 0:
		return "Try again"
	case page.Early:
		return "Search on"
	case v.Query.Get("from") != "":
		return "Newer"
	}
	return "Older"
}

// Away returns the page's partitions whose leaders do not respond. The page reads again when one returns.
func (v *view) Away() (ids []int32) {
	t := cmp.Or(v.Topic(v.Name), &watch.Topic{})
	only, noChoice := partitionOf(t, v.Query.Get("partition"))
	brokers := v.BrokerTable()
	for _, p := range t.Partitions {
		up := v.Problem == "" && slices.ContainsFunc(brokers, func(b broker) bool {
			// A fake broker that is not stopped or paused is only slow.
			return b.ID == p.Leader && (b.State == watch.Running || (b.State == watch.Silent && v.c.cfg.Faults != nil))
		})
		if !up && (noChoice != nil || p.ID == only) {
			ids = append(ids, p.ID)
		}
	}
	return ids
}

// Starts returns the log start offsets of the page's topic. The page drops the rows before them.
func (v *view) Starts() (starts records.Cursor) {
	for _, p := range cmp.Or(v.Topic(v.Name), &watch.Topic{}).Partitions {
		starts = append(starts, p.Start)
	}
	return starts
}
