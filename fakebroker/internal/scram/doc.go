// Package scram implements SASL/SCRAM (RFC 5802). Credential is the stored form of a password, and Conversation is the
// server side of an authentication. Client is the client side, for connections between brokers.
package scram
