package interop

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker"
)

// doctor runs the command and demands this end. It returns the last finding and the advice.
func doctor(t *testing.T, code int, addr string, properties []string, args ...string) (found, advice string) {
	t.Helper()
	args = append([]string{"doctor", "-b", addr}, args...)
	for _, p := range properties {
		args = append(args, "-X", p)
	}
	r := run(t, exec.Command(ottlaBin, args...), "")
	require.Equal(t, code, r.code, "%s%s", r.stdout, r.stderr)
	require.NotContains(t, r.stdout+r.stderr, saslPassword)
	lines := strings.Split(strings.TrimSpace(r.stdout), "\n")
	return lines[len(lines)-1], r.stderr
}

func plainLogin(user, password string) []string {
	return []string{"sasl.mechanism=PLAIN", fmt.Sprintf(`sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username="%s" password="%s";`, user, password)}
}

// TestDoctorAtApacheKafka comes to each port by each protocol, and with wrong logins.
func TestDoctorAtApacheKafka(t *testing.T) {
	long(t)
	t.Parallel()
	login, trust := plainLogin(saslUser, saslPassword), "ssl.truststore.location="+filepath.Join(certDir, "ca.pem")
	clients := map[string][]string{"PLAINTEXT": nil, "SSL": {trust}, "SASL_PLAINTEXT": login, "SASL_SSL": append(login[:2:2], trust)}
	for port := range clients {
		for protocol, properties := range clients {
			properties = append(properties[:len(properties):len(properties)], "security.protocol="+protocol)
			if protocol == port {
				found, _ := doctor(t, 0, kafkaListeners[port], properties)
				require.Contains(t, found, " sees ")
				continue
			}
			_, advice := doctor(t, 3, kafkaListeners[port], properties)
			require.Contains(t, advice, "set security.protocol="+port+"\n", "%s at %s", protocol, port)
		}
	}
	plaintext := "security.protocol=SASL_PLAINTEXT"
	for user, password := range map[string]string{saslUser: "wrong", "eve": "wrong"} {
		_, advice := doctor(t, 3, kafkaListeners["SASL_PLAINTEXT"], append(plainLogin(user, password), plaintext))
		require.Contains(t, advice, "check the password of "+user+" (client.SASL or sasl.jaas.config)")
	}
	_, advice := doctor(t, 3, kafkaListeners["LOGINS"], append(login[:2:2], "security.protocol=SASL_SSL", trust))
	require.Contains(t, advice, "set sasl.mechanism to SCRAM-SHA-256 or SCRAM-SHA-512 or OAUTHBEARER")
	_, advice = doctor(t, 3, kafkaListeners["SSL"], []string{"security.protocol=SSL"})
	require.Contains(t, advice, "is not signed by an authority trusted here (those of this system)")
}

// TestDoctorFindsMistakesInServerProperties has an Apache Kafka whose listeners have one mistake each.
func TestDoctorFindsMistakesInServerProperties(t *testing.T) {
	long(t)
	t.Parallel()
	ca, dir := fakebroker.NewAuthority(), t.TempDir()
	file := func(name string, text []byte) string {
		name = filepath.Join(dir, name)
		require.NoError(t, os.WriteFile(name, text, 0o600))
		return name
	}
	trust := file("ca.pem", ca.PEM())
	bad := map[string]string{"EXPIRED": file("expired.pem", ca.ServerPEM(fakebroker.Expired)), "EARLY": file("early.pem", ca.ServerPEM(fakebroker.NotYetValid)),
		"OTHER": file("other.pem", ca.ServerPEM(fakebroker.ForHosts("kafka.example")))}
	at := listeners{}
	p, err := onFreePorts(dir, 7, func(dir string, port int) (*process, error) {
		listen, advertise := []string{fmt.Sprint("CONTROLLER://127.0.0.1:", port+1)}, []string{}
		kinds := []string{"CONTROLLER:PLAINTEXT", "PLAINTEXT:PLAINTEXT", "LOST:PLAINTEXT", "CLIENTS:SASL_PLAINTEXT"}
		settings := []string{"inter.broker.listener.name=PLAINTEXT", "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:ANONYMOUS",
			"listener.name.clients.sasl.enabled.mechanisms=PLAIN", "delegation.token.secret.key=secret",
			"listener.name.clients.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required user_" + saslUser + `="` + saslPassword + `";`}
		for i, name := range []string{"PLAINTEXT", "CONTROLLER", "LOST", "CLIENTS", "EXPIRED", "EARLY", "OTHER"} {
			if name == "CONTROLLER" {
				continue
			}
			at[name] = fmt.Sprint("127.0.0.1:", port+i)
			listen = append(listen, name+"://"+at[name])
			if name == "LOST" {
				advertise = append(advertise, fmt.Sprint("LOST://kafka..internal:", port+i))
			} else {
				advertise = append(advertise, name+"://"+at[name])
			}
			if bad[name] != "" {
				kinds = append(kinds, name+":SSL")
				prefix := "listener.name." + strings.ToLower(name) + ".ssl.keystore."
				settings = append(settings, prefix+"type=PEM", prefix+"location="+bad[name])
			}
		}
		return formatKafka(dir, nil, at, slices.Concat(smallSettings(filepath.Join(dir, "data"), port), settings, []string{
			"listeners=" + strings.Join(listen, ","), "advertised.listeners=" + strings.Join(advertise, ","), "listener.security.protocol.map=" + strings.Join(kinds, ",")}))
	})
	require.NoError(t, err)
	t.Cleanup(func() { p.stop() })

	found, advice := doctor(t, 3, at["LOST"], nil)
	require.Contains(t, found, "kafka..internal:")
	require.Contains(t, advice, "broker 1 tells clients to use this address: set advertised.listeners")
	login := append(plainLogin(saslUser, saslPassword), "security.protocol=SASL_PLAINTEXT")
	for flag, says := range map[string]string{"--read=orders": "User:ann may not DESCRIBE TOPIC orders", "--group=billing": "User:ann may not READ GROUP billing"} {
		found, advice = doctor(t, 1, at["CLIENTS"], login, flag)
		require.Contains(t, found, says)
		require.Contains(t, advice, "ottla acls set User:ann read ")
	}
	for name, says := range map[string]string{"EXPIRED": "the broker's certificate CN=localhost ended on ", "EARLY": "the broker's certificate CN=localhost is not valid before ",
		"OTHER": "the broker's certificate is for other names: CN=kafka.example is for kafka.example"} {
		_, advice = doctor(t, 3, at[name], []string{"security.protocol=SSL", "ssl.truststore.location=" + trust})
		require.Contains(t, advice, says)
	}
	t.Run("delegation tokens", func(t *testing.T) { compareTokenTools(t, at["CLIENTS"], login) })
}

// compareTokenTools makes, lists and ends a token with Apache Kafka's tool and with ottla's of the same name.
func compareTokenTools(t *testing.T, addr string, login []string) {
	conf := filepath.Join(t.TempDir(), "client.properties")
	require.NoError(t, os.WriteFile(conf, []byte(strings.Join(login, "\n")), 0o600))
	varying := regexp.MustCompile(`\S{80,}|[\w-]{22}|\d{4}-\d\d-\d\dT\d\d:\d\d`) // HMACs, ids and dates
	ours := func(args ...string) string {
		r := run(t, exec.Command(ottlaBin, append([]string{"kafka-delegation-tokens", "--bootstrap-server", addr, "--command-config", conf}, args...)...), "")
		require.Zero(t, r.code, r.stderr)
		return r.stdout
	}
	theirs := func(args ...string) string {
		return java(t, "", "org.apache.kafka.tools.DelegationTokenCommand", append([]string{"--bootstrap-server", addr, "--command-config", conf}, args...)...)
	}
	create := []string{"--create", "--max-life-time-period", "-1", "--renewer-principal", "User:bob"}
	made := ours(create...)
	require.Equal(t, varying.ReplaceAllString(theirs(create...), "X"), varying.ReplaceAllString(made, "X"))
	eventually(t, "both tokens are listed", func() bool { return strings.Contains(ours("--describe"), "Total number of tokens : 2") })
	describe := []string{"--describe", "--owner-principal", "User:" + saslUser} // without an owner, Apache Kafka's tool lists none
	require.Equal(t, varying.ReplaceAllString(theirs(describe...), "X"), varying.ReplaceAllString(ours(describe...), "X"))
	fields := strings.Fields(made[strings.Index(made, "MAXDATE"):])
	require.Contains(t, ours("--renew", "--renew-time-period", "-1", "--hmac", fields[2]), "Completed renew operation. New expiry date : 2")
	require.Contains(t, ours("--expire", "--expiry-time-period", "-1", "--hmac", fields[2]), "Completed expire operation. New expiry date : 2")
	eventually(t, "one token is left", func() bool { return strings.Contains(ours("--describe"), "Total number of tokens : 1") })
}
