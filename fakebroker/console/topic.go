package console

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker/console/internal/records"
	"github.com/ottla-kafka/ottla/fakebroker/console/internal/watch"
	"github.com/ottla-kafka/ottla/fakebroker/internal/when"
)

// need returns the topic or group of the page. It may be younger than the state, so need asks again before it gives up.
func need[T any](v *view, kind string, find func(*watch.State, string) *T) (*T, error) {
	if find(v.State, v.Name) == nil {
		v.refresh(thorough)
	}
	if found := find(v.State, v.Name); found != nil {
		return found, nil
	}
	if why := v.Trouble(); why != "" {
		return nil, errors.New(why)
	}
	return nil, missing("the %s %q does not exist", kind, v.Name)
}

func (v *view) needTopic() (*watch.Topic, error) { return need(v, "topic", (*watch.State).Topic) }

func (v *view) PartitionTable() part[watch.Partition] {
	return paged(v, cmp.Or(v.Topic(v.Name), &watch.Topic{}).Partitions)
}

func partitionOf(t *watch.Topic, text string) (int32, error) {
	p, err := whole("partition", text, 0, int64(len(t.Partitions)-1))
	return int32(p), err
}

// recordQuery reads the parameters of a topic's page.
func (v *view) recordQuery(cursor string) (q records.Query, err error) {
	t, err := v.needTopic()
	if err != nil {
		return q, err
	}
	q.Topic, q.Forward = t.Name, v.Query.Get("from") != ""
	for _, p := range t.Partitions {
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
		q.Offset, errs[3] = whole("offset", at, 0, math.MaxInt64)
	case "time":
		q.Time, errs[3] = moment(at)
	default:
		errs[3] = fmt.Errorf("from=%s: use start, offset or time", from)
	}
	if err := cmp.Or(errs[:]...); err != nil {
		return q, wrong("%v", err)
	}
	return q, nil
}

// moment reads a time. Besides the forms of the command line it takes those that pages show.
func moment(text string) (time.Time, error) {
	now := time.Now().UTC()
	if len(text) > 2 && text[2] == ':' {
		text = now.Format("2006-01-02 ") + text
	}
	t, err := when.Time(strings.TrimSuffix(text, " UTC"), now)
	if err == nil && t.UnixMilli() < 0 {
		err = fmt.Errorf("%q is before 1970: for a time before now add a unit, as in -15m", text)
	}
	if err != nil {
		return t, wrong("%v", err)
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
	var away []string
	brokers := v.BrokerTable()
	q.Partitions = slices.DeleteFunc(q.Partitions, func(p int32) bool {
		leader := v.Topic(v.Name).Partitions[p].Leader
		up := v.Problem == "" && slices.ContainsFunc(brokers, func(b broker) bool { return b.ID == leader && b.State == watch.Running })
		if !up {
			away = append(away, fmt.Sprint(p))
		}
		return !up
	})
	page, err := v.c.source.Page(v.ctx(), q)
	if err == nil && away != nil {
		page.Problem = strings.TrimSpace("Older records of these partitions are missing, because no leader answered: " + strings.Join(away, ", ") + ". " + page.Problem)
	}
	return page, err
}

// Kept says how long the topic keeps records. It is empty if the cluster does not tell at once.
func (v *view) Kept() string {
	ctx, cancel := context.WithCancel(v.ctx())
	defer cancel()
	defer time.AfterFunc(glance, cancel).Stop() // a deadline would close the connection to a cluster that is far away
	rows, err := v.c.admin.DescribeConfigs(ctx, admin.TopicConfigs(v.Name))
	if err != nil {
		return ""
	}
	policy, _ := rows[0].Get("cleanup.policy")
	retention, _ := rows[0].Get("retention.ms")
	var words []string
	if strings.Contains(policy, "compact") {
		words = append(words, "compacted")
	}
	if strings.Contains(policy, "delete") {
		words = append(words, "kept "+cmp.Or(meaning("retention.ms", retention), "for ever"))
	}
	return strings.Join(words, ", ")
}

// meaning returns a value in other units, or nothing.
func meaning(name, value string) string {
	switch n, err := strconv.ParseInt(value, 10, 64); {
	case err != nil || n < 0 || n == math.MaxInt64:
	case strings.HasSuffix(name, ".ms"):
		return seconds(float64(n) / 1000)
	case strings.HasSuffix(name, ".bytes"):
		return size(int(n))
	}
	return ""
}

// setting is a configuration of a topic.
type setting struct {
	Name    string `json:"name"`
	Value   string `json:"value"`
	Source  string `json:"source"` // topic, broker or default
	Meaning string `json:"-"`
}

func (v *view) settings() (any, error) {
	if _, err := v.needTopic(); err != nil {
		return nil, err
	}
	rows, err := v.c.admin.DescribeConfigs(v.ctx(), admin.TopicConfigs(v.Name))
	if err != nil {
		return nil, err
	}
	all, entries := []setting{}, rows[0].Entries
	slices.SortFunc(entries, func(a, b admin.ConfigEntry) int {
		return cmp.Or(cmp.Compare(a.Source, b.Source), cmp.Compare(a.Name, b.Name))
	})
	sources := map[admin.ConfigSource]string{admin.SourceTopic: "topic", admin.SourceDefault: "default"}
	for _, e := range entries {
		value := *cmp.Or(e.Value, new(string))
		all = append(all, setting{e.Name, value, cmp.Or(sources[e.Source], "broker"), meaning(e.Name, value)})
	}
	return all, nil
}

func (v *view) configure() (done, error) {
	change := admin.ConfigChange{Resource: admin.TopicConfigs(v.Name), Name: v.form("setting"), Value: strings.TrimSpace(v.form("value"))}
	message := fmt.Sprintf("%s of %s is %s", change.Name, v.Name, change.Value)
	if v.form("default") != "" {
		change.Op, message = admin.DeleteConfig, fmt.Sprintf("%s of %s has its default", change.Name, v.Name)
	}
	_, err := v.c.admin.AlterConfigs(v.ctx(), change)
	return done{message, link("topics", v.Name) + "/settings"}, err
}

func (v *view) create() (done, error) {
	partitions, err1 := whole("partitions", cmp.Or(v.form("partitions"), "0"), 0, math.MaxInt32)
	replicas, err2 := whole("replicas", cmp.Or(v.form("replicas"), "0"), 0, math.MaxInt16)
	if err := cmp.Or(err1, err2); err != nil {
		return done{}, err
	}
	t := admin.NewTopic{Name: strings.TrimSpace(v.form("topic")), Partitions: int(partitions), Replicas: int(replicas)}
	if v.form("compact") != "" {
		t.Configs = map[string]string{"cleanup.policy": "compact"}
	}
	if _, err := v.c.admin.CreateTopics(v.ctx(), t); err != nil {
		return done{}, err
	}
	return done{"Created the topic " + t.Name, link("topics", t.Name)}, v.c.admin.AwaitTopic(v.ctx(), t.Name)
}
