package main

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestACopyLeavesLongKeysAsTheyAre(t *testing.T) {
	to, at := twoClusters(t)
	line(t, `"string"`, "registry register - -s other-key --type avro")
	line(t, `"int"`, "registry register - -s taken-key --type avro %s", at)
	line(t, "", "topics create longs -p 1")
	const rows = "17064290|a\n1799460943608|b\n" // the first is also "ab" in schema 1
	line(t, rows, "produce longs -k | --key-type int64")
	line(t, "", "copy longs longs --create --register %s", to)
	require.Equal(t, rows, printed(t, "consume longs -e -K | --key-type int64 %s", at))
	require.NotContains(t, printed(t, "registry subjects %s", at), "longs-key")
}

func TestADumpsKeysAreNotPlainForLackOfARegistry(t *testing.T) {
	to, at := twoClusters(t)
	line(t, `"long"`, "registry register - -s named-key --type avro")
	line(t, "", "topics create named longs")
	line(t, "", "topics create named longs %s", at)
	line(t, "100000|a", "produce named -k | --key-schema latest") // it has 8 bytes, like a Long
	line(t, "7|a\n1799460943608|b", "produce longs -k | --key-type int64")

	brokers := "-b " + strings.Fields(to)[1]
	dump := printed(t, "consume named -e -o jsonl")
	require.Regexp(t, `(?s)the key .*another cluster.*-r URL.*--no-schema-check`,
		refused(t, dump, "produce named --input jsonl %s", brokers))
	line(t, printed(t, "consume longs -e -o jsonl"), "produce longs --input jsonl %s", brokers)
}
