package share

import (
	"math"

	"github.com/ottla-kafka/ottla/consumer/internal/ahead"
	"github.com/ottla-kafka/ottla/wire/compress"
	"github.com/ottla-kafka/ottla/wire/message"
	"github.com/ottla-kafka/ottla/wire/record"
)

// This file lets other cores decompress the batches of a large response, while the session's goroutine decodes it. The
// acquired records of a response are all decoded at once, so that takes no further memory to speak of.

func (c *Consumer) newBatchList() *ahead.List {
	options := record.ReadOptions{Decompressor: compress.NewDecompressor(), Limit: c.cfg.MaxDecompressed, SkipCRC: !c.cfg.CheckCRC}
	start := func(helper func()) { c.work.Go(helper) } // if Close has refused it, the session opens the batches itself
	return ahead.NewList(ahead.Config{Open: c.cfg.Processor.Opener(), Options: options, Go: start})
}

// lookAhead lists the compressed batches that unpack is going to open. No lock is held.
func (s *session) lookAhead(r *message.ShareFetchResponse) {
	size := 0
	for _, t := range r.Responses {
		for _, p := range t.Partitions {
			size += len(p.Records)
		}
	}
	if size < ahead.LeastResponse {
		return
	}

	s.limits = ahead.Limits{Cores: s.c.cfg.Processor.NumCores(), Bytes: int64(s.c.cfg.MaxBytes), Free: math.MaxInt64}
	for _, t := range r.Responses {
		for i := range t.Partitions {
			s.listBatches(&t.Partitions[i])
		}
	}
}

func (s *session) listBatches(p *message.ShareFetchResponsePartitionData) {
	if len(p.AcquiredRecords) == 0 {
		return
	}
	last := p.AcquiredRecords[len(p.AcquiredRecords)-1].LastOffset
	for batch, rest, err := record.Next(p.Records); err == nil; batch, rest, err = record.Next(rest) {
		h, err := record.ParseHeader(batch)
		if err != nil || h.BaseOffset > last {
			return
		}
		s.batches.Add(batch, h)
	}
}
