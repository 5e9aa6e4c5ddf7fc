// Package kafkacli implements tools of Apache Kafka, such as kafka-acls, with their flags and their output. Scripts that
// were written for those tools run unchanged.
package kafkacli
