package report

import (
	"fmt"
	"math"
)

// Mean is a goal for the geometric mean of several rows' ratios.
type Mean struct {
	Title string
	Goal  Goal
	Rows  int // how many rows belong to it; the goal counts only if all were measured
}

// means has a line for each Mean, payload and target.
func means(all []*comparison) table {
	type group struct {
		mean            *Mean
		payload, target string
	}
	var groups []group
	ratios := map[group]sample{}
	for _, c := range all {
		if c.Mean == nil {
			continue
		}
		rounds := c.ratios(Ottla, c.Reference, c.Mean.Goal.Figure)
		if len(rounds) == 0 {
			continue
		}
		g := group{c.Mean, c.Payload, c.Target}
		if ratios[g] == nil {
			groups = append(groups, g)
		}
		ratios[g] = append(ratios[g], rounds.median())
	}

	t := table{{"rows", "measured", "figure", "ratio", "goal"}}
	for _, g := range groups {
		mean := sample{ratios[g].geometricMean()}
		goal := ""
		if len(ratios[g]) == g.mean.Rows {
			goal = g.mean.Goal.verdict(mean)
		}
		t = append(t, []string{
			label(g.mean.Title, g.payload, g.target), fmt.Sprint(len(ratios[g]), " of ", g.mean.Rows),
			g.mean.Goal.Figure.name, mean.ratio(), goal,
		})
	}
	return t
}

func (s sample) geometricMean() float64 {
	sum := 0.0
	for _, value := range s {
		sum += math.Log(value)
	}
	return math.Exp(sum / float64(len(s)))
}

// cores shows whether a client is faster because it needs less CPU time, or because it uses more cores.
func cores(all []*comparison) table {
	t := table{{"row", "client", Rate.name, busyCores.name, CPU.name}}
	for _, c := range all {
		if !c.ShowsCores {
			continue
		}
		for _, s := range subjects(c.results) {
			line := []string{c.label(), s}
			for _, f := range []*Figure{Rate, busyCores, CPU} {
				line = append(line, c.values(s, f).amount(f))
			}
			t = append(t, line)
		}
	}
	return t
}
