// Package ways runs the jobs that have a work.Way, with Ottla or with the peer of that way, and checks their results.
// Like the other clients it closes nothing: the process ends with the measurement.
package ways

import (
	"context"
	"fmt"
	"hash/crc32"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ottla-kafka/ottla/fakebroker/interop/bench/internal/report"
	"github.com/ottla-kafka/ottla/fakebroker/interop/bench/internal/work"
	"github.com/ottla-kafka/ottla/fakebroker/interop/internal/shapes"
)

// Run does a job.
func Run(j work.Job, m *work.Meter) error {
	ctx := context.Background()
	switch {
	case j.Way == work.Fill:
		return fill(ctx, j)
	case j.Way.IsCommand():
		return runCommand(ctx, j, m)
	case j.Format != "":
		return formatOf(j).run(ctx, j, m)
	case j.Way == work.Table:
		return loadStrings(ctx, j, m)
	case j.Client == report.Ottla:
		return work.DoConsume(ottlaRead, j, m)
	}
	return work.DoConsume(franzRead, j, m)
}

// valuesOf returns the job's values as JSON.
func valuesOf(j work.Job) shapes.Values[[]byte] { return j.Shape().Values(j.Records, j.Size) }

// record returns record i of the job's output, with a value.
func record(j *work.Job, i int, value []byte) *kgo.Record {
	r := &kgo.Record{Topic: j.Output, Key: j.Shape().Key(i, j.UniqueKeys), Value: value}
	if headers := j.Shape().Headers(i); headers != nil {
		r.Headers = make([]kgo.RecordHeader, len(headers))
		for h, header := range headers {
			r.Headers[h] = header
		}
	}
	return r
}

// fill writes the input of a way. It encodes each value only once.
func fill(ctx context.Context, j work.Job) (err error) {
	values := valuesOf(j)
	if j.Format.HasSchema() {
		values, err = formatOf(j).encoded(ctx, j)
		if err != nil {
			return err
		}
	}
	cl, err := franzClient(j, kgo.MaxBufferedBytes(64<<20))
	if err != nil {
		return err
	}
	var acks work.Acks
	done := func(_ *kgo.Record, err error) { acks.Add(1, err) }
	for i := range j.Records {
		cl.Produce(ctx, record(&j, i, values.At(i)), done)
	}
	return acks.Await(j.Records)
}

// tally adds up a number for each record of a result, in any order. Any goroutine may use it.
type tally struct{ records, sum atomic.Uint64 }

func (t *tally) add(sum uint64) {
	t.records.Add(1)
	t.sum.Add(sum)
}

// expect returns an error unless t has what the job's records give. of returns the number of record i, and whether that
// record belongs to the result.
func (t *tally) expect(j work.Job, of func(i int) (uint64, bool)) error {
	var records, sum uint64
	for i := range j.Records {
		if n, belongs := of(i); belongs {
			records++
			sum += n
		}
	}
	if t.records.Load() != records || t.sum.Load() != sum {
		return fmt.Errorf("the result has %d records with the sum %d, expected %d with the sum %d",
			t.records.Load(), t.sum.Load(), records, sum)
	}
	return nil
}

// checksum is the number of some bytes for a tally.
func checksum(parts ...[]byte) uint64 {
	var sum uint32
	for _, part := range parts {
		sum = crc32.Update(sum, crc32.IEEETable, part)
	}
	return uint64(sum)
}

// checksumOf covers the key, the value and the headers.
func checksumOf(r *kgo.Record) uint64 {
	sum := checksum(r.Key, r.Value)
	for _, h := range r.Headers {
		sum += checksum(r.Key, []byte(h.Key), h.Value)
	}
	return sum
}
