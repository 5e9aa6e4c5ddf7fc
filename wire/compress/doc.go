// Package compress compresses and decompresses record batches with Kafka's four codecs: gzip, snappy, lz4 and zstd.
//
// A Compressor and a Decompressor belong to a client or a cluster. The package has no global state and starts no
// goroutine, so it works in testing/synctest. A Compressor writes the same formats as Kafka's Java client: a gzip
// member, an xerial snappy stream, an lz4 frame of independent blocks without checksums, a zstd frame. A Decompressor
// reads what any client writes.
//
// Snappy and the default level of lz4 have encoders of this module, which use package unsafe. The build tag purego
// replaces them with libraries that do the same more slowly. Libraries do all decoding.
//
// Decompression is limited by size (ClientLimit), against compression bombs. The size that a
// frame claims is never trusted.
//
// A Stream decompresses a batch in pieces, so that not all of it is in memory at once. A Packer compresses one in
// pieces.
package compress
