package cli

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"strings"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker/internal/lazy"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
	"github.com/ottla-kafka/ottla/wire/text"
)

// configure applies the properties to the configs of client, consumer, transactions and producer.
func (s *Session) configure(cfg *client.Config, properties map[string]string) error {
	client.Properties(properties)(cfg)
	txn.Properties(properties)(&s.Txn)
	properties = maps.Clone(properties)
	if strings.EqualFold(strings.TrimSpace(properties["isolation.level"]), "read_committed") {
		// That is the default. As a choice, it would end a read before an open transaction.
		delete(properties, "isolation.level")
	}
	consumer.Properties(properties)(&s.Consumer)
	for _, key := range []string{"transactional.id", "transaction.timeout.ms"} {
		delete(properties, key) // they are for s.Txn, not for a plain producer
	}
	producer.Properties(properties)(&s.Producer)
	return s.Producer.Validate()
}

// foreignProperties have hints for what Kafka's console tools take as --property, and rpk as -X. Ignoring them would
// write or print something else than the user wants.
var foreignProperties = map[string]string{
	"parse.key":       `use -k SEP; the separator of kafka-console-producer is -k '\t'`,
	"key.separator":   "use -k SEP with produce, and -K SEP with consume",
	"parse.headers":   "use -H NAME=VALUE, or --input jsonl for other headers in each record",
	"null.marker":     `use --input jsonl, and {"key":"k","value":null} for a tombstone`,
	"print.key":       `use -K '\t'`,
	"print.value":     `use -f, as in -f '%k\n' for keys alone`,
	"print.headers":   `use -f '%h %s\n'`,
	"print.offset":    `use -f '%o %s\n'`,
	"print.partition": `use -f '%p %s\n'`,
	"print.timestamp": `use -f '%T %s\n'`,
	"value.schema":    "register the schema, and use --value-schema latest",
	"value.schema.id": "use --value-schema-id ID",
	"key.schema":      "register the schema, and use --key-schema latest",
	"key.schema.id":   "use --key-schema-id ID",
	"brokers":         "use -b HOST:PORT",
	"tls.enabled":     "use -X security.protocol=SSL, or SASL_SSL with a login",
	"user":            "use -X sasl.username=NAME, with security.protocol and sasl.mechanism",
	"pass":            "use -X sasl.password=SECRET, with security.protocol and sasl.mechanism",
}

// yamlBlock matches a key without a value, followed by an item of a list or by an indented key.
var yamlBlock = lazy.Regexp(`(?m)^[\w-]+:[ \r]*\n( *- | +[\w-]+:\s)`)

// ReadText reads a text file, all of which must be valid. The name "-" stands for stdin, unless that is nil.
func ReadText(name string, stdin io.Reader) (data []byte, err error) {
	if name == "-" && stdin != nil {
		name = "stdin"
		data, err = text.Read(stdin)
	} else {
		data, err = text.ReadFile(name)
	}
	if err == nil {
		err = text.Check(data)
	}
	if _, named := errors.AsType[*fs.PathError](err); err != nil && !named {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return data, err
}

// ReadProperties reads a properties file that is not a profile. Its errors name the file.
func ReadProperties(file string) (map[string]string, error) {
	properties, err := readProperties(file)
	if err != nil {
		return nil, err
	}
	if err := RefuseTokenCommand(properties); err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	return properties, nil
}

func readProperties(file string) (map[string]string, error) {
	f, err := os.Open(file)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	var content bytes.Buffer
	properties, err := client.ReadProperties(io.TeeReader(f, &content))
	if yamlBlock().Match(content.Bytes()) {
		return nil, fmt.Errorf("%s is YAML, as rpk and kaf write it: expected a properties file, "+
			"with lines such as bootstrap.servers=HOST:PORT", file)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	FoldRegistryURL(properties)
	return properties, nil
}

// propertiesError adds to an error about properties which files they come from.
func (c *Connection) propertiesError(err error) error {
	var files []string
	for _, s := range c.read {
		if s.profile != nil {
			files = append(files, s.profile.File)
		}
	}
	if c.CommandConfig != "" {
		files = append(files, c.CommandConfig)
	}
	if files != nil {
		err = fmt.Errorf("%w\nottla: the properties come from %s and -X", err, strings.Join(files, ", "))
	}
	if c.isTarget {
		err = targetError{err}
	}
	return UsageError(err)
}

// CheckProperties returns the error that a command would report for these properties. It does not connect.
func CheckProperties(io Streams, properties map[string]string) error {
	c := Connection{Property: maps.Clone(properties), TokenCommand: properties[TokenCommandKey], lineOnly: true}
	delete(c.Property, TokenCommandKey)
	s, err := c.Prepare(io)
	if err != nil {
		return err
	}
	s.Close(context.Background())
	r, err := c.NamedRegistryClient(io)
	if r != nil {
		return r.Close()
	}
	return err
}
