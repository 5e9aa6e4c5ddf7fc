package claims

import (
	"context"
	"errors"
	"time"

	"github.com/ottla-kafka/ottla/consumer/internal/output"
	"github.com/ottla-kafka/ottla/groupmember"
	"github.com/ottla-kafka/ottla/producer"
)

// Records yields prepared records, each with the place for its acknowledgement or nil. large says that only its topic limits
// the size of the record.
type Records = func(yield func(r *producer.Record, ack *producer.Ack, large bool) bool)

// A Writer is a Transactor that takes large records, and reports what the brokers have done with a transaction. It is an
// interface of its own because Transactor is part of package seam, and so cannot change.
type Writer interface {
	// CheckCopy is Transactor.CheckLetter. large is as for Records.
	CheckCopy(ctx context.Context, r *producer.Record) (large bool, err error)
	// Write is Transactor.Transact. After the rejection of a record, again is true, and no backoff has passed.
	Write(ctx context.Context, topics []string, records Records, group string, offsets map[TopicPartition]Offset,
		owner func() (groupmember.Generation, error)) (_ output.Timing, again bool, err error)
	// Try writes records in a transaction, and aborts it. By their indexes, it returns those that the brokers have accepted,
	// and the errors of those that a broker has rejected by name. err is nil if all were accepted.
	Try(ctx context.Context, records Records) (accepted map[int]bool, named map[int]error, err error)
}

func writerOf(session Transactor) Writer {
	if w, writes := session.(Writer); writes {
		return w
	}
	return basicWriter{session}
}

// basicWriter is for a Transactor that is no Writer. A rejection then ends the transform, and all time counts as writing.
type basicWriter struct{ Transactor }

func (w basicWriter) CheckCopy(ctx context.Context, r *producer.Record) (large bool, err error) {
	return false, w.CheckLetter(ctx, r)
}

func (w basicWriter) Write(ctx context.Context, topics []string, records Records, group string,
	offsets map[TopicPartition]Offset, owner func() (groupmember.Generation, error)) (_ output.Timing, again bool, err error) {
	each := func(yield func(*producer.Record, *producer.Ack) bool) {
		records(func(r *producer.Record, ack *producer.Ack, _ bool) bool { return yield(r, ack) })
	}
	began := time.Now()
	again, err = w.Transact(ctx, topics, each, group, offsets, owner)
	return output.Timing{Writing: time.Since(began)}, again, err
}

func (basicWriter) Try(context.Context, Records) (accepted map[int]bool, named map[int]error, err error) {
	return nil, nil, errors.ErrUnsupported
}
