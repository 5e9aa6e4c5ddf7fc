package records

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/ottla-kafka/ottla/client/serde"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
	"github.com/ottla-kafka/ottla/fakebroker/internal/registry/seam"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/datatypes"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/schemajson"
)

// schemaFlags choose the schemas with which produce encodes keys and values.
type schemaFlags struct {
	ValueSchema   string `aliases:"schema" xor:"value-schema" placeholder:"SCHEMA" help:"Encode values, given as JSON, with an Avro, Protobuf or JSON schema: latest or a version of the subject TOPIC-value, or SUBJECT[:VERSION]."`
	ValueSchemaID int    `name:"value-schema-id" xor:"value-schema" placeholder:"ID" help:"Encode values with the schema that has this id."`
	ValueMessage  string `placeholder:"NAME" help:"Protobuf message of the values. Default: the first one in the schema."`
	KeySchema     string `xor:"key-schema" placeholder:"SCHEMA" help:"Like --value-schema, for keys and the subject TOPIC-key."`
	KeySchemaID   int    `name:"key-schema-id" xor:"key-schema" placeholder:"ID" help:"Like --value-schema-id, for keys."`
	KeyMessage    string `placeholder:"NAME" help:"Like --value-message, for keys."`
	SameSchemas   bool   `help:"Encode each record of 'consume --decode -o jsonl' with the subject and version that it names."`
	registryFlag
}

// registryFlag names the registry. Kong does not read the variable, because only the flag asks to use schemas.
type registryFlag struct {
	Registry        string `short:"r" placeholder:"URL" help:"Schema registry. Default: that of the file, profile or environment that names the brokers."`
	CountMapEntries bool   `help:"Count nested Protobuf messages as a descriptor does, not as Java does. Ottla's first releases did so."`
}

// connectRegistry returns a client of the registry. The caller disconnects it.
func (f registryFlag) connectRegistry(c *cli.Connection, io cli.Streams) (*seam.Client, error) {
	r, err := c.RegistryClient(io)
	if err != nil {
		return nil, err
	}
	return f.wrap(r, io), nil
}

func (f registryFlag) wrap(r *serde.Registry, io cli.Streams) *seam.Client {
	schemas := seam.Wrap(r)
	schemas.OnWait(func() func() bool { return cli.ReportRegistryWait(io) })
	if f.CountMapEntries {
		schemas.CountMapEntries()
	}
	return schemas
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

// encodes reports whether a flag chooses a schema.
func (f *schemaFlags) encodes() bool { return *f != schemaFlags{registryFlag: f.registryFlag} }

// sideSchema encodes the keys or the values. Its zero value has no schema.
type sideSchema struct {
	chosen datatypes.Type // by the flags or the profile; may be nil
	named  bool           // chosen is no schema of a registry
	// copy returns the frame for JSON that consume has decoded, or chosen. It is nil if the side is not encoded.
	copy func(from schemajson.Origin, json []byte) (datatypes.Type, error)
}

// lookUp gets the schema of a side once, so that all records have the same version.
func (f *schemaFlags) lookUp(ctx context.Context, schemas *seam.Client, topic string,
	side schemajson.Side) (s sideSchema, err error) {
	choice, ok := f.choice(topic, side)
	if !ok && !f.SameSchemas {
		return s, nil
	}
	explain := func(err error) error {
		if schemajson.IsNotFound(err) {
			return fmt.Errorf("%w\nottla: 'ottla registry subjects' lists the schemas; produce registers none", err)
		}
		return explainUnreachable(err)
	}
	copier := &schemajson.Copier{Schemas: schemas, Message: choice.Message}
	if ok {
		copier.Chosen, err = schemajson.Frame(ctx, schemas, choice)
		if err != nil {
			return s, explain(fmt.Errorf("the schema of the %s: %w", side, err))
		}
		s.chosen = copier.Chosen
	}
	s.copy = func(from schemajson.Origin, json []byte) (datatypes.Type, error) {
		frame, err := copier.Frame(ctx, from, json)
		if errors.Is(err, schemajson.ErrChanges) {
			err = fmt.Errorf("%w. Use --same-schemas in place of the %s's flags to keep its schema, "+
				"or remove %[2]s_schema and %[2]s_type from the line to convert it", err, side)
		}
		if err != nil {
			return nil, explain(fmt.Errorf("the %s (%s): %w", side, from.Schema, err))
		}
		if frame == nil {
			return nil, nil // and not an interface that holds nil
		}
		return frame, nil
	}
	return s, nil
}

// connectSchemas returns the registry that encodes or checks the records, or nil. The caller disconnects it.
func (c *ProduceCmd) connectSchemas(io cli.Streams) (*seam.Client, error) {
	if c.encodes() {
		return c.connectRegistry(&c.Connection, io)
	}
	return c.checkingRegistry(&c.Connection, io)
}

// lookUpSides sets the schemas of a parser.
func (f *schemaFlags) lookUpSides(ctx context.Context, schemas *seam.Client, io cli.Streams, p *recordParser) (err error) {
	defer cli.ReportRegistryWait(io)()
	if !p.key.named {
		p.key, err = f.lookUp(ctx, schemas, p.cmd.Topic, schemajson.Key)
	}
	if err == nil && !p.value.named {
		p.value, err = f.lookUp(ctx, schemas, p.cmd.Topic, schemajson.Value)
	}
	return err
}
