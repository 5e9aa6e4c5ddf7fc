package main

import (
	"errors"
	"fmt"

	"github.com/ottla-kafka/ottla/fakebroker/registry/seam"
)

// registryCmd are the commands about schemas; each has a file.
type registryCmd struct {
	Serve    registryServeCmd    `cmd:"" help:"Run a schema registry in front of any Kafka cluster. Ctrl-C stops it."`
	Subjects registrySubjectsCmd `cmd:"" help:"List subjects with their newest versions."`
	Schema   registrySchemaCmd   `cmd:"" help:"Print the schema of a subject."`
	Check    registryCheckCmd    `cmd:"" help:"Ask whether the registry would accept schemas, without registering them."`
}

// registryAddress is the flag of commands that ask a registry.
type registryAddress struct {
	Registry string `name:"registry" short:"r" env:"SCHEMA_REGISTRY_URL" default:"http://localhost:8081" placeholder:"URL" help:"The registry: Confluent's, or that of 'ottla registry serve'. A login goes into the URL: http://USER:PASSWORD@HOST."`
}

// ask does work with a client of the registry.
func (a *registryAddress) ask(work func(*seam.Client) error) error {
	r, err := seam.New(a.Registry)
	if err != nil {
		return &exitError{exitUsage, fmt.Errorf("--registry %w", err)}
	}
	defer r.Disconnect()
	if err = work(r); errors.Is(err, seam.ErrUnreachable) {
		return &exitError{exitConnect, fmt.Errorf("%w\nottla: is it running? 'ottla registry serve' starts one. Use -r URL or SCHEMA_REGISTRY_URL for another one", err)}
	}
	return err
}
