// Package record reads and writes Kafka's record batches.
//
// A producer appends records to a Builder, which encodes them directly into one buffer. Seal or SealCompressed writes
// the header.
//
// A broker splits its input with Next, checks batches with Validate and CheckRecords, and sets offsets with PatchBase.
// The other bytes stay unchanged. Outlines reads a batch that is too large to decompress into memory, and Recompress
// converts one to another codec.
//
// A consumer splits its input with Next and reads records with an Iterator, which also supports the older message sets
// of magic 0 and 1.
//
// Control records are transaction markers and changes of the KRaft quorum. ReadControls reads them. The values of
// KRaft's records are in package message.
//
// All functions work on bytes alone: no goroutine, lock, clock or I/O. Nothing allocates for each record. Input is not
// trusted: counts and lengths are checked against the bytes that are there, and decompression has a limit. The layout
// of a batch is drawn in header.go.
package record
