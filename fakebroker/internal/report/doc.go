// Package report has the parts of the report that a cluster prints for a failed test: the refusals that its brokers
// collect, the layout, and the alarm before the timeout of go test.
package report
