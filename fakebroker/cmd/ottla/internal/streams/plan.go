package streams

import (
	"fmt"
	"slices"
	"strings"

	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
)

// The kinds of items. Those of topics are also the ends of their names.
const (
	changelog   = "changelog"
	repartition = "repartition"
	group       = "group"
	tasks       = "tasks"
)

// What a reset does with an item.
const (
	toDelete = "delete"
	toKeep   = "keep"
	unknown  = "unknown"
)

// item is a topic or the group.
type item struct {
	kind, name, plan, reason string
	deleted                  bool
}

// kindOf returns changelog or repartition if a topic is named like an internal one of an application, and else "".
func kindOf(app, topic string) string {
	rest, ok := strings.CutPrefix(topic, app+"-")
	for _, kind := range []string{changelog, repartition} {
		if name, found := strings.CutSuffix(rest, "-"+kind); ok && found && name != "" {
			return kind
		}
	}
	return ""
}

// plan lists the items in the order of their deletion. That order makes a reset that stops half-way safe. An
// application refuses to start once a changelog is gone. The group, whose offsets name the topics, outlasts them. The
// tasks topic goes last, and shows until then that there is an application.
func (f *facts) plan(deleteTopics, keepTopics []string) (items []item, err error) {
	var errs []error
	var open []string
	if f.members > 0 {
		errs = append(errs, fmt.Errorf("the group %q has %s: stop all instances first. A static or killed member stays "+
			"until its session ends, by default for 45 s. 'ottla groups members %s' shows them",
			f.app, cli.Count(f.members, "member"), cli.ShellWord(f.app)))
	}
	for _, kind := range []string{changelog, repartition} {
		for _, topic := range f.topics {
			if kindOf(f.app, topic) != kind {
				continue
			}
			it := item{kind: kind, name: topic}
			it.plan, it.reason = f.judge(kind, topic)
			switch {
			case slices.Contains(keepTopics, topic):
				it.plan, it.reason = toKeep, "--keep-topic"
			case slices.Contains(deleteTopics, topic) && !f.own.claims(topic) && f.rivalOf(topic) != "":
				errs = append(errs, fmt.Errorf("--delete-topic %s: %s", topic, it.reason))
			case slices.Contains(deleteTopics, topic):
				it.plan, it.reason = toDelete, "--delete-topic"
			case it.plan == unknown:
				open = append(open, topic)
			}
			items = append(items, it)
		}
	}
	if len(open) > 0 {
		errs = append(errs, fmt.Errorf("cannot tell whether the topics %q are internal ones of %q: name each with "+
			"--delete-topic or --keep-topic. App.String lists the topics of a program", open, f.app))
	}
	if f.hasGroup {
		items = append(items, item{kind: group, name: f.app, plan: toDelete})
	}
	if f.hasTasks {
		items = append(items, item{kind: tasks, name: f.app + "-" + tasks, plan: toDelete})
	}
	return items, cli.JoinErrors(errs)
}

// judge decides about a topic. Its name proves nothing: shop-eu-sums-changelog may be the store eu-sums of shop, the
// store sums of shop-eu, or an output.
func (f *facts) judge(kind, topic string) (plan, reason string) {
	switch own, rival := f.own.claims(topic), f.rivalOf(topic); {
	case own && rival != "":
		return unknown, fmt.Sprintf("the group %s uses it, too", rival)
	case rival != "":
		return toKeep, fmt.Sprintf("the group %s uses it", rival)
	case own && kind == repartition && !f.configured[topic]:
		return unknown, "it has other configs than a repartition topic, and may be an input"
	case own:
		return toDelete, ""
	case kind == changelog && f.own.knowsStores:
		return toKeep, "it is no store of the application"
	}
	return unknown, "the group's offsets do not name it"
}

// rivalOf returns another group that claims a topic, or "".
func (f *facts) rivalOf(topic string) string {
	for _, r := range f.rivals {
		if kindOf(r.app, topic) != "" && r.claims(topic) {
			return r.app
		}
	}
	return ""
}
