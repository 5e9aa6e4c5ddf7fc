package interop

import (
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
)

// A loginWay is a way to say who one is. Our client and Java's have the same properties. kcat is left out where Debian's cannot do it: its
// librdkafka 2.0.2 cannot fetch tokens, and by SCRAM it repeats the nonce in the wrong form, which Apache Kafka refuses since
// CVE-2024-56128, and ottla too.
type loginWay struct {
	name, listener, user string
	java                 map[string]string
	kcat                 []string // nil: it cannot
}

// loginWays are all mechanisms with and without TLS, and certificates.
func loginWays(t *testing.T, r realm, idp string, clients *clientAuthority) (all []loginWay) {
	const module = "org.apache.kafka.common.security."
	ca := filepath.Join(certDir, "ca.pem")
	keys := clients.store(t, "anna", time.Now().Add(20*time.Hour))
	for _, l := range []struct{ listener, protocol string }{{"EVERY", "SASL_PLAINTEXT"}, {"EVERYTLS", "SASL_SSL"}} {
		for _, m := range []struct {
			name, user, jaas string
			kcat             []string
		}{
			{"PLAIN", "anna", module + `plain.PlainLoginModule required username="anna" password="anna-pw";`, []string{"sasl.username=anna", "sasl.password=anna-pw"}},
			{"SCRAM-SHA-256", "anna", module + `scram.ScramLoginModule required username="anna" password="anna-scram";`, nil},
			{"SCRAM-SHA-512", "anna", module + `scram.ScramLoginModule required username="anna" password="anna-scram";`, nil},
			{"GSSAPI", "alice", `com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true storeKey=true keyTab="` + r.file("alice.keytab") + `" principal="alice@OTTLA.TEST";`,
				[]string{"sasl.kerberos.service.name=kafka", "sasl.kerberos.principal=alice", "sasl.kerberos.keytab=" + r.file("alice.keytab")}},
			{"OAUTHBEARER", "anna", module + `oauthbearer.OAuthBearerLoginModule required unsecuredLoginStringClaim_sub="anna";`,
				[]string{"enable.sasl.oauthbearer.unsecure.jwt=true", "sasl.oauthbearer.config=principal=anna"}},
		} {
			kcat := append([]string{"security.protocol=" + l.protocol, "sasl.mechanism=" + m.name, "ssl.ca.location=" + ca}, m.kcat...)
			if m.kcat == nil {
				kcat = nil
			}
			all = append(all, loginWay{m.name + " " + l.protocol, l.listener, m.user,
				map[string]string{"security.protocol": l.protocol, "sasl.mechanism": m.name, "sasl.jaas.config": m.jaas, "sasl.kerberos.service.name": "kafka",
					"ssl.truststore.type": "PEM", "ssl.truststore.location": ca}, kcat})
		}
	}
	return append(all,
		loginWay{"certificate", "MTLS", "CN=anna", map[string]string{"security.protocol": "SSL", "ssl.truststore.type": "PEM", "ssl.truststore.location": ca,
			"ssl.keystore.type": "PEM", "ssl.keystore.location": keys}, []string{"security.protocol=SSL", "ssl.ca.location=" + ca, "ssl.certificate.location=" + keys, "ssl.key.location=" + keys}},
		loginWay{"signed token", "OIDC", "app", map[string]string{"security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "OAUTHBEARER",
			"sasl.jaas.config": module + "oauthbearer.OAuthBearerLoginModule required;", "sasl.oauthbearer.token.endpoint.url": idp + "/token", "sasl.oauthbearer.scope": "kafka",
			"sasl.login.callback.handler.class":             module + "oauthbearer.OAuthBearerLoginCallbackHandler",
			"sasl.oauthbearer.client.credentials.client.id": "app", "sasl.oauthbearer.client.credentials.client.secret": "app-pw"}, nil})
}

// sharedTools are Java's tools for tests that run side by side.
type sharedTools struct {
	mu    sync.Mutex
	tools *tools
}

func (s *sharedTools) run(class string, args ...string) (result, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.tools.run(class, args...)
}

// everyWay comes to one broker in every way, with each client.
func everyWay(t *testing.T, at listeners, ways []loginWay, tools *sharedTools, r realm) {
	require.NoError(t, admin.New(newClient(t, at["PLAINTEXT"])).SetPassword(t.Context(), "anna", "anna-scram"))
	for _, w := range ways {
		if strings.HasPrefix(w.name, "SCRAM") {
			eventually(t, "the broker knows the password for "+w.name, func() bool {
				_, err := whoAmI(t, newClient(t, at[w.listener], client.Properties(w.java), client.Logger(nil)))
				return err == nil
			})
		}
	}
	dir := t.TempDir()
	for i, w := range ways {
		t.Run(w.name, func(t *testing.T) {
			token, err := whoAmI(t, newClient(t, at[w.listener], client.Properties(w.java), client.Logger(nil)))
			require.NoError(t, err)
			require.Equal(t, w.user, token.PrincipalName)

			t.Run("franz-go", func(t *testing.T) { franzLogsIn(t, at[w.listener], w, r) })
			t.Run("sarama", func(t *testing.T) { saramaLogsIn(t, at[w.listener], w, r) })

			conf, text := filepath.Join(dir, fmt.Sprint(i, ".properties")), ""
			for _, name := range slices.Sorted(maps.Keys(w.java)) {
				text += name + "=" + w.java[name] + "\n"
			}
			require.NoError(t, os.WriteFile(conf, []byte(text), 0o600))
			r, err := tools.run(topicCommand, "--bootstrap-server", at[w.listener], "--command-config", conf, "--list")
			require.NoError(t, err)
			require.Zero(t, r.code, "%s%s", r.stdout, r.stderr)

			if w.kcat == nil {
				return
			}
			args := []string{"-m", "60", "-L", "-b", at[w.listener]}
			for _, x := range w.kcat {
				args = append(args, "-X", x)
			}
			cmd := exec.Command("kcat", args...)
			cmd.Env = append(os.Environ(), "KRB5CCNAME="+filepath.Join(dir, "tickets"))
			listed := run(t, cmd, "")
			require.Zero(t, listed.code, listed.stderr)
			require.Contains(t, listed.stdout, "broker 1 at "+at[w.listener])
		})
	}
}
