package ahead

import (
	"runtime"

	"github.com/ottla-kafka/ottla/wire/record"
)

// An Opener opens a batch, as record.Iterator.Reset does. It is safe for concurrent use.
type Opener func(it *record.Iterator, batch []byte, o record.ReadOptions) error

// Processor stands in for the machine's processor in tests. The zero value is the real one.
type Processor struct {
	Cores int
	Open  Opener
}

// NumCores returns how many goroutines can run at once. In a container, that may change while the program runs.
func (p Processor) NumCores() int {
	if p.Cores > 0 {
		return p.Cores
	}
	return runtime.GOMAXPROCS(0)
}

// Opener returns the function that opens batches.
func (p Processor) Opener() Opener {
	if p.Open != nil {
		return p.Open
	}
	return (*record.Iterator).Reset
}
