package oidc_test

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/sasl"
)

const oauth = "org.apache.kafka.common.security.oauthbearer."

// TestPropertiesOfJava has the configurations that Apache Kafka's clients log in with.
func TestPropertiesOfJava(t *testing.T) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	require.NoError(t, err)
	der, err := x509.MarshalPKCS8PrivateKey(key)
	require.NoError(t, err)
	file := filepath.Join(t.TempDir(), "key.pem")
	require.NoError(t, os.WriteFile(file, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}), 0o600))
	endpoint := provider(t, func(w http.ResponseWriter, r *http.Request) {
		id, secret, _ := r.BasicAuth()
		grant := r.FormValue("grant_type")
		if a := r.FormValue("assertion") + r.FormValue("client_assertion"); a != "" {
			_, claims := claimsOf(t, key.Public(), a)
			id, secret = fmt.Sprint(claims["iss"], claims["sub"], claims["aud"]), fmt.Sprint(claims["exp"].(float64)-claims["nbf"].(float64))
		}
		fmt.Fprintf(w, `{"access_token":"%s/%s/%s/%s"}`, grant, id, secret, r.FormValue("scope"))
	})
	for _, c := range []struct {
		sent       string
		properties map[string]string
	}{
		{"client_credentials/app/secret/orders", map[string]string{"sasl.oauthbearer.client.credentials.client.id": "app", "sasl.oauthbearer.client.credentials.client.secret": "secret", "sasl.oauthbearer.scope": "orders",
			"sasl.jaas.config": oauth + "OAuthBearerLoginModule required;"}},
		{"client_credentials/app/secret/orders", map[string]string{"sasl.jaas.config": oauth + `OAuthBearerLoginModule required clientId="app" clientSecret="secret" scope="orders";`}},
		{"client_credentials/appappidp/360/", map[string]string{"sasl.oauthbearer.client.credentials.client.id": "app", "sasl.oauthbearer.assertion.private.key.file": file,
			"sasl.oauthbearer.assertion.claim.iss": "app", "sasl.oauthbearer.assertion.claim.sub": "app", "sasl.oauthbearer.assertion.claim.aud": "idp"}},
		{"urn:ietf:params:oauth:grant-type:jwt-bearer/appappidp/30/", map[string]string{"sasl.oauthbearer.jwt.retriever.class": oauth + "JwtBearerJwtRetriever", "sasl.oauthbearer.assertion.private.key.file": file,
			"sasl.oauthbearer.assertion.algorithm": "ES256", "sasl.oauthbearer.assertion.claim.iss": "app", "sasl.oauthbearer.assertion.claim.sub": "app", "sasl.oauthbearer.assertion.claim.aud": "idp",
			"sasl.oauthbearer.assertion.claim.exp.seconds": "20", "sasl.oauthbearer.assertion.claim.nbf.seconds": "10"}},
	} {
		properties := map[string]string{"bootstrap.servers": "b:9092", "security.protocol": "SASL_SSL", "sasl.mechanism": "OAUTHBEARER", "sasl.oauthbearer.token.endpoint.url": endpoint,
			"sasl.login.callback.handler.class": oauth + "OAuthBearerLoginCallbackHandler"}
		for key, value := range c.properties {
			properties[key] = value
		}
		cfg := client.DefaultConfig()
		client.Properties(properties)(&cfg)
		require.NoError(t, cfg.Validate())
		require.NotContains(t, fmt.Sprintf("%+v %#v", cfg, cfg), "secret/")
		s, err := cfg.SASL.Start(t.Context(), sasl.Peer{})
		require.NoError(t, err)
		token, _, err := s.Next(nil)
		require.NoError(t, err)
		require.Equal(t, "n,,\x01auth=Bearer "+c.sent+"\x01\x01", string(token))
	}
}

func TestWrongPropertiesAreReportedByNew(t *testing.T) {
	for _, c := range []struct{ key, value, says string }{
		{"sasl.oauthbearer.token.endpoint.url", "http://login.example.com/token", "sasl.oauthbearer.token.endpoint.url: the token endpoint must be https"},
		{"sasl.oauthbearer.scope", "x", "sasl.oauthbearer.token.endpoint.url: the identity provider needs a client id and a secret, or an assertion"},
		{"sasl.oauthbearer.assertion.algorithm", "HS256", "sasl.oauthbearer.assertion.algorithm=HS256: must be RS256 or ES256"},
		{"sasl.login.refresh.window.factor", "0.1", "sasl.login.refresh.window.factor=0.1: must be a number from 0.5 to 1"},
		{"sasl.login.refresh.buffer.seconds", "x", "sasl.login.refresh.buffer.seconds=x: must be a number of seconds from 0 to 3600"},
		{"sasl.jaas.config", oauth + `OAuthBearerLoginModule required ssl.truststore.location="/missing.pem";`, "sasl.jaas.config: open /missing.pem"},
	} {
		properties := map[string]string{"bootstrap.servers": "b:9092", "security.protocol": "SASL_SSL", "sasl.mechanism": "OAUTHBEARER", "sasl.oauthbearer.token.endpoint.url": "https://login.example.com/token"}
		properties[c.key] = c.value
		_, err := client.New(client.Properties(properties))
		require.ErrorContains(t, err, c.says)
	}
}
