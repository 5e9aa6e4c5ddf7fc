package main

import (
	"fmt"
	"hash/crc32"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

func TestANewTargetKeepsRecordsAsLongAsTheSource(t *testing.T) {
	target := startBroker(t, fakebroker.Config("log.retention.ms", "86400000"), fakebroker.Config("log.retention.bytes", "5000"),
		fakebroker.Config("log.message.timestamp.type", "LogAppendTime"), fakebroker.Topic("short", 1))
	startBroker(t, fakebroker.Topic("week", 1))
	to := target.Addrs()[0]

	plan, errs := line(t, "", "copy week week --create --dry-run --to-brokers %s", to)
	require.Contains(t, plan, "retention.ms=604800000, retention.bytes=-1")
	require.Contains(t, errs, "the records get new times", "the target's defaults count")
	line(t, "", "copy week week --create --to-brokers %s", to)
	require.Regexp(t, `\nretention.ms +604800000`, printed(t, "topics describe week --all -b %s", to))

	errs = fails(t, cli.ExitFailed, "copy", "week", "short", "--dry-run", "--to-brokers", to)
	require.Contains(t, errs, "has retention.ms=86400000, and the source 604800000")
	require.Contains(t, errs, "has retention.bytes=5000, and the source -1")
}

func TestAMoveSaysWhereKeysWithANewSchemaIDGo(t *testing.T) {
	to, at := twoClusters(t)
	line(t, `"long"`, "registry register - -s ids-key --type avro")
	line(t, "", "topics create ids:5")
	var keys strings.Builder
	for i := range 40 {
		fmt.Fprintf(&keys, "%d:v\n", i)
	}
	line(t, keys.String(), "produce ids -k : --key-schema latest")

	code, plan, errs := typed(t, "", strings.Fields("copy ids ids --create --register --dry-run "+to)...)
	require.Equal(t, cli.ExitFailed, code, errs)
	require.Regexp(t, `\nkeys +ids-key +rewrite .*keep their partitions`, plan)
	require.Contains(t, fails(t, cli.ExitFailed, strings.Fields("copy ids ids --create --register "+to)...), "add --repartition. ")
	require.NotContains(t, printed(t, "topics list %s", at), "ids")

	require.NotContains(t, said(t, "copy ids ids --create --register --repartition %s", to), "warning")
	line(t, "", "topics create direct:5 kept:5 %s", at)
	line(t, `"long"`, "registry register - -s direct-key --type avro %s", at)
	line(t, keys.String(), "produce direct -k : --key-schema latest %s", at)
	places := func(topic, where string) []string {
		return strings.Fields(printed(t, `consume %s -e --decode=key -f %%k@%%p\n %s`, topic, where))
	}
	require.ElementsMatch(t, places("direct", at), places("ids", at))

	require.Contains(t, fails(t, cli.ExitFailed, strings.Fields("copy ids kept --register "+to)...), "--keep-partitions")
	require.NotContains(t, printed(t, "registry subjects %s", at), "kept")
	require.NotContains(t, said(t, "copy ids kept --register --keep-partitions %s", to), "warning")
	require.ElementsMatch(t, places("ids", ""), places("kept", at))

	ofLibrdkafka := func(id, key int) uint32 { return crc32.ChecksumIEEE([]byte{0, 0, 0, 0, byte(id), byte(2 * key)}) % 5 }
	var input strings.Builder
	var want []string
	for i := range 40 {
		fmt.Fprintf(&input, `{"key":"\u0000\u0000\u0000\u0000\u0001\u%04x","partition":%d}`+"\n", 2*i, ofLibrdkafka(1, i))
		want = append(want, fmt.Sprint(i, "@", ofLibrdkafka(2, i)))
	}
	line(t, "", "topics create rd:5")
	line(t, input.String(), "produce rd --input jsonl")
	require.Contains(t, fails(t, cli.ExitFailed, strings.Fields("copy rd rd --create --register "+to)...), "add --partitioner librdkafka. ")
	require.Contains(t, fails(t, cli.ExitFailed, strings.Fields("copy rd rd --create --register --repartition "+to)...), "or --partitioner java")
	line(t, "", "copy rd rd --create --register --partitioner librdkafka %s", to)
	require.ElementsMatch(t, want, places("rd", at))

	line(t, "", "topics create few:5")
	line(t, strings.Repeat(strings.SplitAfter(input.String(), "\n")[0], 20), "produce few --input jsonl")
	require.NotContains(t, said(t, "copy few new --create --repartition --dry-run"), "keys fit", "one key may fit by chance")
}

func TestAnUnknownCleanupPolicyCountsAsCompacted(t *testing.T) {
	inBubble(t, func(t *testing.T, v virtual) {
		v.must("", "topics create source:1 german:1 -c cleanup.policy=compact")
		v.must(`{"key":"ann","value":{"country":"DE"}}
			{"key":"ann","value":null}
			{"key":"bob","value":{"country":"DE"}}
			{"key":"bob","value":{"country":"FR"}}`, "produce source --input jsonl")
		v.k.Inject(fault.On(new(message.DescribeConfigsRequest).Key()).Error(errcode.TopicAuthorizationFailed))
		v.must("", "copy source german --filter country=DE")
		require.Empty(t, v.table("german"))
	})
}

func TestRegisterMovesATopicWithTheTypesOfOtherTopics(t *testing.T) {
	wiretest.LongTest(t)
	to, at := twoClusters(t)
	target := to[strings.LastIndexByte(to, ' ')+1:]
	line(t, "", "topics create events:1 named:1 dead:1")
	var input, want string
	for i, name := range []string{"Booked", "Billed"} {
		schema := fmt.Sprintf(`{"type":"record","name":"shop.%s","fields":[{"name":%[1]q,"type":"long"}]}`, name)
		line(t, schema, "registry register - -s %s-value --type avro", strings.ToLower(name))
		input += fmt.Sprintf(`{"value":"\u0000\u0000\u0000\u0000\u%04x\u0002"}`+"\n", i+1)
		want += fmt.Sprintf("{%q:1}\n", name)
	}
	move := func(topic string, subjects ...string) {
		line(t, input+input, "produce %s --input jsonl", topic)
		line(t, "", "copy %s %[1]s --create --register %s", topic, to)
		line(t, "", "copy %s %[1]s --append %s", topic, to)
		require.Equal(t, strings.Repeat(want, 4), printed(t, "consume %s -e --decode %s", topic, at))
		for _, subject := range subjects {
			require.Contains(t, registryCall(t, "GET", target+"/subjects", ""), `"`+subject+`"`)
		}
	}
	move("dead", "dead-value", "dead-value.billed")

	for _, prefix := range []string{"events-shop.", "shop."} {
		for _, name := range []string{"Booked", "Billed"} {
			line(t, printed(t, "registry schema %s-value", strings.ToLower(name)), "registry register - -s %s%s --type avro", prefix, name)
		}
	}
	move("events", "events-shop.Booked", "events-shop.Billed")
	require.NotContains(t, registryCall(t, "GET", target+"/subjects", ""), "events-value")
	line(t, "", "copy dead dead --append %s", to) // the subjects of an earlier copy still serve
	move("named", "shop.Booked", "shop.Billed")
}

func TestAMergeThatStopsInOnePartitionWarnsOfItsKeys(t *testing.T) {
	const warning = "a later run may replace its value with an older one"
	startBroker(t, fakebroker.Topic("orders", 2))
	line(t, "", "topics create table:2 -c cleanup.policy=compact")
	line(t, "a:1\nb:1\n", "produce orders -k : -p 1")
	require.NotContains(t, said(t, "copy orders table --allow-loss --repartition --dry-run"), warning)
	require.Contains(t, said(t, "copy orders table --allow-loss --repartition --until 1 --dry-run"), warning)
	require.NotContains(t, said(t, "copy orders table --allow-loss --until 1"), warning)
}

func TestTheFlagsOfACopyContinueAfterTheSourceHasChanged(t *testing.T) {
	inBubble(t, func(t *testing.T, v virtual) {
		v.must("", "topics create source:3 target:3")
		v.must("a\nb\nc\n", "produce source -p 0")
		v.must("d\n", "produce source -p 2")
		require.Contains(t, v.must("", "copy source target -o 0:0 -o 1:0 -o json").out, `"offsets_left":1,"continue":["-o","0:3","-o","1:0","--after",`)
		require.Contains(t, v.must("", "copy source target -o 1:0 -o json --append").out, `["-o","1:0","--after",`)
		require.Contains(t, v.must("", "copy source target -p 0 -o json --append").out, `["-o","0:3","--after",`)

		v.must("", "topics delete-records source:0 --before-offset 3 -y")
		o := v.within(time.Minute, "", "copy source target -o 0:1 -o 1:0 -o 2:1")
		require.Equal(t, cli.ExitFailed, o.code)
		require.Contains(t, o.errs, "has lost 2 offsets. To continue after that, use -o 0:3 -o 1:0 -o 2:1\n")
	})
}

func TestACopyTakesRecordsAsLargeAsBothTopicsDo(t *testing.T) {
	inBubble(t, func(t *testing.T, v virtual) {
		v.must("", "topics create source:1 -c max.message.bytes=2000000")
		v.must(strings.Repeat("a", 1_200_000), "produce source -X max.request.size=2000000")
		v.must("", "copy source target --create")
		require.Equal(t, cli.ExitFailed, v.within(time.Minute, "", "copy source other --create -X max.request.size=1100000").code)
	})
}

func TestACopyRefusesTheRegistryOfAnotherCluster(t *testing.T) {
	to, _ := twoClusters(t)
	line(t, `"int"`, "registry register - -s sales-value --type avro")
	line(t, "", "topics create sales")
	line(t, "7", "produce sales --value-schema latest")
	t.Setenv("SCHEMA_REGISTRY_URL", to[strings.LastIndexByte(to, ' ')+1:])
	t.Setenv("KAFKA_BOOTSTRAP_SERVERS", strings.Fields(to)[1])
	brokers := os.Getenv("OTTLA_BOOTSTRAP")
	t.Setenv("OTTLA_BOOTSTRAP", "")
	refusal := fails(t, cli.ExitUsage, strings.Fields("copy sales sales --create --dry-run -b "+brokers+" "+to)...)
	require.Contains(t, refusal, "has no schema registry: add -r URL")
}

func TestANewTargetLacksTheDefaultsThatItRefuses(t *testing.T) {
	target := startBroker(t, fakebroker.Profile("msk-serverless"))
	startBroker(t)
	line(t, "", "topics create table -c cleanup.policy=compact")
	line(t, "", "topics create tuned -c cleanup.policy=compact -c delete.retention.ms=5")
	to := target.Addrs()[0]

	errs := said(t, "copy table table --create --to-brokers %s", to)
	require.Contains(t, errs, "refuses delete.retention.ms=86400000")
	require.NotContains(t, errs, "refuses retention.ms")
	require.Contains(t, printed(t, "topics describe table -b %s", to), "cleanup.policy=compact")
	require.Contains(t, fails(t, cli.ExitFailed, "copy", "tuned", "tuned", "--create", "--to-brokers", to),
		"'ottla topics create tuned:1 -c cleanup.policy=compact")
}
