package serve

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"os"
	"slices"
	"strings"
	"syscall"

	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/compose"
	"github.com/ottla-kafka/ottla/fakebroker/internal/errno"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/datatypes"
)

// DevCmd is 'ottla serve' with a schema registry and a console. It also reads the variables of compose files.
type DevCmd struct {
	Listen       string `placeholder:"HOST" help:"Listen on this address instead of 127.0.0.1. With 0.0.0.0, containers and other machines can connect; the console then needs a token, and the registry has no login."`
	NoRegistry   bool   `help:"Run no schema registry."`
	RegistryPort uint16 `default:"8081" help:"TCP port of the registry. 0 takes a free one, and so does --port 0."`
	NoConsole    bool   `help:"Run no console."`
	ConsolePort  uint16 `default:"8080" help:"TCP port of the console. 0 takes a free one, and so does --port 0."`
	Token        string `env:"OTTLA_CONSOLE_TOKEN" help:"Secret that opens the console. Default: a random one; none on loopback if Kafka needs no login"`
	Secrets      string `placeholder:"DIR" help:"The directory with the key stores, password files and JAAS file that your compose file mounts into the container."`
	Container    bool   `env:"OTTLA_CONTAINER" help:"Use the defaults for a container, as the image does: listen on all addresses, run one broker that advertises localhost, keep the data in /var/lib/kafka/data, and respond to 'ottla health'."`
	HealthSocket
	Cmd
	redpandaFlags
	cli.TypeFlags

	types             *datatypes.Set // for the console
	dataDirs          string         // the data directories that the user has named
	Setup             *compose.Setup `kong:"-"`
	registry, console site
	health            net.Listener // nil without --container
}

// Help is the long text of --help.
func (*DevCmd) Help() string {
	return `The environment variables of your compose file work here, too. A flag wins over a variable, and a variable wins over the file.

    KAFKA_NUM_PARTITIONS=3       any setting of a broker; _ is ".", __ is "_", ___ is "-"
    KAFKA_CFG_NUM_PARTITIONS=3   the same, as Bitnami writes it
    KAFKA_CREATE_TOPICS=a:3:1    topics with partitions and replicas
    KAFKA_OPTS                   a JAAS file, with -Djava.security.auth.login.config=FILE
    KAFKA_SSL_KEYSTORE_FILENAME  a file in --secrets DIR; likewise the trust store and *_CREDENTIALS
    KAFKA_CLIENT_USERS           Bitnami's users, with KAFKA_CLIENT_PASSWORDS
    CLUSTER_ID, SCHEMA_REGISTRY_LISTENERS, SCHEMA_REGISTRY_SCHEMA_COMPATIBILITY_LEVEL

Redpanda's flags --kafka-addr, --advertise-kafka-addr and --schema-registry-addr work as well. ` +
		`If the settings have a node id or listeners, only one broker starts. ` +
		`Hosts that exist only between containers are replaced, with a warning.

Registry and console need no Kafka login, and ACLs do not limit them. Both serve /metrics for Prometheus, without a token.`
}

// Run binds all ports, and then serves until ctx ends.
func (c *DevCmd) Run(ctx context.Context, io cli.Streams) error {
	types, wrongTypes := c.LoadTypes(nil, io)
	if wrongTypes != nil {
		return wrongTypes
	}
	c.types = types

	err := c.Settle(os.Environ(), compose.Locator(ctx))
	for _, warning := range c.Setup.Warnings {
		io.Notef("%s", warning)
	}
	if err != nil {
		return cli.UsageError(err)
	}
	warnOfProfile(io)
	defer c.registry.close()
	if err := c.registry.listen(); err != nil {
		return cannotListen(err, "the registry", "--registry-port 0 or --no-registry")
	}
	defer c.console.close()
	if err := c.console.listen(); err != nil {
		return cannotListen(err, "the console", "--console-port 0 or --no-console")
	}
	if c.Container {
		if err := c.listenForHealth(ctx); err != nil {
			return err
		}
		defer c.health.Close()
	}
	err = c.Cmd.Run(ctx, io)
	switch {
	case err == nil:
		return nil
	case !errno.Is(err, syscall.EADDRINUSE):
		return c.withSources(err)
	case strings.HasPrefix(err.Error(), "--metrics"):
		return cannotListen(err, "the metrics", "another --metrics")
	case strings.HasPrefix(err.Error(), "--control"):
		return cannotListen(err, "the control API", "--control 0")
	}
	return cmp.Or(c.overlap(), cannotListen(err, "Kafka", "another --port, or --port 0"))
}

// overlap returns an error if this command has given the port of a broker to another of its parts.
func (c *DevCmd) overlap() error {
	others := slices.Concat(c.registry.addrs, c.console.addrs, []string{c.Metrics, c.control.reachableURL()})
	for _, addr := range others {
		_, port := cli.SplitPort(strings.TrimPrefix(addr, "http://"))
		if last := c.Port + c.Brokers - 1; c.Port > 0 && c.Port <= port && port <= last {
			return cli.Usagef("port %d is used twice: the brokers listen on the ports %d to %d, so give the "+
				"registry, the console, --metrics and --control others", port, c.Port, last)
		}
	}
	return nil
}

// warnOfProfile warns if commands without flags would go to a profile's cluster, and not to the one that starts.
func warnOfProfile(io cli.Streams) {
	name, remedy := os.Getenv("OTTLA_PROFILE"), "unset OTTLA_PROFILE"
	if name == "" {
		name, _ = cli.CurrentProfile() // the commands report an unreadable name
		remedy = "run 'ottla profiles use --none', or export KAFKA_BOOTSTRAP_SERVERS"
	}
	if name != "" {
		io.Notef("other ottla commands use profile %s, and not this cluster: %s", name, remedy)
	}
}

// cannotListen returns the error for a port that Kafka, the registry or the console cannot bind.
func cannotListen(err error, part, flags string) error {
	if op, ok := errors.AsType[*net.OpError](err); ok && errno.Is(err, syscall.EADDRINUSE) {
		_, port, _ := net.SplitHostPort(op.Addr.String())
		return fmt.Errorf("port %s for %s is taken: stop the program that has it, or use %s", port, part, flags)
	}
	return fmt.Errorf("%s: %v; check --listen, or use %s", part, err, flags)
}

// withSources adds to an error of the broker which variables have set the properties that it names.
func (c *DevCmd) withSources(err error) error {
	words := strings.FieldsFunc(err.Error(), func(r rune) bool { return strings.ContainsRune(" \n:=,'\"", r) })
	for _, key := range slices.Sorted(maps.Keys(c.Setup.From)) {
		if slices.Contains(words, key) {
			err = fmt.Errorf("%w\nottla: %s comes from %s", err, key, c.Setup.From[key])
		}
	}
	return err
}

// host returns the address to listen on, unless variables name another. c is nil for 'ottla serve'.
func (c *DevCmd) host() string {
	switch {
	case c != nil && c.Listen != "":
		return c.Listen
	case c != nil && c.Container:
		return "0.0.0.0"
	}
	return "127.0.0.1"
}
