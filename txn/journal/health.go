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
)

// Health describes the rows that wait in the database, and the processes that send them. Its String is for people.
type Health struct {
	Name    string
	Rows    int           // calls of Do whose records are not in Kafka yet, or not deleted yet; of all processes
	Oldest  time.Duration // how long the first of them has been waiting
	Trouble error         // why this process cannot commit or send now; nil if it can
	Members []Member
	// Sent counts the calls of Do that this process has sent since Open, and Transactions the Kafka transactions for
	// them. The client pushes both to a cluster that subscribes to ottla.journal. The records themselves count in
	// client.Metrics.
	Sent, Transactions int64
}

// Member is one sender of a journal. Each process that opens the name holds one. With [OneSender], the process
// that sends for all holds a second one.
type Member struct {
	Number int
	Holder string // host and process that have it, or had it last
	State  string // "running", "lost" (the others take over), "free"
	Here   bool   // it belongs to this process
	Rows   int
	Oldest time.Duration
}

// Health queries the database. An Oldest of more than a few seconds means that records are not sent.
func (j *Journal) Health(ctx context.Context) (Health, error) {
	h := Health{Name: j.name, Sent: j.sentRows.Load(), Transactions: j.sentBatches.Load(), Trouble: j.trouble()}
	all, err := j.db.members(ctx, j.name)
	if err != nil {
		return h, fmt.Errorf("journal %q: %w", j.name, err)
	}
	waiting, err := j.db.backlog(ctx, j.name)
	if err != nil {
		return h, fmt.Errorf("journal %q: %w", j.name, err)
	}
	here := map[int]bool{}
	for _, s := range j.senders() {
		here[s.number] = here[s.number] || s.life.Err() == nil
		if h.Trouble == nil || errors.Is(h.Trouble, errOlderRows) { // an adopted member may have those rows
			h.Trouble = cmp.Or(s.obstacle(), h.Trouble)
		}
	}
	for _, o := range all {
		m := Member{Number: o.number, Holder: o.process(), State: "running", Here: here[o.number],
			Rows: waiting[o.number].rows, Oldest: waiting[o.number].oldest}
		switch {
		case o.released:
			m.State = "free"
		case o.expired:
			m.State = "lost"
		}
		h.Rows += m.Rows
		h.Oldest = max(h.Oldest, m.Oldest)
		h.Members = append(h.Members, m)
	}
	return h, nil
}

// String is a line for the journal and one for each member that is not free.
func (h Health) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "journal %q: %d rows wait, the oldest for %s", h.Name, h.Rows, h.Oldest.Round(time.Millisecond))
	if h.Trouble != nil {
		fmt.Fprintf(&b, "; cannot send: %v", h.Trouble)
	}
	for _, m := range h.Members {
		if m.State == "free" {
			continue
		}
		fmt.Fprintf(&b, "\n  member %d, %s, %s: %d rows", m.Number, m.Holder, m.State, m.Rows)
		if m.Here {
			b.WriteString(" (this process)")
		}
	}
	return b.String()
}

// registerMetrics adds the counters of Health to the metrics that the client pushes to the cluster, and the
// senders to its table of waits.
func (j *Journal) registerMetrics(cl *client.Client) (unregister func()) {
	all := []func(){clientseam.WaitsFrom(cl, j.waits)}
	for name, n := range map[string]*atomic.Int64{"ottla.journal.sent": &j.sentRows, "ottla.journal.transactions": &j.sentBatches} {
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

// trouble returns why calls of this process wait or are refused, or nil.
func (j *Journal) trouble() error {
	j.mu.Lock()
	own, err := j.own, j.joinErr
	j.mu.Unlock()
	if err != nil && errors.Is(context.Cause(own.life), errLost) {
		return fmt.Errorf("this process has lost member %d, and cannot join again: %w", own.number, err)
	}
	return j.numbers.trouble()
}

// waits returns the journal's own trouble, and the senders whose last attempt has failed.
func (j *Journal) waits() (list []client.Wait) {
	if err := j.trouble(); err != nil {
		list = append(list, client.Wait{Role: "journal", Group: j.name, Partition: -1, Cause: "outage", Err: err})
	}
	for _, s := range j.senders() {
		if err := s.openCommit(); err != nil {
			list = append(list, client.Wait{Role: "journal", Group: j.name, Partition: -1, Cause: "outage", Err: err})
		}
		s.mu.Lock()
		if s.trouble != nil && s.life.Err() == nil {
			err := fmt.Errorf("records of member %d wait in the database: %w", s.number, s.trouble)
			list = append(list, client.Wait{Role: "journal", Group: j.name, Partition: -1, Err: err})
		}
		s.mu.Unlock()
	}
	return list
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

// failed is the journal's failed, but does not log a statement that the end of the sender has interrupted.
func (s *sender) failed(work string, err error) bool {
	return err != nil && (s.life.Err() != nil || s.j.failed(work, err))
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
