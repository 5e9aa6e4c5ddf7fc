package console

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/admin"
)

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
