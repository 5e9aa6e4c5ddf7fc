package main

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
)

func TestHabitsOfOtherToolsWork(t *testing.T) {
	addr := startBroker(t).Addrs()[0]
	t.Setenv("OTTLA_BOOTSTRAP", "")
	t.Setenv("KAFKA_BOOTSTRAP_SERVERS", "127.0.0.1:1")
	config := fileWith(t, "bootstrap.servers="+addr+"\n")
	require.Contains(t, succeeds(t, "topic", "create", "ls", "-c", "retention.ms=60000", "--brokers", addr), "ls")
	require.Contains(t, succeeds(t, "topic", "ls", "-F", config), "ls", "the file wins over the variable")
	t.Setenv("KAFKA_BOOTSTRAP_SERVERS", addr)
	succeeds(t, "produce", "-t", "ls", "-K:", "-H", "from: shop", "--acks", "-1", fileWith(t, "k:one\n"))
	succeeds(t, "topic", "produce", "ls", "--key", "k", fileWith(t, "two\n"))
	for line, want := range map[string]string{
		"consume --topic ls --from-beginning --max-messages 2": "one\ntwo\n",
		"consume -t ls -o beginning -c 1 -K:":                  "k:one\n",
		"consume ls -o s@1700000000000 -e -f %h%v":             "from=shoponetwo",
		"topic consume ls -o -1 --num 1":                       "two\n",
	} {
		require.Equal(t, want, succeeds(t, strings.Fields(line)...), line)
	}
	require.Contains(t, succeeds(t, "groups", "reset-offsets", "g", "--topic", "ls", "--to-latest", "--yes"), "true")
	require.Contains(t, succeeds(t, "cluster", "info"), addr)
}

func TestHabitsThatCannotWorkGetAnExactHint(t *testing.T) {
	startBroker(t)
	for line, want := range map[string]string{
		"-b x:1 -C -t orders":                                                          "use 'ottla consume TOPIC'",
		"group seek billing --to start":                                                "ottla groups reset-offsets GROUP",
		"topic add-partitions orders -n 2":                                             "the new total",
		"consume orders -J":                                                            "unknown flag -J: use -o jsonl",
		"consume orders -o stored":                                                     "use -g GROUP",
		"consume orders --property print.key=true":                                     "use -K",
		"produce orders --property parse.key=true":                                     "use -k SEP",
		"topics list -X brokers=x:1":                                                   "use -b HOST:PORT",
		"topics describe --topic orders":                                               "as in 'ottla topics describe TOPIC'",
		"groups lag --group billing":                                                   "as in 'ottla groups lag GROUP'",
		"kafka-delete-records.sh --offset-json-file f":                                 "ottla topics delete-records",
		"kafka-topics --create --topic a --replica-assignment 1:2":                     "not translated: --replica-assignment;",
		"kafka-console-producer --topic a --producer-property sasl.jaas.config=sesame": "-X sasl.jaas.config=...\n",
	} {
		require.Contains(t, fails(t, cli.ExitUsage, strings.Fields(line)...), want, line)
	}
}

// Each hint is run, so it cannot name a flag that does not exist.
func TestKafkasToolsAreTranslated(t *testing.T) {
	b := " --bootstrap-server " + startBroker(t).Addrs()[0]
	url := startRegistry(t)
	for _, c := range []struct{ line, hint, stdin, out string }{
		{"kafka-topics.sh --create --topic orders --partitions 1 --config retention.ms=60000",
			"topics create orders --partitions 1 --config retention.ms=60000", "", "orders"},
		{"kafka-topics --list --exclude-internal", "topics list --exclude-internal", "", "orders"},
		{"kafka-topics --describe --topic=orders", "topics describe orders", "", "retention.ms=60000"},
		{"kafka-console-producer --topic orders --property parse.key=true --property key.separator=:",
			"produce orders -k :", "k:v\n", "orders"},
		{"kafka-avro-console-producer --topic orders", "produce orders --value-schema latest", "7\n", "orders"},
		{"kafka-console-consumer --topic orders --from-beginning --group g --max-messages 1 --property print.key=true",
			`consume orders --from-beginning -g g -n 1 --isolation read_uncommitted -f '%k\t%s\n'`, "", "k\tv\n"},
		{"kafka-avro-console-consumer --topic orders --partition 0 --offset 1 --max-messages 1",
			"consume orders -n 1 -p 0 -o 1 --isolation read_uncommitted --decode", "", "7\n"},
		{"kafka-consumer-groups --describe --group g", "groups lag g", "", "orders"},
		{"kafka-consumer-groups --reset-offsets --group g --all-topics --shift-by -1 --execute",
			"groups reset-offsets g --shift-by -1 --execute", "", "true"},
		{"kafka-consumer-groups --delete-offsets --group g --topic orders", "groups delete-offsets g --topic orders --yes", "", "true"},
		{"kafka-consumer-groups --list --state", "groups list", "", "Empty"},
		{"kafka-consumer-groups --delete --group g", "groups delete g --yes", "", "true"},
		{"kafka-topics --alter --topic orders --partitions 2", "topics alter orders --partitions 2", "", ""},
		{"kafka-topics --delete --topic orders", "topics delete orders --yes", "", "true"},
	} {
		if strings.HasPrefix(c.line, "kafka-avro-console-producer") { // from here on, the topic takes no plain line
			registerSchema(t, url, "orders-value", "AVRO", `"int"`)
		}
		_, hint, _ := strings.Cut(fails(t, cli.ExitUsage, strings.Fields(c.line+b)...), "\n\n    ottla ")
		require.Equal(t, c.hint+strings.Replace(b, "--bootstrap-server", "-b", 1)+"\n", hint)
		code, out, errs := typed(t, c.stdin, strings.Fields(strings.ReplaceAll(hint, "'", ""))...)
		require.Zero(t, code, errs)
		require.Contains(t, out, c.out, hint)
	}
}
