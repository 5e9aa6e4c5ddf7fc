package fetch

import (
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/wire/record"
)

// ReportBatch passes a batch that was just opened to the functions of client.OnBatch. It has size bytes on the wire.
func ReportBatch(to []func(client.BatchEvent), tp client.TopicPartition, it *record.Iterator, size int) {
	if len(to) == 0 {
		return
	}
	h := it.Header()
	e := client.BatchEvent{
		Role: "consumer", Topic: tp.Topic, Partition: tp.Partition, Records: int(h.Count),
		Bytes: size, UncompressedBytes: size, Compression: h.Codec().String(),
	}
	if plain := it.Decompressed(); plain != nil {
		e.UncompressedBytes = record.HeaderSize + len(plain)
	}
	for _, f := range to {
		f(e)
	}
}
