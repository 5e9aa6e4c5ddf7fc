// Package registry is a schema registry with Confluent's REST API, for tests and for any Kafka cluster. It takes Avro,
// Protobuf and JSON Schema.
//
//	func TestOrders(t *testing.T) {
//		k := fakebroker.Start(t, fakebroker.Topic("orders", 1))
//		reg := registry.Start(t, k) // closes when the test ends
//		run(k.Addrs(), reg.URL)     // your program: schema.registry.url
//	}
//
// [Start] returns a [Server], and takes options such as [Compatibility]. Outside of tests, [New] returns a [Registry],
// which is an http.Handler. 'ottla dev' and 'ottla registry serve' serve one. Package client/serde is the client.
// fakebroker/docs/registry.md has the daily jobs. registry-reference.md, beside it, has all limits, and the differences
// from Confluent's registry.
//
// # Storage
//
// Schemas are in the compacted topic _schemas, in the format of Confluent's registry, so either can take over from the
// other. Do not let both write at the same time. Any number of registries of this package may write at once, and no id
// is used twice. If the topic is deleted, a running registry creates it again and writes its schemas back.
//
// # Security
//
// The registry has no authentication. It refuses posts from pages of other sites, and a browser on the same machine
// that uses a host name other than localhost.
//
// # Limits
//
// A request has at most 8 MiB, and a schema 2 MiB. A schema must also fit into one record of the topic: 1 MiB by
// default. It may refer to 1,000 other schemas with 4 MiB together, 100 levels deep.
package registry

// For maintainers: a request that changes something only proposes records (proposal, removal). Package topic writes
// them, and Catalog.Apply changes the state when they come back from the topic. Each schema type has a package below
// internal that implements schema.Schema. Before a schema is written, readBack parses the text that would be stored.
