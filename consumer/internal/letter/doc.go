// Package letter builds, reads and writes the records of dead-letter topics and retry topics. Their headers are a
// stored format.
package letter
