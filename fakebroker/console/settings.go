package console

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"strings"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/facts"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/loss"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// Kept describes the topic's retention in words. It is empty if the cluster does not respond within pageWait.
func (v *view) Kept() string {
	ctx, cancel := context.WithTimeout(v.ctx(), pageWait)
	defer cancel()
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
		span := facts.Meaning("retention.ms", retention)
		words = append(words, "kept "+strings.Replace(span, facts.NoLimit, "for ever", 1))
	}
	return strings.Join(words, ", ")
}

func (v *view) settings() (any, error) {
	if _, err := v.needTopic(); err != nil {
		return nil, err
	}
	return v.describeConfigs(admin.TopicConfigs(v.Name))
}

func (v *view) describeConfigs(of admin.Resource) ([]facts.Setting, error) {
	rows, err := v.c.admin.DescribeConfigs(v.ctx(), of)
	if err != nil {
		return nil, err
	}
	return facts.Settings(rows[0]), nil
}

// configure sets a config of a topic, or resets it. It asks first if the topic would keep less.
func (v *view) configure() (actionResult, error) {
	name, value := strings.TrimSpace(v.form("setting")), strings.TrimSpace(v.form("value"))
	change := admin.ConfigChange{Resource: admin.TopicConfigs(v.Name), Name: name, Value: loss.Value(name, value)}
	message := fmt.Sprintf("%s of %s is %s", name, v.Name, change.Value)
	q := question{Title: "Set " + name + " to " + value + "?", Button: "Change the setting", Answer: v.Name,
		behind: settingsPage}
	switch {
	case name == "":
		return actionResult{}, badRequest("nothing was changed: the form names no setting")
	case strings.TrimSpace(v.form("default")) != "":
		change.Op = admin.DeleteConfig
		message = fmt.Sprintf("%s of %s has its default", name, v.Name)
		q.Title = "Use the default of " + name + "?"
	case value == "":
		return actionResult{}, badRequest(`nothing was changed: type a value for %s, or click "Use the default"`, name)
	}
	for _, l := range (loss.Change{Configs: []admin.ConfigChange{change}}).Losses(v.ctx(), v.c.admin) {
		q.Effects = append(q.Effects, l.Text)
		q.Typed = q.Typed || l.Records
	}
	if err := v.ask(q); err != nil && q.Effects != nil {
		return actionResult{}, err
	}
	_, err := v.c.admin.AlterConfigs(v.ctx(), change)
	return actionResult{message, link("topics", v.Name) + "/settings"}, withCause(err)
}

func (v *view) createForm() (any, error) {
	if !v.Writable() {
		return nil, errReadOnly
	}
	return nil, nil
}

// optionalCount parses a field that is at least 1. An empty one gives 0, which stands for the cluster's default.
func (v *view) optionalCount(field string, most int64) (int64, error) {
	if strings.TrimSpace(v.form(field)) == "" {
		return 0, nil
	}
	return parseInt(field, v.form(field), 1, most)
}

func (v *view) create() (actionResult, error) {
	partitions, err1 := v.optionalCount("partitions", math.MaxInt32)
	replicas, err2 := v.optionalCount("replicas", math.MaxInt16)
	if err := cmp.Or(err1, err2); err != nil {
		return actionResult{}, err
	}
	t := admin.NewTopic{Name: strings.TrimSpace(v.form("topic")), Partitions: int(partitions), Replicas: int(replicas)}
	if t.Name == "" {
		return actionResult{}, badRequest("the name of the topic is missing")
	}
	if err := refuseInternal(t.Name); err != nil {
		return actionResult{}, err
	}
	if v.form("compact") != "" {
		t.Configs = map[string]string{"cleanup.policy": "compact"}
	}
	const kafkaLimit = 10_000 // metadata records: one for the topic, and one for each partition and config
	most := kafkaLimit - 1 - len(t.Configs)
	if _, err := v.c.admin.CreateTopics(v.ctx(), t); errors.Is(err, errcode.PolicyViolation) && t.Partitions > most {
		return actionResult{}, badRequest("%s partitions are too many: Kafka creates this topic with at most %s",
			number(partitions), number(most))
	} else if err != nil {
		return actionResult{}, withCause(err)
	}
	return actionResult{"Created the topic " + t.Name, link("topics", t.Name)}, v.c.admin.AwaitTopic(v.ctx(), t.Name)
}
