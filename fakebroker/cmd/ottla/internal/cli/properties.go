package cli

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
)

// configure applies the properties to the configs of client, consumer, transactions and producer.
func (s *Session) configure(cfg *client.Config, properties map[string]string) error {
	client.Properties(properties)(cfg)
	consumer.Properties(properties)(&s.Consumer)
	txn.Properties(properties)(&s.Txn)
	properties = maps.Clone(properties)
	for _, key := range []string{"transactional.id", "transaction.timeout.ms"} {
		delete(properties, key) // they are for s.Txn, not for a plain producer
	}
	producer.Properties(properties)(&s.Producer)
	return s.Producer.Validate()
}

// profile returns the profile in use, or nil. The current profile applies only if nothing else names a cluster, so
// that its credentials never go to another one.
func (c *Connection) profile() (*Profile, error) {
	if c.noProfile {
		return nil, nil
	}
	name, isDefault := cmp.Or(c.Profile, os.Getenv("OTTLA_PROFILE")), false
	if name == "" {
		if c.namesCluster() {
			return nil, nil
		}
		var err error
		name, err = CurrentProfile()
		if name == "" {
			return nil, err
		}
		isDefault = true
	}
	p, err := LoadProfile(name)
	if err != nil {
		return nil, err
	}
	p.isDefault = isDefault
	return p, nil
}

// namesCluster reports whether a flag or a variable chooses a cluster. An empty -b counts: it is an unset variable of
// a script. The variables are read here, because the commands for a registry have no -b.
func (c *Connection) namesCluster() bool {
	for key := range c.Property {
		key = strings.TrimSpace(key)
		if key == "bootstrap.servers" || key == "metadata.broker.list" {
			return true
		}
	}
	return c.bootstrapTyped ||
		c.Bootstrap+c.CommandConfig+os.Getenv("OTTLA_BOOTSTRAP")+os.Getenv("KAFKA_BOOTSTRAP_SERVERS") != ""
}

// properties merges those of the profile, the file and -X. The later ones win.
func (c *Connection) properties(profile *Profile) (map[string]string, error) {
	properties := map[string]string{}
	if profile != nil {
		maps.Copy(properties, profile.Properties)
	}
	if c.CommandConfig != "" {
		file, err := ReadProperties(c.CommandConfig)
		if err != nil {
			return nil, fmt.Errorf("--command-config: %w", err)
		}
		maps.Copy(properties, file)
	}
	for _, key := range slices.Sorted(maps.Keys(c.Property)) {
		if hint := foreignProperties[key]; hint != "" {
			return nil, fmt.Errorf("%s is not a client property: %s", key, hint)
		}
		properties[strings.TrimSpace(key)] = c.Property[key]
	}
	return properties, nil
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

// ReadProperties reads a properties file. Its errors name the file.
func ReadProperties(file string) (map[string]string, error) {
	f, err := os.Open(file)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	properties, err := client.ReadProperties(f)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	return properties, nil
}

// propertiesError adds to an error about properties which files they come from.
func (c *Connection) propertiesError(err error, profile *Profile) error {
	var files []string
	if profile != nil {
		files = append(files, profile.File)
	}
	if c.CommandConfig != "" {
		files = append(files, c.CommandConfig)
	}
	if files != nil {
		err = fmt.Errorf("%w\nottla: the properties come from %s and -X", err, strings.Join(files, ", "))
	}
	return UsageError(err)
}

// CheckProperties returns the error that a command would report for these properties. It does not connect.
func CheckProperties(io Streams, properties map[string]string) error {
	c := Connection{Property: properties, noProfile: true}
	s, _, err := c.Prepare(io, client.NopObserver{})
	if err != nil {
		return err
	}
	s.Close(context.Background())
	r, err := c.RegistryClient("", "")
	if r != nil {
		return r.Close()
	}
	return err
}
