// Package fetch serves Fetch requests of consumers and followers, with fetch sessions (KIP-227).
//
// Records are never copied: the response refers to the log's memory or files. An incremental fetch reads only the
// partitions that have changed, so an idle session costs nothing for each partition.
//
// The package has no goroutine. A delayed fetch waits in the purgatory of package replicas, and reads again on its
// connection's goroutine. One mutex protects all sessions. It is not held during a read.
package fetch
