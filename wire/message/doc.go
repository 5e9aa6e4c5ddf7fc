// Package message has every request, response and header of Apache Kafka 4.4's protocol, in all versions. The code is generated
// from the files in schema: schema/fetch.txt gives fetch.go with FetchRequest and FetchResponse. wire/internal/generate/parse.go
// explains the notation.
//
// The names are Kafka's. A struct has its own name if no other struct has it ("TopicProduceData"). Otherwise the name of its
// message comes first ("FetchRequestFetchTopic"). One field has another name, because a method is called Key: the Key of
// FindCoordinatorRequest is CoordinatorKey.
//
// # Null and empty
//
// Nullable strings and structs are pointers. In a field that can be null, a nil array is null and an empty one is empty. In other
// fields nil is written as empty. Null is an error in a version that does not allow it. The exception is bytes in
// a response: some services write null for empty bytes, so both are read as empty.
//
// # Defaults
//
// Many defaults are not Go's zero value: epochs are -1, limits are large. NewFetchRequest and the other constructors return a
// message with its defaults. SetDefaults sets them in any struct, and wire.Add appends an element with defaults to an array.
// Defaults matter most for tagged fields, because a tagged field is written if it differs from its default. For example, the
// CurrentLeader of ProduceResponse means "unknown" at -1, -1, and not at 0, 0.
//
// # Versions
//
// Some fields do not exist in every version. AppendTo leaves out such a field if the schema calls it ignorable, and otherwise
// fails if the field is set. ReadFrom sets every field, so you can use a message again for the next one of its kind.
package message
