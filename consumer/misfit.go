package consumer

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sort"
	"time"

	"github.com/ottla-kafka/ottla/consumer/internal/machine"
	"github.com/ottla-kafka/ottla/consumer/internal/progress"
)

// This file holds back the partition of a record whose schema does not fit the program; see retry.IsMisfit. Run keeps
// such a record in its queue. A loop has no queue, so it reads the record again later.

// readLater rewinds a partition to a record, and fetches nothing of it for a while. It reports whether it could.
func (c *Consumer) readLater(r *Record, after time.Duration) bool {
	c.driver.Step(machine.Delayed{TopicPartition: r.TopicPartition(), Until: time.Now().Add(after)})
	return c.source.rewind(r)
}

// withMisfits adds the partitions that wait for a misfit to the obstacles, in place of what those say about them.
func withMisfits(m *monitor, now time.Time, list []progress.Obstacle) []progress.Obstacle {
	misfits := m.retrier.Misfits()
	list = slices.DeleteFunc(list, func(o progress.Obstacle) bool {
		_, waits := misfits[TopicPartition{Topic: o.Topic, Partition: o.Partition}]
		return waits && o.Severity == progress.Waiting && (o.Cause == "processing" || o.Cause == "handler")
	})
	if m.cfg.retriesOf != nil { // that consumer reports them
		return list
	}

	for _, tp := range slices.SortedFunc(maps.Keys(misfits), TopicPartition.Compare) {
		misfit := misfits[tp]
		err := fmt.Errorf("%s waits for a record that does not fit: %w", tp, misfit.Err)
		o := progress.At(tp, misfit.Since, "schema", err)
		if now.Sub(misfit.Since) >= progress.ReportAfter {
			o.Severity = progress.Alarm
		}
		list = append(list, o)
	}
	return list
}

// sharedLoop is the loop of Typed.Records in a share group. A share group cannot rewind, and each release would cost a
// misfit one of its deliveries. So the loop keeps it, and tries it again between the other records.
type sharedLoop struct {
	c    *Consumer
	call deliveryCall
	kept []keptDelivery // the first is due first; the broker limits the records that are acquired
	one  [1]Delivery    // the buffer of take
}

// keptDelivery is a misfit, which stays acquired.
type keptDelivery struct {
	Delivery
	due time.Time
}

// yieldShared runs a sharedLoop. offer returns the error of a misfit, or whether the loop continues.
func (c *Consumer) yieldShared(ctx context.Context, offer func(Record) (more bool, misfit error)) error {
	call, err := c.source.deliveries(ctx, readMode{deliveries: true, implicit: true}, 0)
	if err != nil {
		return err
	}
	defer call.leave()

	for l := (&sharedLoop{c: c, call: call}); ; {
		d, err := l.next(ctx)
		if err != nil {
			return err
		}
		switch more, misfit := offer(d.Record); {
		case misfit != nil:
			l.keep(d, misfit)
		case !more:
			return nil
		default:
			acceptImplicitly(ctx, d)
		}
	}
}

func (l *sharedLoop) keep(d Delivery, misfit error) {
	d.Renew() // or its lock would end after MaxPollInterval
	due := time.Now().Add(l.c.retrier.NoteMisfit(d.TopicPartition(), misfit))
	at := sort.Search(len(l.kept), func(i int) bool { return l.kept[i].due.After(due) })
	l.kept = slices.Insert(l.kept, at, keptDelivery{d, due})
}

// next returns a new record, or the first misfit when that is due.
func (l *sharedLoop) next(ctx context.Context) (Delivery, error) {
	for len(l.kept) > 0 && ctx.Err() == nil && !l.c.closing.Load() {
		first := l.kept[0]
		left := time.Until(first.due)
		if l.c.isPausedAll() {
			left = max(left, time.Second)
		} else if left <= 0 {
			l.kept = l.kept[1:]
			return first.Delivery, nil
		}

		untilDue, cancel := context.WithTimeout(ctx, left)
		d, err := l.take(untilDue)
		timedOut := untilDue.Err() != nil
		cancel()
		if err == nil || !timedOut {
			return d, err
		}
	}
	return l.take(ctx)
}

func (l *sharedLoop) take(ctx context.Context) (Delivery, error) {
	list, _, err := l.call.take(ctx, l.one[:0], 1) // a share group has no errors of partitions
	if err != nil {
		return Delivery{}, err
	}
	return list[0], nil
}
