package console

import (
	"fmt"
	"math"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/console/internal/watch"
)

// chart is a figure of a group over time. It is 600 units wide and 100 high.
type chart struct {
	ID, Title, Now, Top, Span string
	Line, Area                string // paths
	Marks                     []mark
}

// Charts returns the lag in records and in seconds.
func (v *view) Charts(g *watch.Group, events []watch.Event) []chart {
	inRecords := draw(g.History, events, func(l watch.Lag) float64 { return float64(l.Records) }, func(n float64) string { return number(int64(n)) })
	inRecords.ID, inRecords.Title, inRecords.Now = "lag-records", "Lag in records", number(g.Records)
	inTime := draw(g.History, events, func(l watch.Lag) float64 { return l.Seconds }, seconds)
	inTime.ID, inTime.Title, inTime.Now = "lag-seconds", "Lag in time", seconds(g.Seconds)
	return []chart{inRecords, inTime}
}

// Trend returns the lag in records during the last minute, for a table.
func (v *view) Trend(g *watch.Group) chart {
	points := g.History
	for len(points) > 0 && points[len(points)-1].At.Sub(points[0].At) >= time.Minute {
		points = points[1:]
	}
	return draw(points, nil, func(l watch.Lag) float64 { return float64(l.Records) }, seconds)
}

// draw shows as many whole minutes as the points need.
func draw(points []watch.Point, events []watch.Event, figure func(watch.Lag) float64, label func(float64) string) chart {
	if len(points) == 0 {
		return chart{Span: seconds(60)}
	}
	now, top := points[len(points)-1].At, 10.0
	window := min(watch.History, now.Sub(points[0].At).Truncate(time.Minute)+time.Minute)
	for _, p := range points {
		top = max(top, figure(p.Lag))
	}
	unit := math.Pow(10, math.Floor(math.Log10(top)))
	top = math.Ceil(top/unit) * unit
	var line []string
	for _, p := range points {
		if y := figure(p.Lag); y >= 0 {
			line = append(line, fmt.Sprintf("%.1f %.1f", 600-600*now.Sub(p.At).Seconds()/window.Seconds(), 100-100*y/top))
		}
	}
	c := chart{Top: label(top), Span: seconds(window.Seconds()), Marks: marks(events, now, window)}
	if line != nil {
		c.Line = "M" + strings.Join(line, "L")
		c.Area = c.Line + "V100H" + strings.Fields(line[0])[0] + "z"
	}
	return c
}
