package interop

import (
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/consumer"
)

const (
	shareCommand     = "org.apache.kafka.tools.consumer.group.ShareGroupCommand"
	shareConsole     = "org.apache.kafka.tools.consumer.ConsoleShareConsumer"
	shareVerifiable  = "org.apache.kafka.tools.VerifiableShareConsumer"
	sharePerformance = "org.apache.kafka.tools.ShareConsumerPerformance"
)

// ottlaNames are the commands of ottla that take the flags of these tools.
var ottlaNames = map[string]string{shareCommand: "kafka-share-groups", streamsCommand: "kafka-streams-groups", shareConsole: "kafka-console-share-consumer"}

// shareSteps is what the tools are asked about share groups, in this order: cg-busy has a member, and the others have none.
var shareSteps = []struct{ name, class, args string }{
	{"queues", shareCommand, "--list"},
	{"states of queues", shareCommand, "--list --state"},
	{"stable queues", shareCommand, "--list --state stable"},
	{"share groups", groupsCommand, "--list --share"},
	{"offsets of a queue", shareCommand, "--describe --group cg-busy"},
	{"offsets of all queues", shareCommand, "--describe --all-groups --offsets --verbose"},
	{"members of a queue", shareCommand, "--describe --group cg-busy --members"},
	{"members of a queue, more", shareCommand, "--describe --group cg-busy --members --verbose"},
	{"state of a queue", shareCommand, "--describe --group cg-busy --state --verbose"},
	{"members of an empty queue", shareCommand, "--describe --group cg-idle --members"},
	{"state of an empty queue", shareCommand, "--describe --group cg-idle --state"},
	{"a missing queue", shareCommand, "--describe --group cg-missing"},
	{"no queue", shareCommand, "--describe --group cg-words"},
	{"console accepts", shareConsole, "--topic cg-jobs --group cg-idle --max-messages 4 --formatter-property print.offset=true --formatter-property print.delivery=true " +
		"--formatter-property print.key=true --formatter-property print.headers=true --formatter-property print.partition=true --formatter-property print.epoch=true"},
	{"verifiable", shareVerifiable, "--topic cg-jobs --group-id cg-verify --max-messages 4 --acknowledgement-mode sync --verbose"},
	{"performance", sharePerformance, "--topic cg-jobs --group cg-speed --num-records 4 --timeout 200000"},
	{"reset a queue, not yet", shareCommand, "--reset-offsets --group cg-idle --all-topics --to-latest --dry-run"},
	{"export", shareCommand, "--reset-offsets --group cg-idle --topic cg-jobs --to-earliest --dry-run --export"},
	{"reset a queue", shareCommand, "--reset-offsets --group cg-idle --topic cg-jobs:0 --to-offset 1 --execute"},
	{"after the reset", shareCommand, "--describe --group cg-idle"},
	{"reset a new queue", shareCommand, "--reset-offsets --group cg-new --topic cg-jobs --to-datetime 2020-01-01T00:00:00.000 --execute"},
	{"console rejects", shareConsole, "--topic cg-jobs --group cg-new --max-messages 4 --reject"},
	{"reset a busy queue", shareCommand, "--reset-offsets --group cg-busy --all-topics --to-earliest --execute"},
	{"a busy queue forgets", shareCommand, "--delete-offsets --group cg-busy --topic cg-jobs"},
	{"a queue forgets", shareCommand, "--delete-offsets --group cg-idle --topic cg-jobs"},
	{"a queue forgets again", shareCommand, "--delete-offsets --group cg-idle --topic cg-jobs"},
	{"a queue forgets a missing topic", shareCommand, "--delete-offsets --group cg-idle --topic cg-missing"},
	{"a queue without offsets", shareCommand, "--describe --group cg-idle"},
	{"delete a busy queue", shareCommand, "--delete --group cg-busy"},
	{"delete a queue", shareCommand, "--delete --group cg-idle"},
	{"queues that are left", shareCommand, "--list"},
}

// measured matches times, speeds and a set in any order in what the consumers print.
var measured = regexp.MustCompile(`(?m)"timestamp":\d+|\[[\d,]*\]\}\],"success"|^\d{4}-\d\d-\d\d .*\.\d{4},|, \d+$`)

// sharesForTools makes what shareSteps are about.
func sharesForTools(t testing.TB, addr string) {
	cl := newClient(t, addr)
	newQueue(t, cl, "cg-jobs", "cg-busy", 1)
	sendBatch(t, cl, "cg-jobs", "a", "b", "c", "d")
	for _, group := range []string{"cg-idle", "cg-verify", "cg-speed"} {
		startAtZero(t, cl, "cg-jobs", group, 1)
	}
	deliver(t, joinQueue(t, cl, "cg-jobs", "cg-busy"), 2, func(d consumer.Delivery) {
		if d.Offset == 1 {
			d.Accept()
		}
	})
}

// sameAsTool runs the command of ottla that has a tool's name. It prints the same, but has its own words for failures, and exits with 1 then.
func sameAsTool(t *testing.T, theirs result, name string, args []string) {
	own := run(t, exec.Command(ottlaBin, append([]string{name}, args...)...), "")
	if theirs.code != 0 || strings.Contains(theirs.stdout+theirs.stderr, "Error: ") && !strings.Contains(theirs.stdout, "no active members") {
		require.Equal(t, 1, own.code, "ottla %s: %s%s", name, own.stdout, own.stderr)
		return
	}
	require.Equal(t, trimmedLines(theirs.stdout), trimmedLines(own.stdout), "ottla %s: %s", name, own.stderr)
	require.Zero(t, own.code, own.stderr)
}
