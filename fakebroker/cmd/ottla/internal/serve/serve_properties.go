package serve

import (
	"errors"
	"fmt"
	"maps"
	"net"
	"os"
	"strconv"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker"
	_ "github.com/ottla-kafka/ottla/fakebroker/gssapi" // Kerberos, for listeners that want it
	_ "github.com/ottla-kafka/ottla/fakebroker/oidc"   // identity providers by https, likewise
)

const defaultPort = 9092

// read returns the properties of the file, of the variables of 'ottla dev', and of --config. The later ones win.
func (c *Cmd) read() (map[string]string, error) {
	all := make(map[string]string)
	if c.Properties != "" {
		f, err := os.Open(c.Properties)
		if err != nil {
			return nil, err
		}
		defer f.Close()
		if all, err = client.ReadProperties(f); err != nil {
			return nil, fmt.Errorf("%s: %w", c.Properties, err)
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
	return all, nil
}

// listen is where the broker listens: --port, unless the properties have listeners.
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
	case c.byFlags(): // place makes the listeners
		return nil, nil
	case c.Port > 0 && c.Port+c.Brokers-1 > 65535:
		return nil, fmt.Errorf("--port %d with --brokers %d: the last broker would listen on port %d, and there are 65535", c.Port, c.Brokers, c.Port+c.Brokers-1)
	}
	return fakebroker.Listen(net.JoinHostPort(c.dev.host(), strconv.Itoa(c.Port))), nil
}
