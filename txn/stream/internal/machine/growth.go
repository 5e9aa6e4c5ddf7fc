package machine

// An operator decodes and encodes the whole row for each record. So a row that collects its records, as a set or a list
// does, costs the square of their number. The results are right, and only the lag would show it.

const (
	// largeRow is the size from which that cost shows: 8 KB of JSON take longer than a hundred small records.
	largeRow = 8 << 10
	// manyGrowths is how often large rows must have grown, so that a row of a fixed size causes no warning.
	manyGrowths = 20
)

// growth follows the largest row of a table whose store Accumulates.
type growth struct {
	largest int // bytes of its value
	times   int // that it has grown beyond largeRow
}

func (g *growth) note(size int) {
	if size > largeRow && size > g.largest {
		g.largest = size
		g.times++
	}
}

// Growing returns the name of the table's store and the size of its largest row, if that row keeps growing.
func (t *Table) Growing() (store string, bytes int, ok bool) {
	return t.store.Name, t.growth.largest, t.store.Accumulates && t.growth.times >= manyGrowths
}
