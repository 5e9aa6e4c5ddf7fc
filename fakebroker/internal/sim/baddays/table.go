//go:build explore

package baddays

import (
	"database/sql"
	"flag"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/ottla-kafka/ottla/client"
)

// Table runs cells. Each field may be nil.
type Table struct {
	// Only selects the cells.
	Only func(program, day string) bool
	// SQLite returns an empty database for the journal, and closes it with the test. Nil: no journal.
	SQLite func(*testing.T) *sql.DB
	// Watch is called every Interval of virtual time for each process that runs. Processes count from 1, and two may
	// call it at once.
	Watch func(c *Cell, process int, cl *client.Client)
	// After is called when the day of a cell is over, in real time.
	After func(*testing.T, *Cell)
}

func (table *Table) cells() (all []*Cell) {
	everyDay := allDays()
	for _, p := range programs() {
		for _, d := range everyDay {
			c := &Cell{Program: p.name, Day: d.Name, table: table, program: p, day: d}
			if d.fits(&p, c.service()) {
				all = append(all, c)
			}
		}
	}
	return all
}

// Run runs each cell as the subtest program/day. A cell must pass each check from which it is not exempt.
func (table Table) Run(t *testing.T) {
	for _, c := range table.cells() {
		chosen := table.Only == nil || table.Only(c.Program, c.Day)
		if chosen && (table.SQLite != nil || !c.needsSQLite()) {
			// A copy, so that the records and logs of the day are freed.
			cell := &Cell{Program: c.Program, Day: c.Day, table: c.table, program: c.program, day: c.day}
			t.Run(c.Program+"/"+c.Day, cell.test)
		}
	}
}

func (c *Cell) test(t *testing.T) {
	synctest.Test(t, c.live)
	c.waits = c.findWaits()
	if strings.Contains(flag.Lookup("test.run").Value.String(), c.Day) {
		t.Log(c.story())
	}
	for _, q := range checks {
		why, exemption := q.ask(c), c.exemption(q.name)
		switch {
		case why == "":
		case exemption != "":
			t.Logf("%s is exempt, since %s: %s", q.name, exemption, why)
		default:
			t.Errorf("%s fails: %s", q.name, why)
		}
	}
	if c.table.After != nil {
		c.table.After(t, c)
	}
}
