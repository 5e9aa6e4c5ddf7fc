package main

import (
	"crypto/tls"
	"encoding/json"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
	"github.com/ottla-kafka/ottla/wire/acl"
)

// jaas are the properties of a login.
func jaas(mechanism, user, password string) []string {
	module := "scram.ScramLoginModule"
	if mechanism == "PLAIN" {
		module = "plain.PlainLoginModule"
	}
	return []string{"sasl.mechanism=" + mechanism,
		fmt.Sprintf(`sasl.jaas.config=org.apache.kafka.common.security.%s required username="%s" password="%s";`, module, user, password)}
}

// sick runs the doctor with properties, and returns the last line of its output and its advice.
func sick(t *testing.T, code int, addr string, properties []string, args ...string) (found, advice string) {
	t.Helper()
	args = append([]string{"doctor", "-b", addr}, args...)
	for _, p := range properties {
		args = append(args, "-X", p)
	}
	got, out, errs := typed(t, "", args...)
	require.Equal(t, code, got, "%s%s", out, errs)
	lines := strings.Split(strings.TrimSpace(out), "\n")
	for _, line := range lines[:len(lines)-1] {
		require.True(t, strings.HasPrefix(line, "ok "), out)
	}
	found = lines[len(lines)-1]
	require.True(t, strings.HasPrefix(found, "WRONG "), out)
	require.Equal(t, 1, strings.Count(errs, "\n"), errs)
	for _, text := range []string{out, errs} {
		require.NotContains(t, text, "canary")
	}
	return found, errs
}

func TestDoctorNamesTheRightProtocol(t *testing.T) {
	t.Parallel()
	ca := fakebroker.NewAuthority()
	trust := filepath.Join(t.TempDir(), "ca.pem")
	require.NoError(t, os.WriteFile(trust, ca.PEM(), 0o600))
	user, encrypted := fakebroker.User("ann", "canary"), fakebroker.TLS(ca.Server())
	login, authority := jaas("PLAIN", "ann", "canary"), "ssl.truststore.location="+trust
	ports := map[string][]fakebroker.Option{"PLAINTEXT": nil, "SSL": {encrypted}, "SASL_PLAINTEXT": {user}, "SASL_SSL": {user, encrypted}}
	clients := map[string][]string{"PLAINTEXT": nil, "SSL": {authority}, "SASL_PLAINTEXT": login, "SASL_SSL": append(login[:2:2], authority)}
	for port, opts := range ports {
		k := fakebroker.Start(t, append(opts, fakebroker.Listen("127.0.0.1:0"))...)
		for protocol, properties := range clients {
			properties = append(properties[:len(properties):len(properties)], "security.protocol="+protocol)
			if protocol == port {
				args := []string{"doctor", "-b", k.Addrs()[0]}
				for _, p := range properties {
					args = append(args, "-X", p)
				}
				require.NotContains(t, succeeds(t, args...), "WRONG")
				continue
			}
			_, advice := sick(t, cli.ExitConnect, k.Addrs()[0], properties)
			require.Contains(t, advice, "set security.protocol="+port+"\n", "%s at %s", protocol, port)
			if strings.HasPrefix(port, "SASL") {
				require.Contains(t, advice, "wants a SASL login (PLAIN, SCRAM-SHA-256, SCRAM-SHA-512)")
			}
		}
	}
}

func TestDoctorExplainsRefusedLogins(t *testing.T) {
	k := startBroker(t, fakebroker.User("ann", "secret"), fakebroker.Config("sasl.enabled.mechanisms", "PLAIN,SCRAM-SHA-512"))
	for _, c := range []struct {
		mechanism, user string
		found, advice   string
	}{
		{"PLAIN", "ann", "login to ADDR failed: SASL PLAIN: Authentication failed", "check the password of ann (client.SASL or sasl.jaas.config), and that this user exists for PLAIN"},
		{"SCRAM-SHA-512", "eve", "login to ADDR failed: SASL SCRAM-SHA-512: Authentication failed", "check the password of eve (client.SASL or sasl.jaas.config), and that this user exists for SCRAM-SHA-512"},
		{"SCRAM-SHA-256", "ann", "does not offer SASL SCRAM-SHA-256 here; it offers PLAIN, SCRAM-SHA-512", "set sasl.mechanism to PLAIN or SCRAM-SHA-512"},
	} {
		found, advice := sick(t, cli.ExitConnect, k.Addrs()[0], append(jaas(c.mechanism, c.user, "canary"), "security.protocol=SASL_PLAINTEXT"))
		require.Contains(t, strings.ReplaceAll(found, k.Addrs()[0], "ADDR"), c.found)
		require.Contains(t, advice, c.advice)
	}
}

func TestDoctorExplainsCertificates(t *testing.T) {
	ca, dir := fakebroker.NewAuthority(), t.TempDir()
	file := func(name string, text []byte) string {
		name = filepath.Join(dir, name)
		require.NoError(t, os.WriteFile(name, text, 0o600))
		return name
	}
	trust := file("ca.pem", ca.PEM())
	mutual := ca.Server()
	mutual.ClientAuth = tls.RequireAndVerifyClientCert
	expired, stranger := file("expired.pem", ca.ClientPEM("ann", fakebroker.Expired)), file("eve.pem", fakebroker.NewAuthority().ClientPEM("eve"))
	for name, c := range map[string]struct {
		server *tls.Config
		keys   string
		advice []string
	}{
		"expired":          {ca.Server(fakebroker.Expired), "", []string{"the broker's certificate CN=localhost ended on 2", "ago: renew it there; this machine's clock says 2"}},
		"not yet valid":    {ca.Server(fakebroker.NotYetValid), "", []string{"CN=localhost is not valid before 2", "this machine's clock says 2"}},
		"other names":      {ca.Server(fakebroker.ForHosts("kafka.example")), "", []string{"is for other names: CN=kafka.example is for kafka.example"}},
		"unknown":          {fakebroker.NewAuthority().Server(), "", []string{"CN=localhost is not signed by an authority trusted here (" + trust + ")", "ssl.truststore.location"}},
		"client's missing": {mutual, "", []string{"the broker wants a client certificate, and there is none: set ssl.keystore.location"}},
		"client's expired": {mutual, expired, []string{"the client certificate CN=ann (" + expired + ") ended on 2", "renew it"}},
		"client's unknown": {mutual, stranger, []string{"does not accept the client certificate CN=eve (" + stranger + "): its trust store has to have the authority CN=test authority "}},
	} {
		t.Run(name, func(t *testing.T) {
			k := fakebroker.Start(t, fakebroker.Listen("127.0.0.1:0"), fakebroker.TLS(c.server))
			properties := []string{"security.protocol=SSL", "ssl.truststore.location=" + trust}
			if c.keys != "" {
				properties = append(properties, "ssl.keystore.location="+c.keys)
			}
			_, advice := sick(t, cli.ExitConnect, k.Addrs()[0], properties)
			for _, says := range c.advice {
				require.Contains(t, advice, says)
			}
		})
	}
}

// The usual mistake with Docker: the port is open, and the broker sends clients to a name that only its own network knows.
func TestDoctorFindsAdvertisedAddressesThatCannotBeReached(t *testing.T) {
	k := fakebroker.Start(t, fakebroker.AddListener(fakebroker.Listener{Addr: "127.0.0.1:0", Advertised: "kafka..internal:0"}))
	_, port, err := net.SplitHostPort(k.Addrs()[0])
	require.NoError(t, err)
	found, advice := sick(t, cli.ExitConnect, "127.0.0.1:"+port, nil)
	require.Contains(t, found, "broker 1")
	require.Contains(t, found, "kafka..internal:"+port)
	require.Contains(t, advice, "the name does not resolve here; broker 1 tells clients to use this address: set advertised.listeners")
}

func TestDoctorSeesWhatIsNoBroker(t *testing.T) {
	held, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer held.Close()
	go func() { // ends with the listener
		for {
			nc, err := held.Accept()
			if err != nil {
				return
			}
			_, _ = nc.Write([]byte("HTTP/1.1 400 Bad Request\r\n\r\n"))
			defer nc.Close()
		}
	}()
	found, advice := sick(t, cli.ExitConnect, held.Addr().String(), nil)
	require.Contains(t, found, "protocol")
	require.Contains(t, advice, "this port speaks HTTP, not Kafka")

	out, err := net.Dial("tcp", held.Addr().String())
	require.NoError(t, err)
	defer out.Close()
	found, advice = sick(t, cli.ExitConnect, out.LocalAddr().String(), nil) // no listener can take this port while the connection holds it
	require.Contains(t, found, "port")
	require.Contains(t, advice, "nothing listens on that port: the broker is not running, or the address is wrong; check bootstrap.servers")

	found, advice = sick(t, cli.ExitConnect, "no..name:9092", nil)
	require.Contains(t, found, "name")
	require.Contains(t, advice, "the name does not resolve here; check bootstrap.servers")
}

func TestDoctorFindsMissingPermissions(t *testing.T) {
	k := startBroker(t, fakebroker.Topic("orders", 1), fakebroker.Topic("secrets", 1), fakebroker.User("ann", "canary"), fakebroker.ACLs(
		acl.Allow("User:ann", acl.Topic("orders"), acl.Read), acl.Allow("User:ann", acl.Group("billing"), acl.Read)))
	properties := append(jaas("PLAIN", "ann", "canary"), "security.protocol=SASL_PLAINTEXT")
	file := filepath.Join(t.TempDir(), "client.properties")
	require.NoError(t, os.WriteFile(file, []byte(strings.Join(properties, "\n")), 0o600))
	out := succeeds(t, "doctor", "--config", file, "--read", "orders", "-g", "billing", "-o", "jsonl")
	var last struct {
		Step, Found string
		OK          bool
	}
	lines := strings.Split(strings.TrimSpace(out), "\n")
	require.NoError(t, json.Unmarshal([]byte(lines[len(lines)-1]), &last))
	require.True(t, last.OK)
	require.Equal(t, "User:ann may READ GROUP billing", last.Found)

	for _, c := range [][3]string{
		{"--write=orders", "User:ann may not WRITE TOPIC orders", "ottla acls set User:ann write topic:orders"},
		{"--read=secrets", "User:ann may not DESCRIBE TOPIC secrets", "ottla acls set User:ann read topic:secrets"},
		{"--group=shipping", "User:ann may not READ GROUP shipping", "ottla acls set User:ann read group:shipping"},
	} {
		found, advice := sick(t, cli.ExitFailed, k.Addrs()[0], properties, c[0])
		require.Contains(t, found, c[1])
		require.Contains(t, advice, c[2])
	}
}
