// Package streams implements 'ottla streams', for applications of package txn/stream.
package streams
