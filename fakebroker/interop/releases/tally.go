package main

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

// tally sums up the seeds of an area.
type tally struct {
	seeds, leftOut, priced, flagged, runs int
	cpu                                   time.Duration

	byPrice map[string]int // a seed can pay several prices
}

func (t *tally) add(c *comparison, r result) {
	t.seeds++
	t.runs += len(c.runs)
	t.cpu += c.cpu
	switch {
	case r.leftOut:
		t.leftOut++
	case r.flag != nil:
		t.flagged++
	case r.prices != nil:
		t.priced++
	}
	for _, name := range r.prices {
		t.byPrice[name]++
	}
}

// line returns the counts.
func (t *tally) line() string {
	return fmt.Sprintf("%d seeds, %d flagged, %d with a price, %d left out; %d runs took %.0f s of CPU",
		t.seeds, t.flagged, t.priced, t.leftOut, t.runs, t.cpu.Seconds())
}

// prices returns a line for each price that was paid, with the number of its seeds.
func (t *tally) prices() string {
	var b strings.Builder
	for _, name := range slices.Sorted(maps.Keys(t.byPrice)) {
		fmt.Fprintf(&b, "%6d with the price: %s\n", t.byPrice[name], name)
	}
	return b.String()
}
