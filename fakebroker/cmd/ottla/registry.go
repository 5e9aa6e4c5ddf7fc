package main

import (
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/schemas"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/serve"
)

// registryCmd groups the commands of the schema registry.
type registryCmd struct {
	Serve serve.RegistryCmd `cmd:"" help:"Run a schema registry in front of any Kafka cluster. Ctrl-C stops it."`
	schemas.Commands
}
