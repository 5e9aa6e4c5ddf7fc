package ways

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker/interop/bench/internal/report"
	"github.com/ottla-kafka/ottla/fakebroker/interop/bench/internal/work"
	"github.com/ottla-kafka/ottla/producer"
)

// run does the ways of the SDK that decode or encode.
func (t *typed[T]) run(ctx context.Context, j work.Job, m *work.Meter) error {
	switch j.Way {
	case work.Table:
		return t.loadTable(ctx, j, m)
	case work.TypedSubmit:
		return t.write(ctx, j, m)
	}

	var got tally
	read := t.franzRead
	if j.Client == report.Ottla {
		read = t.ottlaRead
	}
	err := work.DoConsume(func(ctx context.Context, j work.Job, handle work.Handler) error {
		return read(ctx, j, &got, handle)
	}, j, m)
	if err != nil {
		return err
	}
	return expectDocuments(j, t, &got)
}

// expectDocuments returns an error unless got has the Sum of each of the job's records.
func expectDocuments(j work.Job, f format, got *tally) error {
	sums, err := convert(valuesOf(j), f.sumOf)
	if err != nil {
		return err
	}
	return got.expect(j, func(i int) (uint64, bool) { return sums.At(i), true })
}

func (t *typed[T]) ottlaRead(ctx context.Context, j work.Job, got *tally, handle work.Handler) error {
	decode := consumer.JSON[T]
	if j.Format.HasSchema() {
		s, err := t.serde(j)
		if err != nil {
			return err
		}
		decode = s.Decode
	}
	c, err := member(j)
	if err != nil {
		return err
	}
	in := consumer.NewTyped(c, consumer.String, decode)
	return in.Run(ctx, func(_ context.Context, r consumer.TypedRecord[string, T]) error {
		got.add(r.Value.Sum())
		handle(r.Raw.Partition, r.Raw.Offset, r.Raw.Key, r.Raw.Value)
		return nil
	})
}

func (t *typed[T]) franzRead(ctx context.Context, j work.Job, got *tally, handle work.Handler) error {
	cl, err := franzMember(j)
	if err != nil {
		return err
	}
	return byPartition(ctx, cl, func(records []*kgo.Record) error {
		for _, r := range records {
			if err := t.addTo(got, r); err != nil {
				return err
			}
			handle(r.Partition, r.Offset, r.Key, r.Value)
		}
		return nil
	})
}

// addTo decodes a record of franz-go, and adds its Sum.
func (t *typed[T]) addTo(got *tally, r *kgo.Record) error {
	v, err := t.franzDecode(r.Value)
	if err == nil {
		got.add(v.Sum())
	}
	return err
}

func (t *typed[T]) loadTable(ctx context.Context, j work.Job, m *work.Meter) error {
	table, err := load(ctx, j, m, consumer.JSON[T], t.parse, consumer.DecodeConcurrently())
	if err != nil {
		return err
	}
	sums, err := convert(valuesOf(j), t.sumOf)
	if err != nil {
		return err
	}
	return checkRows(j, table, func(i int, v T) bool { return v.Sum() == sums.At(i) })
}

// write encodes and queues the job's records, and reads them back. The first one is not measured.
func (t *typed[T]) write(ctx context.Context, j work.Job, m *work.Meter) error {
	open := t.franzWriter
	if j.Client == report.Ottla {
		open = t.ottlaWriter
	}
	var acks work.Acks
	documents, parseErr := t.documents(j)
	submit, err := open(ctx, j, &acks)
	if err := errors.Join(parseErr, err); err != nil {
		return err
	}
	submitAll := func(from, to int) error {
		for i := from; i < to; i++ {
			if err := submit(i, documents.At(i)); err != nil {
				return err
			}
		}
		return acks.Await(to)
	}
	if err := submitAll(0, 1); err != nil {
		return err
	}
	m.Start()
	if err := submitAll(1, j.Records); err != nil {
		return err
	}
	m.Stop(j.Records - 1)

	var got tally
	if err := readAll(ctx, j, j.Output, func(r *kgo.Record) error { return t.addTo(&got, r) }); err != nil {
		return err
	}
	return got.expect(j, func(i int) (uint64, bool) { return documents.At(i).Sum(), true })
}

// writer queues record i.
type writer[T any] func(i int, value T) error

func (t *typed[T]) ottlaWriter(ctx context.Context, j work.Job, acks *work.Acks) (writer[T], error) {
	s, serdeErr := t.serde(j)
	cl, err := client.New(client.Seeds(j.Addr))
	if err := errors.Join(serdeErr, err); err != nil {
		return nil, err
	}
	encode, encoderErr := s.Encoder(ctx, j.Output)
	p, err := producer.New(cl)
	if err := errors.Join(encoderErr, err); err != nil {
		return nil, err
	}
	out := producer.NewTyped(p, j.Output, producer.Bytes, encode)
	done := func(_ producer.Ack, err error) { acks.Add(1, err) }
	return func(i int, value T) error {
		given := j.Shape().Headers(i)
		headers := make([]producer.Header, len(given))
		for h, header := range given {
			headers[h] = header
		}
		return out.Submit(ctx, j.Shape().Key(i, j.UniqueKeys), value, done, headers...)
	}, nil
}

func (t *typed[T]) franzWriter(ctx context.Context, j work.Job, acks *work.Acks) (writer[T], error) {
	encode, encoderErr := t.franzEncoder(ctx, j)
	cl, err := franzClient(j)
	done := func(_ *kgo.Record, err error) { acks.Add(1, err) }
	return func(i int, value T) error {
		data, err := encode(value)
		if err == nil {
			cl.Produce(ctx, record(&j, i, data), done)
		}
		return err
	}, errors.Join(encoderErr, err)
}
