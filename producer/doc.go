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
// Send waits until the record is in Kafka. Submit returns at once and calls a function with the result later. SendAll sends a
// sequence of records.
//
// # What to know
//
//   - An error says whether the record is in Kafka: ErrNotWritten means no, so sending it again is safe. ErrOutcomeUnknown
//     means perhaps, so sending it again may duplicate it. Test for them with errors.Is.
//   - The producer retries by itself, for up to two minutes (DeliveryTimeout). Retries neither duplicate records nor change
//     their order.
//   - Records with the same key go to the same partition and keep their order. Record.To chooses a partition by number.
//   - If a topic is deleted and created again, the producer goes on with the new one.
//   - Submitted records wait up to 5 ms (Linger) to share a request. LowLatency and HighThroughput are other balances.
//   - Close sends everything that was submitted, also when all contexts of the program have ended. Its error counts the
//     records that were lost.
//   - One producer serves the whole program. All its methods are safe for concurrent use.
//
// # Where to go on
//
// NewTyped sends Go values, for example as JSON. Properties takes the settings of a Java producer. Package txn sends records in
// transactions. Package partition has other ways to choose partitions.
package producer

// For maintainers: the way of a record.
//
//	Submit          topic.go     finds the topic and chooses the partition
//	part.add        part.go      encodes the record into the partition's open batch, under that partition's lock
//	loop            loop.go      one runner at a time drives the machine, which decides what is sent when
//	packer          pack.go      compresses sealed batches
//	request         request.go   writes batches from where they are, and reads the answer
//	teller          verdict.go   calls the callbacks
//
// transactional.go does the same for records of transactions. Package txn uses it through package seam. Package machine decides
// about sequences, retries, leaders and time, and has no goroutine. Package internal/buffer has the memory.
//
// Who owns a batch: an open batch belongs to its partition's lock. Once gathered, it belongs to the runner of the loop. One
// connection at a time reads its bytes, between Issue and the call's Done. The bytes go back to the pool when the machine says
// Release: after the verdict, and after the Done of every request that carried them. The callbacks belong to the teller from the
// verdict on.
//
// Goroutines: the loop's and the teller's, from New to Close; one for each batch that is being compressed, at most one for each
// processor; one while a producer id is asked for.
