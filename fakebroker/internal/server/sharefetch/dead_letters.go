package sharefetch

import (
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/sharepartition"
	"github.com/ottla-kafka/ottla/fakebroker/internal/storage"
	"github.com/ottla-kafka/ottla/fakebroker/internal/wait"
	"github.com/ottla-kafka/ottla/wire/compress"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/record"
)

// The header prefix and the messages of a dead letter, as in Kafka.
const (
	letterHeader    = "__dlq.errors."
	letterRejected  = "Offset rejected by client."
	letterExhausted = "Offset delivery count exceeded the threshold."
	// letterPermission is the topic config that allows share groups to write dead letters to it.
	letterPermission = "errors.deadletterqueue.group.enable"
)

// spawn runs f on a new goroutine, which may wait for the disk and for other brokers. It returns false without running
// f if the share partition is unloaded.
func (l *shareLeader) spawn(f func()) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.gone {
		return false
	}
	l.all.opts.Tasks.Go(f)
	return true
}

// writeDeadLetters writes the dead letters of records in the background, and then archives the records. It also
// archives a record whose dead letter cannot be written: it would never be delivered again, and would block the group.
func (l *shareLeader) writeDeadLetters(dead []sharepartition.DeadLetter) {
	if len(dead) == 0 {
		return
	}
	l.deadLetterWriters.Add(1)
	l.spawn(func() {
		for _, d := range dead {
			l.writeWithRetry(d)
			if !l.archive(d) {
				return
			}
		}
		l.deadLetterWriters.Add(-1)
		l.all.unloadGroup(l.key.Group) // the group's last session may have ended meanwhile
	})
}

// archive marks records as archived after their dead letters were written. It returns false if the share partition is
// unloaded.
func (l *shareLeader) archive(d sharepartition.DeadLetter) bool {
	for _, part := range d.Parts() {
		var w *sharepartition.Write
		l.withState(func(s *sharepartition.Partition) { w = s.DeadLetterWritten(part) })
		written := make(chan struct{})
		l.write(w, func(errcode.Code) { close(written) })
		select {
		case <-written:
		case <-l.life.Done():
			return false
		}
	}
	return true
}

const (
	// deadLetterTimeout is how long dead letters are retried while their topic cannot be written to.
	deadLetterTimeout = 2 * time.Minute
	maxLostLetters    = 1000

	// The backoff between attempts doubles from minLetterBackoff to maxLetterBackoff.
	minLetterBackoff = 10 * time.Millisecond
	maxLetterBackoff = 2 * time.Second
)

// A lostLetter says why dead letters of a group were not written.
type lostLetter struct {
	group string
	err   error
}

// writeWithRetry writes dead letters, or records them as lost after a permanent error or deadLetterTimeout. If the
// share partition is unloaded first, its next leader writes them.
func (l *shareLeader) writeWithRetry(d sharepartition.DeadLetter) {
	s, end := l.all, time.Now().Add(deadLetterTimeout)
	err := l.writeLetters(&d, time.Now())
	backoff := wait.Backoff{First: minLetterBackoff, Most: maxLetterBackoff}
	for failures := 1; err != nil && time.Now().Before(end); failures++ {
		if errors.Is(err, errLetterTopic) || errors.Is(err, errcode.MessageTooLarge) {
			break
		}
		if wait.Sleep(l.life, backoff.After(failures)) != nil {
			return
		}
		err = l.writeLetters(&d, time.Now())
	}
	if err == nil {
		return
	}
	err = fmt.Errorf("offsets %d to %d of %s-%d have no dead letters: %w", d.First, d.Last, l.p.Topic.Name,
		l.key.Partition, err)
	s.log.Warn("a share group has lost records that it gave up", "group", l.key.Group, "err", err)
	s.lettersLost.Add(d.Last - d.First + 1)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.lost = append(s.lost[max(0, len(s.lost)+1-maxLostLetters):], lostLetter{l.key.Group, err})
}

// writeLetters makes one attempt. It advances d.First past each dead letter that it has written.
func (l *shareLeader) writeLetters(d *sharepartition.DeadLetter, now time.Time) error {
	s := l.all
	settings := s.shareSettings(l.key.Group)
	name := settings.deadLetters
	if name == "" {
		return fmt.Errorf("%w: the group has no errors.deadletterqueue.topic.name any more", errLetterTopic)
	}
	t, err := s.letterTopic(name)
	if err != nil {
		return err
	}
	var originals map[int64]record.Record
	if settings.copyRecords {
		originals, err = l.originals(*d)
		if err != nil {
			return err
		}
	}
	reason := letterExhausted
	if d.Rejected {
		reason = letterRejected
	}
	for offset := d.First; offset <= d.Last; offset++ {
		r := originals[offset]
		headers := []record.Header{
			{Key: letterHeader + "topic", Value: []byte(l.p.Topic.Name)},
			{Key: letterHeader + "partition", Value: strconv.AppendInt(nil, int64(l.key.Partition), 10)},
			{Key: letterHeader + "offset", Value: strconv.AppendInt(nil, offset, 10)},
			{Key: letterHeader + "group", Value: []byte(l.key.Group)},
			{Key: letterHeader + "delivery.count", Value: strconv.AppendInt(nil, int64(d.Count), 10)},
			{Key: letterHeader + "message", Value: []byte(reason)},
		}
		batch := record.NewBuilder(nil)
		batch.Append(now.UnixMilli(), r.Key, r.Value, headers)
		if err := s.deliver(l.life, t, l.key.Partition%int32(len(t.Partitions)), batch.Seal(record.NoProducer()),
			now); err != nil {
			return fmt.Errorf("dead letter of offset %d: %w", offset, err)
		}
		d.First++
		l.all.lettersWritten.Add(1)
	}
	return nil
}

// originals reads the records of a dead letter range from the log, by offset.
func (l *shareLeader) originals(d sharepartition.DeadLetter) (map[int64]record.Record, error) {
	all := make(map[int64]record.Record)
	var c compress.Decompressor
	for next := max(d.First, l.p.Log.LogStartOffset()); next <= d.Last; {
		data, err := l.p.Log.Read(next, firstShareRead, storage.BoundHighWatermark, true)
		if err != nil {
			return nil, err
		}
		batches, err := data.AppendBatches(nil)
		if err != nil {
			return nil, err
		}
		if len(batches) == 0 {
			break
		}
		for len(batches) > 0 {
			var batch []byte
			batch, batches, err = record.Next(batches)
			if err != nil {
				return nil, err
			}
			it, err := record.Open(batch, record.ReadOptions{Decompressor: &c})
			if err != nil {
				return nil, err
			}
			for r := range it.All() {
				if r.Offset >= d.First && r.Offset <= d.Last {
					all[r.Offset] = r
				}
			}
			if err := it.Err(); err != nil {
				return nil, err
			}
		}
		next = data.NextOffset
	}
	return all, nil
}
