package main

import (
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

const (
	plainModule = "org.apache.kafka.common.security.plain.PlainLoginModule required "
	// javaStores has the key of CN=Alice and her authority. The password is store-pw.
	javaStores = "../../../wire/keystore/testdata/"
)

// mountedSecrets makes the directory that a compose file would mount, with the names that the images expect.
func mountedSecrets(t *testing.T) string {
	stored := func(name string) string {
		data, err := os.ReadFile(javaStores + name)
		require.NoError(t, err)
		return string(data)
	}
	key, chain, _ := strings.Cut(stored("alice.pem"), "-----BEGIN CERT")
	dir := t.TempDir()
	for name, content := range map[string]string{
		"broker.jks": stored("alice.jks"), "both.p12": stored("both.p12"), "trust.jks": stored("trust.jks"), "password": "\ufeffstore-pw\r\n",
		"kafka.keystore.jks": stored("alice.jks"), "kafka.truststore.jks": stored("trust.jks"),
		"kafka.keystore.key": key, "kafka.keystore.pem": "-----BEGIN CERT" + chain, "kafka.truststore.pem": stored("trust.pem"),
		"passwords": "canary,b\n",
		"jaas.conf": "KafkaServer {\n" + plainModule +
			"user_ann=\"canary\"\n// user_old=\"old\"\nuser_bob=\"b\";\n};\nClient { a.B required; };",
	} {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600))
	}
	return dir
}

// Each image has its own variables for logins and TLS. The listener for clients on this machine is HOST.
func TestDevStartsWithTheSecurityOfEachImage(t *testing.T) {
	wiretest.LongTest(t)
	t.Parallel()
	secrets := mountedSecrets(t)
	const (
		apache = `CLUSTER_ID=my-local-cluster|KAFKA_NODE_ID=1|KAFKA_PROCESS_ROLES=broker,controller|KAFKA_CONTROLLER_QUORUM_VOTERS=1@localhost:29093|` +
			`KAFKA_CONTROLLER_LISTENER_NAMES=CONTROLLER|KAFKA_LISTENERS=HOST://:9092,INTERNAL://:19092,CONTROLLER://:29093|` +
			`KAFKA_ADVERTISED_LISTENERS=HOST://localhost:9092,INTERNAL://:19092|KAFKA_INTER_BROKER_LISTENER_NAME=INTERNAL|` +
			`KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=CONTROLLER:PLAINTEXT,INTERNAL:PLAINTEXT,HOST:`
		confluent = "KAFKA_BROKER_ID=1|KAFKA_ZOOKEEPER_CONNECT=zookeeper:2181|KAFKA_CONFLUENT_SUPPORT_METRICS_ENABLE=false|" +
			"KAFKA_ADVERTISED_LISTENERS=HOST://localhost:9092,\\ " +
			"INTERNAL://:29092\n|KAFKA_INTER_BROKER_LISTENER_NAME=INTERNAL|" +
			"KAFKA_CREATE_TOPICS=a:1:1,\nb:1:1\n|KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=INTERNAL:PLAINTEXT,HOST:"
		bitnami = `KAFKA_CFG_NODE_ID=0|KAFKA_CFG_PROCESS_ROLES=controller,broker|KAFKA_CFG_CONTROLLER_QUORUM_VOTERS=0@localhost:9093|` +
			`KAFKA_CFG_LISTENERS=HOST://:9092,CONTROLLER://:9093|KAFKA_CFG_ADVERTISED_LISTENERS=HOST://localhost:9092|` +
			`KAFKA_CFG_CONTROLLER_LISTENER_NAMES=CONTROLLER|KAFKA_CFG_INTER_BROKER_LISTENER_NAME=HOST|` +
			`KAFKA_CFG_LISTENER_SECURITY_PROTOCOL_MAP=CONTROLLER:SASL_PLAINTEXT,HOST:`
		jaasFile = "|KAFKA_SASL_ENABLED_MECHANISMS=PLAIN|KAFKA_OPTS=-Xmx1g " +
			"-Djava.security.auth.login.config=/etc/kafka/secrets/jaas.conf"
		jaasVariable = "|KAFKA_SASL_ENABLED_MECHANISMS=PLAIN|KAFKA_LISTENER_NAME_HOST_PLAIN_SASL_JAAS_CONFIG=" +
			plainModule
		bitnamiUsers = "|KAFKA_CLIENT_USERS=ann,bob|KAFKA_CLIENT_LISTENER_NAME=HOST|KAFKA_CONTROLLER_USER=c|KAFKA_CONTROLLER_PASSWORD=canary|" +
			"KAFKA_INTER_BROKER_USER=i|KAFKA_INTER_BROKER_PASSWORD=canary|KAFKA_CLIENT_PASSWORDS"
		standard = "AUTHORIZER_CLASS_NAME=org.apache.kafka.metadata.authorizer.StandardAuthorizer"
	)
	for _, c := range []struct{ name, variables, protocol, more, mechanism string }{
		{"apache plain", apache, "PLAINTEXT", "", ""},
		{"apache SASL", apache, "SASL_PLAINTEXT", jaasFile, "PLAIN"},
		{"apache TLS", apache, "SSL",
			"|KAFKA_SSL_KEYSTORE_FILENAME=broker.jks|KAFKA_SSL_KEYSTORE_CREDENTIALS=password|" +
				"KAFKA_SSL_KEY_CREDENTIALS=/certs/password|" +
				"KAFKA_SSL_TRUSTSTORE_FILENAME=trust.jks|KAFKA_SSL_TRUSTSTORE_CREDENTIALS=password|KAFKA_SSL_CLIENT_AUTH=required|" +
				"KAFKA_SSL_ENDPOINT_IDENTIFICATION_ALGORITHM=", ""},
		{"apache ACLs", apache, "SASL_PLAINTEXT", jaasFile + "|KAFKA_SUPER_USERS=User:ann|KAFKA_" + standard, "PLAIN"},
		{"confluentinc plain", confluent, "PLAINTEXT", "", ""},
		{"confluentinc SASL", confluent, "SASL_PLAINTEXT", jaasVariable +
			"\\ user_ann=\"canary\" \\\n user_bob=\"b\";\n", "PLAIN"},
		{"confluentinc TLS", confluent, "SSL",
			"|KAFKA_SSL_KEYSTORE_LOCATION=/etc/kafka/secrets/both.p12|KAFKA_SSL_KEYSTORE_PASSWORD=store-pw|" +
				"KAFKA_SSL_TRUSTSTORE_LOCATION=/etc/kafka/secrets/both.p12|KAFKA_SSL_TRUSTSTORE_PASSWORD=store-pw|KAFKA_SSL_CLIENT_AUTH=required|" +
				"KAFKA_SSL_ENABLED_PROTOCOLS=TLSv1.2,TLSv1.1,TLSv1", ""},
		{"confluentinc ACLs", confluent, "SASL_PLAINTEXT", jaasVariable +
			`user_ann=\"canary\" user_bob=\"b\";|KAFKA_SUPER_USERS=User:ann|` +
			"KAFKA_AUTHORIZER_CLASS_NAME=kafka.security.authorizer.AclAuthorizer", "PLAIN"},
		{"bitnami plain", bitnami, "PLAINTEXT", "", ""},
		{"bitnami SASL", bitnami, "SASL_PLAINTEXT", bitnamiUsers + "=canary,b", "SCRAM-SHA-256"},
		{"bitnami TLS", bitnami, "SSL", "|KAFKA_CERTIFICATE_PASSWORD=store-pw|KAFKA_TLS_TYPE=JKS", ""},
		{"bitnami ACLs", bitnami, "SASL_SSL", bitnamiUsers +
			"_FILE=/run/secrets/passwords|KAFKA_TLS_TYPE=PEM|KAFKA_CFG_SUPER_USERS=User:ann|KAFKA_CFG_" + standard,
			"PLAIN"},
	} {
		t.Run(c.name, func(t *testing.T) {
			d := dev(t, strings.Split(c.variables+c.protocol+c.more, "|"), "--listen", "127.0.0.1", "--secrets",
				secrets, "--no-console")
			createTopic := func(user, password, keystore string) error {
				file := "security.protocol=" + c.protocol + "\n"
				if c.mechanism != "" {
					file += fmt.Sprintf("sasl.mechanisms=%s\nsasl.username=%s\nsasl.password=%s\n", c.mechanism, user,
						password)
				}
				if strings.HasSuffix(c.protocol, "SSL") {
					file += "ssl.ca.location=" + javaStores +
						"trust.pem\nssl.endpoint.identification.algorithm=\nssl.keystore.location=" + keystore
				}
				properties, err := client.ReadProperties(strings.NewReader(file))
				require.NoError(t, err)
				cl, err := client.New(client.Seeds(d.at["Kafka"]), client.Properties(properties),
					client.Logger(slog.New(slog.DiscardHandler)))
				require.NoError(t, err)
				defer cl.Close()
				_, err = admin.New(cl).CreateTopics(t.Context(), admin.NewTopic{Name: user, Partitions: 1})
				return err
			}
			require.NoError(t, createTopic("ann", "canary", javaStores+"alice.pem"))
			switch _, kind, _ := strings.Cut(c.name, " "); kind {
			case "SASL":
				require.ErrorIs(t, createTopic("old", "old", ""), client.ErrAuth)
			case "TLS":
				require.ErrorIs(t, createTopic("stranger", "", ""), client.ErrTLS, "without a certificate")
			case "ACLs":
				require.ErrorIs(t, createTopic("bob", "b", ""), errcode.TopicAuthorizationFailed)
			}
			require.NotRegexp(t, "canary|store-pw|is ignored|no listener needs", d.errs.String())
		})
	}
}

func TestDevSaysWhereItLooksForTheFilesOfAnImage(t *testing.T) {
	for variables, want := range map[string]string{
		"KAFKA_LISTENERS=SSL://:1 KAFKA_SSL_KEY_CREDENTIALS=canary":                                    "with --secrets DIR, or set KAFKA_SSL_KEY_PASSWORD",
		"KAFKA_CFG_LISTENERS=SSL://:1":                                                                 "kafka.keystore.jks is not in . or /opt/bitnami",
		"KAFKA_CFG_LISTENERS=SASL_PLAINTEXT://:1 KAFKA_CLIENT_USERS=a,b KAFKA_CLIENT_PASSWORDS=canary": "has 2 names and KAFKA_CLIENT_PASSWORDS has 1",
	} {
		_, err := settled(t, strings.Fields(variables), nil)
		require.ErrorContains(t, err, want)
		require.NotContains(t, err.Error(), "canary")
	}
	c, err := settled(t,
		strings.Fields("KAFKA_CLIENT_USERS=a KAFKA_CFG_LISTENER_NAME_SASL_SSL_SCRAM_SHA_256_SASL_JAAS_CONFIG=x"), nil)
	require.NoError(t, err)
	require.Equal(t, map[string]string{"listener.name.sasl_ssl.scram-sha-256.sasl.jaas.config": "x"}, c.Config)
	require.Equal(t, []string{"without effect, because no listener needs them: KAFKA_CLIENT_USERS"}, c.Setup.Warnings)
}

func TestDevDoesNotDropProtectionInSilence(t *testing.T) {
	const mapped = "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=CONTROLLER:PLAINTEXT,"
	for variable, want := range map[string]string{
		mapped + "PLAINTEXT:SASL_PLAINTEXT":        "add KAFKA_LISTENERS=PLAINTEXT://127.0.0.1:9092",
		mapped + "PLAINTEXT:SSL":                   "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP asks for TLS or SASL",
		"KAFKA_SECURITY_INTER_BROKER_PROTOCOL=SSL": "add KAFKA_LISTENERS=SSL://127.0.0.1:9092",
	} {
		_, err := settled(t, []string{variable}, nil)
		require.ErrorContains(t, err, want)
	}
	_, err := settled(t, []string{mapped + "PLAINTEXT:SASL_PLAINTEXT"}, []string{"--sasl", "ann:secret"})
	require.NoError(t, err)
	_, err = settled(t, []string{mapped + "PLAINTEXT:PLAINTEXT,SSL:SSL"}, nil)
	require.NoError(t, err)
	for variables, want := range map[string]string{
		"KAFKA_OPTS=-Djava.security.auth.login.config=jaas.conf":             "no listener uses SASL",
		"KAFKA_CFG_LISTENERS=SSL://:1 KAFKA_CFG_SSL_KEYSTORE_LOCATION=a.jks": "clients need no certificate",
	} {
		c, err := settled(t, strings.Fields(variables), nil)
		require.NoError(t, err)
		require.Contains(t, strings.Join(c.Setup.Warnings, "\n"), want)
	}
}
