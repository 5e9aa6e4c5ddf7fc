package cli

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/serde"
	"github.com/ottla-kafka/ottla/fakebroker/registry/seam"
)

// registry returns a client with the settings of the properties. Its URL is that of the flag, of the properties, or fallback.
// Without any it returns nil.
func (c *Connection) RegistryClient(flag, fallback string) (*serde.Registry, error) {
	properties, err := c.properties()
	if err != nil {
		return nil, UsageError(err)
	}
	address := cmp.Or(flag, properties["schema.registry.url"], fallback)
	if address == "" {
		return nil, nil
	}
	r, err := seam.Connect(serde.Properties(properties), serde.URL(address))
	if wrong, ok := errors.AsType[*client.FieldError](err); ok && flag != "" && wrong.Key == "schema.registry.url" {
		return nil, UsageError(fmt.Errorf("--registry %s", wrong.Reason))
	} else if err != nil {
		return nil, c.wrong(err)
	}
	return r, nil
}
