// Package txnmarker ends decided transactions. A Sender delivers the commit or abort marker to the leader of each
// partition, and retries until all have it, like Kafka's TransactionMarkerChannelManager. A Writer appends markers to
// the partitions that this broker leads.
//
// The markers of a transaction never overtake those of the previous transaction with the same id. Each transaction has
// a goroutine until its markers are written, or its coordinator resigns, or the Sender is closed.
package txnmarker
