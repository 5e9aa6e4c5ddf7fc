package fakebroker

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	"github.com/ottla-kafka/ottla/fakebroker/internal/report"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

const (
	// sectionTimeout bounds the wait for a broker that is paused, or whose disk hangs.
	sectionTimeout = 500 * time.Millisecond
	// mostExamined bounds the time for the groups of a large cluster.
	mostExamined = 500
)

// describe returns the lines of a report, after its heading. Without mayWait, it leaves out all that needs a channel.
func describe(k *Cluster, mayWait bool) []string {
	k.journal.mu.Lock()
	img := cmp.Or(reveal[image.Image](k.journal.image), image.Empty()) // stopped brokers have none
	k.journal.mu.Unlock()

	sections := []report.Section{describeRefusals(k, img), k.reporter.describeWaits(), k.describeRequests()}
	if mayWait {
		sections = append(sections,
			inTime("topics", func(context.Context) (report.Section, error) { return describeTopics(k, img), nil }),
			inTime("groups", func(ctx context.Context) (report.Section, error) { return describeGroups(ctx, k, img) }),
			inTime("transactions", k.describeTransactions))
	}
	return report.Layout(reportLines-1, append(sections, k.describeFaults(mayWait), k.reporter.describeRules())...)
}

// inTime returns the section that f makes, or one that says why it is missing.
func inTime(what string, f func(context.Context) (report.Section, error)) report.Section {
	ctx, cancel := context.WithTimeout(context.Background(), sectionTimeout)
	defer cancel()
	s, err := fromDisk(ctx, func() (report.Section, error) { return f(ctx) })
	if err != nil {
		return report.Section{Lines: []string{what + ": unknown: " + strings.TrimPrefix(err.Error(), "fakebroker: ")}}
	}
	return s
}

func (r *reporter) describeWaits() report.Section {
	s := report.Section{Noun: "wait"}
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, what := range r.waits {
		if line := "the test waits for " + *what; !slices.Contains(s.Lines, line) {
			s.Lines = append(s.Lines, line)
		}
	}
	return s
}

// describeRefusals begins with logins and rights, since they cause many of the other errors.
func describeRefusals(k *Cluster, img *image.Image) report.Section {
	var connections, denials, requests []string
	for _, r := range k.reporter.refusals.All() {
		topic, _ := strings.CutPrefix(r.Subject, "topic ")
		wasCreatedSince := r.What == wire.KeyMetadata.String() && r.Code == errcode.UnknownTopicOrPartition && img.Topic(topic) != nil
		switch {
		case wasCreatedSince:
		case r.Code == errcode.None:
			connections = append(connections, "refused: "+r.String())
		default:
			requests = append(requests, "refused: "+r.String())
		}
	}
	if !k.settings.AuditACLs {
		for _, d := range k.Denied() {
			denials = append(denials, "refused: "+d.String()+report.Repeats(d.Times))
		}
	}

	// Each of the three gets a part of the first lines.
	const first = 3
	s := report.Section{Noun: "refusal"}
	var further []string
	for _, lines := range [][]string{connections, denials, requests} {
		n := min(first, len(lines))
		s.Lines = append(s.Lines, lines[:n]...)
		further = append(further, lines[n:]...)
	}
	s.Lines = append(s.Lines, further...)
	if len(s.Lines) == 0 {
		s.Lines = []string{"refused: nothing"}
	}
	return s
}

// describeRequests shows how far the clients have come.
func (k *Cluster) describeRequests() report.Section {
	if len(k.runners()) == 0 {
		return report.Section{}
	}
	var counts []string
	var throttled time.Duration
	for _, m := range k.apiMetrics(nil) {
		if m.Requests > 0 {
			counts = append(counts, fmt.Sprint(m.Requests, " ", m.Key))
		}
		throttled += m.Throttle
	}

	label := "responded to: "
	if slices.ContainsFunc(k.Events(), func(e Event) bool { return e.Kind == BrokerEnded }) {
		label = "since their last start, the running brokers have responded to: "
	}
	s := report.Section{Lines: []string{label + cmp.Or(strings.Join(counts, ", "), "no request of a client")}}
	if throttled > 0 {
		s.Lines = append(s.Lines, fmt.Sprint("quotas have throttled clients for ", throttled.Round(time.Millisecond)))
	}
	return s
}

// describeTopics begins with the topics that the test has waited for. Next are those that were created automatically,
// which may be typing errors, and those with records.
func describeTopics(k *Cluster, img *image.Image) report.Section {
	k.reporter.mu.Lock()
	names := slices.Clone(k.reporter.awaited)
	k.reporter.mu.Unlock()

	var awaited, created, filled, empty []string
	for t := range img.Topics() {
		if image.Internal(t.Name) {
			continue
		}
		contents, isEmpty := describeContents(k, img, t)
		line := fmt.Sprintf("topic %s: %s, %s", t.Name, report.Count(int(t.Count()), "partition"), contents)
		switch {
		case k.reporter.refusals.WasCreated(t.Name):
			created = append(created, line+"; it did not exist, and was created automatically for a client")
		case slices.Contains(names, t.Name):
			awaited = append(awaited, line)
		case isEmpty:
			empty = append(empty, line)
		default:
			filled = append(filled, line)
		}
	}

	for _, lines := range [][]string{awaited, created, filled, empty} {
		slices.Sort(lines)
	}
	s := report.Section{Noun: "topic", Lines: slices.Concat(awaited, created, filled, empty)}
	if len(s.Lines) == 0 {
		s.Lines = []string{"topics: none"}
	}
	return s
}

func describeContents(k *Cluster, img *image.Image, t *image.Topic) (text string, isEmpty bool) {
	var written, deleted, unstable, unreplicated int64
	var leaderless int32
	for p := range t.Count() {
		o, err := k.Offsets(t.Name, p)
		if err != nil {
			leaderless++
		}
		written += o.LogEnd
		deleted += o.LogStart
		unstable += o.HighWatermark - o.LastStable
		unreplicated += o.LogEnd - o.HighWatermark
	}

	var parts []string
	switch {
	case leaderless == t.Count():
		return "unknown size, since no leader runs", false
	case written == 0:
		parts = []string{"no record"}
	case img.Topic(transactionsTopic) != nil:
		parts = []string{report.Count(written, "record") + " (with any transaction markers)"}
	default:
		parts = []string{report.Count(written, "record")}
	}
	parts = appendCount(parts, deleted, "%d deleted")
	parts = appendCount(parts, unstable, "%d hidden from read_committed by an open transaction")
	parts = appendCount(parts, unreplicated, "%d not replicated yet")
	parts = appendCount(parts, int64(leaderless), "not counting %d of the partitions, which have no leader")
	return strings.Join(parts, ", "), written == 0 && leaderless == 0
}

// appendCount appends a text with one number, unless that is zero.
func appendCount(parts []string, n int64, format string) []string {
	if n == 0 {
		return parts
	}
	return append(parts, fmt.Sprintf(format, n))
}

// describeGroups begins with the groups that lag.
func describeGroups(ctx context.Context, k *Cluster, img *image.Image) (report.Section, error) {
	s := report.Section{Noun: "group"}
	if img.Topic(groupsTopic) == nil {
		return s, nil
	}
	ids, err := k.Groups(ctx)
	if err != nil {
		return s, err
	}
	s.Unseen = max(len(ids)-mostExamined, 0)

	var others []string
	for _, id := range ids[:len(ids)-s.Unseen] {
		g, err := k.Group(ctx, id)
		if err != nil {
			return s, err
		}
		progress, lags := describeProgress(ctx, k, img, g)
		line := fmt.Sprintf("group %s: %s, %s; %s", id, g.State, describeMembers(g), strings.Join(progress, "; "))
		if lags {
			s.Lines = append(s.Lines, line)
		} else {
			others = append(others, line)
		}
	}
	s.Lines = append(s.Lines, others...)
	return s, nil
}

// describeMembers also tells of former members, since a test has often closed its clients by now.
func describeMembers(g *Group) string {
	events := map[GroupCause]int64{}
	for _, e := range g.History {
		events[e.Cause]++
	}
	parts := []string{report.Count(len(g.Members), "member")}
	parts = appendCount(parts, events[CauseMemberLeft], "%d left")
	for _, cause := range []GroupCause{CauseSessionTimeout, CausePollIntervalExceeded, CauseRebalanceTimeout, CauseSyncTimeout} {
		parts = appendCount(parts, events[cause], "%d removed ("+string(cause)+")")
	}
	return strings.Join(parts, ", ")
}

// describeProgress returns the lag of a group in each topic that it subscribes to, or has an offset for.
func describeProgress(ctx context.Context, k *Cluster, img *image.Image, g *Group) (parts []string, lags bool) {
	positions := positionsOf(ctx, k, g)
	topics := map[string]bool{}
	for tp := range positions {
		topics[tp.Topic] = true
	}
	for _, m := range g.Members {
		for _, name := range m.Topics {
			topics[name] = true
		}
		for _, tp := range m.Assigned {
			topics[tp.Topic] = true
		}
	}

	for _, name := range slices.Sorted(maps.Keys(topics)) {
		t := img.Topic(name)
		if t == nil {
			parts, lags = append(parts, "subscribes to "+name+", which does not exist"), true
			continue
		}
		var lag int64
		hasOffset := false
		for p := range t.Count() {
			position, known := positions[TopicPartition{name, p}]
			hasOffset = hasOffset || known
			lag += lagOf(k, name, p, position)
		}

		text := fmt.Sprintf("lag %d in %s", lag, name)
		if !hasOffset {
			text += " (nothing committed)"
		}
		parts, lags = append(parts, text), lags || lag > 0
	}
	if len(parts) == 0 {
		parts = []string{"nothing committed"}
	}
	return parts, lags
}

// positionsOf returns the committed offsets of a group, or the start offsets of a share group.
func positionsOf(ctx context.Context, k *Cluster, g *Group) map[TopicPartition]int64 {
	positions := map[TopicPartition]int64{}
	for _, o := range g.Offsets {
		positions[o.TopicPartition] = o.Offset
	}
	if g.Type != "share" {
		return positions
	}
	if shared, err := k.ShareGroup(ctx, g.ID); err == nil {
		for _, p := range shared.Partitions {
			if p.Start >= 0 {
				positions[p.TopicPartition] = p.Start
			}
		}
	}
	return positions
}

// lagOf returns the offsets from a position to the high watermark. Markers and aborted records at the end are no lag.
func lagOf(k *Cluster, topic string, partition int32, position int64) int64 {
	log, err := partitionLog(k, topic, partition)
	if err != nil {
		return 0 // the line of the topic says so
	}
	start, stable, high, _ := log.Offsets()
	from := min(max(position, start), high)
	if next, err := findRecord(log, from); err == nil && next < 0 {
		from = max(from, stable)
	}
	return high - from
}

// describeTransactions lists the open transactions, and then the ids with aborted ones.
func (k *Cluster) describeTransactions(ctx context.Context) (report.Section, error) {
	s := report.Section{Noun: "transactional id"}
	if newestImage(k).Topic(transactionsTopic) == nil {
		return s, nil
	}
	all, err := k.Transactions(ctx)
	var ended []string
	for _, t := range all {
		parts := []string{fmt.Sprint(t.Commits, " committed")}
		parts = appendCount(parts, int64(t.Aborts), "%d aborted")
		parts = appendCount(parts, int64(t.TimeOuts), "%d of them by the timeout")
		parts = appendCount(parts, int64(t.Fences), "%d of them for a newer producer")
		earlier := strings.Join(parts, ", ")

		switch {
		case t.State == TransactionOngoing:
			s.Lines = append(s.Lines, fmt.Sprintf("transaction %s: open for %s, in %s; before it %s", t.ID,
				time.Since(t.Start).Round(time.Millisecond), topicsOf(t), earlier))
		case t.Aborts > 0:
			ended = append(ended, fmt.Sprintf("transactions of %s: %s", t.ID, earlier))
		}
	}
	s.Lines = append(s.Lines, ended...)
	return s, err
}

func topicsOf(t *Transaction) string {
	var names []string
	for _, tp := range t.Partitions {
		names = append(names, tp.Topic)
	}
	slices.Sort(names)
	return strings.Join(slices.Compact(names), " and ")
}

// describeFaults lists the brokers that do not run, and the faults of network and disk that are not healed.
func (k *Cluster) describeFaults(mayWait bool) report.Section {
	s := report.Section{Noun: "fault"}
	if mayWait && k.closing.Err() != nil { // Err reads a channel
		return report.Section{Lines: []string{"the test has closed the cluster before it failed"}}
	}
	for _, b := range k.brokers {
		if _, err := serverOf(b); err != nil {
			s.Lines = append(s.Lines, fmt.Sprintf("broker %d: %s; groups and transactions that still belong to it are not shown",
				b.id, strings.TrimPrefix(err.Error(), "fakebroker: ")))
		}
	}
	for _, id := range k.Paused() {
		s.Lines = append(s.Lines, fmt.Sprintf("broker %d: the broker is paused", id))
	}
	for _, f := range k.net.Faults() {
		s.Lines = append(s.Lines, "network fault "+f.String())
	}

	k.disk.mu.Lock()
	defer k.disk.mu.Unlock()
	for _, in := range k.disk.faults {
		s.Lines = append(s.Lines, fmt.Sprintf("disk fault %q: %s", in.fault, report.Count(in.hits, "hit")))
	}
	return s
}

func (r *reporter) describeRules() report.Section {
	r.mu.Lock()
	defer r.mu.Unlock()
	s := report.Section{Noun: "fault rule", Unseen: r.moreRules}
	for _, in := range r.rules {
		s.Lines = append(s.Lines, fmt.Sprintf("fault rule %q: %s", in.rule, report.Count(in.Hits(), "hit")))
	}
	return s
}
