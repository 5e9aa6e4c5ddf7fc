package main

import (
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
