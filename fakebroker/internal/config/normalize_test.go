package config

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestNormalizeTrimsAndLeavesOutForeignKeys(t *testing.T) {
	clean, warnings := Normalize(map[string]string{
		"log.dirs": "data \t", "process.roles": " broker,controller\r\n", "authorizer.class.name": "kafka.security.authorizer.AclAuthorizer ",
		"inter.broker.protocol.version": "3.6", "zookeeper.connect": "zk:2181", "confluent.support.metrics.enable": "false",
		"max.request.size": "1", "acme.audit.target": "canary", "correct.horse.canary": "",
	})
	require.Equal(t, map[string]string{"log.dirs": "data", "process.roles": "broker,controller",
		"authorizer.class.name": StandardAuthorizer}, clean)
	require.Equal(t, []string{
		"ignored, because Apache Kafka 4 has dropped them: inter.broker.protocol.version, zookeeper.connect",
		"ignored, because Apache Kafka has no such keys: acme.audit.target, a key without a value",
		"ignored, because they are for clients: max.request.size",
		"ignored, because they are for plug-ins, which this broker does not run: confluent.support.metrics.enable",
		"kafka.security.authorizer.AclAuthorizer needs ZooKeeper: StandardAuthorizer checks the ACLs instead",
	}, warnings)
}

func TestMistypedKeysAndSecurityKeysStayErrors(t *testing.T) {
	for line, want := range map[string]string{
		"logs.dirs=a":                             "did you mean log.dirs?",
		"LOG_RETENTION_HOURS=1":                   "did you mean log.retention.hours?",
		"super.user=User:a":                       "did you mean super.users?",
		"authorizer.class=a":                      "did you mean authorizer.class.name?",
		"ssl.require.something.new=true":          "Unknown broker config name: ssl.require.something.new",
		"listener.name.a.unheard.of=true":         "Unknown broker config name: listener.name.a.unheard.of",
		"zookeeper.connect=zk:2181":               "migrate to KRaft",
		"Canary+/0==":                             "[9 bytes, hidden because they may be a secret",
		"canary=":                                 "[6 bytes, hidden",
		"num.partitions=3ssl.key.password=canary": "Invalid value 3ssl.key.password=[hidden]",
	} {
		key, value, _ := strings.Cut(line, "=")
		clean, warnings := Normalize(map[string]string{key: value})
		require.Empty(t, warnings, line)
		_, err := NewLayers(clean)
		require.ErrorContains(t, err, want)
		require.NotContains(t, strings.ToLower(err.Error()), "canary")
	}
	data := map[string]string{}
	for i := range 2000 {
		data[fmt.Sprint(i)] = "x"
	}
	_, err := NewLayers(data)
	require.ErrorContains(t, err, "1990 more keys are unknown")
	require.Equal(t, maxNamed, strings.Count(err.Error(), "\n"))
}
