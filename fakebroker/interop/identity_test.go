package interop

import (
	"crypto"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/sasl"
	"github.com/ottla-kafka/ottla/client/sasl/gssapi"
	"github.com/ottla-kafka/ottla/client/sasl/oidc"
	"github.com/ottla-kafka/ottla/wire/message"
)

// realm is a Kerberos realm on loopback, with the principals kafka/localhost, alice and short (whose tickets last 20 s), and bob,
// who has a password.
type realm struct{ dir, conf string }

func startRealm(t *testing.T) realm {
	dir, port := t.TempDir(), reserve(t, 1)
	r := realm{dir, filepath.Join(dir, "krb5.conf")}
	kdcConf := filepath.Join(dir, "kdc.conf")
	require.NoError(t, os.WriteFile(r.conf, fmt.Appendf(nil, `[libdefaults]
 default_realm = OTTLA.TEST
 dns_lookup_kdc = false
 rdns = false
[realms]
 OTTLA.TEST = {
  kdc = 127.0.0.1:%d
 }
`, port), 0o600))
	require.NoError(t, os.WriteFile(kdcConf, fmt.Appendf(nil, `[kdcdefaults]
 kdc_listen = 127.0.0.1:%[1]d
 kdc_tcp_listen = 127.0.0.1:%[1]d
[realms]
 OTTLA.TEST = {
  database_name = %[2]s/principal
  key_stash_file = %[2]s/stash
  acl_file = %[2]s/kadm5.acl
  max_life = 1h
  supported_enctypes = aes256-cts-hmac-sha1-96:normal aes128-cts-hmac-sha1-96:normal
 }
`, port, dir), 0o600))
	command := func(name string, args ...string) *exec.Cmd {
		if _, err := exec.LookPath(name); err != nil {
			name = "/usr/sbin/" + name // where Debian has them
		}
		cmd := exec.Command(name, args...)
		cmd.Env = append(os.Environ(), "KRB5_CONFIG="+r.conf, "KRB5_KDC_PROFILE="+kdcConf)
		return cmd
	}
	must := func(name string, args ...string) {
		result := run(t, command(name, args...), "")
		require.Zero(t, result.code, "%s %v: %s", name, args, result.stderr)
	}
	must("kdb5_util", "create", "-s", "-r", "OTTLA.TEST", "-P", "master-of-tests")
	for _, line := range []string{"addprinc -randkey kafka/localhost", "ktadd -k broker.keytab kafka/localhost", "addprinc -randkey +requires_preauth alice", "ktadd -k alice.keytab alice",
		"addprinc -randkey -maxlife 20seconds short", "ktadd -k short.keytab short", "addprinc -pw bob-pw +requires_preauth bob",
		"addprinc -randkey kafka/127.0.0.2"} {
		must("kadmin.local", "-r", "OTTLA.TEST", "-q", strings.ReplaceAll(line, "-k ", "-k "+dir+"/"))
	}
	p, err := launch(command("krb5kdc", "-n", "-r", "OTTLA.TEST"))
	require.NoError(t, err)
	t.Cleanup(func() { p.stop() })
	eventually(t, "the realm's server takes connections", func() bool { return dialable(fmt.Sprint("127.0.0.1:", port)) })
	return r
}

func (r realm) file(name string) string { return filepath.Join(r.dir, name) }

// startProvider is an identity provider: /jwks has its key, /token gives tokens to app with the secret app-pw. The scope of a
// request becomes the audience.
func startProvider(t *testing.T) string {
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	require.NoError(t, err)
	b64 := base64.RawURLEncoding.EncodeToString
	var s *httptest.Server
	s = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/jwks" {
			json.NewEncoder(w).Encode(map[string]any{"keys": []any{map[string]string{"kty": "RSA", "use": "sig", "alg": "RS256", "kid": "k1", "n": b64(key.N.Bytes()), "e": "AQAB"}}})
			return
		}
		if id, secret, _ := r.BasicAuth(); id != "app" || secret != "app-pw" {
			w.WriteHeader(http.StatusUnauthorized)
			fmt.Fprint(w, `{"error":"invalid_client","error_description":"unknown client or wrong secret"}`)
			return
		}
		now := time.Now().Unix()
		text := b64([]byte(`{"alg":"RS256","kid":"k1"}`)) + "." + b64(fmt.Appendf(nil, `{"sub":"app","iss":%q,"aud":%q,"iat":%d,"exp":%d}`, s.URL, r.FormValue("scope"), now, now+60))
		sum := sha256.Sum256([]byte(text))
		signature, _ := rsa.SignPKCS1v15(nil, key, crypto.SHA256, sum[:])
		fmt.Fprintf(w, `{"access_token":"%s.%s","expires_in":60}`, text, b64(signature))
	}))
	t.Cleanup(s.Close)
	return s.URL
}

// whoAmI asks the broker for a delegation token, whose answer names the user.
func whoAmI(t *testing.T, cl *client.Client) (*message.CreateDelegationTokenResponse, error) {
	req := message.NewCreateDelegationTokenRequest()
	req.MaxLifetimeMs = -1
	resp, err := cl.Request(t.Context(), client.AnyBroker(), req)
	if err != nil {
		return nil, err
	}
	return resp.(*message.CreateDelegationTokenResponse), nil
}

// identities are the listeners that TestIdentities uses, with their security protocols.
var identities = []struct{ name, protocol string }{{"PLAINTEXT", "PLAINTEXT"}, {"KERBEROS", "SASL_PLAINTEXT"}, {"OIDC", "SASL_PLAINTEXT"}, {"MTLS", "SSL"},
	{"EVERY", "SASL_PLAINTEXT"}, {"EVERYTLS", "SASL_SSL"}}

// identitySettings are a server.properties for Apache Kafka and for ottla, and where the listeners are.
func identitySettings(r realm, idp, trusted, data string, port int) (settings []string, at listeners) {
	const modules = "org.apache.kafka.common.security."
	at = listeners{}
	var listen, kinds []string
	for i, l := range identities {
		at[l.name] = fmt.Sprint("localhost:", port+i)
		listen, kinds = append(listen, l.name+"://"+at[l.name]), append(kinds, l.name+":"+l.protocol)
	}
	controller := fmt.Sprint("CONTROLLER://127.0.0.1:", port+len(identities))
	settings = slices.Concat(smallSettings(data, port), []string{
		"controller.quorum.bootstrap.servers=" + strings.TrimPrefix(controller, "CONTROLLER://"),
		"listeners=" + strings.Join(listen, ",") + "," + controller, "advertised.listeners=" + strings.Join(listen, ","),
		"listener.security.protocol.map=CONTROLLER:PLAINTEXT," + strings.Join(kinds, ","), "inter.broker.listener.name=PLAINTEXT",
		"delegation.token.secret.key=secret", "sasl.kerberos.service.name=kafka",
		"ssl.keystore.type=PEM", "ssl.keystore.location=" + filepath.Join(certDir, "keystore.pem"),
		"listener.name.mtls.ssl.client.auth=required", "listener.name.mtls.ssl.truststore.type=PEM", "listener.name.mtls.ssl.truststore.location=" + trusted,
		"listener.name.kerberos.sasl.enabled.mechanisms=GSSAPI,SCRAM-SHA-256,SCRAM-SHA-512", "listener.name.kerberos.connections.max.reauth.ms=2000",
		"listener.name.oidc.sasl.enabled.mechanisms=OAUTHBEARER",
		"listener.name.oidc.oauthbearer.sasl.server.callback.handler.class=" + modules + "oauthbearer.OAuthBearerValidatorCallbackHandler",
		"listener.name.oidc.oauthbearer.sasl.oauthbearer.jwks.endpoint.url=" + idp + "/jwks",
		"listener.name.oidc.oauthbearer.sasl.oauthbearer.expected.audience=kafka",
		"listener.name.oidc.oauthbearer.sasl.oauthbearer.expected.issuer=" + idp,
	})
	for _, l := range []string{"kerberos", "oidc", "every", "everytls"} {
		name := "listener.name." + l + "."
		if strings.HasPrefix(l, "every") {
			settings = append(settings, name+"sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256,SCRAM-SHA-512,GSSAPI,OAUTHBEARER")
		}
		unsecured := ""
		if l != "oidc" {
			unsecured = ` unsecuredLoginStringClaim_sub="broker"`
		}
		settings = append(settings,
			name+"plain.sasl.jaas.config="+modules+`plain.PlainLoginModule required user_anna="anna-pw";`,
			name+"scram-sha-256.sasl.jaas.config="+modules+"scram.ScramLoginModule required;",
			name+"scram-sha-512.sasl.jaas.config="+modules+"scram.ScramLoginModule required;",
			name+"gssapi.sasl.jaas.config=com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true storeKey=true keyTab=\""+r.file("broker.keytab")+"\" principal=\"kafka/localhost@OTTLA.TEST\";",
			name+"oauthbearer.sasl.jaas.config="+modules+"oauthbearer.OAuthBearerLoginModule required"+unsecured+";")
	}
	return settings, at
}

// TestIdentities logs in at Apache Kafka and at ottla, which have the same server.properties, by Kerberos, by client certificates, by
// tokens of an identity provider, and by delegation tokens.
func TestIdentities(t *testing.T) {
	long(t)
	r, idp := startRealm(t), startProvider(t)
	t.Setenv("KRB5_CONFIG", r.conf)
	t.Setenv("JAVA_TOOL_OPTIONS", "-Djava.security.krb5.conf="+r.conf+" -Dorg.apache.kafka.sasl.oauthbearer.allowed.urls="+idp+"/jwks,"+idp+"/token")
	clients := newClientAuthority(t, "clients")
	trusted := r.file("clients.pem")
	require.NoError(t, os.WriteFile(trusted, certificatePEM(clients.cert), 0o600))
	var kafka listeners
	p, err := onFreePorts(t.TempDir(), len(identities)+1, func(dir string, port int) (*process, error) {
		var settings []string
		settings, kafka = identitySettings(r, idp, trusted, filepath.Join(dir, "data"), port)
		return formatKafka(dir, nil, kafka, settings)
	})
	require.NoError(t, err)
	t.Cleanup(func() { p.stop() })
	dir, port := t.TempDir(), reserve(t, len(identities)+1)
	settings, ottla := identitySettings(r, idp, trusted, filepath.Join(dir, "data"), port)
	conf := filepath.Join(dir, "server.properties")
	require.NoError(t, os.WriteFile(conf, []byte(strings.ReplaceAll(strings.Join(settings, "\n"), `\`, `\\`)+"\n"), 0o600))
	startOttla(t, "--port", "9092", conf) // the file's ports count

	ways, tools := loginWays(t, r, idp, clients), &sharedTools{tools: startTools(t)}
	for _, b := range []struct {
		name string
		at   listeners
	}{{"kafka", kafka}, {"ottla", ottla}} {
		t.Run(b.name, func(t *testing.T) {
			t.Parallel()
			identify(t, b.at, r, idp, clients)
			everyWay(t, b.at, ways, tools, r)
		})
	}
}

// identify logs in at one broker.
func identify(t *testing.T, at listeners, r realm, idp string, clients *clientAuthority) {
	kerberos, tokens, certified := at["KERBEROS"], at["OIDC"], at["MTLS"]
	java := func(addr string, properties map[string]string) *client.Client {
		properties["security.protocol"] = "SASL_PLAINTEXT"
		return newClient(t, addr, client.Properties(properties), client.Logger(nil))
	}
	ours := func(addr string, m sasl.Mechanism, err error) *client.Client {
		require.NoError(t, err)
		return newClient(t, addr, client.SASL(m), client.Logger(nil))
	}
	const module = "com.sun.security.auth.module.Krb5LoginModule required "

	t.Run("Kerberos", func(t *testing.T) {
		cl := java(kerberos, map[string]string{"sasl.mechanism": "GSSAPI", "sasl.kerberos.service.name": "kafka",
			"sasl.jaas.config": module + `useKeyTab=true storeKey=true keyTab="` + r.file("alice.keytab") + `" principal="alice@OTTLA.TEST";`})
		token, err := whoAmI(t, cl)
		require.NoError(t, err)
		require.Equal(t, "alice", token.PrincipalName)
		for began := time.Now(); time.Since(began) < 5*time.Second; time.Sleep(10 * time.Millisecond) { // some sessions of 2 s
			_, err := cl.Request(t.Context(), client.AnyBroker(), message.NewDescribeClusterRequest())
			require.NoError(t, err)
		}
		require.EqualValues(t, 1, cl.Metrics().Connections)

		m, err := gssapi.New(gssapi.Config{Principal: "bob", Password: "bob-pw"})
		token, err2 := whoAmI(t, ours(kerberos, m, err))
		require.NoError(t, err2)
		require.Equal(t, "bob", token.PrincipalName)

		cache := filepath.Join(t.TempDir(), "cache")
		cmd := exec.Command("kinit", "-c", cache, "-k", "-t", r.file("short.keytab"), "short")
		result := run(t, cmd, "")
		require.Zero(t, result.code, result.stderr)
		token, err = whoAmI(t, java(kerberos, map[string]string{"sasl.mechanism": "GSSAPI", "sasl.kerberos.service.name": "kafka",
			"sasl.jaas.config": module + `useTicketCache=true ticketCache="` + cache + `";`}))
		require.NoError(t, err)
		require.Equal(t, "short", token.PrincipalName)
	})
	t.Run("Kerberos that fails", func(t *testing.T) {
		for _, c := range []struct {
			conf       gssapi.Config
			addr, says string
		}{
			{gssapi.Config{Principal: "bob", Password: "canary"}, kerberos, "the password or key of bob@OTTLA.TEST is wrong"},
			{gssapi.Config{Principal: "carol", Password: "canary"}, kerberos, "the realm OTTLA.TEST does not know the principal carol@OTTLA.TEST"},
			{gssapi.Config{Principal: "bob", Password: "bob-pw", Service: "kafka2"}, kerberos, "the realm OTTLA.TEST does not know the broker's principal kafka2/localhost@OTTLA.TEST"},
		} {
			m, err := gssapi.New(c.conf)
			_, err = whoAmI(t, ours(c.addr, m, err))
			require.ErrorIs(t, err, client.ErrAuth)
			requireOneLine(t, err.Error(), c.says)
		}
		_, err := gssapi.New(gssapi.Config{Principal: "carol", KeyTab: r.file("alice.keytab")})
		require.ErrorContains(t, err, "has no key for carol@OTTLA.TEST; it has alice@OTTLA.TEST (key version 2)")
	})
	t.Run("delegation tokens", func(t *testing.T) {
		m, err := gssapi.New(gssapi.Config{Principal: "bob", Password: "bob-pw"})
		token, err2 := whoAmI(t, ours(kerberos, m, err))
		require.NoError(t, err2)
		credentials := sasl.DelegationToken(token.TokenId, base64.StdEncoding.EncodeToString(token.Hmac))
		for _, m := range []sasl.Mechanism{sasl.SCRAM256(credentials), sasl.SCRAM512(credentials)} {
			eventually(t, "the broker knows the token", func() bool {
				_, err := ours(kerberos, m, nil).Request(t.Context(), client.AnyBroker(), message.NewDescribeClusterRequest())
				return err == nil
			})
		}
	})
	t.Run("client certificates", func(t *testing.T) { comeByCertificate(t, certified, clients) })
	t.Run("identity provider", func(t *testing.T) {
		properties := func(secret, audience string) map[string]string {
			return map[string]string{"sasl.mechanism": "OAUTHBEARER", "sasl.oauthbearer.token.endpoint.url": idp + "/token",
				"sasl.oauthbearer.client.credentials.client.id": "app", "sasl.oauthbearer.client.credentials.client.secret": secret, "sasl.oauthbearer.scope": audience}
		}
		token, err := whoAmI(t, java(tokens, properties("app-pw", "kafka")))
		require.NoError(t, err)
		require.Equal(t, "app", token.PrincipalName)
		_, err = whoAmI(t, java(tokens, properties("canary", "kafka")))
		require.ErrorIs(t, err, client.ErrAuth)
		requireOneLine(t, err.Error(), "401 Unauthorized: invalid_client: unknown client or wrong secret")
		_, err = whoAmI(t, java(tokens, properties("app-pw", "other")))
		require.ErrorIs(t, err, client.ErrAuth)
		requireOneLine(t, err.Error(), "the broker refused the token: invalid_token; the token has subject app, audience other, issuer "+idp+", key id k1")
		_, err = whoAmI(t, ours(tokens, sasl.Bearer(oidc.ClientCredentials(oidc.Config{Endpoint: idp + "/token", ClientID: "app", ClientSecret: "app-pw", Scope: "kafka"})), nil))
		require.NoError(t, err)
	})
}
