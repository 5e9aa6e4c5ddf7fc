package groups

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/facts"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/shown"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/text"
)

const (
	// causeTimeout is the most time that the causes add to a command. It is enough for round trips of about 80 ms.
	causeTimeout = 950 * time.Millisecond
	// maxExplained keeps the causes of many groups from pushing the table off the screen.
	maxExplained = 10
)

func (g groupLag) sample() facts.GroupSample {
	sample := facts.GroupSample{Group: g.Group}
	for _, p := range g.partitions {
		sample.Partitions = append(sample.Partitions, facts.PartitionSample{TopicPartition: p.TopicPartition,
			Committed: p.Committed, Lag: p.Lag, Start: p.start, End: p.End, Lost: p.lost,
			Offline: errors.Is(p.Err, errcode.LeaderNotAvailable), Waiting: facts.AsideListOf(p.PartitionLag).Records()})
	}
	return sample
}

// clusterFlags returns the flags with which a suggested command reaches the session's cluster. They have no secret.
func clusterFlags(c *cli.Connection, s *cli.Session) string {
	return shown.ShellLine(c.PublicFlags(s)...)
}

// addCauses finds out why the groups lag.
func addCauses(ctx context.Context, c *cli.Connection, s *cli.Session, finder *facts.CauseFinder, groups []groupLag) {
	ctx, cancel := context.WithTimeout(ctx, causeTimeout)
	defer cancel()
	var samples []facts.GroupSample
	for _, g := range groups {
		samples = append(samples, g.sample())
	}
	for i, causes := range finder.Find(ctx, s.Admin, samples) {
		groups[i].causes = facts.WithFlags(causes, clusterFlags(c, s))
		for n, p := range samples[i].Partitions {
			groups[i].partitions[n].nothingWaits = finder.NothingWaits(p)
		}
	}
}

// noteCauses prints the causes. Groups that only lack members come last, because most clusters have abandoned ones.
func noteCauses(c *cli.Connection, s *cli.Session, groups []groupLag) {
	groups = slices.DeleteFunc(slices.Clone(groups), func(g groupLag) bool { return len(g.causes) == 0 })
	slices.SortStableFunc(groups, func(a, b groupLag) int {
		return len(facts.WithoutNoMembers(b.causes)) - len(facts.WithoutNoMembers(a.causes))
	})
	for _, g := range groups[:min(len(groups), maxExplained)] {
		for _, cause := range g.causes {
			noteWrapped(s.Streams, "why "+text.Escape(g.ID)+" lags: "+cause.Text)
			noteWrapped(s.Streams, "  "+cause.Next)
			if cause.Command != "" {
				s.Notef("  $ %s", cause.Command)
			}
		}
	}
	if more := len(groups) - maxExplained; more > 0 {
		s.Notef("for the causes of %s: ottla groups describe -o json %s", cli.Count(more, "more group"), clusterFlags(c, s))
	}
}

// noteWrapped fits a note into 80 columns below a table on a terminal. A script gets it as one line.
func noteWrapped(io cli.Streams, note string) {
	const indent, width = "  ", 80 - len("ottla: \n")
	for len(note) >= width && cli.IsTerminal(io.Out) {
		end := strings.LastIndexByte(note[:width], ' ')
		if end <= len(indent) { // one long word
			break
		}
		io.Notef("%s", note[:end])
		note = indent + note[end+1:]
	}
	io.Notef("%s", note)
}

// causeKinds has the kinds of causes that --watch has last seen, by group.
type causeKinds map[string][]string

// changed returns the groups whose kinds of causes are new, and the kinds of all.
func (before causeKinds) changed(groups []groupLag) (changed []groupLag, _ causeKinds) {
	now := causeKinds{}
	for _, g := range groups {
		for _, cause := range g.causes {
			now[g.ID] = append(now[g.ID], cause.Kind)
		}
		if !slices.Equal(before[g.ID], now[g.ID]) {
			changed = append(changed, g)
		}
	}
	return changed, now
}

// lagBeforeReset is the lag of a group before a reset moves its offsets.
type lagBeforeReset struct {
	groups []groupLag
	left   time.Duration // of causeTimeout
}

// measureBeforeReset measures the lag while the caller plans a reset. The caller must call await.
func measureBeforeReset(ctx context.Context, s *cli.Session, group string) (await func() lagBeforeReset) {
	ctx, cancel := context.WithCancel(ctx)
	measured := make(chan []groupLag, 1)
	go func() { // await ends it
		adm := s.Admin.SkipOffline()
		rows, _ := adm.Lag(ctx, group) // the plan reports its own errors
		groups, _ := measureLag(ctx, adm, rows, nil)
		measured <- groups
	}()
	return func() lagBeforeReset {
		defer cancel()
		defer time.AfterFunc(causeTimeout, cancel).Stop()
		began := time.Now()
		groups := <-measured
		return lagBeforeReset{groups, causeTimeout - time.Since(began)}
	}
}

// explain prints the causes. Call it after the reset's own requests: a slow lookup would block their connection.
func (l lagBeforeReset) explain(ctx context.Context, c *cli.Connection, s *cli.Session) {
	ctx, cancel := context.WithTimeout(ctx, l.left)
	defer cancel()
	addCauses(ctx, c, s, new(facts.CauseFinder), l.groups)
	for i, g := range l.groups {
		l.groups[i].causes = facts.WithoutNoMembers(g.causes)
	}
	noteCauses(c, s, l.groups)
}
