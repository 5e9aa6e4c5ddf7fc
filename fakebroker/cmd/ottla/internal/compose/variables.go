package compose

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/fakebroker/internal/config"
	"github.com/ottla-kafka/ottla/fakebroker/internal/security"
	"github.com/ottla-kafka/ottla/wire/jaas"
)

// Setup holds the settings that the variables describe.
type Setup struct {
	Properties map[string]string
	From       map[string]string // the variable that has set a property
	ClusterID  string
	Topics     []admin.NewTopic
	Registry   Registry
	Users      map[string]string // passwords by name, for all listeners with SASL
	JAASFile   string            // the file that KAFKA_OPTS names
	Warnings   []string          // one line each

	image   map[string]string // the imageVariables that are set and not used yet
	bitnami bool              // the variables are for Bitnami's image
	secrets string            // the directory of --secrets

	idle map[string][]string // variables without effect, by the reason
	// Before Kafka had listeners, these three said where a broker is.
	port, advertisedHost, advertisedPort string
}

// Registry holds the settings of the schema registry. Empty ones were not set.
type Registry struct {
	Addrs                []string
	Topic, Compatibility string
}

// Read reads variables of the form NAME=VALUE. An unknown name is a warning, a bad value is an error. Values are
// trimmed, and an empty value counts as not set.
func Read(environ []string) (*Setup, error) {
	s := &Setup{Properties: map[string]string{}, From: map[string]string{}, idle: map[string][]string{},
		Users: map[string]string{}, image: map[string]string{}}
	var errs []error
	for _, line := range slices.Sorted(slices.Values(environ)) {
		name, raw, _ := strings.Cut(line, "=")
		value := strings.TrimSpace(joinLines.Replace(raw))
		// there a blank means "none"
		if value == "" && (raw == "" || !strings.HasSuffix(name, "_IDENTIFICATION_ALGORITHM")) {
			continue
		}
		if err := s.read(name, value); err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", name, err))
		}
	}
	for _, why := range slices.Sorted(maps.Keys(s.idle)) {
		s.warn("without effect, because %s: %s", why, strings.Join(s.idle[why], ", "))
	}
	if s.port+s.advertisedHost+s.advertisedPort != "" && s.Properties[listeners]+s.Properties[advertised] == "" {
		port := cmp.Or(s.advertisedPort, s.port, defaultPort)
		s.Properties[advertised] = "PLAINTEXT://" + net.JoinHostPort(s.advertisedHost, port)
	} else {
		s.port, s.advertisedPort = "", "" // listeners win, as in Kafka
	}
	return s, errors.Join(errs...)
}

// joinLines removes the backslashes that continue a line. The images write values into a properties file, which drops
// them. YAML may have folded the line end into a blank.
var joinLines = strings.NewReplacer("\\\r\n", "", "\\\n", "", `,\ `, ",", `, \ `, ",")

// JAASFile returns the file that the options of a JVM name, such as those in KAFKA_OPTS.
func JAASFile(options string) string { return jaas.SystemProperty(options, security.JAASFileKey) }

func (s *Setup) warn(format string, args ...any) {
	s.Warnings = append(s.Warnings, fmt.Sprintf(format, args...))
}

func (s *Setup) read(name, value string) (err error) {
	plain := strings.Replace(name, "KAFKA_CFG_", "KAFKA_", 1) // Bitnami's names
	s.bitnami = s.bitnami || plain != name
	switch plain {
	case "CLUSTER_ID", "KAFKA_CLUSTER_ID", "KAFKA_KRAFT_CLUSTER_ID":
		s.ClusterID = value
	case "KAFKA_CREATE_TOPICS":
		s.Topics, err = topics(value)
	case "KAFKA_ADVERTISED_HOST_NAME":
		s.advertisedHost = value
	case "KAFKA_ADVERTISED_PORT":
		s.advertisedPort, err = value, checkPort(value)
	case "KAFKA_PORT":
		if !strings.HasPrefix(value, "tcp://") { // Kubernetes sets that for a service with the name kafka
			s.port, err = value, checkPort(value)
		}
	case "SCHEMA_REGISTRY_LISTENERS":
		s.Registry.Addrs, err = RegistryAddrs(value)
	case "SCHEMA_REGISTRY_SCHEMA_COMPATIBILITY_LEVEL", "SCHEMA_REGISTRY_AVRO_COMPATIBILITY_LEVEL":
		s.Registry.Compatibility = strings.ToUpper(value)
		if base := strings.TrimSuffix(s.Registry.Compatibility, "_TRANSITIVE"); s.Registry.Compatibility != "NONE" &&
			!(patterns{"BACKWARD", "FORWARD", "FULL"}).have(base) {
			return fmt.Errorf("%q is no level: expected NONE, BACKWARD, FORWARD, FULL, or one of the last three with _TRANSITIVE", value)
		}
	case "SCHEMA_REGISTRY_KAFKASTORE_TOPIC":
		s.Registry.Topic = value
	default:
		switch why := whyIdle(plain); {
		case foreign.have(plain):
		case imageVariables.have(name):
			s.image[name], s.bitnami = value, s.bitnami || !strings.HasPrefix(name, "KAFKA_SSL_")
		case jvmOptions.have(name) && JAASFile(value) != "":
			s.JAASFile = JAASFile(value)
		case why != "":
			s.idle[why] = append(s.idle[why], name)
		case strings.HasPrefix(plain, "KAFKA_"):
			return s.property(name, strings.TrimPrefix(plain, "KAFKA_"), value)
		}
	}
	return err
}

var (
	toKey      = strings.NewReplacer("___", "-", "__", "_", "_", ".")
	toVariable = strings.NewReplacer("-", "___", "_", "__", ".", "_")
	// restoreNames is for the names of listeners and mechanisms, which Bitnami's image takes with single underscores.
	restoreNames = strings.NewReplacer("name.sasl.ssl.", "name.sasl_ssl.", "name.sasl.plaintext.",
		"name.sasl_plaintext.",
		"scram.sha.", "scram-sha-")
)

// property reads a server property. rest is the name of the variable without its prefix.
func (s *Setup) property(name, rest, value string) error {
	key := toKey.Replace(strings.ToLower(rest))
	if strings.HasPrefix(key, "listener.name.") {
		key = restoreNames.Replace(key)
	}
	if strings.HasSuffix(key, "sasl.jaas.config") {
		value = withPlainQuotes(value)
	}
	_, err := config.NewLayers(map[string]string{key: value})
	if unknown, ok := errors.AsType[*config.UnknownKeyError](err); ok {
		meant := ""
		if unknown.Suggest != "" {
			meant = "; did you mean " + strings.TrimSuffix(name, rest) + strings.ToUpper(toVariable.Replace(unknown.Suggest)) + "?"
		}
		s.warn("%s is ignored: Kafka has no setting %s%s", name, key, meant)
		return nil
	}
	if err != nil {
		return cmp.Or(errors.Unwrap(err), err)
	}
	if key == "broker.id" {
		key = "node.id"
	}
	if other, twice := s.From[key]; twice && s.Properties[key] != value {
		return fmt.Errorf("%s sets %s to another value: remove one of them", other, key)
	}
	if key != "node.id" || value != "-1" { // -1 means a generated id
		s.Properties[key], s.From[key] = value, name
	}
	return nil
}

// withPlainQuotes is for a login whose quotes have backslashes, which the properties file of an image would drop.
func withPlainQuotes(login string) string {
	if _, _, err := jaas.Parse(login); err != nil {
		return strings.ReplaceAll(login, `\"`, `"`)
	}
	return login
}

// topics reads a list of NAME:PARTITIONS:REPLICAS[:CLEANUP.POLICY].
func topics(list string) (all []admin.NewTopic, err error) {
	for _, text := range config.SplitList(list) {
		if text == "" { // after a comma at the end
			continue
		}
		parts := append(strings.SplitN(text, ":", 4), "", "", "")
		partitions, _ := strconv.Atoi(parts[1])
		replicas, _ := strconv.Atoi(parts[2])
		if parts[0] == "" || partitions < 1 || replicas < 1 {
			return nil, fmt.Errorf("%q is not NAME:PARTITIONS:REPLICAS, such as orders:6:1 or prices:1:1:compact", text)
		}
		t := admin.NewTopic{Name: parts[0], Partitions: partitions, Replicas: replicas}
		if parts[3] != "" {
			t.Configs = map[string]string{"cleanup.policy": parts[3]}
		}
		all = append(all, t)
	}
	return all, nil
}

func checkPort(text string) error {
	if _, err := strconv.ParseUint(text, 10, 16); err != nil {
		return fmt.Errorf("%q is no port: expected 0 to 65535", text)
	}
	return nil
}

// RegistryAddrs reads a list of [NAME://]HOST:PORT, and returns it without the names.
func RegistryAddrs(list string) (all []string, err error) {
	for _, text := range config.SplitList(list) {
		name, addr := named(text)
		if _, port, err := net.SplitHostPort(addr); err != nil || checkPort(port) != nil || name == "HTTPS" {
			return nil, fmt.Errorf("%q is not http://HOST:PORT, such as http://0.0.0.0:8081", text)
		}
		all = append(all, addr)
	}
	return all, nil
}
