package journal

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"github.com/ottla-kafka/ottla/client"
	clientseam "github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/txn/journal/internal/sending"
)

// Health describes the rows that wait in the database, and the process that sends them. Its String is for people.
type Health struct {
	Name    string
	Rows    int           // calls of Submit and Add whose records are not in Kafka yet, or not deleted yet; of all processes
	Oldest  time.Duration // how long the first of them has been waiting
	Held    []Held        // those of the rows that Kafka rejects, or that wait for such a row
	Trouble error         // why records are late or out of order; nil if no reason is known
	Sender  string        // the host and pid of the process that sends; empty if none does
	// MayRepeat counts the rows that were waiting whenever a sender found receipts missing. Their records may be in
	// Kafka twice. It stays 0 unless the topic of receipts is deleted or cut, or a restored backup is older than it.
	MayRepeat int
	// Sent counts the database transactions that this process has sent since Open, and Transactions the Kafka
	// transactions for them. The client pushes both to a cluster that subscribes to ottla.journal. The records
	// themselves count in client.Metrics.
	Sent, Transactions int64
}

// Held is the rows that wait for one reason. They follow by themselves once its cause is gone.
type Held struct {
	Reason string // as in the column held of the table ottla_outbox
	Rows   int
}

// Health queries the database. An Oldest of more than a few seconds means that records are not sent.
func (j *Journal) Health(ctx context.Context) (Health, error) {
	h, err := j.db.backlog(ctx, j.name)
	h.Name, h.Trouble = j.name, j.trouble()
	h.Sent, h.Transactions = j.sentUnits.Load(), j.sentBatches.Load()
	var l lease
	var older []string
	if err == nil {
		l, err = j.db.lease(ctx, j.name)
	}
	if err == nil {
		older, err = j.db.running(ctx, j.name)
	}
	if err != nil {
		return h, fmt.Errorf("journal %q: %w", j.name, err)
	}

	h.Sender = processOf(l.holder)
	var reasons []string
	for _, held := range h.Held {
		if held.Reason != sending.Behind {
			reasons = append(reasons, held.Reason)
		}
	}
	h.Trouble = cmp.Or(h.Trouble, errHeld(reasons))
	if len(older) > 0 {
		h.Trouble = errors.Join(errOlderRelease(older), h.Trouble)
	}
	return h, nil
}

// String is a line for the journal, and one for each reason why rows are held.
func (h Health) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "journal %q: %d rows wait, the oldest for %s; the sender is %s",
		h.Name, h.Rows, h.Oldest.Round(time.Millisecond), cmp.Or(h.Sender, "not chosen"))
	if h.MayRepeat > 0 {
		fmt.Fprintf(&b, "; receipts were missing, so %d rows may repeat", h.MayRepeat)
	}
	if h.Trouble != nil {
		fmt.Fprintf(&b, "; %v", h.Trouble)
	}
	for _, held := range h.Held {
		fmt.Fprintf(&b, "\n  %d rows are held: %s", held.Rows, held.Reason)
	}
	return b.String()
}

// registerMetrics adds the counters of Health to the metrics that the client pushes to the cluster, and the
// sender to its table of waits.
func (j *Journal) registerMetrics(cl *client.Client) (unregister func()) {
	all := []func(){clientseam.WaitsFrom(cl, j.waits)}
	for name, n := range map[string]*atomic.Int64{"ottla.journal.sent": &j.sentUnits, "ottla.journal.transactions": &j.sentBatches} {
		remove, err := cl.RegisterMetric(client.PushedMetric{Name: name, Labels: map[string]string{"name": j.name}, Sum: true,
			Read: func() float64 { return float64(n.Load()) }})
		if err == nil { // of several journals with one name and one client, the first is pushed
			all = append(all, remove)
		}
	}
	return func() {
		for _, remove := range all {
			remove()
		}
	}
}

// ownTrouble returns why this process cannot send, or nil.
func (j *Journal) ownTrouble() error {
	failure, _, _ := j.status.troubles()
	err := cmp.Or(failure, j.kafka.trouble())
	if err != nil || !j.sends.Load() {
		return err
	}
	if isStalled, _ := j.status.stalled(time.Now(), j.cfg.valid()); isStalled {
		return errors.New("the sender waits for Kafka or the database, as for a partition without a leader; its log has the cause")
	}
	return nil
}

// trouble returns why all records wait, or nil.
func (j *Journal) trouble() error {
	_, _, senders := j.status.troubles()
	if j.sends.Load() && j.status.isSlowerThan(slowQuery) {
		return errBusyPool
	}
	return cmp.Or(senders, j.ownTrouble())
}

// waits leaves out Kafka's own trouble, which the client lists by itself.
func (j *Journal) waits() []client.Wait {
	err := cmp.Or(j.status.troubles())
	if err == nil {
		return nil
	}
	return []client.Wait{{Role: "journal", Group: j.name, Partition: -1, Err: fmt.Errorf("records wait in the database: %w", err)}}
}

// failed reports whether err is not nil. It logs such errors, at most one a minute, because no caller sees those of
// background work.
func (j *Journal) failed(work string, err error) bool {
	if err == nil || j.life.Err() != nil || errors.Is(err, context.Canceled) {
		return err != nil
	}
	j.warn("kafka journal: the database fails, and the journal retries", "work", work, "error", err)
	return true
}

// warn logs each message at most once a minute.
func (j *Journal) warn(message string, args ...any) {
	j.mu.Lock()
	every := j.warnings[message]
	due := every.Due(time.Now(), time.Minute)
	j.warnings[message] = every
	j.mu.Unlock()
	if due {
		j.log.Warn(message, append([]any{"name", j.name}, args...)...)
	}
}
