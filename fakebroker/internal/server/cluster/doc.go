// Package cluster is what the parts of a node know about their cluster: the metadata image and the configs, the way to
// the active controller, the way to the other brokers, and the internal topics.
//
// Images and configs are immutable and are replaced as a whole. Only the goroutine that applies metadata replaces them,
// and any goroutine may read them. The package starts no long-lived goroutine.
package cluster
