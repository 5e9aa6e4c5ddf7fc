//go:build explore

package sdk

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/producer"
)

// close closes a part of a process, whatever that part is doing. "shutdown" closes the consumer in a hurry,
// and "abandon" is a crash of the process.
func (w *world) close(s step) {
	p := w.processes[s.Who]
	if p == nil {
		return
	}
	w.closedAt = time.Now()
	switch s.How {
	case "consumer", "shutdown":
		if p.reader == nil {
			return
		}
		w.closeConsumer(p.reader, s.How)
	case "producer":
		var closing *producer.Producer
		if w.locked(func() { closing, p.producer = p.producer, nil }); closing == nil {
			return
		}
		w.timeClose("producer", closeTimeout, closing.Close)
	case "client":
		w.timeClose("client", closeTimeout, p.cl.Close)
		w.forget(p)
	case "abandon":
		w.abandon(p)
	}
	w.reach(s.Do, s.How)
}

// leave closes a consumer so that a static member leaves, too.
func (w *world) leave(s step) {
	if r := w.reader(s.Who); r != nil {
		w.closeConsumer(r, "leave")
		w.closedAt = time.Now()
		w.reach(s.Do)
	}
}

// timeClose checks that Close keeps its limit.
func (w *world) timeClose(what string, limit time.Duration, close func() error) (err error) {
	if !within(limit+sec, func() { err = close() }) {
		w.fail("bounds: Close takes longer than its limit", what, "it has not returned after %v", limit+sec)
		return nil
	}
	w.log("the %s is closed: %v", what, err)
	return err
}

// closeConsumer checks that a member leaves its group, unless its coordinator or its own handlers prevent that.
func (w *world) closeConsumer(r *reader, how string) {
	member := r.memberID()
	coordinator := w.k.Leader(offsetsTopic, 0)
	leaves := member != "" && (!w.Static || how == "leave")
	able := leaves && coordinator > 0 && w.undisturbed(coordinator, requestTimeout) &&
		(!w.Replicated || w.active("outage") == nil) && r.idle()
	began := time.Now()
	if how == "shutdown" {
		const limit = requestTimeout - 2*sec // no request times out within it
		ctx, cancel := context.WithTimeout(w.ctx, limit)
		defer cancel()
		w.timeClose("consumer", limit, func() error { return r.c.Shutdown(ctx) })
	} else if how == "leave" {
		ctx, cancel := context.WithTimeout(w.ctx, closeTimeout)
		defer cancel()
		w.timeClose("consumer", closeTimeout, func() error { return r.c.Leave(ctx) })
	} else {
		w.timeClose("consumer", closeTimeout, r.c.Close)
	}
	took := time.Since(began)
	w.forgetReader(r, false)
	if !able {
		return
	}
	// k.Group would block on a paused broker, so this uses the admin client.
	var groups []admin.Group
	names := []string{r.sub.group}
	if how == "leave" && w.Static && w.retries() && w.settled() {
		names = append(names, r.sub.group+"-retry")
	}
	err := w.asOperator(apiTimeout, func(ctx context.Context, cl *client.Client) (err error) {
		groups, err = admin.New(cl).DescribeGroups(ctx, names...)
		return err
	})
	if err != nil {
		return
	}
	w.reach("check: the member left")
	if slices.ContainsFunc(groups[0].Members, func(m admin.GroupMember) bool { return m.ID == member }) {
		w.fail("bounds: Close does not leave the group", w.Group,
			"Close took %v, and the coordinator %d was not disturbed", took, coordinator)
	}
	isMine := func(m admin.GroupMember) bool { return m.InstanceID == clientID(r.p.who) }
	if len(groups) > 1 && slices.ContainsFunc(groups[1].Members, isMine) {
		w.fail("bounds: Leave does not leave the group of the retry topics", "", "it has %+v", groups[1].Members)
	}
}

func (w *world) abandon(p *process) {
	ended, cancel := context.WithCancel(w.ctx)
	cancel()
	if p.reader != nil {
		p.reader.c.Abandon()
	}
	w.mu.Lock()
	sessions := maps.Clone(p.sessions)
	w.mu.Unlock()
	for _, s := range sessions {
		s.Abandon()
	}
	_ = p.cl.Shutdown(ended)
	w.forget(p)
}

// forget lets the next step start the process again.
func (w *world) forget(p *process) {
	if p.reader != nil {
		w.forgetReader(p.reader, true)
	}
	if p.cancel(); w.plants("a goroutine stays") {
		go func() { <-make(chan struct{}) }()
	}
	w.processes[p.who] = nil
}

// forgetReader checks that closing has ended the call that reads. A loop cannot notice while its body is running.
func (w *world) forgetReader(r *reader, clientClosed bool) {
	w.locked(func() { r.closed = true })
	// Closing the consumer alone ends neither journal.Open nor a transaction that waits for a broker.
	busy := !clientClosed && (len(r.p.opening) > 0 || strings.HasPrefix(r.way.How, "Pipe") && len(w.disturbances) > 0)
	if r.stopped != nil && r.idle() && !busy && !within(closeTimeout, func() { <-r.stopped }) {
		w.fail("bounds: reading goes on after Close", r.way.How, "%s has not returned after %v", r.way.How, closeTimeout)
	}
	r.stop()
	r.p.reader = nil
}

// closeAll checks that clients with nothing to do close at once, and keep no memory.
func (w *world) closeAll() {
	for _, p := range w.processes {
		if p == nil {
			continue
		}
		began := time.Now()
		err := w.timeClose("client", closeTimeout, p.cl.Close)
		if took := time.Since(began); took > requestTimeout {
			w.fail("bounds: an idle client closes slowly", "", "Close took %v: %v", took, err)
		}
		// A Send whose ctx ended leaves its record to the producer, and Close reports it if it has failed.
		var unsure int
		w.locked(func() { unsure = p.unsure })
		if lost, ok := errors.AsType[*producer.LostError](err); err != nil && (!ok || lost.NotWritten+lost.Unknown > unsure) {
			w.fail("truth: Close of an idle client fails", "", "%v", err)
		}
		w.forget(p)
		if m := p.cl.Metrics(); m.BudgetUsed != 0 || m.BufferedBytes != 0 || m.Connections != 0 {
			w.fail("truth: a closed client holds resources", "", "budget %d, buffer %d, connections %d", m.BudgetUsed,
				m.BufferedBytes, m.Connections)
		}
	}
}
