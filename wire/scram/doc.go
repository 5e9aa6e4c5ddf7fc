// Package scram implements SCRAM authentication (RFC 5802) with a delegation token (KIP-48). Apache Kafka marks it with
// the extension tokenauth=true in the client's first message, which github.com/xdg-go/scram cannot send. Authentication
// with a password uses that module.
package scram
