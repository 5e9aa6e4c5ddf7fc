// Package alerts tests the rules and the dashboard of client/promkafka with Prometheus. It needs the tag explore, and
// prometheus and promtool on the PATH. The part alerts of .ci/run installs them.
//
// The rules get the series that programs export on each day of package baddays. The dashboard's queries go to a
// Prometheus that scrapes examples/service. No test draws the dashboard.
package alerts
