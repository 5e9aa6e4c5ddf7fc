package consumer

import (
	"context"
	"io"

	"github.com/ottla-kafka/ottla/consumer/internal/fetch"
)

// Poll waits for records and returns up to n of them, or up to max.poll.records if n is not positive. You may keep or
// modify the slice. No record is lost if ctx is canceled. If one partition has an error, Poll first returns the records
// that precede the error. A later call returns the error, without records, and the call after that continues with the
// other partitions.
//
// With [UntilEnd], Poll returns io.EOF at the end. In a group, each call marks the records of the previous call as
// processed, unless ctx is already done. To collect larger batches, use [Consumer.RunBatches].
func (c *Consumer) Poll(ctx context.Context, n int) ([]Record, error) {
	if n <= 0 {
		n = c.cfg.MaxPollRecords
	}
	leave, err := c.enter(ctx, readMode{poll: true})
	if err != nil {
		return nil, err
	}
	defer leave()
	var out []Record
	for len(out) < n {
		rd, failed, err := c.reader.Next(ctx, len(out) == 0)
		switch {
		case err == fetch.ErrEnd: // only a waiting call returns ErrEnd, so out is empty
			c.untilEnd.polling = false
			return nil, io.EOF
		case err != nil && len(out) == 0:
			return nil, c.namingOpenTransaction(ctx, err)
		case failed != nil && len(out) == 0:
			return nil, c.partitionError(failed)
		case failed != nil:
			c.reader.PutBack(failed)
			return out, nil
		case err != nil, rd == nil:
			return out, nil
		}
		rd.Keep()
		if out == nil {
			out = make([]Record, 0, min(n, rd.Expect()))
		}
		shared := templateOf(rd, c.delivering(rd, fetch.HoldAll))
		// An interceptor may pause or seek, which must take effect before the next record. A counter does not.
		oneByOne, first := len(c.cfg.Interceptors) > 0 && c.onlyCounter == nil, len(out)
		for len(out) < n && rd.Take() {
			shared.Key, shared.Value = rd.It.KeyValue()
			shared.Timestamp, shared.Headers = shared.rest(&rd.It)
			if oneByOne {
				out = append(out, c.intercept(shared.Record))
			} else {
				out = append(out, shared.Record)
			}
			if c.reader.Stopped(rd) {
				break
			}
		}
		if !oneByOne {
			c.interceptAll(out[first:], true)
		}
	}
	return out, nil
}
