// Package compose reads the settings that people have in their compose files: the environment variables of the images of Apache
// Kafka, Confluent, Bitnami and wurstmeister, and the flags of Redpanda. It turns them into server properties for this machine.
//
// Read reads the variables. When the file and the flags are merged in, Secure adds logins and TLS, and Place moves the
// listeners from the network of the containers to this machine. No warning and no error prints a password.
package compose
