package coordinator

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/logrecord"
	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// serve takes one request to its shard.
func (r *Runtime) serve(partition int32, req Request, done func(any, errcode.Code)) {
	s, code := r.ready(partition)
	if code != errcode.None {
		done(nil, code)
		return
	}
	r.handle(s, req, done)
}

// ready returns a partition's shard, or the error code if it is not active.
func (r *Runtime) ready(partition int32) (*shard, errcode.Code) {
	s := r.shards[partition]
	switch {
	case r.ended():
		return nil, errcode.CoordinatorNotAvailable
	case s == nil:
		return nil, errcode.NotCoordinator
	case !s.active:
		return nil, errcode.CoordinatorLoadInProgress
	}
	return s, errcode.None
}

func (r *Runtime) ended() bool {
	select {
	case <-r.stop:
		return true
	default:
		return false
	}
}

func (r *Runtime) handle(s *shard, req Request, done func(any, errcode.Code)) {
	now := time.Now()
	r.lastTicket++
	req.Ticket = r.lastTicket
	r.waiting[req.Ticket] = done
	var out Result
	s.machine.Handle(now, req, &out)
	r.applyResult(s, now, &out)
}

func (r *Runtime) broadcast(body any) {
	if r.ended() {
		return
	}
	for _, s := range r.shards {
		if s.active {
			r.handle(s, Request{Body: body}, ignoreReply)
		} else {
			s.broadcasts = append(s.broadcasts, body)
		}
	}
}

func ignoreReply(any, errcode.Code) {}

func (r *Runtime) serveAll(req Request, done func(map[int32]Reply)) {
	replies := make(map[int32]Reply, len(r.shards))
	left := 1 // this function itself
	one := func() {
		left--
		if left == 0 {
			done(replies)
		}
	}
	if !r.ended() {
		for partition, s := range r.shards {
			if !s.active {
				replies[partition] = Reply{Code: errcode.CoordinatorLoadInProgress}
				continue
			}
			left++
			r.handle(s, req, func(response any, code errcode.Code) {
				replies[partition] = Reply{Response: response, Code: code}
				one()
			})
		}
	}
	one()
}

// applyResult applies a Result in this order: append, replay, queue the replies and Committed, call Written. Then it
// applies the Result that Written or Failed produced.
func (r *Runtime) applyResult(s *shard, now time.Time, out *Result) {
	var next Result
	if len(out.Records) > 0 {
		if code := r.writeAll(s, now, out); code != errcode.None {
			for _, failed := range out.Failed {
				failed(now, code, &next)
			}
			for _, reply := range out.Replies {
				if len(out.Failed) == 0 {
					reply = Reply{Ticket: reply.Ticket, Code: code}
				}
				r.hold(s, reply)
			}
			r.follow(s, now, &next)
			return
		}
	}
	for _, reply := range out.Replies {
		r.hold(s, reply)
	}
	for _, f := range out.Committed {
		s.held = append(s.held, held{offset: s.end, effect: f})
	}
	for _, written := range out.Written {
		written(now, &next)
	}
	r.follow(s, now, &next)
}

// follow applies the Result of Written or Failed, if it is not empty, and releases the committed replies.
func (r *Runtime) follow(s *shard, now time.Time, next *Result) {
	if len(next.Records)+len(next.Replies)+len(next.Written)+len(next.Committed) > 0 {
		r.applyResult(s, now, next)
		return
	}
	r.release(s)
}

// divisibleRecords is how many records of a divisible result go in one batch: far below what a batch may hold.
const divisibleRecords = 500

func (r *Runtime) writeAll(s *shard, now time.Time, out *Result) errcode.Code {
	if !out.Divisible {
		return r.write(s, now, out.Records, out.Txn)
	}
	for part := range slices.Chunk(out.Records, divisibleRecords) {
		if code := r.write(s, now, part, out.Txn); code != errcode.None {
			return code
		}
	}
	return errcode.None
}

// write appends records and replays them.
func (r *Runtime) write(s *shard, now time.Time, records []Record, txn *TxnBatch) errcode.Code {
	batch, err := r.encoder.encode(records, txn, now)
	if err != nil {
		r.o.Logger.Error("coordinator records were not encoded", "topic", r.o.Log, "partition", s.partition, "err", err)
		return errcode.UnknownServerError
	}
	var guard uint64
	replay := s.machine.Replay
	if txn != nil {
		guard = txn.Guard
		replay = func(offset int64, key, value logrecord.Record) error {
			return s.machine.(TxnShard).ReplayTxn(offset, txn.ProducerID, key, value)
		}
	}
	next, committed, err := r.o.Writer.Append(s.partition, s.epoch, batch, guard, now)
	if err != nil {
		code := Code(err)
		level := slog.LevelError
		if txn != nil && (code == errcode.InvalidTxnState || code == errcode.InvalidProducerEpoch) {
			level = slog.LevelDebug // the producer was late: its transaction has ended, or a newer instance has begun
		}
		if vfs.IsFull(err) {
			level = slog.LevelDebug // storage logs a full disk, once
		}
		if errors.Is(err, errcode.NotEnoughReplicas) || errors.Is(err, errcode.NotLeaderOrFollower) {
			level = slog.LevelInfo // as in any restart; the node logs which replicas are missing
		}
		r.o.Logger.Log(context.Background(), level, "coordinator records were not written", "topic", r.o.Log, "partition", s.partition, "err", err)
		return code
	}
	first := next - int64(len(records))
	for i := range records {
		if err := replay(first+int64(i), records[i].Key, records[i].Value); err != nil {
			panic("coordinator: a machine does not take its own record: " + err.Error())
		}
	}
	s.end, s.committed = next, max(s.committed, committed)
	return errcode.None
}

// writeMarker appends a marker and ends the transaction in the machine.
func (r *Runtime) writeMarker(partition int32, m Marker, done func(errcode.Code)) {
	s, code := r.ready(partition)
	if code != errcode.None {
		done(code)
		return
	}
	next, committed, err := r.o.Writer.AppendMarker(s.partition, s.epoch, m, time.Now())
	if err != nil {
		r.o.Logger.Debug("marker was not written", "topic", r.o.Log, "partition", partition, "producer", m.ProducerID, "err", err)
		if !errors.As(err, &code) {
			code = errcode.UnknownServerError
		}
		done(code)
		return
	}
	if err := s.machine.(TxnShard).EndTxn(next-1, m.ProducerID, m.Commit); err != nil {
		panic("coordinator: a machine does not take the end of a transaction: " + err.Error())
	}
	s.end, s.committed = next, max(s.committed, committed)
	s.held = append(s.held, held{offset: s.end, marker: done})
	r.release(s)
}

// Code maps the error of a failed append to the client's error code, as Apache Kafka's coordinators do.
func Code(err error) errcode.Code {
	var code errcode.Code
	if !errors.As(err, &code) {
		return errcode.UnknownServerError
	}
	switch code {
	case errcode.UnknownTopicOrPartition, errcode.NotEnoughReplicas, errcode.RequestTimedOut:
		return errcode.CoordinatorNotAvailable
	case errcode.NotLeaderOrFollower, errcode.KafkaStorageError:
		return errcode.NotCoordinator
	case errcode.MessageTooLarge, errcode.RecordListTooLarge, errcode.InvalidFetchSize:
		return errcode.UnknownServerError
	}
	return code
}

// hold keeps a reply until everything that its shard has written so far is committed.
func (r *Runtime) hold(s *shard, reply Reply) {
	s.held = append(s.held, held{offset: s.end, reply: reply})
}

// release sends the replies and runs the effects that the high watermark has passed.
func (r *Runtime) release(s *shard) {
	n := 0
	for n < len(s.held) && s.held[n].offset <= s.committed {
		switch h := &s.held[n]; {
		case h.effect != nil:
			h.effect()
		case h.marker != nil:
			h.marker(errcode.None)
		default:
			r.respond(h.reply)
		}
		n++
	}
	if n == len(s.held) {
		s.held, s.expires = s.held[:0], time.Time{}
		return
	}
	s.held = append(s.held[:0], s.held[n:]...)
	r.limit(s)
}

// limit sets the deadlines of the replies that have to wait.
func (r *Runtime) limit(s *shard) {
	s.expires = time.Time{}
	if r.o.Timeout == 0 {
		return
	}
	until := time.Now().Add(r.o.Timeout)
	for i := len(s.held) - 1; i >= 0 && s.held[i].until.IsZero(); i-- {
		s.held[i].until = until
	}
	if i := slices.IndexFunc(s.held, func(h held) bool { return h.effect == nil }); i >= 0 {
		s.expires = s.held[i].until
	}
}

// expire fails the requests that have waited too long for the high watermark. Their records may still be committed.
func (r *Runtime) expire(s *shard, now time.Time) {
	if s.expires.IsZero() || now.Before(s.expires) {
		return
	}
	var late []held
	s.held = slices.DeleteFunc(s.held, func(h held) bool {
		if h.effect != nil || now.Before(h.until) {
			return false
		}
		late = append(late, h)
		return true
	})
	r.o.Logger.Warn("a coordinator's replicas do not follow: clients have to try again", "topic", r.o.Log, "partition", s.partition,
		"end", s.end, "committed", s.committed, "requests", len(late))
	for _, h := range late {
		if h.marker != nil {
			h.marker(errcode.CoordinatorNotAvailable)
		} else {
			r.respond(Reply{Ticket: h.reply.Ticket, Code: errcode.CoordinatorNotAvailable})
		}
	}
	r.limit(s)
}

// respond completes a ticket. Completing one twice is a bug of the machine.
func (r *Runtime) respond(reply Reply) {
	done, ok := r.waiting[reply.Ticket]
	if !ok {
		panic("coordinator: a request got two responses")
	}
	delete(r.waiting, reply.Ticket)
	done(reply.Response, reply.Code)
}
