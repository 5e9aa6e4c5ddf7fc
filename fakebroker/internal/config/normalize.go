package config

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/ottla-kafka/ottla/fakebroker/internal/lazy"
)

// StandardAuthorizer is the one authorizer.class.name that this broker has.
const StandardAuthorizer = "org.apache.kafka.metadata.authorizer.StandardAuthorizer"

// oldAuthorizers kept their ACLs in ZooKeeper. They decide as StandardAuthorizer does.
var oldAuthorizers = []string{"kafka.security.authorizer.AclAuthorizer", "kafka.security.auth.SimpleAclAuthorizer"}

// Normalize turns the server properties that people bring into those that NewLayers takes. It trims all values, as
// Kafka does. It leaves out the keys of older releases, plug-ins and clients, and returns a warning for each kind.
//
// Other unknown keys stay, so NewLayers refuses them: those that look mistyped, and those that may ask for security.
func Normalize(properties map[string]string) (clean map[string]string, warnings []string) {
	clean = make(map[string]string, len(properties))
	ignored := make(map[string][]string) // by reason
	for _, name := range slices.Sorted(maps.Keys(properties)) {
		value := strings.TrimFunc(properties[name], javaSpace)
		if why := whyIgnored(name, properties); why == "" {
			clean[name] = value
		} else if value == "" && why == unknownReason { // it may be a password on a line of its own
			ignored[why] = append(ignored[why], "a key without a value")
		} else {
			ignored[why] = append(ignored[why], name)
		}
	}
	for _, why := range slices.Sorted(maps.Keys(ignored)) {
		names := ignored[why]
		if len(names) > maxNamed {
			names = append(names[:maxNamed], fmt.Sprintf("and %d more", len(names)-maxNamed))
		}
		warnings = append(warnings, fmt.Sprintf("ignored, because %s: %s", why, strings.Join(names, ", ")))
	}
	if class := clean["authorizer.class.name"]; slices.Contains(oldAuthorizers, class) {
		clean["authorizer.class.name"] = StandardAuthorizer
		warnings = append(warnings, class+" needs ZooKeeper: StandardAuthorizer checks the ACLs instead")
	}
	return clean, warnings
}

// foreignKeys are keys that this broker does not have. A name that ends with a dot is a prefix.
var foreignKeys = []struct {
	why   string
	names []string
}{
	{"Apache Kafka 4 has dropped them", strings.Fields(`
		advertised.host.name advertised.port auto.include.jmx.reporter broker.id.generation.enable
		control.plane.listener.name controlled.shutdown.max.retries controlled.shutdown.retry.backoff.ms
		delegation.token.master.key group.consumer.max.session.timeout group.coordinator.new.enable host.name
		inter.broker.protocol.version log.message.downconversion.enable log.message.format.version
		log.message.timestamp.difference.max.ms offsets.commit.required.acks password.encoder. port
		quota.consumer.default quota.producer.default replica.lag.max.messages reserved.broker.max.id zookeeper.`)},
	{"they are for plug-ins, which this broker does not run", strings.Fields(`
		config.providers. confluent. cruise.control. kafka.csv.metrics. kafka.rest. ldap. opa. prometheus. ranger.
		rlmm.config. rsm.config. strimzi.`)},
	{"they are for clients", strings.Fields(`
		acks auto.offset.reset batch.size bootstrap.servers client.id group.id linger.ms max.partition.fetch.bytes
		max.poll.interval.ms max.poll.records max.request.size sasl.mechanism schema.registry. security.protocol
		session.timeout.ms`)},
}

const (
	unknownReason = "Apache Kafka has no such keys"
	maxKeyLength  = 200 // a longer key is no mistyped one, and comparing it would be slow
	maxNamed      = 10  // unknown keys in one error or warning
)

var (
	// dottedKey is the shape of Kafka's keys. A line of base64, a token and most passwords do not have it.
	dottedKey = lazy.Regexp(`^[a-z][a-z0-9_-]*(\.[\w-]+)+$`)
	// securityKey matches the keys that may ask for protection, which must not be left out.
	securityKey = lazy.Regexp(`^(listeners?|advertised|super|allow)\.|(^|\.)(ssl|tls|sasl|security|authorizer|acls?)(\.|$)`)
)

// whyIgnored returns why a key is left out; it is empty for a key that stays.
func whyIgnored(name string, all map[string]string) string {
	if _, known := lookUpProperty(name); known || len(name) > maxKeyLength {
		return ""
	}
	if name == "zookeeper.connect" && all["process.roles"] == "" {
		return "" // the node has not been migrated, and would start as a new cluster of its own
	}
	for _, group := range foreignKeys {
		for _, key := range group.names {
			belowKey := strings.HasSuffix(key, ".") && strings.HasPrefix(name, key) && dottedKey().MatchString(name)
			if name == key || belowKey {
				return group.why
			}
		}
	}
	otherKey := dottedKey().MatchString(name) && !securityKey().MatchString(name)
	if otherKey && absent(name) == "" && suggestProperty(name) == "" {
		return unknownReason
	}
	return ""
}

// lookUpProperty returns the definition of a server property, which may be narrowed to a listener or a mechanism.
func lookUpProperty(name string) (*Key, bool) {
	k, ok := BrokerKeys().Lookup(BaseName(name))
	if mechanism, _, _ := strings.Cut(name, "."); !ok && slices.Contains(mechanisms, mechanism) {
		k, ok = BrokerKeys().Lookup(withoutMechanism(name))
	}
	if !ok {
		k, ok = authorizerKeys[name]
	}
	return k, ok
}

// IsPassword reports whether a server property holds a secret.
func IsPassword(name string) bool {
	k, ok := lookUpProperty(name)
	return ok && k.Sensitive()
}

// suggestProperty is Suggest for server properties, which include those of the authorizer.
func suggestProperty(name string) string {
	if len(name) > maxKeyLength {
		return ""
	}
	name = strings.ReplaceAll(strings.ToLower(name), "_", ".")
	for _, key := range []string{SuperUsers, AllowEveryoneIfNoneACL} {
		if limit := len(name)/3 + 1; Distance(name, key, limit) < limit {
			return key
		}
	}
	return BrokerKeys().Suggest(name)
}

// unknownProperties returns the error for unknown keys. It names the first few, and none that may be a piece of a
// secret.
func unknownProperties(names []string, all map[string]string) error {
	var errs []error
	for _, name := range names[:min(len(names), maxNamed)] {
		e := &UnknownKeyError{Kind: "broker", Key: name, Suggest: suggestProperty(name)}
		maybeSecret := all[name] == "" || !dottedKey().MatchString(name) || len(name) > maxKeyLength
		if e.Suggest == "" && maybeSecret {
			e.Key = fmt.Sprintf(`[%d bytes, hidden because they may be a secret; if they continue a value, `+
				`end the line before with \]`, len(name))
		}
		errs = append(errs, e)
	}
	if len(names) > maxNamed {
		errs = append(errs,
			fmt.Errorf("%d more keys are unknown: are these the properties of a broker?", len(names)-maxNamed))
	}
	return errors.Join(errs...)
}
