package txn

import (
	"cmp"
	"sync"

	"github.com/ottla-kafka/ottla/client/seam"
)

// rejections counts the records that Submit has not taken into a transaction. Their callbacks are not called, so a program
// that checks only those would never hear of them. The commit goes on, because a program may send something in their place.
type rejections struct {
	mu    sync.Mutex
	count int
	first error
}

// note counts an error of Submit, and returns it.
func (r *rejections) note(err error) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.count++
	r.first = cmp.Or(r.first, err)
	return err
}

// take returns what was noted, and forgets it.
func (r *rejections) take() (count int, first error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	count, first = r.count, r.first
	r.count, r.first = 0, nil
	return count, first
}

// warnOfRejected is called when the transaction is known to be committed.
func (tx *Tx) warnOfRejected() {
	if count, first := tx.rejected.take(); count > 0 {
		seam.Warn(tx.s.cl, count, "kafka transactions: a transaction has committed without records that Submit has rejected",
			"transactional.id", tx.s.cfg.ID, "error", first, "hint", "to abort it instead, return the error of Submit")
	}
}
