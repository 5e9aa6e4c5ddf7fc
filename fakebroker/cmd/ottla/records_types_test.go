package main

import (
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
)

const schemaID = "\x00\x00\x00\x00" // all but the last byte

// dumpOf returns the decoded records of the topic events.
func dumpOf(t *testing.T) string {
	return succeeds(t, "consume", "events", "-e", "--decode", "-o", "jsonl")
}

// copyOf returns the arguments that write a dump to the topic copy, also with the schemas of other subjects.
func copyOf(t *testing.T, dump string, flags ...string) []string {
	return append([]string{"produce", "copy", "--input", "jsonl", "--allow-loss", "--no-schema-check", fileWith(t, dump)}, flags...)
}

var eventTopics = []fakebroker.Option{fakebroker.Topic("events", 1), fakebroker.Topic("copy", 1)}

func TestACopyKeepsItsProtobufMessage(t *testing.T) {
	k, url := startBroker(t, eventTopics...), startRegistry(t)
	const file = `syntax = "proto3"; package shop; message Created { string id = 1; }`
	registerSchema(t, url, "events-value", "PROTOBUF", file+` message Paid { string id = 1; }`)
	registerSchema(t, url, "copy-value", "PROTOBUF", file+` message Lost {} message Paid { string id = 1; }`)
	registerSchema(t, url, "created", "PROTOBUF", file)
	registerSchema(t, url, "binary", "PROTOBUF", file+` message Paid { bytes id = 1; }`)
	k.send(t, "events", noon, schemaID+"\x01\x00\x0a\x04book", schemaID+"\x01\x02\x02\x0a\x04book")
	dump := dumpOf(t)
	require.Contains(t, dump, `"value_schema":"events-value 1, Protobuf","value_type":"shop.Paid"`)

	refuses := func(want, dump string, flags ...string) {
		t.Helper()
		require.Contains(t, fails(t, cli.ExitFailed, copyOf(t, dump, flags...)...), want)
	}
	refuses(`no message "shop.Paid"`, dump, "--value-schema", "created")
	refuses("it is a shop.Paid, not a shop.Created", dump, "--value-message", "Created")
	refuses("shop.Paid.id has changed from string to bytes", dump, "--value-schema", "binary")
	released := regexp.MustCompile(`,"value_type":"[^"]*"`).ReplaceAllString(dump, "")
	refuses("fits both shop.Created and shop.Paid", released, "--value-schema", "latest")

	succeeds(t, copyOf(t, dump, "--value-schema", "latest")...)
	succeeds(t, copyOf(t, released, "--value-schema", "created")...)
	require.Equal(t, []string{"<nil>=" + schemaID + "\x02\x00\x0a\x04book", "<nil>=" + schemaID + "\x02\x02\x04\x0a\x04book",
		"<nil>=" + schemaID + "\x03\x00\x0a\x04book", "<nil>=" + schemaID + "\x03\x00\x0a\x04book"}, k.stored(t, "copy", 0))
}

func TestACopyKeepsItsAvroRecord(t *testing.T) {
	k, url := startBroker(t, eventTopics...), startRegistry(t)
	record := func(name string) string {
		return `{"type":"record","namespace":"shop","name":"` + name + `","fields":[{"name":"id","type":"int"}]}`
	}
	registerSchema(t, url, "shop.Created", "AVRO", record("Created"))
	registerSchema(t, url, "shop.Paid", "AVRO", record("Paid"))
	registerSchema(t, url, "copy-value", "AVRO", "["+record("Created")+","+record("Paid")+"]")
	k.send(t, "events", noon, schemaID+"\x01\x0e", schemaID+"\x02\x0e")
	dump := dumpOf(t)
	require.Regexp(t, `no type "shop.Paid".*--same-schemas`,
		fails(t, cli.ExitFailed, copyOf(t, dump, "--value-schema", "shop.Created")...))
	succeeds(t, copyOf(t, dump, "--value-schema", "latest")...)
	require.Equal(t, []string{"<nil>=" + schemaID + "\x03\x00\x0e", "<nil>=" + schemaID + "\x03\x02\x0e"},
		k.stored(t, "copy", 0))

	k.send(t, "events", noon, schemaID+"\x03\x02\x0e", "plain")
	succeeds(t, copyOf(t, dumpOf(t), "--same-schemas")...)
	require.Equal(t, k.stored(t, "events", 0), k.stored(t, "copy", 2))
	require.Contains(t, fails(t, cli.ExitUsage, "produce", "copy", "--same-schemas"), "add --input jsonl")
}

func TestFieldsThatASchemaLacksAreNotLostInSilence(t *testing.T) {
	k, url := startBroker(t, eventTopics...), startRegistry(t)
	registerSchema(t, url, "events-value", "PROTOBUF", `syntax = "proto3"; message A { B b = 1; } message B { int32 n = 1; }`)
	k.send(t, "events", noon, schemaID+"\x01\x00\x0a\x02\x08\x07\x10\x01", schemaID+"\x01\x00\x0a\x04\x08\x07\x18\x01")
	code, dump, errs := typed(t, "", "consume", "events", "-e", "--decode", "-o", "jsonl")
	require.Zero(t, code)
	require.Regexp(t, `(?s)offset 0: .*field 2 of A.*offset 1: .*field 3 of B`, errs)
	require.Regexp(t, `"value":{"b":{"n":7}},.*"value_omits":"field 3 of B"`, dump)
	require.Contains(t, fails(t, cli.ExitFailed, copyOf(t, dump, "--same-schemas")...), "remove value_omits")
}

func TestTheCommandCountsMessagesAsJavaDoes(t *testing.T) {
	k, url := startBroker(t, eventTopics...), startRegistry(t)
	registerSchema(t, url, "events-value", "PROTOBUF", `syntax = "proto3"; message Event { map<string, string> labels = 1;
		message Created { int32 id = 1; } message Deleted { int32 reason = 1; } }`)
	produce := []string{"produce", "events", "--value-message", "Event.Created", fileWith(t, `{"id":7}`)}
	succeeds(t, produce...)
	succeeds(t, append(produce, "--count-map-entries")...)
	require.Equal(t, []string{"<nil>=" + schemaID + "\x01\x04\x00\x00\x08\x07", "<nil>=" + schemaID + "\x01\x04\x00\x02\x08\x07"},
		k.stored(t, "events", 0))
	_, out, errs := typed(t, "", "consume", "events", "-e", "--decode")
	require.Equal(t, `{"id":7}`+"\n"+`{"reason":7}`+"\n", out)
	require.Regexp(t, "offset 1: .*mean a Event.Created: see --count-map-entries", errs)
	_, out, _ = typed(t, "", "consume", "events", "-e", "--decode", "--count-map-entries")
	require.Equal(t, `{"id":7}`+"\n"+`{"id":7}`+"\n", out)
}
