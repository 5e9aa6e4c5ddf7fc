package report

import (
	"fmt"
	"html"
	"slices"
	"strings"
)

// The layout of the chart, in pixels. Bars longer than chartLimit are cut, and marked with ».
const (
	chartLeft  = 330
	chartUnit  = 280 // the length of the ratio 1
	chartTop   = 62
	chartLine  = 19
	chartLimit = 1.5
)

// The colours have a contrast of 3.5 or more to both white and black, so the chart needs no background.
const (
	grey   = "#737d89"
	blue   = "#2f7fe0"
	orange = "#cf6412"
)

// Chart returns an SVG with a bar for the first figure of each row: its ratio to the reference.
// The manual shows the chart to users, so it has no goals.
func Chart(rows []Row, results []Result) string {
	var b strings.Builder
	x := func(ratio float64) float64 { return chartLeft + chartUnit*min(ratio, chartLimit) }
	text := func(x float64, y int, anchor, s string) {
		fmt.Fprintf(&b, `<text x="%.0f" y="%d" text-anchor="%s">%s</text>`+"\n", x, y, anchor, html.EscapeString(s))
	}
	box := func(from, to float64, y, height int, colour string) {
		fmt.Fprintf(&b, `<rect x="%.1f" y="%d" width="%.1f" height="%d" fill="%s"/>`+"\n",
			from, y, to-from, height, colour)
	}
	y, reference := chartTop, ""
	for _, c := range compare(rows, results) {
		g := c.Goals[0]
		if g.Figure == Rate { // a shorter bar is better
			g.Figure = Wall
		}
		ratios := c.ratios(Ottla, c.Reference, g.Figure)
		if len(ratios) == 0 {
			continue
		}
		if c.Reference != reference {
			reference = c.Reference
			text(x(1), y+14, "middle", reference+" = 1")
			y += chartLine + 2
		}
		label, colour := c.label(), blue
		if g.Figure != CPU {
			label += " (" + g.Figure.name + ")"
		}
		if !ratios.within(1) {
			colour = orange
		}
		text(chartLeft-8, y+13, "end", label)
		box(x(1)-0.5, x(1)+0.5, y, chartLine, grey)
		box(x(0), x(ratios.median()), y+3, 10, colour)
		box(x(slices.Min(ratios)), x(slices.Max(ratios)), y+14, 2, grey)
		if !ratios.within(chartLimit) {
			text(x(chartLimit)+1, y+12, "start", "»")
		}
		text(x(chartLimit)+44, y+13, "end", ratios.ratio())
		y += chartLine
	}
	text(8, 18, "start", "Ottla's CPU time divided by the peer's. Shorter is better.")
	for _, key := range []struct {
		left, width   float64
		height        int
		colour, label string
	}{
		{8, 20, 10, blue, "median"}, {108, 20, 10, orange, "median, behind the peer"}, {308, 20, 2, grey, "spread"},
	} {
		box(key.left, key.left+key.width, 40-key.height/2, key.height, key.colour)
		text(key.left+key.width+6, 44, "start", key.label)
	}
	return fmt.Sprintf(`<svg xmlns="http://www.w3.org/2000/svg" width="%.0f" height="%d" viewBox="0 0 %.0[1]f %[2]d" `+
		`font-family="sans-serif" font-size="13" fill="%s">`+"\n%s</svg>\n", x(chartLimit)+52, y+8, grey, &b)
}
