package interop

import (
	"encoding/json"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
)

func kcatAt(t *testing.T, addr, stdin string, args ...string) string {
	t.Helper()
	r := run(t, exec.Command("kcat", append([]string{"-m", "60", "-q", "-b", addr}, args...)...), stdin)
	require.Zero(t, r.code, r.stderr)
	return r.stdout
}

// kcatRows returns the records of a topic in a format without blanks, sorted.
func kcatRows(t *testing.T, addr, topic, format string) []string {
	t.Helper()
	return slices.Sorted(strings.FieldsSeq(kcatAt(t, addr, "", "-C", "-e", "-t", topic, "-f", format+`\n`)))
}

func createTable(t *testing.T, addr, name string, partitions int) {
	t.Helper()
	createTopic(t, newClient(t, addr), admin.NewTopic{Name: name, Partitions: partitions, Replicas: 1,
		Configs: map[string]string{"cleanup.policy": "compact", "min.compaction.lag.ms": "3600000"}})
}

func TestTombstonesReachTheRowsOfKcat(t *testing.T) {
	long(t)
	t.Parallel()
	onBothBrokers(t, func(t *testing.T, addr string) {
		createTable(t, addr, "fit-users", 6)
		var rows, tombstones string
		for key := range strings.FieldsSeq("ann bob cy dan eve fay gus hal ida jo") {
			rows += key + ":1\n"
			tombstones += fmt.Sprintf(`{"key":%q,"value":null}`+"\n", key)
		}
		kcatAt(t, addr, rows, "-P", "-t", "fit-users", "-K", ":")
		succeedsAt(t, addr, tombstones, "produce fit-users --input jsonl")

		places := kcatRows(t, addr, "fit-users", "%k@%p")
		require.Len(t, places, 20)
		require.Len(t, slices.Compact(places), 10)
	})
}

func TestADumpOfKcatsRecordsIsRefusedInAnotherCluster(t *testing.T) {
	long(t)
	t.Parallel()
	onBothBrokers(t, func(t *testing.T, addr string) {
		other := startOttla(t).addr
		for _, at := range []string{addr, other} {
			createTopic(t, newClient(t, at), admin.NewTopic{Name: "fit-sales", Partitions: 1, Replicas: 1})
		}
		const sale = "\x00\x00\x00\x00\x01\x88\x0e\x0a" // schema 1, with a total of 900 and a discount of 5
		restore := func(from, to string) {
			dump := succeedsAt(t, from, "", "consume fit-sales -e -o jsonl -n 1")
			r := run(t, ottlaLine(to, "produce fit-sales --input jsonl"), dump)
			require.Equal(t, 1, r.code, r.stderr)
			require.Contains(t, r.stderr, "a schema id of another cluster")
			require.Empty(t, kcatRows(t, to, "fit-sales", "%o")[1:])
		}
		for _, at := range []string{addr, other} {
			kcatAt(t, at, sale, "-P", "-t", "fit-sales", "-D", "|")
		}
		restore(addr, other)
		restore(other, addr)

		succeedsAt(t, addr, succeedsAt(t, addr, "", "consume fit-sales -e -o jsonl"), "produce fit-sales --input jsonl")
		require.Equal(t, sale+sale, kcatAt(t, addr, "", "-C", "-e", "-t", "fit-sales", "-f", "%s"))
	})
}

func TestAFilteredCopyShowsKcatNoOtherTenant(t *testing.T) {
	long(t)
	t.Parallel()
	onBothBrokers(t, func(t *testing.T, addr string) {
		createTable(t, addr, "fit-tenants", 3)
		createTable(t, addr, "fit-tenant-a", 3)
		const a, b = `:{"tenant":"a"}` + "\n", `:{"tenant":"b"}` + "\n"
		var result struct{ Continue []string }
		for _, changes := range []string{"ann" + a + "al" + a + "bob" + b + "cy" + b + "cy:\n", "bob" + b + "dan" + b + "ann:\nbob:\n"} {
			kcatAt(t, addr, changes, "-P", "-t", "fit-tenants", "-K", ":", "-Z")
			out := succeedsAt(t, addr, "", "copy fit-tenants fit-tenant-a --filter tenant=a -o json "+strings.Join(result.Continue, " "))
			require.NoError(t, json.Unmarshal([]byte(out), &result))
		}
		require.Equal(t, []string{"al=14", "ann=-1", "ann=14"}, kcatRows(t, addr, "fit-tenant-a", "%k=%S"))
	})
}
