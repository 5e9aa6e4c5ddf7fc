// Package ahead decompresses record batches on other cores, before their reader gets to them.
//
// It is only a cache. The reader offers the batches that it will probably want next, and later asks for each one. It
// opens a batch itself if the cache does not have it: the batch was not offered, no goroutine has started on it, it is
// larger than the memory that was reserved for it, or it is corrupt. So each error comes from the reader, in order.
//
//	Offer ──▶ waiting ──▶ running ──▶ opened ──▶ Take
//	             └───────────┴──────────┴──────▶ Drop, or passed by for too long
//
// A window decides what is opened and when to stop; it has no goroutine, lock or clock. A Cache drives it. Its
// goroutines end when no batch waits.
//
// The cache usually holds 1 MiB or two batches of decompressed data for each core, whichever is more. It may hold four
// times as much while Run goes back and forth between partitions. Its limit is the lowest of 32 MiB, fetch.max.bytes,
// and a sixteenth of the memory budget. The reader itself opens a batch that may need over half of that limit, a batch
// under 2 KiB in lz4 or snappy, and a batch in a format from before Kafka 0.11.
package ahead
