package console

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/console/internal/watch"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/shown"
)

// chart is an SVG chart of a group's lag over time. It is 600 units wide and 100 high.
type chart struct {
	ID, Title, Now, Top, Span string
	Line, Area                string // SVG paths
	Marks                     []mark
}

// axis is the vertical axis of a chart. It ends at a round number in one of its units.
type axis struct {
	figure func(watch.Lag) float64
	label  func(float64) string
	units  []float64 // the largest first
}

var (
	recordAxis = axis{func(l watch.Lag) float64 { return float64(l.Records) }, shown.Rounded, []float64{1}}
	timeAxis   = axis{func(l watch.Lag) float64 { return l.Seconds }, seconds, []float64{24 * 3600, 3600, 60, 1}}
)

// Charts returns the lag in records and in seconds.
func (v *view) Charts(g *watch.Group, events []watch.Event) []chart {
	inRecords := draw(g.History, events, recordAxis)
	inRecords.ID = "lag-records"
	inRecords.Title = "Lag in records"
	inRecords.Now = g.Lag.Text()
	inTime := draw(g.History, events, timeAxis)
	inTime.ID = "lag-seconds"
	inTime.Title = "Lag in time"
	inTime.Now = lagTime(g.Seconds)
	return []chart{inRecords, inTime}
}

// Trend returns the lag in records during the last minute, for a table.
func (v *view) Trend(g *watch.Group) chart {
	points := g.History
	for len(points) > 0 && points[len(points)-1].At.Sub(points[0].At) >= time.Minute {
		points = points[1:]
	}
	return draw(points, nil, recordAxis)
}

// draw builds a chart whose time axis has as many whole minutes as the points need.
func draw(points []watch.Point, events []watch.Event, a axis) chart {
	if len(points) == 0 {
		return chart{Span: seconds(60)}
	}
	now, top := points[len(points)-1].At, 10.0
	window := min(watch.History, now.Sub(points[0].At).Truncate(time.Minute)+time.Minute)
	for _, p := range points {
		top = max(top, a.figure(p.Lag))
	}
	unit := a.units[slices.IndexFunc(a.units, func(unit float64) bool { return unit <= top })]
	unit *= math.Pow(10, math.Floor(math.Log10(top/unit)))
	top = math.Ceil(top/unit) * unit
	var line []string
	for _, p := range points {
		if y := a.figure(p.Lag); y >= 0 {
			line = append(line, fmt.Sprintf("%.1f %.1f", 600-600*now.Sub(p.At).Seconds()/window.Seconds(), 100-100*y/top))
		}
	}
	c := chart{Top: a.label(top), Span: seconds(window.Seconds()), Marks: marks(events, now, window)}
	if line != nil {
		c.Line = "M" + strings.Join(line, "L")
		c.Area = c.Line + "V100H" + strings.Fields(line[0])[0] + "z"
	}
	return c
}
