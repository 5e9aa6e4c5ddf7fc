package main

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/fakebroker/registry"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// transact writes values to partition 0 of a topic in one transaction. end is commit, abort or open.
func (b broker) transact(t *testing.T, topic, end string, values ...string) {
	t.Helper()
	id := end + "-" + values[0]
	s, err := txn.New(t.Context(), b.cl, id)
	require.NoError(t, err)
	t.Cleanup(func() { s.Shutdown(context.WithoutCancel(t.Context())) })
	tx, err := s.Begin(t.Context())
	require.NoError(t, err)
	for _, v := range values {
		_, err := tx.Send(t.Context(), producer.Record{Topic: topic, Value: []byte(v)}.To(0))
		require.NoError(t, err)
	}

	state := fakebroker.TransactionCompleteCommit
	switch end {
	case "open":
		return
	case "abort":
		state, err = fakebroker.TransactionCompleteAbort, tx.Abort(t.Context())
	default:
		err = tx.Commit(t.Context())
	}
	require.NoError(t, err)
	_, err = b.AwaitTransaction(t.Context(), id, fakebroker.TransactionIs(state))
	require.NoError(t, err)
}

// line runs a command line that must succeed. Its words have no blanks.
func line(t *testing.T, stdin, format string, args ...any) (stdout, stderr string) {
	t.Helper()
	code, stdout, stderr := typed(t, stdin, strings.Fields(fmt.Sprintf(format, args...))...)
	require.Zero(t, code, "%s: %s", format, stderr)
	return stdout, stderr
}

func printed(t *testing.T, format string, args ...any) string {
	t.Helper()
	out, _ := line(t, "", format, args...)
	return out
}

func said(t *testing.T, format string, args ...any) string {
	t.Helper()
	_, errs := line(t, "", format, args...)
	return errs
}

func TestACopyHasOnlyCommittedRecords(t *testing.T) {
	k := startBroker(t, fakebroker.Topic("orders", 1), fakebroker.Topic("copy", 1))
	k.transact(t, "orders", "commit", "a", "b")
	k.transact(t, "orders", "abort", "x", "y")
	k.transact(t, "orders", "commit", "c")
	k.transact(t, "orders", "abort", "z")
	require.Equal(t, "c\n", printed(t, "consume orders -e -o -1"))
	require.Equal(t, "b\nc\n", printed(t, "consume orders -e -o -2"))
	require.Equal(t, "z\n", printed(t, "consume orders -e -o -1 --isolation read_uncommitted"))
	require.Empty(t, printed(t, "consume orders -e -o -0"))

	line(t, "", "copy orders copy")
	require.Equal(t, "a\nb\nc\n", printed(t, "consume copy -e --isolation read_uncommitted"))
	require.Equal(t, "a\nb\nc\n", printed(t, "consume orders -e"))
	require.Equal(t, "a\nb\nx\ny\nc\nz\n", printed(t, "consume orders -e -X isolation.level=read_uncommitted"))
	require.Equal(t, 1, strings.Count(printed(t, "consume orders -e -o jsonl -n 1"), "\n"))

	k.transact(t, "orders", "open", "later")
	require.Equal(t, "c\n", printed(t, "consume orders -o -1 -n 1"), "without -e, it does not wait")
}

func TestACopyKeepsItsRecordsAndTakesARange(t *testing.T) {
	startBroker(t, fakebroker.Topic("orders", 2), fakebroker.Topic("all", 3), fakebroker.Topic("some", 2),
		fakebroker.Topic("small", 1))
	var input string
	for i := range 6 {
		input += fmt.Sprintf(`{"partition":1,"timestamp":%d,"key":"k%d","value":{"total":%d},`+
			`"headers":[{"key":"a","value":null},{"key":"a","value_base64":"/w=="}]}`+"\n", noon.UnixMilli()+int64(i), i, 10*i)
	}
	line(t, input+`{"partition":1,"key":"","value":null}`, "produce orders --input jsonl")
	line(t, "", "copy orders all --keep-partitions")
	require.Equal(t, printed(t, "consume orders -e -o jsonl"),
		strings.ReplaceAll(printed(t, "consume all -e -o jsonl"), `"all"`, `"orders"`))

	at := func(i int64) int64 { return noon.UnixMilli() + i }
	require.Contains(t, said(t, "copy orders some -o @%d --until @%d --filter total>10", at(1), at(4)),
		"the 3 offsets from there on may have earlier times")
	require.Equal(t, "k2 k3 ", printed(t, `consume some -e -f %%k\x20`))
	for flags, want := range map[string]string{
		"-p 1 -o 2 --until 4":                       "k2 k3 ",
		"-o -2 --until 4":                           "k2 k3 ",
		"--until 2":                                 "k0 k1 ",
		"--until 0":                                 "",
		fmt.Sprint("--until @", at(1)):              "k0 ",
		"--until 99 --filter key:k5":                "k5 ",
		"-e --filter total>=30 -n 2":                "k3 k4 ",
		fmt.Sprint("-e --filter key:k -o @", at(5)): "k5 ",
	} {
		require.Equal(t, want, printed(t, `consume orders -f %%k\x20 %s`, flags), flags)
	}
	require.Equal(t, "2023-11-14T22:13:20.000Z", printed(t, "consume orders -e -n 1 -f %%d"))

	for args, want := range map[string]string{
		"copy orders orders":                             "the same topic",
		"copy orders all --filter total>":                "--filter",
		"copy orders all --until soon":                   "--until takes an offset or @TIME",
		"copy orders all --to-registry http://a.invalid": "add --to-brokers",
		"consume orders -g billing --filter a":           "take no group",
	} {
		require.Contains(t, fails(t, cli.ExitUsage, strings.Fields(args)...), want)
	}
	require.Contains(t, fails(t, cli.ExitFailed, "copy", "orders", "small"), "has no partition 1")
	require.Regexp(t, `small +0 +7 `, printed(t, "copy orders small --repartition"))
}

// twoClusters starts a source and a target, whose registries use the same ids for other schemas. It returns the flags
// that name the target for copy, and for other commands.
func twoClusters(t *testing.T) (to, at string) {
	t.Setenv("OTTLA_CONFIG_DIR", t.TempDir())
	t.Chdir(t.TempDir())
	target := startBroker(t)
	url := registry.Start(t, target.Cluster).URL
	t.Setenv("SCHEMA_REGISTRY_URL", registry.Start(t, startBroker(t).Cluster).URL)
	line(t, `{"type":"record","name":"Refund","fields":[{"name":"cents","type":"long"},{"name":"why","type":"string"}]}`,
		"registry register - -s refunds-value --type avro -r %s", url)
	succeeds(t, "profiles", "set", "test", "-b", target.Addrs()[0], "-r", url)
	return "--to-brokers " + target.Addrs()[0] + " --to-registry " + url, "--profile test"
}

func TestACopyTranslatesSchemaIDs(t *testing.T) {
	wiretest.LongTest(t)
	to, at := twoClusters(t)
	const sale = `{"id":1,"city":"Köln"}` + "\n"
	line(t, `syntax = "proto3"; message City { string name = 1; }`, "registry register - -s city --type protobuf")
	for _, padding := range []string{`"int"`, `"long"`, `"float"`} { // so that no id is the same by chance
		line(t, padding, "registry register - -s %s --type avro %s", strings.Trim(padding, `"`), at)
	}
	for kind, schema := range map[string]string{
		"avro": `{"type":"record","name":"Sale","fields":[{"name":"id","type":"long"},{"name":"city","type":"string"}]}`,
		"json": `{"type":"object"}`,
		"protobuf": `syntax = "proto3"; import "city.proto"; message Shop { City city = 1; }
			message Sale { int32 id = 1; string city = 2; }`,
	} {
		reference, message := "", ""
		if kind == "protobuf" {
			reference, message = "--reference city.proto=city:1", "--value-message Sale"
		}
		line(t, schema, "registry register - -s %s-value --type %[1]s %s", kind, reference)
		line(t, `"string"`, "registry register - -s %s-key --type avro", kind)
		line(t, "", "topics create %s", kind)
		line(t, "", "topics create new-%s %s", kind, at)
		line(t, `"k"|`+sale, "produce %s -k | --key-schema latest --value-schema latest %s", kind, message)
		require.Contains(t, said(t, "consume %s -e -o jsonl", kind), "use 'ottla copy'")

		refusal := fails(t, cli.ExitFailed, strings.Fields(fmt.Sprintf("copy %s new-%[1]s %s", kind, to))...)
		require.Contains(t, refusal, "add --register")
		require.Empty(t, printed(t, "consume new-%s -e %s", kind, at))

		line(t, "", "copy %s new-%[1]s %s --register --filter city=Köln", kind, to)
		line(t, "", "copy %s new-%[1]s --append --to-profile test", kind)
		require.Equal(t, strings.Repeat(`"k"|`+sale, 2), printed(t, "consume new-%s -e -K | --decode %s", kind, at))
		require.NotEqual(t, printed(t, "consume %s -e", kind), printed(t, "consume new-%s -e -n 1 %s", kind, at))
	}

	// The variable has the source's registry, which must not serve the target.
	brokers, _, _ := strings.Cut(to, " --to-registry")
	require.Contains(t, fails(t, cli.ExitUsage, strings.Fields("copy avro new-avro --append "+brokers)...), "--to-registry URL")
}

func TestACopyTakesNoBytesForAnID(t *testing.T) {
	to, at := twoClusters(t)
	line(t, `"int"`, "registry register - -s sales-value --type avro")
	line(t, `"long"`, "registry register - -s sales-value --type avro")
	line(t, "", "topics create sales")
	line(t, "", "topics create sales %s", at)

	// The key is a number that reads as schema 1. The value has schema 2 in its header, and then one has schema 1.
	line(t, `{"key":"\u0000\u0000\u0000\u0000\u0001\u0002","value":"\u000e",`+
		`"headers":[{"key":"__value_schema_id","value":"\u0000\u0000\u0000\u0000\u0002"}]}
		{"value":"\u0000\u0000\u0000\u0000\u0001\u0010"}`, "produce sales --input jsonl")
	require.Contains(t, fails(t, cli.ExitFailed, strings.Fields("copy sales sales --register "+to)...), "--raw=key")
	line(t, "", "copy sales sales --register --raw=key %s", to)
	require.Equal(t, "\x00\x00\x00\x00\x01\x02|7\n|8\n", printed(t, "consume sales -e -K | --decode=value %s", at))
	require.Equal(t, "\"long\"\n", printed(t, "registry schema sales-value %s", at), "the versions keep their order")
}

func TestACopyGoesOnWhereItHasStopped(t *testing.T) {
	for _, interrupted := range []bool{false, true} {
		inBubble(t, func(t *testing.T, v virtual) {
			var input strings.Builder
			for i := range 3000 {
				fmt.Fprintf(&input, "%d:%0100d\n", i, i)
			}
			v.must(input.String(), "produce orders -k :")
			produce := fault.On(new(message.ProduceRequest).Key())
			rule, limit, code := produce.After(3).Error(errcode.TopicAuthorizationFailed), time.Hour, cli.ExitFailed
			if interrupted {
				rule, limit, code = produce.Delay(200*time.Millisecond), time.Second, cli.ExitInterrupted
			}
			trouble := v.k.Inject(rule)
			first := v.within(limit, "", "copy orders copy -X buffer.memory=40000 -X batch.size=4000")
			require.Equal(t, code, first.code, first.errs)
			trouble.Remove()

			copied := strings.Count(v.must("", "consume copy -e").out, "\n")
			require.True(t, copied > 0 && copied < 3000, "%d records", copied)
			v.must("", "copy orders copy"+first.flags())
			for _, partition := range []string{"0", "1"} {
				require.Equal(t, v.must("", "consume orders -e -p "+partition).out,
					v.must("", "consume copy -e -p "+partition).out)
			}
		}, fakebroker.Topic("orders", 2), fakebroker.Topic("copy", 2))
	}
}

func TestACopyChangesNoLatestVersionButThatOfItsTarget(t *testing.T) {
	to, at := twoClusters(t)
	line(t, "", "topics create sales sales-retry")
	line(t, "", "topics create sales sales-retry %s", at)
	line(t, `"int"`, "registry register - -s sales-value --type avro")
	line(t, "7", "produce sales --value-schema latest")
	line(t, "", "copy sales sales-retry")
	for _, where := range []string{"", at} {
		line(t, `"long"`, "registry register - -s sales-value --type avro %s", where)
	}

	require.Contains(t, said(t, "copy sales sales --register %s", to), "version 1 of sales-value.v1")
	require.Equal(t, "7\n", printed(t, "consume sales -e --decode %s", at))
	line(t, `"double"`, "registry register - -s other-value --type avro %s", at)
	refusal := fails(t, cli.ExitFailed, strings.Fields("copy sales other --create --register "+to)...)
	require.Contains(t, refusal, "would replace its latest version")
	require.NotContains(t, printed(t, "topics list %s", at), "other", "the plan comes first")
	require.Contains(t, said(t, "copy sales-retry sales-retry --register %s", to), "version 1 of sales-retry-value")
	require.Equal(t, "7\n", printed(t, "consume sales-retry -e --decode %s", at))
	require.Equal(t, "\"long\"\n", printed(t, "registry schema sales-value %s", at))
}
