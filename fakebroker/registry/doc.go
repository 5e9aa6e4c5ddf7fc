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
// fakebroker/docs/registry.md has the daily jobs, and the differences from
// Confluent's registry.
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
// default. It may refer to 1,000 other schemas with 4 MiB together, 100 levels deep. A schema above a limit gets HTTP
// status 422. The parsers have these:
//
//	Avro and JSON Schema text      100,000 JSON values, 500 levels, 400 digits in a number
//	JSON Schema                    20,000 objects; parsing becomes slow above a few thousand subschemas
//	Protobuf text                  60,000 tokens (about 10,000 fields), 100 levels of brackets, 31 levels of messages
//	Protobuf descriptor in base64  256 KiB
//
// A schema counts as incompatible if one comparison needs over 100,000 pairs of Avro types, or 200,000 steps for JSON
// Schema. To speed up that of a large oneOf, give each branch a required property with a constant value. A response has
// the first 20 reasons.
//
// # Odd schemas
//
// Confluent's registry accepts these, and this one refuses them:
//
//   - Avro: a default that does not fit its enum, fixed or bytes; null as a namespace or as an enum's default; a type
//     that is defined twice; a name that begins with a dot.
//   - JSON Schema: schemas that break their draft's rules, such as an empty oneOf, enum or items, or a negative
//     minLength; a $ref to itself; one $id twice; text after the JSON.
//   - Protobuf: files that protoc refuses, such as with a missing import, or a field with a reserved number; edition 2024.
//
// Only this registry accepts these:
//
//   - Avro: names with letters outside ASCII, any alias, 1.0 as an int, "2" as a size.
//   - JSON Schema: 3.0 as a length, a $ref or $id that is no URI, a title, description or readOnly of another type. Java
//     cannot read those.
//   - Protobuf: -inf as a default, edition 2023, localized_text.proto.
package registry

// For maintainers: a request that changes something only proposes records (proposal, removal). Package topic writes
// them, and Catalog.Apply changes the state when they come back from the topic. Each schema type has a package below
// internal that implements schema.Schema. Before a schema is written, readBack parses the text that would be stored.
