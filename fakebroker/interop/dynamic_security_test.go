package interop

import (
	"crypto/tls"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/sasl"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// reconfigured is a broker whose security is changed while it runs.
type reconfigured struct {
	t     *testing.T
	plain string
	tls   string // address of the listener TLS
	marks int
}

// alter sets configs of broker 1 and returns what it answers. A value of "-" deletes.
func (r *reconfigured) alter(pairs ...string) string {
	req := message.NewIncrementalAlterConfigsRequest()
	res := message.IncrementalAlterConfigsRequestAlterConfigsResource{ResourceType: 4, ResourceName: "1"}
	for i := 0; i < len(pairs); i += 2 {
		c := message.IncrementalAlterConfigsRequestAlterableConfig{Name: pairs[i], Value: &pairs[i+1]}
		if pairs[i+1] == "-" {
			c.ConfigOperation, c.Value = 1, nil
		}
		res.Configs = append(res.Configs, c)
	}
	req.Resources = append(req.Resources, res)
	row := asked[*message.IncrementalAlterConfigsResponse](r.t, r.plain, req).Responses[0]
	return fmt.Sprint(errcode.Code(row.ErrorCode), " ", deref(row.ErrorMessage))
}

// undo deletes a config, and waits until the broker shows a change that was made after that. Apache Kafka answers before it has applied a
// change, and would judge the next one by a state in between.
func (r *reconfigured) undo(name string) {
	r.alter(name, "-")
	r.marks++
	const key = "log.segment.delete.delay.ms"
	mark := fmt.Sprint(20_000 + r.marks)
	require.Contains(r.t, r.alter(key, mark), "NONE")
	req := &message.DescribeConfigsRequest{Resources: []message.DescribeConfigsResource{{ResourceType: 4, ResourceName: "1", ConfigurationKeys: []string{key}}}}
	eventually(r.t, "the broker has applied the deletion of "+name, func() bool {
		return deref(asked[*message.DescribeConfigsResponse](r.t, r.plain, req).Results[0].Configs[0].Value) == mark
	})
}

// certificate is the serial number of the certificate that new connections get.
func (r *reconfigured) certificate() string {
	conn, err := tls.Dial("tcp", r.tls, &tls.Config{InsecureSkipVerify: true, MaxVersion: tls.VersionTLS12})
	if err != nil {
		return err.Error()
	}
	defer conn.Close()
	return conn.ConnectionState().PeerCertificates[0].SerialNumber.String()
}

// TestSecurityIsChangedWithoutARestart asks both brokers the same, and compares their answers and certificates.
func TestSecurityIsChangedWithoutARestart(t *testing.T) {
	long(t)
	t.Parallel()
	ca, dir := fakebroker.NewAuthority(), t.TempDir()
	file := func(name string, text []byte) string {
		path := filepath.Join(dir, name)
		require.NoError(t, os.WriteFile(path, text, 0o600))
		return path
	}
	first, second := file("first.pem", ca.ServerPEM(fakebroker.ForHosts("localhost", "127.0.0.1"))), file("second.pem", ca.ServerPEM(fakebroker.ForHosts("localhost", "127.0.0.1")))
	elsewhere, broken := file("elsewhere.pem", ca.ServerPEM(fakebroker.ForHosts("example.com"))), file("broken.pem", ca.PEM())
	settings := func(data string, port int) []string {
		return append(smallSettings(data, port), "delegation.token.secret.key=secret",
			fmt.Sprintf("listeners=PLAINTEXT://127.0.0.1:%d,CONTROLLER://127.0.0.1:%d,TLS://127.0.0.1:%d,LOGIN://127.0.0.1:%d", port, port+1, port+2, port+3),
			"listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,TLS:SSL,LOGIN:SASL_PLAINTEXT",
			"listener.name.tls.ssl.keystore.type=PEM", "listener.name.tls.ssl.keystore.location="+first,
			"listener.name.login.sasl.enabled.mechanisms=PLAIN", `listener.name.login.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required user_ann="pw";`)
	}
	at := func(port int) listeners {
		return listeners{"PLAINTEXT": fmt.Sprint("127.0.0.1:", port), "TLS": fmt.Sprint("127.0.0.1:", port+2), "LOGIN": fmt.Sprint("127.0.0.1:", port+3)}
	}
	var kafka listeners
	p, err := onFreePorts(t.TempDir(), 4, func(dir string, port int) (*process, error) {
		kafka = at(port)
		return formatKafka(dir, nil, kafka, settings(filepath.Join(dir, "data"), port))
	})
	require.NoError(t, err)
	t.Cleanup(func() { p.stop() })
	port := reserve(t, 4)
	conf := file("server.properties", []byte(strings.Join(settings(filepath.Join(dir, "data"), port), "\n")+"\n"))
	startOttla(t, "--port", "9092", conf)

	tell := func(l listeners) (said []string) {
		r := &reconfigured{t: t, plain: l["PLAINTEXT"], tls: l["TLS"]}
		serials := map[string]string{}
		look := func() string { // which of the certificates so far
			s := r.certificate()
			if _, known := serials[s]; !known {
				serials[s] = fmt.Sprint("certificate ", len(serials)+1)
			}
			return serials[s]
		}
		say := func(what string, pairs ...string) {
			answer, _, _ := strings.Cut(r.alter(pairs...), ".pem") // behind that ottla says why
			said = append(said, what+": "+answer)
		}
		see := func(certificate, what string, pairs ...string) { // Apache Kafka answers before it has done it
			say(what, pairs...)
			eventually(t, what+" leads to "+certificate, func() bool { return look() == certificate })
		}
		see("certificate 1", "nothing")
		const name = "listener.name.tls.ssl.keystore."
		see("certificate 2", "another certificate", name+"location", second, name+"type", "PEM")
		see("certificate 2", "for other hosts", name+"location", elsewhere)
		see("certificate 2", "without a key", name+"location", broken)
		see("certificate 2", "no file", name+"location", filepath.Join(dir, "none.pem"))
		see("certificate 1", "the first one again", name+"location", first)
		see("certificate 2", "the second one again", name+"location", second)
		see("certificate 1", "as at the start", name+"location", "-", name+"type", "-")
		const auth, versions, users = "listener.name.tls.ssl.client.auth", "listener.name.tls.ssl.enabled.protocols", "listener.name.login.plain.sasl.jaas.config"
		see("certificate 1", "without effect", auth, "required", versions, "TLSv1.3", users, `org.apache.kafka.common.security.plain.PlainLoginModule required user_ann="new";`)
		for _, password := range []string{"pw", "new"} {
			_, err := whoAmI(t, newClient(t, l["LOGIN"], client.SASL(sasl.Plain(sasl.User("ann", password))), client.Logger(nil)))
			said = append(said, fmt.Sprint("    password ", password, ": ", err == nil))
		}
		say("away with it", auth, "-", versions, "-", users, "-")
		for _, key := range []string{"tls.ssl.cipher.suites=TLS_AES_128_GCM_SHA256", "tls.ssl.truststore.type=PEM", "tls.ssl.endpoint.identification.algorithm=", "tls.ssl.principal.mapping.rules=DEFAULT",
			"login.sasl.enabled.mechanisms=SCRAM-SHA-256", "login.connections.max.reauth.ms=1000", "login.plain.connections.max.reauth.ms=1000", "login.sasl.kerberos.service.name=kafka",
			"login.max.connections=100", "tls.max.connection.creation.rate=100", "login.scram-sha-256.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;",
			"other.ssl.client.auth=required", "other.sasl.enabled.mechanisms=PLAIN", "other.plain.sasl.jaas.config=x", "other.ssl.keystore.location=" + second} {
			key, value, _ := strings.Cut(key, "=")
			say(key, "listener.name."+key, value)
			r.undo("listener.name." + key)
		}
		for _, key := range []string{"ssl.keystore.location=" + second, "sasl.enabled.mechanisms=PLAIN", "sasl.jaas.config=x", "ssl.client.auth=none", "sasl.mechanism.inter.broker.protocol=PLAIN",
			"connections.max.reauth.ms=1000", "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,TLS:SASL_SSL,LOGIN:SASL_PLAINTEXT", "super.users=User:x", "plain.sasl.jaas.config=x"} {
			key, value, _ := strings.Cut(key, "=")
			say(key, key, value)
			r.undo(key)
		}
		return said
	}
	theirs, ours := tell(kafka), tell(at(port))
	t.Logf("Apache Kafka:\n%s", strings.Join(theirs, "\n"))
	require.Equal(t, strings.Join(theirs, "\n"), strings.Join(ours, "\n"))
	require.Equal(t, strings.Join(tokensByTool(t, kafka["LOGIN"]), "\n"), strings.Join(tokensByTool(t, at(port)["LOGIN"]), "\n"))
}
