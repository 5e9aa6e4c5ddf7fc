package console

import (
	"slices"

	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/facts"
)

// causeLabel is a cause of lag as lists show it.
type causeLabel struct {
	words   string
	serious bool // records are blocked or lost
}

var causeLabels = map[string]causeLabel{
	"no_leader":         {"no leader", true},
	"open_transaction":  {"open transaction", true},
	"waiting_key":       {"waiting key", true},
	"stalled_partition": {"stalled partition", true},
	"offset_deleted":    {"offset deleted", true},
	"no_members":        {"no members", false},
	"rebalance":         {"rebalance", false},
	"input_faster":      {"too slow", false},
	"unread_topic":      {"unread topic", false},
}

func causeWords(c facts.Cause) string { return causeLabels[c.Kind].words }

func causeColour(c facts.Cause) string { return groupColour([]facts.Cause{c}) }

// groupColour returns the CSS class of a group's lag. A lag without a cause has none, however large it is: the group
// may only commit seldom.
func groupColour(causes []facts.Cause) string {
	switch {
	case slices.ContainsFunc(causes, func(c facts.Cause) bool { return causeLabels[c.Kind].serious }):
		return "bad"
	case len(causes) > 0:
		return "late"
	}
	return ""
}
