package txn

import (
	"errors"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// This file ends a transaction of a Writer that waits for one topic or for its session. It could wait until
// delivery.timeout.ms or for longer, and all other calls with it.

// watchEvery is how often a slow transaction checks what it waits for, and a call outside it its targets.
const watchEvery = 500 * time.Millisecond

func (t *writerTx) watch() {
	t.w.cl.RefreshMetadata() // a coordinator that refuses the topic causes no refresh
	t.noteRefusals(true)
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.turn.Err() != nil {
		return
	}
	t.findMissing()
	if len(t.missing) > 0 {
		t.cancel()
	}
	t.watcher.Reset(watchEvery)
}

// findMissing notes the targets that the metadata shows to be unavailable. t.mu is held.
func (t *writerTx) findMissing() {
	for to := range t.targets {
		if t.w.checks.isGone(to.Topic) || t.w.checks.lacksLeader(to) {
			t.missing[to] = true
		}
	}
}

// takesNoWrites has the codes that a producer retries, and that concern one partition for as long as their cause lasts.
var takesNoWrites = []errcode.Code{
	errcode.NotEnoughReplicas, errcode.NotEnoughReplicasAfterAppend, errcode.KafkaStorageError, errcode.CorruptMessage,
}

// noteRefusals ends the transaction's turn if its session is blocked. Every session waits for its last markers for a moment,
// so that counts only if the transaction is slow.
func (t *writerTx) noteRefusals(isSlow bool) {
	waits := t.s.p.(interface{ Waits() []client.Wait }).Waits()
	t.s.mu.Lock()
	waits = append(waits, client.Wait{Err: t.s.m.Trouble()})
	t.s.mu.Unlock()

	t.mu.Lock()
	defer t.mu.Unlock()
	for _, w := range waits {
		code, _ := errors.AsType[errcode.Code](w.Err)
		switch {
		case w.Topic != "" && slices.Contains(takesNoWrites, code):
			t.stalled[w.Topic], t.blocked = w.Err, true
		case isSlow && code == errcode.ConcurrentTransactions:
			t.blocked = true
		}
	}
	if t.blocked {
		t.leave()
	}
}

func (t *writerTx) stopWatching() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.leave()
	t.watcher.Stop()
}
