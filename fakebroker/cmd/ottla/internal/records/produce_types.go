package records

import (
	"fmt"

	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/datatypes"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/schemajson"
)

// useTypes gives the parser the types that the flags or the profile name. A schema on the line wins over the profile.
func (c *ProduceCmd) useTypes(io cli.Streams, p *recordParser) error {
	namesType := c.ValueType != nil || c.KeyType != nil
	if c.Proto != nil && c.ValueMessage+c.KeyMessage != "" && !namesType {
		return cli.Usagef("--value-message and --key-message are for a registry: with --proto, use --value-type and --key-type")
	}
	types, err := c.LoadTypes(&c.Connection, io, c.Topic)
	if err != nil {
		return err
	}

	for _, s := range []struct {
		schemajson.Side
		flags []string
		to    *sideSchema
	}{{schemajson.Key, c.KeyType, &p.key}, {schemajson.Value, c.ValueType, &p.value}} {
		named := types.Of(c.Topic, s.Side)
		_, hasSchema := c.choice(c.Topic, s.Side)
		switch {
		case named == nil, hasSchema && s.flags == nil:
		case hasSchema:
			return cli.Usagef("the %s has both a type and a schema of the registry: use only one of --%[1]s-type and --%[1]s-schema", s.Side)
		case s.Side == schemajson.Key && s.flags != nil && !p.hasKeys():
			return cli.Usagef("the key has a type, but the input has no keys: add -k SEP, --key or --input jsonl")
		default:
			*s.to = namedSide(named, s.Side)
		}
	}
	return nil
}

// namedSide encodes all keys or values as one type.
func namedSide(t datatypes.Type, side schemajson.Side) sideSchema {
	return sideSchema{chosen: t, named: true, copy: func(from schemajson.Origin, _ []byte) (datatypes.Type, error) {
		if from.Type != "" && from.Type != t.Type() {
			return nil, fmt.Errorf("the %s was decoded as %s, and would be written as %s: "+
				"remove %[1]s_schema and %[1]s_type from the line to convert it", side, from.Type, t.Type())
		}
		return t, nil
	}}
}

// warnOfKeyType says at the first key that other clients may write it as other bytes.
func (p *recordParser) warnOfKeyType(key []byte) {
	if p.checkedKey || key == nil {
		return
	}
	p.checkedKey = true
	if datatypes.OrderVaries(p.key.chosen) {
		fmt.Fprintln(p.stderr, "ottla: warning: the key's message has a oneof or a map, so Java and Python may write "+
			"other bytes for it, which Kafka takes for another key. To match theirs, take the key from "+
			"'ottla consume --key-type bytes -o jsonl', and write it with --key-type bytes")
	}
}
