package schemas

import (
	"errors"
	"fmt"

	"github.com/alecthomas/kong"

	"github.com/ottla-kafka/ottla/client/serde"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
	"github.com/ottla-kafka/ottla/fakebroker/internal/registry/seam"
)

// registryAddress are the flags of commands that send requests to a registry.
type registryAddress struct {
	Registry      string            `name:"registry" short:"r" env:"SCHEMA_REGISTRY_URL" placeholder:"URL" help:"The registry: Confluent's, or that of 'ottla registry serve' (default: schema.registry.url of the properties, or http://localhost:8081). Credentials may be in the URL: http://USER:PASSWORD@HOST."`
	CommandConfig string            `name:"command-config" placeholder:"FILE" help:"A properties file of a Java client, with keys such as schema.registry.url and basic.auth.user.info."`
	Property      map[string]string `name:"property" short:"X" placeholder:"KEY=VALUE" mapsep:"none" help:"Set one property. It wins over the file (may be repeated)."`
	Profile       string            `placeholder:"NAME" help:"Use the settings saved with 'ottla profiles set'. Default: OTTLA_PROFILE, or the current profile."`
	cli.ReuseFlag

	connection cli.Connection
}

// AfterApply is called by kong after parsing.
func (a *registryAddress) AfterApply(line *kong.Context) error {
	return a.connection.AfterApply(line)
}

// Error codes of the registry.
const (
	subjectNotFound    = 40401
	subjectSoftDeleted = 40404
	versionSoftDeleted = 40406
)

func hasCode(err error, code int) bool {
	e, ok := errors.AsType[*serde.Error](err)
	return ok && e.Code == code
}

// withRegistry calls work with a client of the registry. It adds a hint if the registry cannot be reached.
func (a *registryAddress) withRegistry(io cli.Streams, work func(*serde.Registry) error) error {
	r, err := a.connection.RegistryClient(io)
	if err != nil {
		return err
	}
	defer r.Close()
	defer cli.ReportRegistryWait(io)()
	err = work(r)
	if e, ok := errors.AsType[*serde.Error](err); (ok && e.Status == 0) || errors.Is(err, seam.ErrUnreachable) {
		return cli.WithExitCode(cli.ExitConnect, fmt.Errorf("%w\nottla: is it running? 'ottla registry serve' starts one. "+
			"Use -r URL or SCHEMA_REGISTRY_URL for another one", err))
	}
	return err
}

// Commands are the commands that send requests to a registry.
type Commands struct {
	Subjects subjectsCmd `cmd:"" aliases:"list" help:"List subjects with their latest versions."`
	Versions versionsCmd `cmd:"" help:"List the versions of a subject."`
	Schema   schemaCmd   `cmd:"" help:"Print the schema of a subject."`
	Check    checkCmd    `cmd:"" help:"Check whether schemas are valid and compatible, without registering them."`
	Register registerCmd `cmd:"" help:"Register schemas from files."`
	Delete   deleteCmd   `cmd:"" help:"Delete a subject or one of its versions."`

	Compatibility compatibilityCmd `cmd:"" help:"Show or set the compatibility level of a subject."`
}
