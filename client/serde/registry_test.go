package serde_test

import (
	"context"
	"crypto/tls"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/sasl"
	"github.com/ottla-kafka/ottla/client/serde"
	"github.com/ottla-kafka/ottla/client/serde/avroserde"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/registry"
	"github.com/ottla-kafka/ottla/producer"
)

func TestListsArePaged(t *testing.T) {
	var all []string
	for i := range 2500 {
		all = append(all, fmt.Sprint("s", i))
	}
	for _, most := range []int{1000, 300, 0} { // 0: a registry without paging
		r := scripted(func(q *http.Request) (*http.Response, error) {
			page := all
			if offset := must(strconv.Atoi(q.URL.Query().Get("offset"))); most > 0 {
				page = all[offset:min(offset+most, len(all))]
			}
			return respond(200, string(must(json.Marshal(page))))
		})
		require.Equal(t, all, must(r.Subjects(t.Context())))
	}
}

func TestTheNextURLIsTriedAndKept(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var seen []string
		r := scripted(func(q *http.Request) (*http.Response, error) {
			if seen = append(seen, q.URL.String()); q.URL.Host == "a" {
				<-q.Context().Done()
				return nil, q.Context().Err()
			}
			return respond(200, `{"schema":"\"int\""}`)
		}, serde.URL("http://a, http://b/sr/"))
		must(r.Version(t.Context(), "a/b", 1))
		must(r.Version(t.Context(), "c", serde.Latest))
		require.Equal(t, []string{"http://a/subjects/a%2Fb/versions/1", "http://b/sr/subjects/a%2Fb/versions/1", "http://b/sr/subjects/c/versions/latest"}, seen)
	})
}

func TestCredentialsAreSentAndNeverPrinted(t *testing.T) {
	basic := "Basic " + base64.StdEncoding.EncodeToString([]byte("ann:sesame"))
	for i, c := range []struct {
		option serde.RegistryOption
		want   string
	}{
		{serde.URL("http://ann:sesame@registry"), basic},
		{serde.BasicAuth("ann", "sesame"), basic},
		{serde.Bearer(sasl.FixedToken("sesame")), "Bearer sesame"},
		{serde.Properties(map[string]string{"basic.auth.credentials.source": "USER_INFO", "basic.auth.user.info": "ann:sesame"}), basic},
		{serde.Properties(map[string]string{"basic.auth.user.info": "a:b", "schema.registry.basic.auth.user.info": "ann:sesame"}), basic},
		{serde.Properties(map[string]string{"bearer.auth.token": "sesame", "bearer.auth.logical.cluster": "lsrc", "bearer.auth.identity.pool.id": "-pool"}),
			"Bearer sesamelsrc-pool"},
	} {
		r := scripted(func(q *http.Request) (*http.Response, error) {
			got := q.Header.Get("Authorization")
			require.Equal(t, c.want, got+q.Header.Get("target-sr-cluster")+q.Header.Get("Confluent-Identity-Pool-Id"), i)
			return respond(401, `{"error_code":401,"message":"sesame is wrong: `+got+`"}`)
		}, c.option)
		_, err := r.Subjects(t.Context())
		require.ErrorContains(t, err, "[redacted] is wrong")
		printed := fmt.Sprintf("%v %#v %+v %#v", err, err, r, r)
		require.NotContains(t, printed, "sesame")
		require.NotContains(t, printed, basic[6:])
	}
	for _, url := range []string{"ann:sesame@host", "http://ann:sesame/x@host", "http://ann:1/sesame@host", "http://ann:sesame,x@host",
		"http://ann:sesame%@host", "http://ann:1#sesame@host", "http://host?key=sesame"} {
		_, err := serde.NewRegistry(serde.URL(url))
		require.ErrorContains(t, err, "schema.registry.url: must be")
		require.NotContains(t, err.Error(), "sesame")
	}
}

func TestTokensAreReusedUntilTheyExpireOrAreRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		issued, status := 0, 200
		r := scripted(func(*http.Request) (*http.Response, error) { return respond(status, "{}") },
			serde.Bearer(func(context.Context) (sasl.Token, error) {
				issued++
				return sasl.Token{Value: "t", Expires: time.Now().Add(30 * time.Second)}, nil
			}))
		var got []int
		for _, step := range []func(){func() {}, func() { time.Sleep(15 * time.Second) }, func() { time.Sleep(10 * time.Second) },
			func() { status = 401 }, func() { status = 200 }} {
			step()
			_ = r.Request(t.Context(), "GET", "/config", nil, nil)
			got = append(got, issued)
		}
		require.Equal(t, []int{1, 1, 2, 2, 3}, got)
	})
}

func TestTLSAndAnIdentityProvider(t *testing.T) {
	provider := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		id, secret, _ := q.BasicAuth()
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprintf(w, `{"access_token":"%s-%s","token_type":"Bearer","expires_in":3600}`, id, secret)
	}))
	defer provider.Close()
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		if q.URL.Path == "/plain" {
			http.Redirect(w, q, provider.URL, http.StatusTemporaryRedirect)
			return
		}
		fmt.Fprintf(w, "[%q]", q.Header.Get("Authorization"))
	}))
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	server.StartTLS()
	defer server.Close()

	r := must(serde.NewRegistry(serde.Properties(map[string]string{
		"schema.registry.url":                         server.URL,
		"schema.registry.ssl.truststore.certificates": string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})),
		"ssl.truststore.location":                     "of the brokers",
		"bearer.auth.credentials.source":              "OAUTHBEARER", "bearer.auth.issuer.endpoint.url": provider.URL,
		"bearer.auth.client.id": "ann", "bearer.auth.client.secret": "sesame",
	})))
	defer r.Close()
	require.Equal(t, []string{"Bearer ann-sesame"}, must(r.Subjects(t.Context())))
	require.ErrorContains(t, r.Request(t.Context(), "GET", "/plain", nil, nil), "307", "the token does not leave TLS")

	stranger := must(serde.NewRegistry(serde.URL(server.URL), serde.TLS(fakebroker.NewAuthority().Trust()), serde.Retries(0)))
	_, err := stranger.Subjects(t.Context())
	_, untrusted := errors.AsType[*tls.CertificateVerificationError](err)
	require.True(t, untrusted && unavailable(err), "%v", err)
}

func TestOneFileServesTheClientAndTheRegistry(t *testing.T) {
	properties := must(client.ReadProperties(strings.NewReader(`
		bootstrap.servers=broker:9092
		security.protocol=SASL_SSL
		sasl.mechanism=PLAIN
		sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username='key' password='secret';
		client.dns.lookup=use_all_dns_ips
		session.timeout.ms=45000
		acks=all
		ssl.client.auth=required
		schema.registry.url=https://registry
		schema.registry.ssl.enabled.protocols=TLSv1.3
		basic.auth.credentials.source=USER_INFO
		basic.auth.user.info=ann:sesame
		auto.register.schemas=false
		specific.avro.reader=true
		value.subject.name.strategy=io.confluent.kafka.serializers.subject.RecordNameStrategy`)))
	c, p, co := client.DefaultConfig(), producer.DefaultConfig(), consumer.DefaultConfig()
	client.Properties(properties)(&c)
	producer.Properties(properties)(&p)
	consumer.Properties(properties)(&co)
	consumer.Topics("orders")(&co)
	require.NoError(t, errors.Join(c.Validate(), p.Validate(), co.Validate()))

	var seen []string
	r := scripted(func(q *http.Request) (*http.Response, error) {
		seen = append(seen, q.URL.String())
		return respond(200, `{"id":1,"version":1,"schema":"\"int\""}`)
	}, serde.Properties(properties))
	for _, option := range []serde.Option{nil, serde.ForKeys(), serde.AutoRegister(true)} {
		must(must(avroserde.New[Order](r, orderV2, option)).Encoder(t.Context(), "orders"))
	}
	require.Equal(t, []string{"https://registry/subjects/shop.Order", "https://registry/subjects/orders-key", "https://registry/subjects/shop.Order/versions"}, seen)
}

func TestWrongPropertiesAreAllReported(t *testing.T) {
	_, err := serde.NewRegistry(serde.Properties(map[string]string{
		"schema.registry.ulr": "http://ann:sesame@host", "basic.auth.user.info": "sesame", "max.retries": "-1", "use.schema.id": "7",
		"auto.register.schema": "false", "bearer.auth.credentials.source": "CUSTOM", "schema.registry.ssl.truststore.location": "missing.pem",
		"key.subject.name.strategy": "com.example.Mine", "proxy.host": "proxy",
	}))
	for _, part := range []string{"did you mean schema.registry.url?", "schema.registry.url: is required", "must be USER:PASSWORD", "max.retries",
		"use.schema.id=7: is not supported", "did you mean auto.register.schemas?", "serde.Bearer", "schema.registry.ssl.truststore.location", "serde.Subject", "proxy.port"} {
		require.ErrorContains(t, err, part)
	}
	require.NotContains(t, err.Error(), "sesame")
}

// fatal is a registry.TB that panics with the message of Fatalf.
type fatal struct{ *testing.T }

func (fatal) Fatalf(format string, args ...any) { panic(fmt.Sprintf(format, args...)) }

func TestTheTestRegistryRefusesASocketInsideABubble(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		defer func() { require.Contains(t, recover(), "as its http.RoundTripper") }()
		registry.Start(fatal{t}, fakebroker.Start(t))
	})
}
