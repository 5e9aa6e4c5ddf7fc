package fakebroker_test

import (
	"crypto/tls"
	"crypto/x509"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// stores is where key stores of Java are, in three formats. The password is store-pw.
const stores = "../wire/keystore/testdata/"

const plainModule = "org.apache.kafka.common.security.plain.PlainLoginModule required "

// An Apache Kafka's server.properties gives a broker with the same listeners, each with its own security.
func TestServerPropertiesOfApacheKafkaWork(t *testing.T) {
	k := fakebroker.Start(t, fakebroker.Properties(map[string]string{
		"process.roles":                                        "broker,controller",
		"node.id":                                              "7",
		"controller.quorum.bootstrap.servers":                  "localhost:9093",
		"controller.listener.names":                            "QUORUM",
		"listeners":                                            "INSIDE://127.0.0.1:0,Outside://127.0.0.1:0,CERTIFIED://127.0.0.1:0,QUORUM://:9093",
		"advertised.listeners":                                 "INSIDE://localhost:0,CERTIFIED://localhost:0,QUORUM://localhost:9093",
		"inter.broker.listener.name":                           "INSIDE",
		"listener.security.protocol.map":                       "QUORUM:PLAINTEXT,INSIDE:PLAINTEXT,OUTSIDE:SASL_SSL,CERTIFIED:SSL",
		"log.dirs":                                             filepath.Join(t.TempDir(), "data"),
		"ssl.keystore.location":                                stores + "alice.p12",
		"ssl.keystore.password":                                "store-pw",
		"ssl.keystore.type":                                    "PKCS12",
		"listener.name.outside.sasl.enabled.mechanisms":        "PLAIN,SCRAM-SHA-256",
		"listener.name.outside.plain.sasl.jaas.config":         plainModule + `user_alice="alice-pw";`,
		"listener.name.outside.scram-sha-256.sasl.jaas.config": "org.apache.kafka.common.security.scram.ScramLoginModule required;",
		"listener.name.certified.ssl.client.auth":              "required",
		"listener.name.certified.ssl.truststore.location":      stores + "trust.jks",
		"listener.name.certified.ssl.truststore.password":      "store-pw",
		"ssl.principal.mapping.rules":                          `RULE:^CN=(.*?),OU=(.*?),.*$/$1@$2/L,DEFAULT`,
		"authorizer.class.name":                                "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
		"super.users":                                          "User:alice@data;User:ANONYMOUS",
		"num.partitions":                                       "1",
	}))
	inside, outside, certified := k.ListenerAddr("INSIDE"), k.ListenerAddr("OUTSIDE"), k.ListenerAddr("CERTIFIED")
	require.Regexp(t, "^localhost:[1-9]", inside)
	require.Regexp(t, "^127.0.0.1:[1-9]", outside)

	asks := func(addr string, properties map[string]string) error {
		cl, err := client.New(client.Seeds(addr), client.Properties(properties), client.Logger(nil))
		require.NoError(t, err)
		defer cl.Close()
		resp, err := cl.Request(t.Context(), client.AnyBroker(), message.NewDescribeAclsRequest())
		if err == nil && resp.(*message.DescribeAclsResponse).ErrorCode != 0 {
			return errcode.Code(resp.(*message.DescribeAclsResponse).ErrorCode)
		}
		return err
	}
	trust := map[string]string{"ssl.truststore.type": "PKCS12", "ssl.truststore.location": stores + "trust.p12", "ssl.truststore.password": "store-pw",
		"ssl.endpoint.identification.algorithm": ""}
	with := func(more map[string]string) map[string]string {
		for name, value := range trust {
			more[name] = value
		}
		return more
	}
	require.NoError(t, asks(inside, nil))
	login := map[string]string{"security.protocol": "SASL_SSL", "sasl.mechanism": "PLAIN", "sasl.jaas.config": plainModule + `username="alice" password="alice-pw";`}
	require.ErrorIs(t, asks(outside, with(login)), errcode.ClusterAuthorizationFailed, "alice has logged in, and is no super user")
	login["sasl.jaas.config"] = plainModule + `username="alice" password="x";`
	require.ErrorIs(t, asks(outside, login), client.ErrAuth)
	require.NoError(t, asks(certified, with(map[string]string{"security.protocol": "SSL", "ssl.keystore.type": "PEM", "ssl.keystore.location": stores + "alice.pem"})),
		"the certificate's subject becomes alice@data")
	require.Error(t, asks(certified, with(map[string]string{"security.protocol": "SSL"})), "without a certificate")

	login["sasl.jaas.config"] = plainModule + `username="alice" password="alice-pw";`
	fork := k.Fork(t)
	require.NotEqual(t, outside, fork.ListenerAddr("OUTSIDE"))
	require.ErrorIs(t, asks(fork.ListenerAddr("OUTSIDE"), login), errcode.ClusterAuthorizationFailed, "a fork has listeners like these")
}

func TestWrongListenersAreErrorsAtTheStart(t *testing.T) {
	tls := map[string]string{"listeners": "SSL://127.0.0.1:0"}
	sasl := map[string]string{"listeners": "SASL_PLAINTEXT://127.0.0.1:0"}
	for _, c := range []struct {
		base map[string]string
		more map[string]string
		says string
	}{
		{sasl, map[string]string{"sasl.enabled.mechanisms": "OAUTHBEARER", "listener.name.sasl_plaintext.oauthbearer.sasl.server.callback.handler.class": "com.example.Validator"},
			"oauthbearer.sasl.server.callback.handler.class=com.example.Validator: this broker runs no Java classes"},
		{nil, map[string]string{"principal.builder.class": "com.example.Names"}, "principal.builder.class=com.example.Names"},
		{sasl, map[string]string{"sasl.enabled.mechanisms": "OAUTHBEARER", "sasl.oauthbearer.jwks.endpoint.url": "file:///missing",
			"sasl.oauthbearer.expected.audience": "kafka", "sasl.oauthbearer.expected.issuer": "idp"}, "sasl.oauthbearer.jwks.endpoint.url: "},
		{tls, nil, "listener SSL: listener.name.ssl.ssl.keystore.location is not set"},
		{tls, map[string]string{"ssl.keystore.location": "missing"}, "ssl.keystore.location: open missing"},
		{tls, map[string]string{"ssl.keystore.location": stores + "alice.p12"}, "the file is PKCS12 with a password: set listener.name.ssl.ssl.keystore.password"},
		{tls, map[string]string{"ssl.enabled.protocols": "TLSv1.1"}, `ssl.enabled.protocols: "TLSv1.1" is not supported`},
		{tls, map[string]string{"listener.name.ssl.ssl.cipher.suites": "NULL"}, `listener.name.ssl.ssl.cipher.suites: "NULL" is not a cipher suite`},
		{tls, map[string]string{"ssl.keystore.location": stores + "alice.pem", "ssl.principal.mapping.rules": "RULE:(?!a).*/x/"}, "ssl.principal.mapping.rules: rule \"RULE:(?!a).*/x/\": the lookahead (?! at character 1"},
		{sasl, map[string]string{"sasl.enabled.mechanisms": "PLAIN"}, "there are no users: set listener.name.sasl_plaintext.plain.sasl.jaas.config"},
		{sasl, map[string]string{"sasl.enabled.mechanisms": "DIGEST-MD5"}, "sasl.enabled.mechanisms has DIGEST-MD5"},
		{sasl, map[string]string{"sasl.enabled.mechanisms": "PLAIN", "plain.sasl.jaas.config": "nonsense"}, "plain.sasl.jaas.config must end with a semicolon"},
		{sasl, map[string]string{"sasl.enabled.mechanisms": "OAUTHBEARER", "sasl.oauthbearer.jwks.endpoint.url": "file:///x"}, "oauthbearer.sasl.oauthbearer.expected.audience is not set"},
		{map[string]string{"process.roles": "broker"}, nil, "process.roles=broker: a node alone is broker and controller"},
		{map[string]string{"advertised.listeners": "PLAINTEXT://x:1"}, nil, "advertised.listeners cannot be set here"},
	} {
		_, err := fakebroker.New(fakebroker.Properties(c.base), fakebroker.Properties(c.more))
		require.ErrorContains(t, err, c.says)
	}
	_, err := fakebroker.New(fakebroker.Listen("127.0.0.1:0"), fakebroker.Config("listeners", "PLAINTEXT://127.0.0.1:0"))
	require.ErrorContains(t, err, "use one of them")
}

func TestChangedCertificatesAreUsedByNewConnections(t *testing.T) {
	file := filepath.Join(t.TempDir(), "keys")
	put := func(name string, at time.Time) {
		data, err := os.ReadFile(stores + name)
		require.NoError(t, err)
		require.NoError(t, os.WriteFile(file+".new", data, 0o600))
		require.NoError(t, os.Chtimes(file+".new", at, at))
		require.NoError(t, os.Rename(file+".new", file))
	}
	put("alice.pem", time.Now().Add(-time.Hour))
	k := fakebroker.Start(t, fakebroker.Properties(map[string]string{"listeners": "SSL://127.0.0.1:0", "ssl.keystore.location": file, "ssl.keystore.password": "store-pw"}))
	shown := func() *x509.Certificate {
		c, err := tls.Dial("tcp", k.Addrs()[0], &tls.Config{InsecureSkipVerify: true})
		require.NoError(t, err)
		defer c.Close()
		return c.ConnectionState().PeerCertificates[0]
	}
	before := shown()
	require.Equal(t, "Alice", before.Subject.CommonName)
	require.NoError(t, os.WriteFile(file, []byte("half a file"), 0o600))
	require.Equal(t, before, shown(), "a file that cannot be read changes nothing")
	require.NoError(t, os.WriteFile(file, fakebroker.NewAuthority().ServerPEM(), 0o600))
	require.NotEqual(t, before, shown())
}

// A session of 3 s can be prolonged, but not twice within a second.
func TestLoginsCanBeRepeatedOnceASecond(t *testing.T) {
	synctest.Test(t, testRepeatedLogins)
}

func testRepeatedLogins(t *testing.T) {
	k := fakebroker.Start(t, fakebroker.User("alice", "secret"), fakebroker.Config("connections.max.reauth.ms", "3000"))
	c := connect(t, k)
	login := func() errcode.Code {
		shake := call[*message.SaslHandshakeResponse](c, 1, &message.SaslHandshakeRequest{Mechanism: "PLAIN"})
		if shake.ErrorCode != 0 {
			return errcode.Code(shake.ErrorCode)
		}
		return errcode.Code(call[*message.SaslAuthenticateResponse](c, 2, &message.SaslAuthenticateRequest{AuthBytes: []byte("\x00alice\x00secret")}).ErrorCode)
	}
	require.Equal(t, errcode.None, login())
	require.Equal(t, errcode.None, login())
	require.Equal(t, errcode.IllegalSaslState, login())
	require.NotEmpty(t, call[*message.MetadataResponse](c, 12, message.NewMetadataRequest()).Brokers, "the session goes on")
	time.Sleep(time.Second)
	require.Equal(t, errcode.None, login())
}

func TestPropertiesAreTrimmedAndMayNameAJAASFile(t *testing.T) {
	dir := t.TempDir()
	jaas := filepath.Join(dir, "jaas.conf")
	require.NoError(t, os.WriteFile(jaas,
		[]byte("KafkaServer { "+plainModule+`user_ann="a"; };`+"own.KafkaServer { "+plainModule+`user_bob="b"; };`),
		0o600))
	pem, err := os.ReadFile(stores + "alice.pem")
	require.NoError(t, err)
	var log wiretest.Log
	k := fakebroker.Start(t, fakebroker.ClusterID("my cluster"), fakebroker.Properties(map[string]string{
		"log.dirs": filepath.Join(dir, "data") + "\n", "process.roles": "broker,controller ",
		"log.message.format.version": "2.8",
		"listeners":                  "ALL://127.0.0.1:0,OWN://127.0.0.1:0 ", "listener.security.protocol.map": "ALL:SASL_SSL,OWN:SASL_SSL",
		"sasl.enabled.mechanisms": "PLAIN", "java.security.auth.login.config": jaas,
		"ssl.keystore.key": strings.ReplaceAll(string(pem), "\n", " "), "ssl.enabled.protocols": "TLSv1,TLSv1.2",
	}), fakebroker.Logger(log.Logger(slog.LevelWarn)))
	require.DirExists(t, filepath.Join(dir, "data"))
	login := func(listener, user, password string) error {
		cl, err := client.New(client.Seeds(k.ListenerAddr(listener)), client.Logger(slog.New(slog.DiscardHandler)),
			client.Properties(map[string]string{
				"security.protocol": "SASL_SSL", "ssl.ca.location": stores + "trust.pem",
				"ssl.endpoint.identification.algorithm": "",
				"sasl.mechanism":                        "PLAIN", "sasl.username": user, "sasl.password": password}))
		require.NoError(t, err)
		defer cl.Close()
		resp, err := cl.Request(t.Context(), client.AnyBroker(), message.NewDescribeClusterRequest())
		if err == nil {
			require.Equal(t, "my cluster", resp.(*message.DescribeClusterResponse).ClusterId)
		}
		return err
	}
	require.NoError(t, login("ALL", "ann", "a"))
	require.NoError(t, login("OWN", "bob", "b"))
	require.ErrorIs(t, login("OWN", "ann", "a"), client.ErrAuth)
	require.NoError(t, k.Close())
	require.Contains(t, log.String(), "has dropped them: log.message.format.version")
	require.Contains(t, log.String(), "are left out")
}
