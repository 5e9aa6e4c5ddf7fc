// Package serde is a client of a schema registry with Confluent's API, and writes and reads records as Confluent's
// serializers do. Each format has a package, so a program links only the one that it uses: avroserde, protoserde and
// jsonserde.
//
//	registry, err := serde.NewRegistry(serde.URL("http://localhost:8081"))
//	orders, err := avroserde.New[Order](registry, orderSchema)
//
//	encode, err := orders.Encoder(ctx, "orders") // registers the schema
//	out := producer.NewTyped(p, "orders", producer.String, encode)
//	in := consumer.NewTyped(c, consumer.String, orders.Decode)
//
// [NewRegistry] makes a [Registry] from a [URL] and a login, such as [BasicAuth]. A [Serde] handles one Go type:
// [Serde.Encoder] writes it, and [Serde.Decode] reads it. [ForKeys], [AutoRegister], [UseLatest] and [Subject] are the
// usual options.
//
// A record names its schema by an id. Decode fetches each schema once, and converts records of older and newer
// versions to your type. While the registry is down, its errors have a method Unavailable that returns true. A typed
// consumer's Run then waits, and writes no dead letter. It also waits for an id that the registry does not know yet;
// see [GiveUpAfter].
//
// The guide is client/docs/schemas.md. KEYS.md, beside the code, lists the keys that [Properties] takes.
package serde

// Files:
//
//	registry.go request.go errors.go   the REST client: its calls, one request with retries, its errors
//	options.go properties.go auth.go   settings, Java's keys, credentials
//	serde.go encode.go decode.go       a Serde, and its two directions
//	blame.go internal/machine          whether a record waits for its schema or for a corrected program, or is at fault
//	rules.go pause.go                  rules of data contracts; Retry-After
//	identify.go                        registers or looks up the program's schema
//	frame.go                           the bytes that name a schema
//	cache.go                           one request for all goroutines that wait
//	internal/format                    what the package of a format provides
