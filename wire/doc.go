// Package wire reads and writes the bytes of Kafka's protocol. It opens no connection, reads no clock and starts no goroutine.
// The client and the broker both use it. Most programs need only its packages errcode and acl.
//
// To send a request of your own, make it in package message, and pass it to client.Client.Request. Here, a [Key] names
// an API, [Versions] returns its versions, and a [UUID] is the id of a topic.
//
// # Packages
//
//	wire            primitives, headers, API keys and versions, UUID, names of topics (this package)
//	wire/message    every request, response and header, one file for each API
//	wire/record     record batches, as producers send them and brokers store them
//	wire/compress   gzip, snappy, lz4 and zstd
//	wire/errcode    Kafka's error codes
//	wire/scram      SCRAM authentication with a delegation token
//	wire/acl        access control lists (ACLs)
//	wire/keystore   keys and certificates in Java's key stores
//	wire/jaas       the syntax of sasl.jaas.config
//	wire/text       text files as people save them
//	wire/hash       murmur2, Java's string hash, CRC-32C
//	wire/wirejson   messages as JSON, for tools and tests
//	wire/wiretest   a scripted broker for tests
//
// # A request on the wire
//
//	size int32 | api key int16 | api version int16 | correlation id int32 | client id string | tags | body
//
// The response:
//
//	size int32 | correlation id int32 | tags | body
//
// A response names neither its API nor its version, so the client must remember its request. Only flexible versions
// (KIP-482) have tags. In them the lengths of strings and arrays are varints, too. [HeaderVersions] says which versions
// are flexible. Numbers of fixed size are big endian.
//
// # Untrusted input
//
// All decoders use [Reader], which keeps these rules:
//
//   - It compares a count with the bytes that are left before it allocates anything.
//   - It accepts the length -1 only where null is allowed.
//   - One input makes it allocate at most 16 times its size, plus 1 MiB.
//   - A varint has at most 5 bytes, or 10 for 64 bits.
//   - Tags must be in ascending order, and each must use all its bytes.
//
// Reader copies strings. Bytes and records point into the input, so do not reuse the input while the message is in use.
//
//go:generate go run ./internal/generate -wire .
package wire

// For maintainers: to add an API version, change the file in message/schema, run go generate ./wire/..., and read what
// changed in the generated file. The tests in wire/wirejson compare the result with bytes from Apache Kafka's own classes.
//
// Below internal are the generator, the expected values from Apache Kafka (oracle), and the tests of the import rules.
