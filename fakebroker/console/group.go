package console

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/console/internal/watch"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/facts"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// groupData is a group with its lag history and its rebalances.
type groupData struct {
	*watch.Group
	History    []watch.Point `json:"history"`
	Rebalances []watch.Event `json:"rebalances"`
	Plan       *plan         `json:"plan,omitempty"`

	Waiting []facts.WaitingRecord `json:"waiting,omitempty"`
}

func (v *view) group() (any, error) {
	v.c.watcher.Focus(v.Name)
	g, err := need(v, "group", (*watch.State).Group)
	if err != nil {
		return nil, err
	}
	d := groupData{Group: g, History: append([]watch.Point{}, g.History...), Rebalances: v.Rebalances(g)}
	d.Waiting = g.WaitingRecords()
	if v.Query.Get("to") != "" {
		d.Plan, err = v.plan(g)
	}
	return d, err
}

// Topics returns the topics that the group reads.
func (d groupData) Topics() (names []string) {
	for _, p := range d.Positions {
		names = append(names, p.Topic)
	}
	return slices.Compact(names)
}

func (v *view) PositionTable(g *watch.Group) part[watch.Position] { return paged(v, g.Positions) }
func (v *view) MemberTable(g *watch.Group) part[watch.Member]     { return first(g.Members, tableRows) }

// maxLagGaps is how many partitions LagGaps names. The table of partitions has the others.
const maxLagGaps = 3

// LagGaps names the partitions because of which the group's lag is unknown, or only a lower bound. It may return "".
func (v *view) LagGaps(g *watch.Group) string {
	var gaps []string
	for _, p := range g.Positions {
		why := "has an unknown lag"
		switch in := v.Topic(p.Topic).Partition(p.Partition); {
		case !p.AtLeast:
			continue
		case in != nil && in.Leader < 0:
			why = "has no leader"
		case p.Committed < 0 && p.End > p.Start:
			why = "has no commit, and holds " + count(p.End-p.Start, "record")
		}
		gaps = append(gaps, fmt.Sprintf("Partition %d of %s %s.", p.Partition, p.Topic, why))
	}
	if len(gaps) == 0 {
		return ""
	}
	named := first(gaps, maxLagGaps)
	text := "The whole lag is not known. " + strings.Join(named.Rows, " ")
	if named.More() > 0 {
		text += " It is also unknown in " + count(named.More(), "more partition") + "."
	}
	return text
}

// ForThisCluster adds the connection flags to the commands of causes.
func (v *view) ForThisCluster(causes []facts.Cause) []facts.Cause {
	return facts.WithFlags(causes, v.connectionFlags())
}

// WaitingTable returns the oldest records that consumer.SetAside has listed.
func (v *view) WaitingTable(g *watch.Group) part[facts.WaitingRecord] {
	all := g.WaitingRecords()
	table := first(facts.OldestWaiting(all), tableRows)
	table.Total = len(all)
	return table
}

// Rebalances returns the last events of a group, newest first. A coordinator in this process knows their causes. For
// other clusters, the events come from comparing the member lists of two polls.
func (v *view) Rebalances(g *watch.Group) []watch.Event {
	if v.c.cfg.Faults == nil {
		return newestFirst(g.Events)
	}
	ctx, cancel := context.WithTimeout(v.ctx(), pageWait)
	defer cancel()
	inside, err := v.c.cfg.Faults.Group(ctx, g.ID)
	if err != nil || len(inside.History) == 0 {
		return newestFirst(g.Events)
	}
	// The coordinator's history starts when it took over, so the watcher's older events are kept.
	all := slices.DeleteFunc(slices.Clone(g.Events), func(e watch.Event) bool { return !e.At.Before(inside.History[0].At) })
	for _, e := range inside.History {
		detail := strings.Trim(cmp.Or(e.Instance, e.Member)+": "+e.Reason, ": ")
		all = append(all, watch.Event{At: e.At, Text: string(e.Cause), Detail: detail, Mark: e.Cause != fakebroker.CauseBalanced})
	}
	return newestFirst(all)
}

func newestFirst(events []watch.Event) []watch.Event {
	all := append([]watch.Event{}, events...)
	slices.SortStableFunc(all, func(a, b watch.Event) int { return a.At.Compare(b.At) })
	slices.Reverse(all)
	return first(all, tableRows).Rows
}

// explainRunning replaces the error with which brokers refuse to change a group that has members.
func explainRunning(err error) error {
	if !errors.Is(err, errcode.NonEmptyGroup) {
		return err
	}
	return &failure{http.StatusConflict, "nothing was changed, because the group has members: stop its consumers first"}
}
