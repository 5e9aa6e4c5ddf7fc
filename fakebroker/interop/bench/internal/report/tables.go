package report

import (
	"fmt"
	"slices"
	"strings"
)

// storedGoal is the highest ratio of stored bytes to those of the reference.
var storedGoal = Goal{stored, 1.05}

// Tables returns the results as Markdown.
func Tables(rows []Row, results []Result) string {
	all := compare(rows, results)
	var b strings.Builder
	goals(all).write(&b, "Medians of the rounds, with the lowest and highest ratio. "+
		"Seconds are for a million records. A ratio is Ottla's figure divided by the other's, so less is better. "+
		"Only for records a second, more is better.")
	means(all).write(&b, "Geometric means of the ratios of several rows.")
	cores(all).write(&b, "The rate and the cores. Busy cores are the CPU time divided by the wall time.")
	costs(all).write(&b, "Other costs, with ratios to the same peer.")
	everyone(all, subjects(results)).write(&b, "The figure of each client and broker.")
	for _, r := range results {
		if r.Error != "" {
			reason, _, _ := strings.Cut(r.Error, "\n")
			fmt.Fprintf(&b, "* FAILED: %s, %s, %s, round %d: %s\n", r.Row, r.Payload, r.Subject, r.Round, reason)
		}
	}
	return b.String()
}

func goals(all []*comparison) table {
	t := table{{
		"row", "figure", "Ottla", "peer", "ratio", "goal", "best peer", "ratio to it", "ratio to before", "floor",
	}}
	for _, c := range all {
		for _, g := range c.Goals {
			f := g.Figure
			ratios, best := c.ratios(Ottla, c.Reference, f), c.bestPeer(f)
			reference, toBest := "", c.ratios(Ottla, best, f).ratio()
			if len(ratios) > 0 {
				reference = c.Reference
			}
			if best != "" && !f.meets(c.ratios(Ottla, best, f), 1) {
				toBest += " **behind**"
			}
			t = append(t, []string{
				c.label(), f.name, c.values(Ottla, f).amount(f), reference, ratios.spread(), g.verdict(ratios),
				best, toBest, c.ratios(Ottla, Before, f).spread(), floor(c, f),
			})
		}
	}
	return t
}

func (g Goal) verdict(ratios sample) string {
	switch {
	case g.Ratio == 0 || len(ratios) == 0:
		return ""
	case g.Figure.meets(ratios, g.Ratio):
		return fmt.Sprintf("%.2f met", g.Ratio)
	}
	return fmt.Sprintf("%.2f **missed**", g.Ratio)
}

// floor is the CPU time of the skeleton and the codec together, as a ratio to the reference.
func floor(c *comparison, f *Figure) string {
	skeleton := c.ratios(Skeleton, c.Reference, f)
	if f != CPU || len(skeleton) == 0 {
		return ""
	}
	return sample{skeleton.median() + c.ratios(Codec, c.Reference, f).median()}.ratio()
}

func costs(all []*comparison) table {
	t := table{{
		"row", "rounds", "wall ratio", "peak memory", "ratio", "ratio to before", "allocations a record",
		"stored bytes, ratio", "goal", "ratio to before",
	}}
	for _, c := range all {
		bytes := c.ratios(Ottla, c.Reference, stored)
		t = append(t, []string{
			c.label(), fmt.Sprint(len(c.rounds(Ottla, Wall))), c.ratios(Ottla, c.Reference, Wall).spread(),
			c.values(Ottla, Memory).amount(Memory), c.ratios(Ottla, c.Reference, Memory).ratio(),
			c.ratios(Ottla, Before, Memory).ratio(), c.values(Ottla, allocs).amount(allocs),
			bytes.ratio(), storedGoal.verdict(bytes), c.ratios(Ottla, Before, stored).ratio(),
		})
	}
	return t
}

func everyone(all []*comparison, subjects []string) table {
	t := table{append([]string{"row", "figure"}, subjects...)}
	for _, c := range all {
		lines := slices.Clone(c.Goals)
		if c.ShowsRate {
			lines = append(lines, Goal{Figure: Rate})
		}
		for _, g := range lines {
			line := []string{c.label(), g.Figure.name}
			for _, s := range subjects {
				line = append(line, c.values(s, g.Figure).amount(g.Figure))
			}
			t = append(t, line)
		}
	}
	return t
}

// table has the headings in its first line.
type table [][]string

// write prints a caption and the columns that are not empty.
func (t table) write(b *strings.Builder, caption string) {
	if len(t) == 1 {
		return
	}
	fmt.Fprintf(b, "%s\n\n", caption)
	for _, line := range slices.Insert(slices.Clone(t), 1, slices.Repeat([]string{"---"}, len(t[0]))) {
		for i, cell := range line {
			if slices.ContainsFunc(t[1:], func(line []string) bool { return line[i] != "" }) {
				fmt.Fprintf(b, "| %s ", cell)
			}
		}
		b.WriteString("|\n")
	}
	b.WriteString("\n")
}
