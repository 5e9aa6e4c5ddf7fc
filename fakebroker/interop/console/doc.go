// Package console tests the web console in headless Chromium. Each test fails if the browser reports an error. The tests need no Apache
// Kafka, so they are apart from the others; ../console_test.go has the console with Apache Kafka.
//
//	browser_test.go   a tab, and what a person does in it
//	shop_test.go      a cluster with schemas, records and groups
//	records_test.go   live tail, pause, hostile records, the keyboard, no JavaScript
//	cluster_test.go   switches, lag, a large cluster
//	pictures_test.go  each page in light and dark
//
// The browser is OTTLA_CHROMIUM, or one on the PATH. Pictures go to the folder OTTLA_PICTURES, if that is set.
//
// With -full the large cluster has 10,000 topics and 1,000 groups, the pictures show a whole minute, and records and pages have to appear
// within 1 s. That needs a machine with nothing else to do: .ci/run console. The README's picture is records-light.png of such a run.
package console
