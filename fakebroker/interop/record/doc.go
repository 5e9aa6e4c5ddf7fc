// Command record makes the test data that comes from Apache Kafka, and reports how that Kafka differs from our schemas
// and tables. The tool record of .ci/run fetches the jars and runs it. README.md describes the recorders.
//
//	go run -C fakebroker/interop ./record -libs DIR [-seed N] [-only messages,tables] [-port N]
//
// Each recorder is a Java program in the directory java. It is compiled and run alone, in an empty directory, so one
// that does not fit a new Kafka does not stop the others. The table in recorders.go says where its files go.
package main
