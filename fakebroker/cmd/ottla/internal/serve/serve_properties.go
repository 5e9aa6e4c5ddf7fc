package serve

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"net"
	"os"
	"strconv"
	"strings"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/compose"
	_ "github.com/ottla-kafka/ottla/fakebroker/gssapi" // for listeners with Kerberos
	"github.com/ottla-kafka/ottla/fakebroker/internal/config"
	"github.com/ottla-kafka/ottla/fakebroker/internal/security"
	_ "github.com/ottla-kafka/ottla/fakebroker/oidc" // for a JWKS that is fetched by HTTPS
)

const defaultPort = 9092

// initialDelayKey delays the first rebalance of a classic group. Package fakebroker sets it to 0.
const initialDelayKey = "group.initial.rebalance.delay.ms"

// read returns the properties of the file, of the variables of 'ottla dev', and of --config. The later ones win.
// The values are trimmed, and the warnings name the keys that are left out.
func (c *Cmd) read() (all map[string]string, warnings []string, err error) {
	all = make(map[string]string)
	if c.Properties != "" {
		f, err := os.Open(c.Properties)
		if err != nil {
			return nil, nil, err
		}
		defer f.Close()
		all, err = client.ReadProperties(f)
		if err != nil {
			return nil, nil, fmt.Errorf("%s: %w", c.Properties, err)
		}
		if _, set := all[initialDelayKey]; !set { // the file describes a node of Apache Kafka, so its default applies
			all[initialDelayKey] = "3000"
		}
	}
	if c.dev != nil {
		maps.Copy(all, c.dev.Setup.Properties)
	}
	if c.Data != nil {
		delete(all, "log.dir")
		delete(all, "log.dirs")
	}
	maps.Copy(all, c.Config)
	if err := config.CheckUntrimmedLogDirs(all); err != nil {
		return nil, nil, err
	}
	all, warnings = config.Normalize(all)
	return all, warnings, nil
}

// loadProperties sets c.properties, with the logins of a JAAS file. It prints the warnings.
func (c *Cmd) loadProperties(io cli.Streams) (err error) {
	var warnings []string
	c.properties, warnings, err = c.read()
	if err != nil {
		return err
	}
	file, named := c.properties[security.JAASFileKey]
	delete(c.properties, security.JAASFileKey)
	if _, usesSASL := security.ListenersUse(c.properties); !named && usesSASL {
		file = compose.JAASFile(os.Getenv("KAFKA_OPTS"))
		if c.dev != nil {
			file = c.dev.Setup.JAASFile
		}
	}
	if file != "" {
		err = security.AddJAASFile(c.properties, file)
	}
	// The variable may be meant for ZooKeeper or for Kafka's tools. If a listener then has no users, the start fails.
	if !named && (errors.Is(err, fs.ErrNotExist) || errors.Is(err, security.ErrNoServerSection)) {
		hint := ""
		if c.dev != nil && errors.Is(err, fs.ErrNotExist) {
			hint = "; name the directory that the compose file mounts with --secrets DIR"
		}
		warnings, err = append(warnings, fmt.Sprintf("the JAAS file of KAFKA_OPTS is not used: %v%s", err, hint)), nil
	}
	if os.Getenv(ChildEnv) == "" { // otherwise the parent has printed them
		for _, w := range warnings {
			io.Notef("%s", w)
		}
	}
	return err
}

// listen returns the option for --port. It is nil if the properties or the node's flags define the listeners.
func (c *Cmd) listen() (fakebroker.Option, error) {
	_, given := c.properties["listeners"]
	switch {
	case given && c.Port != defaultPort:
		return nil, errors.New("--port and the property listeners are both given: use one of them")
	case given && (c.TLS != ""):
		return nil, errors.New("--tls and the property listeners are both given: set ssl.keystore.location instead of --tls")
	case given:
		return nil, nil
	case c.Port < 0 || c.Port > 65535:
		return nil, fmt.Errorf("--port %d: expected a TCP port up to 65535, or 0 for a free one", c.Port)
	case c.byFlags(): // applyNodeFlags makes the listeners
		return nil, nil
	case c.Port > 0 && c.Port+c.Brokers-1 > 65535:
		return nil, fmt.Errorf("--port %d with --brokers %d: the last broker would listen on port %d, and there are 65535",
			c.Port, c.Brokers, c.Port+c.Brokers-1)
	}
	address := net.JoinHostPort(c.dev.host(), strconv.Itoa(c.Port))
	if c.advertisesPlainListener() { // the broker takes advertised.listeners only together with listeners
		c.properties["listeners"] = "PLAINTEXT://" + address
		return nil, nil
	}
	return fakebroker.Listen(address), nil
}

// advertisesPlainListener reports whether advertised.listeners is only for the listener of --port, without security.
func (c *Cmd) advertisesPlainListener() bool {
	advertised := config.SplitList(c.properties["advertised.listeners"])
	secured := c.TLS+strings.Join(c.Sasl, "") != ""
	if len(advertised) != 1 || secured || c.Procs {
		return false
	}
	return strings.HasPrefix(advertised[0], "PLAINTEXT://")
}
