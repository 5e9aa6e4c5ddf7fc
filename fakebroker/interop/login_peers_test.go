package interop

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/IBM/sarama"
	krb "github.com/jcmturner/gokrb5/v8/client"
	krbconfig "github.com/jcmturner/gokrb5/v8/config"
	"github.com/jcmturner/gokrb5/v8/keytab"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/kerberos"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	franzscram "github.com/twmb/franz-go/pkg/sasl/scram"
	"github.com/xdg-go/scram"

	"github.com/ottla-kafka/ottla/client/sasl/oidc"
)

// tls is the way's TLS for clients that read no properties, nil without TLS.
func (w loginWay) tls(t *testing.T) *tls.Config {
	if !strings.HasSuffix(w.java["security.protocol"], "SSL") {
		return nil
	}
	ca, err := os.ReadFile(w.java["ssl.truststore.location"])
	require.NoError(t, err)
	conf := &tls.Config{RootCAs: x509.NewCertPool()}
	conf.RootCAs.AppendCertsFromPEM(ca)
	if keys := w.java["ssl.keystore.location"]; keys != "" {
		pair, err := tls.LoadX509KeyPair(keys, keys)
		require.NoError(t, err)
		conf.Certificates = []tls.Certificate{pair}
	}
	return conf
}

// token comes from the way's identity provider. Without one it has no signature.
func (w loginWay) token(t *testing.T) string {
	if endpoint := w.java["sasl.oauthbearer.token.endpoint.url"]; endpoint != "" {
		token, err := oidc.ClientCredentials(oidc.Config{Endpoint: endpoint, ClientID: "app", ClientSecret: "app-pw", Scope: "kafka"})(t.Context())
		require.NoError(t, err)
		return string(token.Value)
	}
	part, now := base64.RawURLEncoding.EncodeToString, time.Now().Unix()
	return part([]byte(`{"alg":"none"}`)) + "." + part(fmt.Appendf(nil, `{"sub":%q,"iat":%d,"exp":%d}`, w.user, now, now+3600)) + "."
}

func franzLogsIn(t *testing.T, addr string, w loginWay, r realm) {
	opts := []kgo.Opt{kgo.SeedBrokers(addr), kgo.DialTLSConfig(w.tls(t)), kgo.DialTimeout(testTimeout), kgo.RequestTimeoutOverhead(testTimeout)}
	switch w.java["sasl.mechanism"] {
	case "PLAIN":
		opts = append(opts, kgo.SASL(plain.Auth{User: w.user, Pass: "anna-pw"}.AsMechanism()))
	case "SCRAM-SHA-256":
		opts = append(opts, kgo.SASL(franzscram.Auth{User: w.user, Pass: "anna-scram"}.AsSha256Mechanism()))
	case "SCRAM-SHA-512":
		opts = append(opts, kgo.SASL(franzscram.Auth{User: w.user, Pass: "anna-scram"}.AsSha512Mechanism()))
	case "OAUTHBEARER":
		opts = append(opts, kgo.SASL(oauth.Auth{Token: w.token(t)}.AsMechanism()))
	case "GSSAPI":
		keys, err := keytab.Load(r.file("alice.keytab"))
		require.NoError(t, err)
		conf, err := krbconfig.Load(r.conf)
		require.NoError(t, err)
		opts = append(opts, kgo.SASL(kerberos.Auth{Client: krb.NewWithKeytab(w.user, "OTTLA.TEST", keys, conf), Service: "kafka"}.AsMechanismWithClose()))
	}
	cl, err := kgo.NewClient(opts...)
	require.NoError(t, err)
	defer cl.Close()
	token, err := kmsg.NewPtrCreateDelegationTokenRequest().RequestWith(t.Context(), cl)
	require.NoError(t, err)
	require.Equal(t, w.user, token.PrincipalName)
}

func saramaLogsIn(t *testing.T, addr string, w loginWay, r realm) {
	conf := sarama.NewConfig()
	conf.Net.TLS.Config = w.tls(t)
	conf.Net.TLS.Enable = conf.Net.TLS.Config != nil
	login := &conf.Net.SASL
	login.Mechanism, login.User = sarama.SASLMechanism(w.java["sasl.mechanism"]), w.user
	login.Enable = login.Mechanism != ""
	switch login.Mechanism {
	case "PLAIN":
		login.Password = "anna-pw"
	case "SCRAM-SHA-256":
		login.Password, login.SCRAMClientGeneratorFunc = "anna-scram", func() sarama.SCRAMClient { return &saramaSCRAM{hash: scram.SHA256} }
	case "SCRAM-SHA-512":
		login.Password, login.SCRAMClientGeneratorFunc = "anna-scram", func() sarama.SCRAMClient { return &saramaSCRAM{hash: scram.SHA512} }
	case "OAUTHBEARER":
		login.TokenProvider = saramaToken(w.token(t))
	case "GSSAPI":
		login.GSSAPI = sarama.GSSAPIConfig{AuthType: sarama.KRB5_KEYTAB_AUTH, KeyTabPath: r.file("alice.keytab"), KerberosConfigPath: r.conf,
			ServiceName: "kafka", Username: w.user, Realm: "OTTLA.TEST"}
	}
	cl, err := sarama.NewClient([]string{addr}, conf)
	require.NoError(t, err)
	defer cl.Close()
	require.Len(t, cl.Brokers(), 1)
}

type saramaToken string

func (s saramaToken) Token() (*sarama.AccessToken, error) {
	return &sarama.AccessToken{Token: string(s)}, nil
}

// saramaSCRAM is the arithmetic that sarama leaves to its users.
type saramaSCRAM struct {
	hash scram.HashGeneratorFcn
	*scram.ClientConversation
}

func (s *saramaSCRAM) Begin(user, password, as string) error {
	c, err := s.hash.NewClient(user, password, as)
	if err == nil {
		s.ClientConversation = c.NewConversation()
	}
	return err
}
