package topics

import (
	"context"
	"errors"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/record"
)

// ErrDeleted says that a partition no longer has a record.
var ErrDeleted = errors.New("the record is deleted")

// recordTimeout limits FetchRecord, whose caller has other work.
const recordTimeout = 10 * time.Second

// FetchRecord makes one attempt to fetch a record that has been read before. It returns an iterator at that record.
func FetchRecord(ctx context.Context, cl *client.Client, tp topicPartition, offset int64, options record.ReadOptions) (*record.Iterator, error) {
	ctx, cancel := context.WithTimeout(ctx, recordTimeout)
	defer cancel()
	data, err := fetchPartition(ctx, cl, cl.Topology(), tp, offset, false)
	switch {
	case errors.Is(err, errcode.OffsetOutOfRange):
		return nil, ErrDeleted
	case err != nil:
		cl.RefreshMetadata()
		return nil, err
	case len(data.Records) == 0 && data.HighWatermark > offset:
		return nil, errors.New("the response has no records") // as under a quota
	case len(data.Records) == 0:
		return nil, errcode.OffsetNotAvailable // the high watermark of a new leader may lag
	}

	batch, _, err := record.Next(data.Records)
	if err != nil {
		return nil, err
	}
	it, err := record.Open(batch, options)
	if err != nil {
		return nil, err
	}
	for it.Advance() {
		if header := it.Header(); it.Offset() == offset && !header.Control() {
			return &it, nil
		}
	}
	if err := it.Err(); err != nil {
		return nil, err
	}
	return nil, ErrDeleted
}
