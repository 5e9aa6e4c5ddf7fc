package oidc_test

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/sasl"
	"github.com/ottla-kafka/ottla/client/sasl/oidc"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/wire/message"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// TestSecretsShowNowhere gives a canary for every secret there is, and lets each login fail. Errors, logs at every level and
// printed values are searched for it.
func TestSecretsShowNowhere(t *testing.T) {
	k := fakebroker.Start(t, fakebroker.User("alice", "wonder"))
	echo := provider(t, func(w http.ResponseWriter, r *http.Request) { // repeats all that it got
		r.ParseForm()
		id, secret, _ := r.BasicAuth()
		w.WriteHeader(http.StatusBadRequest)
		fmt.Fprintf(w, `{"error":"invalid_request","error_description":"%s %s %s %s"}`, id, secret, r.FormValue("assertion"), r.FormValue("client_assertion"))
	})
	assertion := filepath.Join(t.TempDir(), "assertion")
	require.NoError(t, os.WriteFile(assertion, []byte("canary-assertion"), 0o600))
	const modules = "org.apache.kafka.common.security."
	for name, properties := range map[string]map[string]string{
		"plain":    {"sasl.mechanism": "PLAIN", "sasl.jaas.config": modules + `plain.PlainLoginModule required username="alice" password="canary";`},
		"scram":    {"sasl.mechanism": "SCRAM-SHA-512", "sasl.jaas.config": modules + `scram.ScramLoginModule required username="alice" password="canary";`},
		"token":    {"sasl.mechanism": "SCRAM-SHA-256", "sasl.jaas.config": modules + `scram.ScramLoginModule required username="id" password="canary" tokenauth="true";`},
		"provider": {"sasl.mechanism": "OAUTHBEARER", "sasl.oauthbearer.token.endpoint.url": echo + "?key=canary", "sasl.oauthbearer.client.credentials.client.id": "app", "sasl.oauthbearer.client.credentials.client.secret": "canary"},
		"assertion": {"sasl.mechanism": "OAUTHBEARER", "sasl.oauthbearer.token.endpoint.url": echo, "sasl.oauthbearer.assertion.file": assertion,
			"sasl.oauthbearer.assertion.private.key.passphrase": "canary"},
		"wrong":  {"sasl.mechanism": "OAUTHBEARER", "sasl.oauthbearer.token.endpoint.url": "https://me:canary@login.example.com", "sasl.jaas.config": modules + `oauthbearer.OAuthBearerLoginModule required password="canary";`},
		"broken": {"sasl.mechanism": "PLAIN", "sasl.jaas.config": modules + `plain.PlainLoginModule required password="canary`},
	} {
		t.Run(name, func(t *testing.T) {
			var log wiretest.Log
			properties["security.protocol"] = "SASL_PLAINTEXT"
			properties["ssl.keystore.password"], properties["ssl.key.password"], properties["ssl.truststore.password"] = "canary", "canary", "canary"
			cfg := client.DefaultConfig()
			client.Properties(properties)(&cfg)
			said := []string{fmt.Sprintf("%v %+v %#v %s", cfg, cfg, cfg, cfg), fmt.Sprintf("%v %+v %#v", cfg.SASL, cfg.SASL, cfg.SASL), fmt.Sprintf("%+v %#v", cfg.SSL, cfg.SSL)}
			cl, err := client.New(client.Cluster(k), client.Properties(properties), client.Logger(slog.New(slog.NewJSONHandler(&log, &slog.HandlerOptions{Level: slog.LevelDebug - 4}))))
			if err == nil {
				defer cl.Close()
				said = append(said, fmt.Sprintf("%v %+v %#v", cl, cl, cl)) // before it does anything
				ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
				defer cancel()
				_, err = cl.Request(ctx, client.AnyBroker(), message.NewDescribeClusterRequest())
			}
			require.Error(t, err)
			said = append(said, err.Error(), fmt.Sprintf("%+v %#v", err, err), log.String())
			for _, text := range said {
				require.False(t, strings.Contains(text, "canary"), text)
			}
		})
	}
	for _, v := range []any{oidc.Config{ClientSecret: "canary", Assertion: &oidc.Assertion{KeyPassword: "canary"}}, oidc.Assertion{KeyPassword: "canary"},
		sasl.Token{Value: "canary"}, sasl.Credentials{Password: "canary"}, sasl.Bearer(sasl.FixedToken("canary"))} {
		require.NotContains(t, fmt.Sprintf("%v %+v %#v", v, v, v), "canary")
	}
}
