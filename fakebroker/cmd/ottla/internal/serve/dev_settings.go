package serve

import (
	"cmp"
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/compose"
	"github.com/ottla-kafka/ottla/fakebroker/internal/security"
)

// redpandaFlags are the flags of 'redpanda start', so that the command line of a compose file works here.
type redpandaFlags struct {
	KafkaAddr          string `hidden:""`
	AdvertiseKafkaAddr string `hidden:""`
	SchemaRegistryAddr string `hidden:""`

	Smp, Memory, ReserveMemory, Mode, DefaultLogLevel                  string `hidden:""`
	PandaproxyAddr, AdvertisePandaproxyAddr, RPCAddr, AdvertiseRPCAddr string `hidden:""`
	Overprovisioned, Check                                             bool   `hidden:""`
}

// ignoredFlags are the redpandaFlags that have no effect.
var ignoredFlags = strings.Fields("smp memory reserve-memory mode default-log-level " +
	"pandaproxy-addr advertise-pandaproxy-addr rpc-addr advertise-rpc-addr overprovisioned check")

// Settle merges flags, variables and the file into the flags of 'ottla serve'. Its errors are usage errors.
func (c *DevCmd) Settle(environ []string, locate func(string) compose.Where) (err error) {
	c.dev = c
	c.Setup, err = compose.Read(environ)
	if err != nil {
		return err
	}
	s := c.Setup
	s.Redpanda(c.KafkaAddr, c.AdvertiseKafkaAddr)
	var idle []string
	for _, flag := range ignoredFlags {
		if c.has(flag) {
			idle = append(idle, "--"+flag)
		}
	}
	if idle != nil {
		s.Warnings = append(s.Warnings, "without effect, because they are Redpanda's own: "+strings.Join(idle, ", "))
	}
	if _, err := os.Stat(MountedProperties); c.Container && err == nil {
		c.Properties = cmp.Or(c.Properties, MountedProperties)
	}
	properties, warnings, err := c.read()
	if err != nil {
		return err
	}
	s.Properties, s.Warnings = properties, append(s.Warnings, warnings...)
	for key := range c.Config {
		delete(s.From, key)
	}
	if info, err := os.Stat(c.Secrets); c.Secrets != "" && (err != nil || !info.IsDir()) {
		return fmt.Errorf("--secrets %s: expected the directory that the compose file mounts", c.Secrets)
	}
	if err := s.Secure(c.Secrets); err != nil {
		return err
	}
	c.Properties = ""
	c.Config = s.Properties
	c.ClusterID = cmp.Or(c.ClusterID, s.ClusterID)
	c.dataDirs = cmp.Or(c.Config["log.dirs"], c.Config["log.dir"])
	if c.Container && c.Data == nil && c.dataDirs == "" {
		c.Data = c.containerData()
	}
	if c.Data != nil {
		c.dataDirs = *c.Data
	}
	if locate(c.Listen) < compose.Here {
		return fmt.Errorf("--listen %s: expected an address of this machine without a port, such as 0.0.0.0", c.Listen)
	}
	if c.Container && c.Procs {
		return errors.New("the brokers of --procs cannot be reached from outside a container: use only --brokers")
	}
	m := compose.Machine{Host: c.Listen, Locate: locate, Container: c.Container}
	if c.has("port") {
		m.Port = strconv.Itoa(c.Port)
	}
	return errors.Join(c.settleBrokers(m), c.settleSites(m))
}

// settleBrokers decides how many brokers run, and where they listen.
func (c *DevCmd) settleBrokers(m compose.Machine) error {
	s := c.Setup
	if c.byFlags() { // one node of a cluster, as with 'ottla serve'
		return nil
	}
	if roles := c.Config["process.roles"]; roles != "" && !strings.Contains(roles, ",") {
		return otherNodes(s.Source("process.roles"))
	}
	for _, key := range []string{"controller.quorum.voters", "controller.quorum.bootstrap.servers"} {
		id, _, voter := strings.Cut(c.Config[key], "@")
		own := c.Config["node.id"]
		otherVoter := voter && own != "" && id != own
		if strings.Contains(c.Config[key], ",") || otherVoter {
			return otherNodes(s.Source(key))
		}
		delete(c.Config, key)
	}
	if err := s.Place(m); err != nil {
		return err
	}
	if c.Config["listeners"] != "" {
		c.Port = defaultPort // --port is in the listeners now
	} else {
		if err := c.checkDefaultListener(); err != nil {
			return err
		}
		delete(c.Config, "controller.listener.names")
		delete(c.Config, "listener.security.protocol.map")
		if c.Container {
			c.settleContainer()
		}
	}
	if !c.has("brokers") && (c.NodeID != nil || c.Config["node.id"]+c.Config["listeners"] != "") {
		c.Brokers = 1
	}
	if c.Brokers > 1 {
		delete(c.Config, "node.id")
	}
	return nil
}

// checkDefaultListener refuses settings that ask for TLS or SASL without naming a listener. The default listener has
// only what --tls and --sasl give it, so the broker would let everybody in.
func (c *DevCmd) checkDefaultListener() error {
	const protocolMap, interBroker = "listener.security.protocol.map", "security.inter.broker.protocol"
	for _, wanted := range []struct{ key, listener string }{
		{protocolMap, "PLAINTEXT"}, // the name of Kafka's default listener
		{interBroker, c.Config[interBroker]},
	} {
		needsTLS, needsSASL := security.ListenersUse(
			map[string]string{"listeners": wanted.listener + "://", protocolMap: c.Config[protocolMap]})
		lacksTLS := needsTLS && c.TLS == ""
		lacksSASL := needsSASL && strings.Join(c.Sasl, "") == ""
		if lacksTLS || lacksSASL {
			return fmt.Errorf("%s asks for TLS or SASL, but no listener is set: add KAFKA_LISTENERS=%s://%s:%d",
				c.Setup.Source(wanted.key), wanted.listener, c.host(), defaultPort)
		}
	}
	return nil
}

func otherNodes(setting string) error {
	return fmt.Errorf("%s needs other nodes, and 'ottla dev' runs a whole cluster: remove it, or run each node with 'ottla serve --voters'", setting)
}

// settleSites decides where registry and console listen.
func (c *DevCmd) settleSites(m compose.Machine) (err error) {
	port := func(flag string, value uint16, otherwise string) string {
		switch {
		case m.Port == "0" && !c.has(flag):
			return "0"
		case otherwise != "" && !c.has(flag):
			return otherwise
		}
		return strconv.Itoa(int(value))
	}
	if !c.NoConsole {
		c.console.addrs = []string{net.JoinHostPort(c.host(), port("console-port", c.ConsolePort, ""))}
		if c.Token == "" && (c.clientsLogIn() || m.Locate(c.host()) != compose.Loopback) {
			c.Token = rand.Text()
		}
	}
	if c.NoRegistry {
		return nil
	}
	addrs := c.Setup.Registry.Addrs
	if c.SchemaRegistryAddr != "" {
		addrs, err = compose.RegistryAddrs(c.SchemaRegistryAddr)
		if err != nil {
			return fmt.Errorf("--schema-registry-addr: %w", err)
		}
	}
	if len(addrs) == 0 {
		addrs = []string{net.JoinHostPort(c.host(), "")}
	}
	for _, addr := range addrs {
		host, requested, _ := net.SplitHostPort(addr)
		c.registry.addrs = append(c.registry.addrs, net.JoinHostPort(c.Setup.Host(m, "registry", host), port("registry-port", c.RegistryPort, requested)))
	}
	c.registry.addrs = slices.Compact(c.registry.addrs)
	return nil
}

// clientsLogIn reports whether Kafka's clients need a password or a certificate. The console needs neither, so without a
// token it would show the records to every user of this machine.
func (c *DevCmd) clientsLogIn() bool {
	usesTLS, usesSASL := security.ListenersUse(c.Config)
	if usesSASL || strings.Join(c.Sasl, "") != "" {
		return true
	}
	return (usesTLS || c.TLS != "") && c.Setup.ChecksClients()
}

// RegistryAddrs returns the addresses on which the registry listens.
func (c *DevCmd) RegistryAddrs() []string { return c.registry.addrs }
