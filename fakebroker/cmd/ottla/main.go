package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/signal"
	"reflect"
	"slices"
	"strings"
	"syscall"

	"github.com/alecthomas/kong"

	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/complete"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/doctor"
	_ "github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/early" // tunes the heap
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/groups"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/habits"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/kafkacli"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/manage"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/profiles"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/records"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/seedtest"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/serve"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/streams"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/topics"
	"github.com/ottla-kafka/ottla/fakebroker/internal/replay/seeds"
)

// commandLine declares all commands. Kong derives the parser and the help from it.
type commandLine struct {
	Dev                serve.DevCmd              `cmd:"" set:"brokers=3" help:"Run three brokers, a schema registry and a web console on this machine. Ctrl-C stops them."`
	Serve              serve.Cmd                 `cmd:"" help:"Run a Kafka broker on this machine. Ctrl-C stops it."`
	Topics             topics.Cmd                `cmd:"" help:"List, create, change and delete topics, and delete records."`
	Produce            records.ProduceCmd        `cmd:"" help:"Write lines or JSON records to a topic."`
	Consume            records.ConsumeCmd        `cmd:"" help:"Print the records of topics."`
	Copy               records.CopyCmd           `cmd:"" help:"Copy the committed records of a topic, also to another cluster."`
	Groups             groups.Cmd                `cmd:"" help:"Show consumer groups and their lag, reset offsets, delete groups."`
	Redrive            records.RedriveCmd        `cmd:"" help:"Send the records of a dead letter queue (DLQ) back to their topics."`
	Streams            streams.Cmd               `cmd:"" help:"Reset a stream processing application of package txn/stream."`
	Txns               manage.TxnsCmd            `cmd:"" help:"Show transactions, find hanging ones, abort them."`
	Producers          manage.ProducersCmd       `cmd:"" help:"Show the active producers of partitions."`
	LogDirs            manage.LogDirsCmd         `cmd:"" name:"log-dirs" help:"Show the log dirs (disks) of brokers, and move replicas between them."`
	Brokers            manage.BrokersCmd         `cmd:"" help:"Show brokers and their configs, change configs, unregister a broker."`
	Quorum             manage.QuorumCmd          `cmd:"" help:"Show the KRaft quorum, add and remove controllers."`
	Features           manage.FeaturesCmd        `cmd:"" help:"Show and set the levels of features, such as metadata.version."`
	ACLs               manage.ACLsCmd            `cmd:"" name:"acls" help:"List, create, delete and check ACLs (authorization)."`
	Users              manage.UsersCmd           `cmd:"" help:"List SCRAM users, set their passwords, delete them (authentication)."`
	Tokens             manage.TokensCmd          `cmd:"" help:"List, create, renew and expire delegation tokens."`
	Quotas             manage.QuotasCmd          `cmd:"" help:"List, set and delete the quotas of users, clients and addresses."`
	Registry           registryCmd               `cmd:"" help:"Run a schema registry. List, check, register and delete schemas."`
	Console            serve.ConsoleCmd          `cmd:"" help:"Show any Kafka cluster in a browser: records, lag, schemas, brokers."`
	ClientMetrics      manage.ClientMetricsCmd   `cmd:"" name:"client-metrics" help:"Choose which metrics clients push to the cluster (KIP-714)."`
	Profiles           profiles.Cmd              `cmd:"" help:"Save the settings of several clusters, and switch between them."`
	Doctor             doctor.Cmd                `cmd:"" help:"Find out why a connection fails: DNS, port, TLS, authentication, ACLs."`
	Health             serve.HealthCmd           `cmd:"" hidden:"" help:"The health check of the container image: is 'ottla dev --container' ready?"`
	Test               seedtest.Cmd              `cmd:"" help:"Run Go tests with many random seeds, to find and repeat rare failures."`
	DumpLog            dumpLogCmd                `cmd:"" name:"dump-log" help:"Print the data files of a broker: .log .index .timeindex .txnindex .snapshot .checkpoint."`
	KafkaACLs          kafkacli.ACLsCmd          `cmd:"" name:"kafka-acls" hidden:"" help:"Apache Kafka's kafka-acls, with the same flags and output. 'ottla acls' is shorter."`
	KafkaConfigs       kafkacli.ConfigsCmd       `cmd:"" name:"kafka-configs" hidden:"" help:"Apache Kafka's kafka-configs for users, clients and addresses, with the same flags and output. 'ottla quotas' and 'ottla users' are shorter."`
	KafkaTokens        kafkacli.TokensCmd        `cmd:"" name:"kafka-delegation-tokens" hidden:"" help:"Apache Kafka's kafka-delegation-tokens, with the same flags and output. 'ottla tokens' is shorter."`
	KafkaClientMetrics kafkacli.ClientMetricsCmd `cmd:"" name:"kafka-client-metrics" hidden:"" help:"Apache Kafka's kafka-client-metrics, with the same flags and output. 'ottla client-metrics' is shorter."`
	KafkaShareGroups   kafkacli.ShareGroupsCmd   `cmd:"" name:"kafka-share-groups" hidden:"" help:"Apache Kafka's kafka-share-groups, with the same flags and output. 'ottla groups' is shorter."`
	KafkaStreamsGroups kafkacli.StreamsGroupsCmd `cmd:"" name:"kafka-streams-groups" hidden:"" help:"Apache Kafka's kafka-streams-groups, with the same flags and output. 'ottla groups' is shorter."`
	KafkaShareConsumer kafkacli.ShareConsumerCmd `cmd:"" name:"kafka-console-share-consumer" hidden:"" help:"Apache Kafka's kafka-console-share-consumer, with the same flags and output. 'ottla consume --share-group' is shorter."`
	Completion         complete.Cmd              `cmd:"" help:"Print a script that completes commands, topics and groups in bash, zsh or fish."`
	Version            versionCmd                `cmd:"" help:"Print the version of ottla and of the Kafka protocol."`
}

// examples are shown by 'ottla --help'.
const examples = `Start a cluster, write a record and read it:

    ottla dev --topic orders:3
    echo book | ottla produce orders
    ottla consume orders -e

An empty argument is usually a shell variable that is not set, so it is refused. Where it can do no harm, as in most
filters of commands that only read, it means "not set".`

func main() {
	if len(os.Args) > 1 && os.Args[1] == seeds.KeepCommand { // called by the go command, for `ottla test`
		if err := seeds.Keep(os.Args[2:]); err != nil {
			fmt.Fprintf(os.Stderr, "ottla: %v\n", err)
			os.Exit(cli.ExitFailed)
		}
		return
	}
	ctx, stop := signal.NotifyContext(context.Background(), endingSignals(os.Args[1:])...)
	code := run(ctx, os.Args[1:], cli.Streams{In: os.Stdin, Out: os.Stdout, Err: os.Stderr})
	stop()
	os.Exit(code)
}

// endingSignals returns the signals that end a command in an orderly way. Some commands have to leave a group, or to
// say where to go on. They also outlive their terminal, and the reader of their output.
func endingSignals(args []string) []os.Signal {
	signals := []os.Signal{os.Interrupt, syscall.SIGTERM}
	readers := []string{"consume", "copy", "redrive", "kafka-console-share-consumer"}
	if !slices.Contains(readers, habits.Rewrite(args)[0]) {
		return signals
	}
	signal.Ignore(syscall.SIGPIPE)      // the write fails instead
	if signal.Ignored(syscall.SIGHUP) { // by nohup
		return signals
	}
	return append(signals, syscall.SIGHUP)
}

// run executes one command line and returns the exit code. Tests call it in place of main.
func run(ctx context.Context, args []string, io cli.Streams) int {
	if len(args) == 3 && args[0] == complete.Command {
		complete.Print(ctx, io, newParser, args[1], args[2])
		return cli.ExitOK
	}
	args, io = habits.Rewrite(args), io.Escaped()
	if hint := habits.CommandHint(args); hint != "" {
		io.Notef("%s", hint)
		return cli.ExitUsage
	}
	helpCode := -1
	parsed, err := newParser(args,
		kong.Writers(io.Out, io.Err),
		kong.Exit(func(code int) { helpCode = code }),
		kong.BindTo(ctx, (*context.Context)(nil)),
	).Parse(args)
	if helpCode >= 0 { // --help was printed
		return helpCode
	}
	if failed, ok := errors.AsType[*kong.ParseError](err); ok {
		parsed = failed.Context
	}
	if empty := cli.RefuseEmpty(parsed); empty != nil {
		io.Notef("%v", empty)
		return cli.ExitUsage
	}
	if err != nil {
		fmt.Fprint(io.Err, usage(parsed, err, args))
		return cli.ExitUsage
	}
	if err := parsed.Run(io.For(parsed)); err != nil {
		if errors.Is(err, cmp.Or(context.Cause(ctx), cli.ErrInterrupted)) {
			return cli.ExitInterrupted // the user needs no message about their own Ctrl-C
		}
		if closed, ok := errors.AsType[*fs.PathError](err); ok && closed.Err == syscall.EPIPE {
			return cli.ExitClosedPipe // as after '| head'
		}
		io.Notef("%s", cli.ErrorText(err, args))
		return cli.ExitCode(err)
	}
	return cli.ExitOK
}

// newParser returns the parser for a command line, or for all commands if it names none. It panics on a wrong tag.
func newParser(args []string, opts ...kong.Option) *kong.Kong {
	grammar := reflect.New(onlyCommand(reflect.TypeFor[commandLine](), args))
	parser := kong.Must(grammar.Interface(), slices.Concat(opts, cli.NumberParsers(), []kong.Option{
		kong.Name("ottla"),
		kong.Description("A complete Kafka broker in one binary, and tools for any Kafka cluster."),
		kong.ConfigureHelp(kong.HelpOptions{Compact: true, NoExpandSubcommands: true}),
	})...)
	parser.Model.HelpFlag.Help = "Show this help."
	parser.Model.Detail = examples
	return parser
}

// onlyCommand returns a grammar with only the command and the subcommand that args begin with. Building the others
// takes as long as starting a cluster. So a command that has subcommands can have no flags and no hooks of its own.
func onlyCommand(grammar reflect.Type, args []string) reflect.Type {
	for _, f := range reflect.VisibleFields(grammar) {
		_, isCommand := f.Tag.Lookup("cmd")
		if isCommand && len(args) > 0 && args[0] == cmp.Or(f.Tag.Get("name"), strings.ToLower(f.Name)) {
			f.Type = onlyCommand(f.Type, args[1:])
			return reflect.StructOf([]reflect.StructField{f})
		}
	}
	return grammar
}
