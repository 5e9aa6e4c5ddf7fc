package journal

import "time"

// turns follows one row that was left out of a Kafka transaction, because other members had older rows.
type turns struct {
	n     int64
	since time.Time
	count int // transactions without it
}

// A row that has waited for so many turns, and for so long, is worth a warning. A dead process causes only a long wait.
const (
	manyTurns = 20
	longTurns = 5 * time.Second
)

// took notes that only the first of the rows are free. It reports whether the turns are too slow for the load.
func (t *turns) took(now time.Time, rows []row, free int) (slow bool) {
	if rows[free-1].n >= t.n {
		*t = turns{n: rows[len(rows)-1].n, since: now}
	}
	if free == len(rows) {
		return false
	}
	t.count++
	return t.count >= manyTurns && now.Sub(t.since) >= longTurns
}

func (s *sender) noteTurn(rows []row, free int) {
	if s.turns.took(time.Now(), rows, free) {
		s.j.warn("kafka journal: records are late, because processes with the same keys take turns; "+
			"give all processes the option journal.OneSender, or let one process write each key",
			"member", s.number, "turns", s.turns.count, "waited", time.Since(s.turns.since).Round(time.Second))
	}
}
