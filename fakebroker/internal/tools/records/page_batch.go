package records

import (
	"errors"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/consumer/seam"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire/compress"
	"github.com/ottla-kafka/ottla/wire/message"
	"github.com/ottla-kafka/ottla/wire/record"
)

// batch is a record batch as it has arrived.
type batch struct {
	bytes           []byte
	offsets         span
	marker, aborted bool // only a fetch with read_committed learns what is aborted
}

// splitBatches returns the whole batches of a partition's response.
func splitBatches(p *message.FetchResponsePartitionData, codecs *compress.Decompressor) (list []batch, _ error) {
	var aborted []seam.Aborted
	for _, a := range p.AbortedTransactions {
		aborted = append(aborted, seam.Aborted{ProducerID: a.ProducerId, FirstOffset: a.FirstOffset})
	}
	filter := seam.NewAbortedFilter(aborted)
	for rest := p.Records; ; {
		bytes, after, err := record.Next(rest)
		if errors.Is(err, record.ErrPartial) {
			return list, nil
		} else if err != nil {
			return nil, err
		}
		h, err := record.ParseAny(bytes)
		if err == nil && h.Magic < 2 { // only the records of an old message set tell its first offset
			var it record.Iterator
			it, err = record.Open(bytes, record.ReadOptions{Decompressor: codecs})
			h = it.Header()
		}
		if err != nil {
			return nil, err
		}
		b := batch{bytes: bytes, offsets: span{h.BaseOffset, h.NextOffset()}, marker: h.Control()}
		if b.marker {
			_, kind, _, err := record.ReadControl(bytes)
			if err != nil {
				return nil, err
			}
			filter.Marker(h.ProducerID, h.BaseOffset, kind == record.ControlAbort)
		} else {
			b.aborted = filter.Batch(h.ProducerID, h.LastOffset(), h.Transactional())
		}
		list, rest = append(list, b), after
	}
}

// stepReader gives the records of a finished step in the order of the page. It decompresses one batch at a time.
type stepReader struct {
	scan          *partitionScan
	offsets       span
	batches       []batch
	records       []record.Record // the rest of the open batch
	transactional bool            // of the open batch
}

func (r *stepReader) next(q *Query, codecs *compress.Decompressor) (_ consumer.Record, ok bool, _ error) {
	for ; len(r.records) == 0; r.batches = r.batches[1:] {
		if len(r.batches) == 0 {
			return consumer.Record{}, false, nil
		}
		it, err := record.Open(r.batches[0].bytes, record.ReadOptions{Decompressor: codecs})
		if err != nil {
			return consumer.Record{}, false, err
		}
		for one := range it.All() {
			if one.Offset >= r.offsets.from && one.Offset < r.offsets.to {
				r.records = append(r.records, one)
			}
		}
		if err := it.Err(); err != nil {
			return consumer.Record{}, false, err
		}
		if !q.Forward {
			slices.Reverse(r.records)
		}
		h := it.Header()
		r.transactional = h.Transactional()
	}
	one := r.records[0]
	r.records = r.records[1:]
	out := consumer.Record{Topic: q.Topic, Partition: r.scan.partition, Offset: one.Offset, Key: one.Key, Value: one.Value}
	if one.Timestamp != record.NoTimestamp {
		out.Timestamp = time.UnixMilli(one.Timestamp)
	}
	for key, value := range one.Headers.All() {
		out.Headers = append(out.Headers, producer.Header{Key: key, Value: value})
	}
	return out, true, nil
}
