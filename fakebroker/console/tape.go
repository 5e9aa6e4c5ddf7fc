package console

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/console/internal/watch"
)

// A tape is the chart of a topic's last minute. Each partition is a strip, 600 units wide, with a bar for each second.
// Below the bars, each group has a line that ends at the time of its committed offset.
const (
	tapeBars    = int(watch.Window / time.Second)
	tapeStrips  = 32
	tapeReaders = 3
)

type tape struct {
	Readers part[reader]
	Strips  part[strip]
	Marks   []mark
}

// reader is a group with its lag in one topic.
type reader struct {
	group *watch.Group
	ID    string
	watch.Lag
}

type strip struct {
	watch.Partition
	Bars, Unread string   // SVG paths; Unread has the bars that the slowest group has not read
	Slowest      int      // that group's index in tape.Readers
	Lines        []string // an SVG path for each group
}

// mark is an event on the time axis of a chart.
type mark struct {
	X      float64 // percent of the chart's width
	Text   string  // empty if it would overlap the next mark
	Anchor string
}

func (v *view) Tape(t *watch.Topic) tape {
	all := t.Partitions
	if p, err := partitionOf(t, v.Query.Get("partition")); err == nil {
		all = all[p : p+1]
	}
	out := tape{v.readers(t.Name), part[strip]{Total: len(all)}, marks(v.Latest(), v.At, watch.Window)}
	all = first(all, tapeStrips).Rows
	counts, top := make([][]float64, len(all)), 1.0
	for i := range all {
		counts[i] = v.perSecond(all[i : i+1])
		top = max(top, slices.Max(counts[i]))
	}
	for i, p := range all {
		s, worst := strip{Partition: p, Lines: make([]string, len(out.Readers.Rows))}, 0.0
		for n, r := range out.Readers.Rows {
			if at := r.group.Position(t.Name, p.ID); at != nil && at.Seconds >= 0 {
				s.Lines[n] = fmt.Sprintf("M0 %dH%.0f", 22+3*n, max(3, 600-10*at.Seconds))
				if late(at.Seconds) && at.Seconds > worst {
					s.Slowest, worst = n, at.Seconds
				}
			}
		}
		read := max(0, tapeBars-int(worst))
		s.Bars, s.Unread = bars(counts[i][:read], 0, top), bars(counts[i], read, top)
		out.Strips.Rows = append(out.Strips.Rows, s)
	}
	return out
}

// Colour returns the CSS class of the lag.
func (r reader) Colour() string { return groupColour(r.group.Causes) }

// delay returns the seconds by which readers are ranked. The small lags of healthy groups count as none, because they
// would change places at each commit.
func (r reader) delay() float64 {
	switch {
	case late(r.Seconds):
		return r.Seconds
	case r.Seconds < 0 && r.Records > 0: // its time is not known yet
		return 1
	}
	return 0
}

// readers returns the groups that are furthest behind in a topic. Of equal ones, those with members come first.
func (v *view) readers(topic string) part[reader] {
	var all []reader
	for _, g := range v.Groups {
		r, reads := reader{g, g.ID, watch.Unknown}, false
		for i := range g.Positions {
			if p := &g.Positions[i]; p.Topic == topic {
				r.Lag, reads = r.Lag.Plus(p.Lag), true
			}
		}
		if reads {
			all = append(all, r)
		}
	}
	slices.SortStableFunc(all, func(a, b reader) int {
		return cmp.Or(cmp.Compare(b.delay(), a.delay()), min(1, len(b.group.Members))-min(1, len(a.group.Members)))
	})
	p := first(all, tapeReaders)
	slices.SortFunc(p.Rows, func(a, b reader) int { return cmp.Compare(a.ID, b.ID) }) // so that a group keeps its colour
	return p
}

// perSecond returns the records of partitions in each whole second of the last minute.
func (v *view) perSecond(partitions []watch.Partition) []float64 {
	counts, start := make([]float64, tapeBars), v.At.Truncate(time.Second).Add(-watch.Window)
	for i := range partitions {
		partitions[i].Flow.Spread(start, counts)
	}
	return counts
}

// Spark returns the SVG path of a topic's sparkline.
func (v *view) Spark(t *watch.Topic) string {
	counts := v.perSecond(t.Partitions)
	return bars(counts, 0, max(1, slices.Max(counts)))
}

func bars(counts []float64, from int, top float64) string {
	var path strings.Builder
	for i := from; i < len(counts); i++ {
		if counts[i] > 0 {
			fmt.Fprintf(&path, "M%d 19v-%.1fh8V19z", 10*i+1, max(1.5, 17*counts[i]/top))
		}
	}
	return path.String()
}

// Watched returns the x position on a strip at which the console started to poll.
func (v *view) Watched() int { return max(0, 600-10*int(v.At.Sub(v.Since)/time.Second)) }

// marks positions events, which are given newest first. Of events at nearly the same time it keeps the earliest, which
// is the cause.
func marks(events []watch.Event, now time.Time, window time.Duration) (all []mark) {
	for _, e := range slices.Backward(events) {
		x := min(100, 100-100*now.Sub(e.At).Seconds()/window.Seconds())
		apart := all == nil || x-all[len(all)-1].X > 4
		if e.Mark && x >= 0 && apart {
			all = append(all, mark{x, e.Text, []string{"start", "middle", "middle", "middle", "middle", "middle", "end"}[int(x/14.3)]})
		}
	}
	free := 100.0
	for i, m := range slices.Backward(all) {
		if m.X > free {
			all[i].Text = ""
		} else {
			free = m.X - 36
		}
	}
	return all
}
