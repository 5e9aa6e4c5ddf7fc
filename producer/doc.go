// Package producer sends records to Kafka.
//
//	cl, err := client.New(client.Seeds("localhost:9092"))
//	if err != nil {
//		return err
//	}
//	defer cl.Close()
//	p, err := producer.New(cl)
//	if err != nil {
//		return err
//	}
//	defer p.Close() // sends what is still buffered
//	ack, err := p.Send(ctx, producer.Record{Topic: "orders", Key: []byte("42"), Value: []byte("book")})
//
// [Producer.Send] waits until the [Record] is in Kafka. [Producer.Submit] is asynchronous: it buffers the record, and
// later passes the result to your callback. [Producer.SendAll] sends a sequence of records. One producer from [New] is
// enough for the whole program, and all its methods are safe for concurrent use.
//
// # Guarantees
//
// By default the producer is idempotent and uses acks=all. It retries for up to two minutes ([DeliveryTimeout]), and
// retries neither duplicate nor reorder records. Records with the same key go to the same partition. When the buffer is
// full, Send and Submit wait (backpressure).
//
// An error says whether the record is in Kafka. [ErrNotWritten] means that the record was not written, so sending it
// again is safe. [ErrOutcomeUnknown] means that it may have been written, so sending it again may duplicate it. Test
// for them with errors.Is. After a record has failed, the producer continues with later records, unless you set
// [StopOnFailure].
//
// [Producer.Close] sends everything that was submitted, even if the contexts that you passed to Submit have been
// canceled. Its error counts the records that were lost.
//
// # See also
//
// [NewTyped] sends Go values, for example as JSON. [Properties] takes the settings of a Java producer. Package txn
// sends records in transactions. Package partition has other partitioners.
// [github.com/ottla-kafka/ottla/client/serde] encodes Avro, Protobuf and JSON Schema. The guide is
// https://github.com/ottla-kafka/ottla/blob/main/client/docs/producing.md
package producer

// For maintainers: the path of a record.
//
//	Submit           finds the topic and chooses the partition
//	part.add         encodes the record into the partition's open batch, under that partition's lock
//	internal/sizing  says when that batch is full
//	loop             drives the state machine in package machine, which decides what is sent when
//	compressPool     compresses sealed batches
//	request          writes the batches without copying them, and decodes the response
//	callbackQueue    runs the callbacks
//
// Records of transactions take the same path. Package txn enters it through package seam.
//
// Ownership: an open batch is guarded by its partition's lock. Once gathered, it belongs to the goroutine that runs the
// loop. One connection at a time reads its bytes, between Issue and the call's Done. The bytes return to the pool at
// the machine's Release effect: after the batch has completed and every request that contained it has ended. The
// entries of a completed batch belong to the callbackQueue.
//
// Goroutines: one for the loop and one for callbacks, from New to Close; up to GOMAXPROCS for compression; one for each
// InitProducerId request.
