package compose

import (
	"path"
	"slices"
)

// patterns are names of variables, with * for any text.
type patterns []string

func (p patterns) have(name string) bool {
	return slices.ContainsFunc(p, func(pattern string) bool {
		ok, _ := path.Match(pattern, name)
		return ok
	})
}

// foreign are variables of consoles, proxies, applications and Kubernetes. They only share the prefix with those of a
// broker.
var foreign = patterns{"KAFKA_CLUSTERS_*", "KAFKA_BROKERS", "KAFKA_BROKERCONNECT", "KAFKA_SCHEMAREGISTRY_*", "KAFKA_BOOTSTRAP_SERVER*",
	"KAFKA_SEEDS", "KAFKA_USER", "KAFKA_PASSWORD", "KAFKA_REST_*", "KAFKA_CONNECT_*", "KAFKA_SERVICE_*", "KAFKA_PORT_*", "KAFKA_HOME", "SCHEMA_REGISTRY_URL"}

// jvmOptions are the variables that hold options for the JVM of a broker. The last one in the alphabet wins.
var jvmOptions = patterns{"EXTRA_ARGS", "JAVA_TOOL_OPTIONS", "KAFKA_OPTS"}

// idle are variables of a broker or a registry that have no effect here.
var idle = []struct {
	why   string
	names patterns
}{
	{"there is no JVM", patterns{"KAFKA_OPTS", "KAFKA_*_OPTS", "KAFKA_JMX_*", "KAFKA_LOG4J_*", "KAFKA_TOOLS_LOG4J_*", "KAFKA_METRIC_REPORTERS", "JMX_PORT",
		"SCHEMA_REGISTRY_*OPTS", "SCHEMA_REGISTRY_JMX_*", "SCHEMA_REGISTRY_LOG4J_*"}},
	{"there is no ZooKeeper", patterns{"KAFKA_ZOOKEEPER_*", "KAFKA_ENABLE_KRAFT"}},
	{"this is not a Docker image",
		patterns{"KAFKA_VERSION", "ALLOW_PLAINTEXT_LISTENER", "KAFKA_RESTART_*", "KAFKA_CLIENT_LISTENER_NAME",
			"KAFKA_INITIAL_CONTROLLERS", "KAFKA_CONFLUENT_*"}},
	{"the registry is built in", patterns{"SCHEMA_REGISTRY_*"}},
}

// whyIdle returns why a variable has no effect, or "" if it may have one.
func whyIdle(name string) string {
	for _, group := range idle {
		if group.names.have(name) {
			return group.why
		}
	}
	return ""
}
