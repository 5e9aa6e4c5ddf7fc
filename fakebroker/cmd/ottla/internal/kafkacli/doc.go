// Package kafkacli implements some tools of Apache Kafka, such as kafka-acls, with their flags and their output. It is
// for scripts that were written for those tools.
package kafkacli
