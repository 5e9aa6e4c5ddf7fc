package records

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/ottla-kafka/ottla/client/serde"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
	"github.com/ottla-kafka/ottla/fakebroker/internal/schemajson"
	"github.com/ottla-kafka/ottla/fakebroker/registry"
	"github.com/ottla-kafka/ottla/fakebroker/registry/seam"
)

// schemaFlags choose the schemas with which produce encodes keys and values.
type schemaFlags struct {
	ValueSchema   string `aliases:"schema" xor:"value-schema" placeholder:"SCHEMA" help:"Encode values, given as JSON, with an Avro, Protobuf or JSON schema: latest or a version of the subject TOPIC-value, or SUBJECT[:VERSION]."`
	ValueSchemaID int    `name:"value-schema-id" xor:"value-schema" placeholder:"ID" help:"Encode values with the schema that has this id."`
	ValueMessage  string `placeholder:"NAME" help:"Protobuf message of the values. Default: the first one in the schema."`
	KeySchema     string `xor:"key-schema" placeholder:"SCHEMA" help:"Like --value-schema, for keys and the subject TOPIC-key."`
	KeySchemaID   int    `name:"key-schema-id" xor:"key-schema" placeholder:"ID" help:"Like --value-schema-id, for keys."`
	KeyMessage    string `placeholder:"NAME" help:"Like --value-message, for keys."`
	registryFlag
}

// registryFlag names the registry. Kong does not read the variable, because only the flag asks to use schemas.
type registryFlag struct {
	Registry string `short:"r" placeholder:"URL" help:"Schema registry. Default: that of the file, profile or environment that names the brokers."`
}

// connectRegistry returns a client of the registry. The caller closes the second result.
func connectRegistry(c *cli.Connection, io cli.Streams) (*seam.Client, *serde.Registry, error) {
	r, err := c.RegistryClient(io)
	if err != nil {
		return nil, nil, err
	}
	return seam.Wrap(r), r, nil
}

// explainUnreachable adds advice and the exit code to an error of a registry that does not respond.
func explainUnreachable(err error) error {
	if !errors.Is(err, seam.ErrUnreachable) {
		return err
	}
	return cli.WithExitCode(cli.ExitConnect,
		fmt.Errorf("%w\nottla: is it running? Use -r URL or SCHEMA_REGISTRY_URL for another registry", err))
}

// choice returns the schema of one side. ok is false if the flags name none.
func (f *schemaFlags) choice(topic string, side schemajson.Side) (c schemajson.Choice, ok bool) {
	name, c := f.ValueSchema, schemajson.Choice{Subject: side.Subject(topic), ID: f.ValueSchemaID, Message: f.ValueMessage}
	if side == schemajson.Key {
		name = f.KeySchema
		c.ID = f.KeySchemaID
		c.Message = f.KeyMessage
	}
	i := strings.LastIndexByte(name, ':') // a subject may contain colons
	switch version := strings.ToLower(name[i+1:]); {
	case name == "":
	case version != "latest" && (version == "" || strings.Trim(version, "0123456789") != ""):
		c.Subject = name
	case i > 0:
		c.Subject, c.Version = name[:i], version
	default:
		c.Version = version
	}
	return c, name != "" || c.ID != 0 || c.Message != ""
}

func (f *schemaFlags) check() error {
	if f.Registry != "" && *f == (schemaFlags{registryFlag: f.registryFlag}) {
		return errors.New("--registry alone encodes nothing: add --value-schema latest, or --key-schema latest")
	}
	return nil
}

// frames looks up the schemas once, so that all records have the same version. A side without a schema gets nil.
func (f *schemaFlags) frames(ctx context.Context, c *cli.Connection, io cli.Streams,
	topic string) (key, value *seam.Frame, err error) {
	if *f == (schemaFlags{}) {
		return nil, nil, nil
	}
	schemas, connection, err := connectRegistry(c, io)
	if err != nil {
		return nil, nil, err
	}
	defer connection.Close()
	defer cli.ReportRegistryWait(io.Err)()
	lookUp := func(side schemajson.Side) (*seam.Frame, error) {
		choice, ok := f.choice(topic, side)
		if !ok {
			return nil, nil
		}
		frame, err := schemajson.Frame(ctx, schemas, choice)
		if isNotFound(err) {
			err = fmt.Errorf("%w\nottla: 'ottla registry subjects' lists the schemas; produce registers none", err)
		}
		if err != nil {
			return nil, explainUnreachable(fmt.Errorf("the schema of the %s: %w", side, err))
		}
		return frame, nil
	}
	key, err = lookUp(schemajson.Key)
	if err == nil {
		value, err = lookUp(schemajson.Value)
	}
	return key, value, err
}

// isNotFound reports whether the registry has no such subject, version or id. Its codes begin with the HTTP status.
func isNotFound(err error) bool {
	e, ok := errors.AsType[*registry.Error](err)
	return ok && e.Code/100 == http.StatusNotFound
}
