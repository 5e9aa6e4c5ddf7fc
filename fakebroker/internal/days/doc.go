// Package days runs a service through what happens to a cluster in production, in virtual time. It has the one list of
// those days, for harness.EveryDay and for the table of the manual's programs in sim/baddays.
//
// Each day has traffic before, during and after its trouble:
//
//	0:02    the service starts
//	0:20    a burst of records every 10 s, from here on
//	1:01    the trouble begins, on some days already at 0:01
//	6:01    the deploy, if there is one, with steady traffic for a foreign service; the old process stops a minute later
//	11:01   the trouble ends
//	13:01   the traffic ends; the day ends when the service has caught up
//
// A day only records what happens. Its callers judge that.
package days
