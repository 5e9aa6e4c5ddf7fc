// Package registry is a schema registry that speaks Confluent's REST API, for tests and for any Kafka cluster.
//
//	func TestOrders(t *testing.T) {
//		k := fakebroker.Start(t, fakebroker.Topic("orders", 1))
//		reg := registry.Start(t, k)                                         // closes when the test ends
//		run(k.Addrs(), reg.URL)                                             // your program: schema.registry.url
//	}
//
// Outside of tests, New makes an http.Handler. The commands 'ottla dev' and 'ottla registry serve' serve one.
// Package client/serde is the client.
//
// # What it stores
//
// Schemas are in the compacted topic _schemas, in the layout of Confluent's registry: either can go on where the other has stopped. Do
// not let both write at the same time. Any number of registries of this package may, and no id is used twice.
//
// On a cluster with ACLs the registry needs Create, Describe, DescribeConfigs, Read and Write on the topic, and Describe and Write on the
// transactional id registry-_schemas.
//
// # What it refuses
//
// A schema that cannot follow the versions of its subject gets status 409. The message names the field, the rule, and what would be
// accepted:
//
//	READER_FIELD_MISSING_DEFAULT_VALUE at /fields/1: the field 'currency' in the new schema has no default, and version 1 does not have
//	the field; accepted: add a default to 'currency'
//
// # Differences
//
//   - Metadata and rules of data contracts are stored and returned. The registry executes no rules, and warns once.
//   - JSON Schema: what is accepted never refuses an old value. So a property may not become required, also with a default, and a
//     format may not be added. Otherwise the rules are Confluent's.
//   - Protobuf: a field of bytes may not become a string, because readers refuse strings that are no UTF-8.
//   - Avro: names and defaults have to be valid, as clients want them.
//   - There are no associations, so serialisers name subjects by topics. There are no tags to change, and no logins.
//
// # For maintainers
//
//	config.go registry.go start.go   settings, New, Start
//	transport.go                     requests without a socket
//	http.go query.go errors.go       the calls, what requests say, and the codes of errors
//	subjects.go ids.go               reading
//	register.go contract.go          a schema arrives; what it inherits from the version before it
//	compatibility.go                 may it?
//	delete.go settings.go            deleting; levels, modes, contexts
//	metrics.go                       figures for Prometheus, at /metrics
//	parse.go                         schemas with those that they refer to
//	internal/catalog                 the state, and the records that make it
//	internal/topic                   the log: reading, and writing beside other registries
//	internal/schema                  what the kinds of schemas have in common
//	internal/avro internal/jsonschema internal/protobuf   one package for each kind
//	internal/ordered                 JSON with its order
//	seam                             records as JSON, for the command line and the console; it uses client/serde
//
// A request that changes something proposes records (proposal, removal). Only Catalog.Apply changes the state, when the records come back
// from the topic.
package registry
