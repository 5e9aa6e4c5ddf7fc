package output

import "time"

// Window limits the ready output of one group to what its transactions can write in a few seconds. Under a quota or on a
// slow link, the handler would otherwise run minutes ahead of the commits, and no stop or rebalance could wait for those.
//
// It has room for two transactions: the open one, and the next. The zero value is that of a new group.
type Window struct{ bytes int64 }

const (
	// leastWindow is twice the most cautious first transaction of package txn. It also applies to brokers that are slow
	// whatever the size of a transaction.
	leastWindow = 128 << 10
	// maxGrowth is low because a transaction may be quick only while a quota allows a burst.
	maxGrowth = 1.5
)

// Bytes returns the limit for the sum of Use.Ready.
func (w Window) Bytes() int64 { return max(w.bytes, leastWindow) }

// Room returns the limit for one transaction.
func (w Window) Room() int64 { return w.Bytes() / 2 }

// Committed notes that a transaction with so many bytes of Use.Ready has taken that long. It should have taken
// commitTime at most.
func (w *Window) Committed(bytes int64, took, commitTime time.Duration) {
	growth := min(maxGrowth, float64(commitTime)/float64(max(took, 1)))
	fits := int64(2 * growth * float64(bytes))
	if fits > w.bytes || took > commitTime {
		w.bytes = fits
	}
}
