package main

import (
	"fmt"
	"hash/crc32"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/producer/partition"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

const (
	totalFirst    = `{"type":"record","name":"Sale","fields":[{"name":"total","type":"long"},{"name":"discount","type":"long"}]}`
	discountFirst = `{"type":"record","name":"Sale","fields":[{"name":"discount","type":"long"},{"name":"total","type":"long"}]}`
	sale900       = `{"total":900,"discount":5}` + "\n"
)

// rowsAndTombstones returns JSON lines: rows in the partitions that a partitioner chooses among six, and their tombstones.
func rowsAndTombstones(by partition.Partitioner, keys int) (rows, tombstones string) {
	for i := range keys {
		key := fmt.Sprint("key-", i)
		p := by.Partition(&partition.Topic{Partitions: 6}, []byte(key), nil)
		rows += fmt.Sprintf(`{"key":%q,"value":"v","partition":%d}`+"\n", key, p)
		tombstones += fmt.Sprintf(`{"key":%q,"value":null}`+"\n", key)
	}
	return rows, tombstones
}

// places returns each pair of a key and a partition once.
func (v virtual) places(topic string) []string {
	return slices.Compact(strings.Fields(sortedRows(v.must("", `consume -e -f %k@%p\n `+topic))))
}

func refused(t *testing.T, stdin, format string, args ...any) string {
	t.Helper()
	code, _, errs := typed(t, stdin, strings.Fields(fmt.Sprintf(format, args...))...)
	require.Equal(t, cli.ExitFailed, code, "%s: %s", format, errs)
	return errs
}

func TestATombstoneReachesThePartitionOfItsRow(t *testing.T) {
	inBubble(t, func(t *testing.T, v virtual) {
		for name, by := range map[string]partition.Partitioner{"java": partition.Default, "librdkafka": partition.Librdkafka, "sarama": partition.Sarama} {
			for _, keys := range []int{1, 3, 10} {
				topic := fmt.Sprint(name, keys)
				rows, tombstones := rowsAndTombstones(by, keys)
				v.must("", "topics create -c cleanup.policy=compact "+topic+":6")
				v.must(rows, "produce --input jsonl "+topic)
				v.must(tombstones, "produce --input jsonl "+topic)
				require.Len(t, v.places(topic), keys, topic)
			}
		}
	})
}

func TestMisplacedRecordsDoNotHideATopicsPartitioner(t *testing.T) {
	inBubble(t, func(t *testing.T, v virtual) {
		rows, tombstones := rowsAndTombstones(partition.Librdkafka, 20)
		v.must(rows, "produce users --input jsonl")
		v.must(tombstones, "produce users --input jsonl --partitioner java")
		require.Greater(t, len(v.places("users")), 30, "the flag wins")
		v.must("by-hand:1\n", "produce users -k : -p 0")

		require.Contains(t, v.must("new:1\n", "produce users -k :").errs, "the partitioner of librdkafka")
		require.Contains(t, v.places("users"), fmt.Sprint("new@", crc32.ChecksumIEEE([]byte("new"))%6))
	}, fakebroker.Topic("users", 6))
}

func TestAWriterWithoutTheRightToReadIsWarned(t *testing.T) {
	inBubble(t, func(t *testing.T, v virtual) {
		v.must("a:1\n", "produce users -k :")
		v.k.Inject(fault.Fetch().Error(errcode.TopicAuthorizationFailed))
		require.Contains(t, v.must("a:2\n", "produce users -k :").errs, "cannot read where topic users has its keys")
		require.NotContains(t, v.must("a:3\n", "produce users -k : --partitioner java").errs, "warning")
	}, fakebroker.Topic("users", 6))
}

func TestDumpsAndCopiesFollowTheKeysOfTheirTarget(t *testing.T) {
	inBubble(t, func(t *testing.T, v virtual) {
		v.must("", "topics create sarama:6 equal:6 java:6 empty:6")
		rows, _ := rowsAndTombstones(partition.Sarama, 20)
		v.must(rows, "produce sarama --input jsonl")
		dump := v.must("", "consume sarama -e -o jsonl").out
		v.must(dump, "produce equal --input jsonl")
		require.Equal(t, v.places("sarama"), v.places("equal"))
		v.refuses("", "copy sarama empty --repartition", "--partitioner sarama")

		v.must(keyedLines(20), "produce java -k :")
		v.refuses("", "copy java equal --append", "--keep-partitions")
		v.refuses(v.must("", "consume java -e -o jsonl").out, "produce equal --input jsonl", "--keep-partitions")
		v.must("", "copy java equal --append --repartition")
		require.Equal(t, v.places("sarama"), v.places("equal"))
	})
}

func TestNoNewRecordLacksItsTopicsSchema(t *testing.T) {
	startBroker(t)
	url := startRegistry(t)
	line(t, "", "topics create cards open")
	registryCall(t, "POST", url+"/subjects/cards-value/versions",
		`{"schema":"\"string\"","ruleSet":{"domainRules":[{"name":"hide","type":"ENCRYPT","mode":"WRITEREAD"}]}}`)
	line(t, `"string"`, "registry register - -s open-value --type avro")
	line(t, `"4111"`, "produce open --value-schema latest")

	writes := map[string]string{
		"produce cards":                              "4111",
		"produce cards --value-type int64":           "4111",
		"produce cards --value-schema open-value":    `"4111"`,
		"produce cards --input jsonl":                printed(t, "consume open -e -o jsonl"),
		"produce cards --input jsonl --same-schemas": printed(t, "consume open -e -o jsonl --decode"),
		"copy open cards --append":                   "",
		"copy open cards --append --raw":             "",
	}
	for command, stdin := range writes {
		require.Regexp(t, `(?s)no schema of the subject cards-value.*--no-schema-check`, refused(t, stdin, "%s", command))
	}
	require.Empty(t, printed(t, "consume cards -e"))
	for command, stdin := range writes {
		line(t, stdin, "%s --no-schema-check", command)
	}
	line(t, `{"key":"ann","value":null}`, "produce cards --input jsonl")
	require.Equal(t, len(writes)+1, strings.Count(printed(t, "consume cards -e -o jsonl"), "\n"))

	line(t, `"string"`, "registry register - -s open-key --type avro")
	require.Contains(t, refused(t, `ann:"1"`, "produce open -k : --value-schema latest"), "the key has no schema of the subject open-key")
	line(t, `"ann":"1"`, "produce open -k : --value-schema latest --key-schema open-value") // both subjects have that schema
}

func TestRedriveSendsADeadLetterThatHasNoSchema(t *testing.T) {
	startBroker(t)
	startRegistry(t)
	line(t, "", "topics create cards dead")
	line(t, `"string"`, "registry register - -s cards-value --type avro")
	line(t, "4111", "produce dead -H __dlq.errors.topic=cards")
	line(t, "", "redrive dead --execute")
	require.Equal(t, "4111\n", printed(t, "consume cards -e"))
}

func TestARegistryAloneChecksLines(t *testing.T) {
	startBroker(t)
	url := startRegistry(t)
	line(t, "", "topics create sales plain")
	line(t, totalFirst, "registry register - -s sales-value --type avro")
	t.Setenv("SCHEMA_REGISTRY_URL", "")
	require.Contains(t, refused(t, sale900, "produce sales -r %s", url), "--value-schema latest")
	line(t, sale900, "produce plain -r %s", url)
}

func TestARefusedTombstoneSaysThatAnEncodedKeyDeletesNothing(t *testing.T) {
	startBroker(t, fakebroker.Topic("users", 1))
	startRegistry(t)
	line(t, `"string"`, "registry register - -s users-key --type avro")
	require.Regexp(t, `(?s)another key, and deletes nothing.*--no-schema-check`, refused(t, tombstone("ann"), "produce users --input jsonl"))
	require.NotContains(t, refused(t, "ann:v", "produce users -k :"), "deletes nothing")
}

func TestARegistryThatIsDownStopsAWrite(t *testing.T) {
	startBroker(t, fakebroker.Topic("sales", 1))
	down := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }))
	defer down.Close()
	t.Setenv("SCHEMA_REGISTRY_URL", down.URL)
	code, _, errs := typed(t, "a", "produce", "sales")
	require.Equal(t, cli.ExitConnect, code)
	require.Contains(t, errs, "--no-schema-check")
	line(t, "b", "produce sales --no-schema-check")
	require.Equal(t, "b\n", printed(t, "consume sales -e"))
}

func TestADumpKeepsItsSchemaIDsInItsCluster(t *testing.T) {
	to, at := twoClusters(t)
	line(t, `"int"`, "registry register - -s other-value --type avro")
	line(t, totalFirst, "registry register - -s sales-value --type avro")
	line(t, discountFirst, "registry register - -s sales-value --type avro %s", at) // both have the id 2
	line(t, "", "topics create sales longs again")
	line(t, "", "topics create sales longs bare %s", at)
	const longKey = "1700000000000|" // it begins like a schema id
	line(t, longKey+sale900, "produce sales -k | --key-type int64 --value-schema latest")

	dump := printed(t, "consume sales -e -o jsonl")
	for _, topic := range []string{"sales", "bare"} {
		require.Regexp(t, `(?s)the value seems to have a schema id of another cluster.*--no-schema-check`,
			refused(t, dump, "produce %s --input jsonl %s", topic, at))
	}
	require.Empty(t, printed(t, "consume sales -e %s", at))
	line(t, dump, "produce bare --input jsonl --no-schema-check %s", at)
	line(t, dump, "produce again --input jsonl")

	line(t, printed(t, "consume sales -e -o jsonl --decode=value"), "produce sales --input jsonl --value-schema latest %s", at)
	require.JSONEq(t, sale900, printed(t, "consume sales -e --decode=value %s", at))
	line(t, longKey+"plain", "produce longs -k | --key-type int64")
	line(t, printed(t, "consume longs -e -o jsonl"), "produce longs --input jsonl %s", at)

	line(t, "", "copy sales moved --create --register --raw=key --no-schema-check %s", to)
	require.Equal(t, sale900, printed(t, "consume moved -e --decode=value %s", at), "the flag does not stop the translation")
}

// The command of v0.8.0 has printed the samples with its name.
func TestStoredDumpsAreRead(t *testing.T) {
	startBroker(t, fakebroker.ClusterID("prod"))
	startRegistry(t)
	line(t, "", "topics create sales -c retention.ms=-1")
	line(t, totalFirst, "registry register - -s sales-value --type avro")
	line(t, "", "produce sales --input jsonl testdata/dumps/v0.8.0.jsonl testdata/dumps/cluster.jsonl")
	require.Equal(t, sale900+sale900, printed(t, "consume sales -e --decode"))
	sample, err := os.ReadFile("testdata/dumps/cluster.jsonl")
	require.NoError(t, err)
	require.Equal(t, string(sample), printed(t, "consume sales -n 1 -e -o jsonl"))

	line(t, "", "produce sales --input jsonl --same-schemas testdata/dumps/v0.8.0-decoded.jsonl")
	require.Equal(t, sale900+sale900+sale900, printed(t, "consume sales -e --decode"))

	line(t, "", "topics create odd -p 1 -c retention.ms=-1")
	line(t, "", "produce odd --input jsonl testdata/dumps/v0.8.0-bytes.jsonl")
	sample, err = os.ReadFile("testdata/dumps/v0.8.0-bytes.jsonl")
	require.NoError(t, err)
	require.Equal(t, string(sample), strings.ReplaceAll(printed(t, "consume odd -e -o jsonl"), `"cluster":"prod",`, ""))
}

func TestTheVariablesRegistryDoesNotServeOtherBrokers(t *testing.T) {
	prod := startBroker(t, fakebroker.Topic("sales", 1))
	startBroker(t)
	url := startRegistry(t)
	line(t, discountFirst, "registry register - -s sales-value --type avro")
	t.Setenv("OTTLA_BOOTSTRAP", "")
	code, _, errs := typed(t, sale900, "produce", "sales", "--value-schema", "latest", "-b", prod.Addrs()[0])
	require.Equal(t, cli.ExitUsage, code)
	require.Contains(t, errs, "add -r URL")
	line(t, sale900, "produce sales --value-schema latest -b %s -r %s", prod.Addrs()[0], url)
}
