// Package habits meets users who come from rpk, kcat and Apache Kafka's tools. Rewrite turns their spellings into
// ottla's where the meaning is the same. Where it is not, the hints say exactly what to write.
package habits
