package cli

import (
	"cmp"
	"errors"
	"fmt"
	"os"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/serde"
	"github.com/ottla-kafka/ottla/fakebroker/registry/seam"
)

// RegistryClient returns a client of the schema registry, with the login and TLS settings of the properties.
// Its URL is flag, schema.registry.url or fallback, in this order. It returns nil if all are empty.
//
// flag may come from SCHEMA_REGISTRY_URL. A profile that was named wins over that variable. The current profile is not
// used for another registry than its own.
func (c *Connection) RegistryClient(flag, fallback string) (*serde.Registry, error) {
	const urlKey = "schema.registry.url"
	profile, err := c.profile()
	if err != nil {
		return nil, UsageError(err)
	}
	switch chosen := cmp.Or(flag, c.Property[urlKey]); {
	case profile == nil || chosen == "":
	case profile.isDefault && chosen != profile.Properties[urlKey]:
		profile = nil
	case profile.Properties[urlKey] != "" && !c.registryTyped && flag == os.Getenv("SCHEMA_REGISTRY_URL"):
		flag = ""
	}
	properties, err := c.properties(profile)
	if err != nil {
		return nil, UsageError(err)
	}
	address := cmp.Or(flag, properties[urlKey], fallback)
	if address == "" {
		return nil, nil
	}
	r, err := seam.Connect(serde.Properties(properties), serde.URL(address))
	if wrong, ok := errors.AsType[*client.FieldError](err); ok && flag != "" && wrong.Key == urlKey {
		return nil, UsageError(fmt.Errorf("--registry %s", wrong.Reason))
	} else if err != nil {
		return nil, c.propertiesError(err, profile)
	}
	return r, nil
}
