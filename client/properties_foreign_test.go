package client_test

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"log"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/sasl"
)

const plainLogin = `org.apache.kafka.common.security.plain.PlainLoginModule required username="ann" password="canary";`

// configFrom reads a file as a program does. No error and no warning may contain the word canary.
func configFrom(t *testing.T, file string) (cfg client.Config, warnings string, err error) {
	t.Helper()
	cfg = client.DefaultConfig()
	cfg.Seeds = []string{"b:9092"}
	properties, err := client.ReadProperties(strings.NewReader(file))
	if err == nil {
		client.Properties(properties)(&cfg)
		err, warnings = cfg.Validate(), strings.Join(cfg.Lint(), "\n")
	}
	require.NotContains(t, strings.ToLower(fmt.Sprintf("%v %s", err, warnings)), "canary")
	return cfg, warnings, err
}

func firstToken(t *testing.T, m sasl.Mechanism) string {
	t.Helper()
	session, err := m.Start(t.Context(), sasl.Peer{})
	require.NoError(t, err)
	token, _, err := session.Next(nil)
	require.NoError(t, err)
	return string(token)
}

func TestEveryWayToWriteALoginGivesTheSameOne(t *testing.T) {
	jaasFile := filepath.ToSlash(write(t, filepath.Join(t.TempDir(), "jaas.conf"),
		[]byte("\ufeffKafkaServer { a.B required; };\r\nKafkaClient {\r\n"+plainLogin+"\r\n};")))
	java := "security.protocol=SASL_SSL\nsasl.mechanism=PLAIN\nsasl.jaas.config=" + plainLogin + "\n"
	for name, file := range map[string]string{
		"Java":            java,
		"CRLF and a mark": "\ufeff" + strings.ReplaceAll(java, "\n", "\r\n"),
		"UTF-16":          "\xff\xfe" + strings.Join(strings.Split(java, ""), "\x00") + "\x00",
		"blanks":          strings.ReplaceAll(java, "\n", " \t\n\n  "),
		"comments":        "# sasl.mechanism=GSSAPI\n" + java + "! security.protocol=SSL\n",
		"lower case":      strings.NewReplacer("SASL_SSL", "sasl_ssl", "PLAIN", "plain").Replace(java),
		"with a registry": java +
			"schema.registry.url=https://r\nbasic.auth.credentials.source=USER_INFO\nbasic.auth.user.info=a:canary\nssl.client.auth=none",
		"librdkafka": "security.protocol=sasl_ssl\nsasl.mechanisms=PLAIN\nsasl.username=ann\nsasl.password=canary " +
			"\nssl.ca.location=probe",
		"empty values": "security.protocol=SASL_SSL\nsasl.jaas.config=\nssl.truststore.location=\nsasl.mechanism=PLAIN\n" +
			"sasl.username=ann\nsasl.password=canary",
		"both":        java + "sasl.mechanisms=PLAIN\nsasl.username=ann\nsasl.password=canary",
		"a JAAS file": "security.protocol=SASL_SSL\njava.security.auth.login.config=" + jaasFile,
		"KAFKA_OPTS":  "security.protocol=SASL_SSL\nsasl.mechanism=PLAIN",
	} {
		t.Setenv("KAFKA_OPTS", "-Djava.security.auth.login.config=/missing")
		if name == "KAFKA_OPTS" {
			t.Setenv("KAFKA_OPTS", "-Xmx1g '-Djava.security.auth.login.config="+jaasFile+"'")
		}
		cfg, warnings, err := configFrom(t, file)
		require.NoError(t, err, name)
		require.Empty(t, warnings, name)
		require.Equal(t, client.SecuritySASLSSL, cfg.Security, name)
		require.Equal(t, "\x00ann\x00canary", firstToken(t, cfg.SASL), name)
		require.NotContains(t, fmt.Sprintf("%+v", struct{ c client.Config }{cfg}), "canary", name)
	}
}

func TestEveryWayToWriteCertificatesGivesTheSameOnes(t *testing.T) {
	ca, dir := newAuthority(t, "authority"), t.TempDir()
	both := ca.leaf(t, "me", -year, year)
	key, cert, _ := bytes.Cut(both, []byte("-----BEGIN CERT"))
	cert = append([]byte("-----BEGIN CERT"), cert...)
	inline := func(pem []byte) string {
		return strings.ReplaceAll(strings.TrimSpace(string(pem)), "\n", " \\\n  ") + "\n"
	}
	file := func(name string, data []byte) string {
		return filepath.ToSlash(write(t, filepath.Join(dir, name), data)) + "\n"
	}
	for name, properties := range map[string]string{
		"inline": "ssl.truststore.certificates=" + inline(ca.pem) + "ssl.keystore.key=" + inline(key) +
			"ssl.keystore.certificate.chain=" + inline(cert),
		"librdkafka inline": "ssl.ca.pem=" + inline(ca.pem) + "ssl.key.pem=" + inline(key) + "ssl.certificate.pem=" +
			inline(cert),
		"librdkafka": "ssl.ca.location=" + file("ca.pem", ca.pem) + "ssl.key.location=" + file("tls.key", key) +
			"ssl.certificate.location=" + file("tls.crt", cert),
		"DER": "ssl.truststore.location=" + file("ca.cer", ca.cert.Raw) + "ssl.keystore.location=" +
			file("me.pem", both),
	} {
		cfg, _, err := configFrom(t, "security.protocol=SSL\n"+properties)
		require.NoError(t, err, name)
		conf, err := cfg.SSL.Build()
		require.NoError(t, err, name)
		require.Equal(t, "me", conf.Certificates[0].Leaf.Subject.CommonName, name)
		require.Len(t, conf.Certificates[0].Certificate, 1, name)
		require.NoError(t, conf.Certificates[0].Leaf.CheckSignatureFrom(ca.cert))
		_, err = ca.cert.Verify(x509.VerifyOptions{Roots: conf.RootCAs})
		require.NoError(t, err, name)
	}
}

func TestSettingsThatAreLeftOutGetAWarning(t *testing.T) {
	for file, want := range map[string]string{
		"socket.keepalive.enable=true\nlog.dirs=/a\nmy.own.setting=canary": "are ignored: log.dirs, my.own.setting, socket.keepalive.enable",
		"correct.horse.canary":                                               "are ignored: 1 that are not shown",
		"confluent.monitoring.interceptor.sasl.mechanism=x":                  "are ignored: confluent.monitoring.interceptor.sasl.mechanism",
		"sasl.oauthbearer.jwks.endpoint.url=https://canary":                  "sasl.oauthbearer.jwks.endpoint.url is ignored: it is for brokers",
		"metric.reporters=com.example.Reporter":                              "metric.reporters is ignored",
		"security.protocol=SSL\nssl.enabled.protocols=TLSv1.2,TLSv1.1,TLSv1": "are left out: TLSv1.1, TLSv1",
		"bootstrap.servers=SASL_SSL://b:9092":                                "set security.protocol=SASL_SSL",
		"ssl.truststore.location=ca.pem":                                     "security.protocol=PLAINTEXT does not encrypt",
		"security.protocol=SSL\nssl.endpoint.identification.algorithm=none":  "is not checked against its host name",
	} {
		_, warnings, err := configFrom(t, file)
		require.NoError(t, err, file)
		require.Contains(t, warnings, want)
	}
	cfg, _, _ := configFrom(t, "ssl.enabled.protocols=TLSv1.2,TLSv1.1")
	conf, err := cfg.SSL.Build()
	require.NoError(t, err)
	require.Equal(t, uint16(tls.VersionTLS12), conf.MinVersion)
}

func TestNoKeyOfABrokerIsTakenForATypingError(t *testing.T) {
	table, err := os.ReadFile("../fakebroker/internal/config/data/broker.tsv")
	require.NoError(t, err)
	var file strings.Builder
	for _, row := range strings.Split(strings.TrimSpace(string(table)), "\n")[1:] {
		key, _, _ := strings.Cut(row, "\t")
		fmt.Fprintf(&file, "%s=1\n", key)
	}
	_, warnings, err := configFrom(t, file.String())
	for line := range strings.Lines(fmt.Sprint(err)) { // 1 is a wrong value for some keys that a client has too
		assert.NotContains(t, line, "is not a configuration key")
	}
	require.Contains(t, warnings, "that are not shown")
}

func TestMistakesAreErrorsThatPrintNoSecret(t *testing.T) {
	for file, want := range map[string]string{
		"security.protocl=SSL":                                          "did you mean security.protocol?",
		"SECURITY_PROTOCOL=SSL":                                         "did you mean security.protocol?",
		"sasl.pasword=canary":                                           "did you mean sasl.password?",
		"spring.kafka.security.protocol=SSL":                            "remove the prefix from all keys",
		"ssl.require.something.that.is.new=true":                        "is not a configuration key",
		"ssl.crl.location=revoked.pem":                                  "ignoring it would weaken TLS",
		"enable.ssl.certificate.verification=false":                     "the check cannot be turned off",
		"sasl.mechanism=PLAIN\nsasl.mechanisms=GSSAPI":                  "is another name for sasl.mechanism",
		"sasl.username=ann\nsasl.password=canary":                       "sasl.mechanism: is required with sasl.username",
		"sasl.mechanism=PLAIN\nsasl.password=canary":                    "are both required",
		"sasl.mechanism=PLAIN\nsasl.username=ann\nsasl.password=canary": "this protocol does not log in",
		"sasl.username=bob\nsasl.jaas.config=" + plainLogin:             "differs from librdkafka's keys",
		"a.b=1\nssl.keystore.key=-----BEGIN PRIVATE KEY-----\nCanary+/0\n-----END PRIVATE KEY-----": `line 2: the PEM text stops before its END line: end each of its lines but the last with \`,
		"ssl.key.password=\nCanary123":                                       `line 2: expected KEY=VALUE; if it continues the line before it`,
		"ssl.key.password=\ncanary":                                          "an unknown key of 6 bytes is not shown",
		"ssl.key.password=\nCanary123==":                                     "an unknown key of 9 bytes is not shown",
		"sasl.jaas.config=a.B required\npassword=\"canary\";":                `password: is not a configuration key of this client; if it continues`,
		"request.timeout.ms=5 \\\nssl.key.password=canary":                   "request.timeout.ms=5 ssl.key.password=[redacted]: must be",
		"security.protocol=SSL ssl.key.password=canary":                      "must be one of PLAINTEXT",
		"bootstrap.servers=kafka://ann:canary@b:9092":                        "[redacted]@b:9092: must be host:port",
		"security.protocol=SSL\nssl.key.location=-----BEGIN canary -----END": "must be the name of a file",
		strings.Repeat(`{"canary": 1}`+"\n", 2000): "lines 1, 2, 3, 4, 5 and more: " +
			"expected KEY=VALUE; is this a properties file?",
		"\xfe\xed\xfe\xed\x00\x00\x00\x02canary": "line 1 has a NUL byte, as binary data",
	} {
		_, _, err := configFrom(t, file)
		require.ErrorContains(t, err, want)
	}
	var data strings.Builder
	for i := range 2000 {
		fmt.Fprintf(&data, "%d=canary\n", i)
	}
	_, _, err := configFrom(t, data.String())
	require.ErrorContains(t, err, "1990 more keys are unknown: is this the properties file of a Kafka client?")
	require.Equal(t, 10, strings.Count(err.Error(), "\n"))
}

func TestListenerNamesInFrontOfSeedsAreDropped(t *testing.T) {
	cfg, warnings, err := configFrom(t, "metadata.broker.list=PLAINTEXT://a:1, plaintext://b:2,OUTSIDE://[::1]:3")
	require.NoError(t, err)
	require.Empty(t, warnings)
	require.Equal(t, []string{"a:1", "b:2", "[::1]:3"}, cfg.Seeds)
	client.Seeds("PLAINTEXT://c:4")(&cfg)
	require.Equal(t, []string{"c:4"}, cfg.Seeds)
}

// lineHandler prints messages as they are, like the handler of slog.Default.
type lineHandler struct {
	slog.Handler
	out *log.Logger
}

func (h lineHandler) Handle(_ context.Context, r slog.Record) error {
	return h.out.Output(0, r.Message)
}

func TestLogMessagesAreEscaped(t *testing.T) {
	var out strings.Builder
	handler := lineHandler{slog.NewTextHandler(&out, nil), log.New(&out, "", 0)}
	cl, err := client.New(client.Seeds("b:9092"), client.Logger(slog.New(handler)))
	require.NoError(t, err)
	defer cl.Close()
	cl.Logger().Warn("group \x1b[2J\u202e\nWARN forged")
	require.Equal(t, `group \x1b[2J\u202e\nWARN forged`+"\n", out.String())
}
