package main

// registryCmd groups the commands of the schema registry.
type registryCmd struct {
	Serve RegistryServeCmd `cmd:"" help:"Run a schema registry in front of any Kafka cluster. Ctrl-C stops it."`
	Commands
}
