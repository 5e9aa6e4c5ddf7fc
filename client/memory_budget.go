package client

import (
	"runtime/debug"

	"github.com/ottla-kafka/ottla/client/internal/core"
)

const (
	// unbudgetedBytes is about what a consumer and a producer hold with their default sizes. A larger budget would save no
	// memory, and would still cost CPU and shrink the fetches from distant brokers.
	unbudgetedBytes = 256 << 20
	// leastDerivedBudget leaves room for fetches of a whole batch, whatever GOMEMLIMIT is.
	leastDerivedBudget = 8 << 20
)

// deriveBudget returns the default of Config.MemoryBudget. The garbage collector doubles what the client holds, and the
// last third of the limit is for the rest of the program.
func deriveBudget() int64 {
	third := debug.SetMemoryLimit(-1) / 3 // a negative argument only reads the limit
	if third >= unbudgetedBytes {
		return 0
	}
	return max(third, leastDerivedBudget)
}

func (c *Config) newBudget() *core.Budget {
	if c.MemoryBudget > 0 && c.MemoryBudget == c.derivedBudget {
		return core.NewDerivedBudget(c.MemoryBudget)
	}
	return core.NewBudget(c.MemoryBudget)
}
