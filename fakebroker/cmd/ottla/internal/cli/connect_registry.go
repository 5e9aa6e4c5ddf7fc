package cli

import (
	"errors"
	"os"
	"strings"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/serde"
	"github.com/ottla-kafka/ottla/fakebroker/internal/registry/seam"
)

// RegistryClient returns a client of the connection's schema registry. It does not connect.
func (c *Connection) RegistryClient(io Streams) (*serde.Registry, error) {
	to, err := c.registryRoute()
	if err != nil {
		return nil, UsageError(err)
	}

	// The address comes once more, last and alone, so that no other key can replace the one that was checked.
	opts := []serde.RegistryOption{serde.Properties(to.properties), serde.Properties(to.addressAlone())}
	if io.Transport != nil {
		opts = append(opts, serde.Transport(io.Transport))
	}
	r, err := seam.Connect(opts...)
	wrong, isField := errors.AsType[*client.FieldError](err)
	byFlag := c.registry != "" || to.from.origin == fromVariables
	switch {
	case isField && byFlag && wrong.Key == registrySide.keys[0]:
		return nil, Usagef("--registry %s", wrong.Reason)
	case err != nil:
		return nil, c.propertiesError(err)
	}

	c.registryFrom = to.from
	c.registryLogin = len(registrySide.loginKeys(to.properties)) > 0 || strings.Contains(to.address, "@")
	c.announce(io, to)
	return r, nil
}

// HasLogin reports whether the session or the last RegistryClient has rights that other users of this machine may lack.
func (c *Connection) HasLogin(s *Session) bool {
	cfg := s.Client.Config()
	return cfg.SASL != nil || cfg.TLS != nil || c.registryLogin
}

// NamedRegistryClient is like RegistryClient, but returns nil unless a source names a registry for the cluster.
func (c *Connection) NamedRegistryClient(io Streams) (*serde.Registry, error) {
	to, err := c.registryRoute()
	switch {
	case errors.Is(err, errNoRegistry):
		hasVariable := !c.lineOnly && strings.TrimSpace(os.Getenv(registryVariable)) != ""
		if hasVariable || to.from != nil { // the user expects a registry
			io.Notef("%v", err)
		}
		return nil, nil
	case to.from != nil && to.from.origin == fromDefaults:
		return nil, nil
	}
	return c.RegistryClient(io)
}
