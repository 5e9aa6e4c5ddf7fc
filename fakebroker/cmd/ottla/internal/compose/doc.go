// Package compose reads the settings that people have in their compose files: the environment variables of the images of Apache
// Kafka, Confluent, Bitnami and wurstmeister, and the flags of Redpanda. It turns them into server properties for this machine.
//
//	variables.go  Read: which variable means what
//	idle.go       variables that have no effect, or belong to other programs
//	listeners.go  Place: hosts of a container network become hosts of this machine
//	hosts.go      Locator: where a host is
//	redpanda.go   Redpanda's addresses
package compose
