// Package fetch runs a machine.Fetcher over a client. It sends the requests that the machine plans, accounts for their
// memory, and passes the data to one Reader.
//
// Three goroutines take part. The Driver's own plans and sends requests. A connection's goroutine decodes a response
// without copying its records, and steps the machine, which queues one chunk for each partition. The application's
// goroutine takes chunks through the Reader and decodes their records one by one. Behind a compressed backlog, it lets
// package ahead decompress the next batches on other cores.
//
// The memory has three parts. A block owns one response or decompressed batch, and counts the references to it. The account
// adds up the bytes of all blocks and records. Package memory decides from a snapshot of that what may be fetched and
// decoded; planner.go applies this to the fetches, and turns.go to the reader.
//
// Only whole chunks pass between goroutines, never single records. Driver.mu is never held while waiting. A seek or a
// removal starts a new generation of the partition, and data of an older generation is dropped.
package fetch
