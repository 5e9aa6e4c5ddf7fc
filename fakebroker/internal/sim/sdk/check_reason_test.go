//go:build explore

package sdk

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker/internal/sim/known"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// Each failed record needs a reason of its own. That something else was wrong at the time is not one. The functions of
// this file run after the last disturbance, with world.mu.

const (
	// wholeTime is the part of a timeout that a record must have had.
	wholeTime = 0.95
	// leastUse is the part of a link that a producer must be able to fill with records.
	leastUse = 0.6
	// leastUseInOverload applies when the link cannot take all records, so that some expire on their way.
	leastUseInOverload = 0.25
	// recovery is what a producer may need to connect. After a disturbance, a request may have to time out first.
	recovery = 2 * sec
	// slot is the grain of time in which the capacity of the link is added up.
	slot = 100 * ms
)

// reasons judges the failed records of one run.
type reasons struct {
	*world
	demand demands
	judged map[period]*finding // thousands of records may fail alike
}

// period is the time for which a record has waited, in whole slots.
type period struct {
	who       int
	partition int32
	from, to  time.Time
}

func (w *world) checkReasons(output map[string][]int64) {
	judge := reasons{w, w.newDemands(output), map[period]*finding{}}
	var firsts []finding // of each kind
	unexplained := map[string]int{}
	failed := 0
	for _, s := range w.sent {
		if s.err == nil {
			continue
		}
		failed++
		f := judge.unexplained(s)
		if f == nil {
			continue
		}
		unexplained[f.kind()]++
		if unexplained[f.kind()] == 1 {
			firsts = append(firsts, finding{f.check, f.cause, fmt.Sprintf("%s: %s: %v", s.text(), f.detail, s.err)})
		}
	}
	for _, f := range firsts {
		count := unexplained[f.kind()]
		f.detail = fmt.Sprintf("%d of %d records failed, %d in this way; %s", failed, len(w.sent), count, f.detail)
		w.failUnlessKnownLocked(f, known.UnexplainedRecords, float64(count))
	}
}

// unexplained returns a finding if the failure of s has no reason.
func (w reasons) unexplained(s *sent) *finding {
	limits := w.producerConfig()
	_, refused := errors.AsType[*producer.RecordError](s.err)
	switch {
	case s.givenUp():
		return w.because("the program gave up")
	case s.invalid != "":
		return w.because("it is invalid", s.invalid)
	case s.transactional():
		return w.unexplainedAbort(s)
	case refused || errors.Is(s.err, errcode.MessageTooLarge):
		return &finding{"safety: a valid record is refused", errorKind(s.err), "it is valid"}
	case errors.Is(s.err, producer.ErrDeliveryTimeout):
		return w.unexplainedTimeout(s, s.accepted, limits.DeliveryTimeout)
	case errors.Is(s.err, producer.ErrBufferFull):
		return w.unexplainedFullBuffer(s, limits)
	case strings.Contains(s.err.Error(), "no metadata for topic"):
		return w.unexplainedTimeout(s, s.at, limits.MaxBlock)
	}
	for _, d := range w.during(w.lastMetadata(s.at), s.ended) {
		if causes(d.step, s.err) {
			return w.because("the cluster refused it", d.step.Do)
		}
	}
	return &finding{"progress: a send fails without a reason", errorKind(s.err), "no step causes this"}
}

// lastMetadata returns how old the producer's metadata may be at a time. It may get none during an outage or a cut.
func (w reasons) lastMetadata(at time.Time) time.Time {
	since := at.Add(-staleLimit)
	for _, d := range w.during(since, at) {
		if (d.step.Do == "outage" || d.step.Do == "cut") && d.began.Before(at) {
			return w.lastMetadata(d.began.Add(-time.Nanosecond))
		}
	}
	return since
}

func (w reasons) because(reason ...string) *finding {
	w.result.reached["reason: "+strings.Join(reason, ": ")]++
	return nil
}

// causes reports whether a step makes the cluster refuse records for good, with this error.
func causes(s step, err error) bool {
	is := func(targets ...error) bool {
		return slices.ContainsFunc(targets, func(target error) bool { return errors.Is(err, target) })
	}
	switch {
	case s.Do == "deny" && s.How == "output":
		return is(errcode.TopicAuthorizationFailed)
	case s.Do == "password":
		return is(errcode.SaslAuthenticationFailed)
	case s.Do == "grow" && s.Output: // the producer learns of the new partition with its next metadata
		return strings.Contains(err.Error(), "Record.To named partition")
	case s.Do == "recreate" && s.Output:
		// The new topic takes any first sequence number. An older batch then fails, since a retry would be out of order.
		overtaken := strings.Contains(err.Error(), "later records were written first")
		return overtaken || is(client.ErrUnknownTopic, errcode.UnknownTopicOrPartition, errcode.UnknownTopicId)
	}
	return false
}

// unexplainedTimeout checks that a record has had its time since began, and that the time was not enough.
func (w reasons) unexplainedTimeout(s *sent, began time.Time, timeout time.Duration) *finding {
	had := s.ended.Sub(began)
	if had.Seconds() < wholeTime*timeout.Seconds() {
		return &finding{"progress: a record expires early", "", fmt.Sprintf("it has had %v of its %v", had, timeout)}
	}
	key := period{s.who, s.partition, began.Truncate(slot), s.ended.Truncate(slot)}
	f, known := w.judged[key]
	if !known {
		f = w.hadRoom(key)
		w.judged[key] = f
	}
	return f
}

func (w reasons) unexplainedFullBuffer(s *sent, limits producer.Config) *finding {
	waiting := w.demand.between(s.at, s.ended).bytes
	if w.Budget == 0 && waiting < int(limits.BufferMemory/2) { // a budget is shared with the consumer
		return &finding{"truth: the buffer is not full", "", fmt.Sprintf("%d bytes of records wait", waiting)}
	}
	if s.how == "TrySubmit" {
		return w.because("the buffer is full")
	}
	// The wait is for older records, which may be of any partition.
	older := *s
	older.partition = -1
	return w.unexplainedTimeout(&older, s.at, limits.MaxBlock)
}

// unexplainedAbort checks that the transaction of s had an invalid record, or met something that can end it.
func (w reasons) unexplainedAbort(s *sent) *finding {
	if s.withInvalid {
		return w.because("its transaction has an invalid record")
	}
	for _, d := range w.during(s.at.Add(-staleLimit), s.ended) {
		endsTransactions := (d.step.Do == "deny" && d.step.How == "transactions") || d.step.Do == "link"
		if endsTransactions || w.blocks(d, s.who, -1) {
			return w.because("its transaction was aborted")
		}
	}
	return &finding{"progress: a transaction fails without a reason", errorKind(s.err), "no step can end it"}
}

// hadRoom returns a finding if the cluster and the link could have taken all records that waited, or far more than they
// did.
func (w reasons) hadRoom(of period) *finding {
	limits := w.producerConfig()
	var blocked []*disturbance
	for _, d := range w.ended {
		until := d.until.Add(limits.RequestTimeout + recovery)
		switch {
		case d.step.Do == "quota":
			until = d.until.Add(staleLimit) // the throttle outlasts the quota
		case d.step.Do == "link" && d.step.Rate > 0 && w.demand.waitAt(d.began):
			until = d.began.Add(limits.RequestTimeout + recovery) // requests were sized for the link before
		case !w.blocks(d, of.who, of.partition):
			continue
		}
		blocked = append(blocked, &disturbance{began: d.began, until: until})
	}
	var capacity float64
	var usable, limited time.Duration
	for at := of.from.Add(slot); at.Before(of.to); at = at.Add(slot) {
		if slices.ContainsFunc(blocked, func(d *disturbance) bool { return d.overlaps(at, at.Add(slot)) }) {
			continue
		}
		rate, isLimited := w.rateAt(at)
		usable += slot
		if usable > recovery {
			capacity += rate * slot.Seconds()
		}
		if isLimited {
			limited += slot
		}
	}
	wanted := w.demand.between(of.from, of.to)
	other := 0
	if limited > 0 {
		other = w.otherTraffic(wanted)
	}
	room := fmt.Sprintf("in %v without a fault the link could carry %.0f bytes", usable, capacity)
	switch {
	case float64(wanted.bytes+other) <= leastUse*capacity:
		return &finding{"progress: a record expires on a link that could take it", "",
			fmt.Sprintf("%s, and %d were needed", room, wanted.bytes+other)}
	case float64(wanted.carried+other) < leastUseInOverload*capacity && usable > limits.DeliveryTimeout/2:
		return &finding{"progress: a record expires on a link that carries too few", "",
			fmt.Sprintf("%s, and records of %d bytes arrived", room, wanted.carried)}
	case limited > 0:
		return w.because("the link was too slow")
	}
	return w.because("the cluster was away")
}

// blocks reports whether a disturbance keeps a process from writing to a partition, or to any if that is negative.
func (w reasons) blocks(d *disturbance, who int, partition int32) bool {
	switch s := d.step; s.Do {
	case "outage", "swap", "password", "quota":
		return true
	case "cut":
		leadersStay := !w.program.has("move") && !w.program.has("recreate") && !w.program.has("outage")
		return partition < 0 || !leadersStay || d.broker == w.placement(1 + partition)[0]
	case "fault":
		return s.Who == who
	case "deny":
		return s.How == "output"
	case "move", "recreate":
		return s.Output
	}
	return false
}

// rateAt returns the bytes per second that a producer can reach with one small batch at a time.
func (w reasons) rateAt(at time.Time) (rate float64, limited bool) {
	var link step
	for _, d := range w.during(at, at) {
		if d.step.Do == "link" {
			link, limited = d.step, true
		}
	}
	batch := w.producerConfig().BatchSize
	if w.MaxMessage > 0 {
		batch = min(batch, w.MaxMessage/2)
	}
	rate = float64(batch) / (2 * (baseDelay + link.Delay)).Seconds()
	if link.Rate > 0 {
		rate = min(rate, float64(link.Rate))
	}
	return rate, limited
}

// otherTraffic bounds what else crosses the link: the input, what handlers make of it, and refused requests.
func (w reasons) otherTraffic(d demand) int {
	refusals := d.invalid
	if w.MaxMessage > 0 {
		refusals++
	}
	return refusals*min(d.bytes, w.producerConfig().MaxRequestSize) + 2*len(w.records)*recordBytes
}

// during returns the disturbances that were under way at some time in a period.
func (w reasons) during(from, to time.Time) (list []*disturbance) {
	for _, d := range w.ended {
		if d.overlaps(from, to) {
			list = append(list, d)
		}
	}
	return list
}

func (d *disturbance) overlaps(from, to time.Time) bool {
	return !d.began.After(to) && !d.until.Before(from)
}
