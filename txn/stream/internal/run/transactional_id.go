package run

import (
	"errors"
	"fmt"
	"math/rand/v2"

	"github.com/ottla-kafka/ottla/txn"
)

// transactionalID returns the id of worker n. If the process has a name, the id is the same after a restart, which aborts
// the open transaction at once.
func (w *worker) transactionalID(n int) string {
	switch cfg := w.groupConfig(); {
	case cfg.InstanceID != "":
		return w.app + "-" + workerID(cfg.InstanceID, n)
	case cfg.RemoveFormerMembers:
		return w.app + "-" + workerID(w.cl.Config().ClientID, n)
	}
	return w.randomID()
}

func (w *worker) randomID() string { return fmt.Sprintf("%s-%016x", w.app, rand.Uint64()) }

// yieldID changes to a random transactional id if err says that another process has taken the one from the client id.
// The two would otherwise fence each other for ever. The other process has ended this worker's transaction.
func (w *worker) yieldID(err error) {
	cfg := w.groupConfig()
	fence, fenced := errors.AsType[*txn.FencedError](err)
	fromClientID := cfg.RemoveFormerMembers && cfg.InstanceID == ""
	if !fromClientID || !fenced || fence.By != txn.FencedByInstance {
		return
	}

	w.warn(0, "another process has the same client id, so this one changes to a random transactional id. Give each "+
		"process its own client.ClientID", "client.id", w.cl.Config().ClientID)
	w.id = w.randomID()
}
