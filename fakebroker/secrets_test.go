package fakebroker_test

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/sasl"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
	"github.com/ottla-kafka/ottla/wire/message"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// canary is in every secret of a test, and must be nowhere else.
const canary = "canary"

// heard collects all that client and broker say.
type heard struct{ wiretest.Log }

// say prints values in every way that people do.
func (h *heard) say(values ...any) {
	for _, v := range values {
		fmt.Fprintf(h, "%T: %v | %+v | %#v | %s\n", v, v, v, v, v)
	}
}

// eventPrinter prints every event of a client.
type eventPrinter struct {
	client.NopObserver
	heard *heard
}

func (o *eventPrinter) Connected(e client.ConnectEvent)       { o.heard.say(e, e.Err) }
func (o *eventPrinter) Disconnected(e client.DisconnectEvent) { o.heard.say(e, e.Err) }
func (o *eventPrinter) Requested(e client.RequestEvent)       { o.heard.say(e, e.Err) }
func (o *eventPrinter) Note(e client.NoteEvent)               { o.heard.say(e) }

// silent fails for each line with a secret.
func (h *heard) silent(t *testing.T) {
	t.Helper()
	for _, line := range h.Lines() {
		if i := strings.Index(strings.ToLower(line), canary); i >= 0 {
			t.Errorf("a secret shows: %.60s ... %.100q", line, line[max(0, i-50):])
		}
	}
}

// Every kind of login, right and wrong, at the finest level of the logs: no secret shows anywhere.
func TestNoSecretIsPrinted(t *testing.T) {
	t.Parallel()
	var h heard
	log := h.Logger(slog.LevelDebug - 4)
	ca := fakebroker.NewAuthority()
	opts := []fakebroker.Option{fakebroker.AddListener(fakebroker.Listener{TLS: ca.Server()}), fakebroker.AddListener(fakebroker.Listener{}), fakebroker.User("alice", canary+"-1"), fakebroker.Topic("orders", 1), fakebroker.Logger(log), fakebroker.AuditACLs(), fakebroker.Config("connection.failed.authentication.delay.ms", "0"),
		fakebroker.Config("ssl.keystore.password", canary), fakebroker.Config("sasl.jaas.config", `x required password="`+canary+`";`),
		fakebroker.Config("listener.name.sasl_ssl.plain.sasl.jaas.config", `x required user_bob="`+canary+`";`)}
	settings := fakebroker.NewSettings(opts...)
	h.say(settings, *settings)
	text, err := json.Marshal(settings)
	h.say(string(text), err)
	k := fakebroker.Start(t, opts...)
	h.say(k)

	var tap wiretest.Tap
	rawConnect := connect
	connect := func(m sasl.Mechanism, opts ...client.Option) *client.Client {
		cl, err := client.New(append([]client.Option{client.Cluster(k), client.SASL(m), client.Logger(log), client.Observe(&eventPrinter{heard: &h})}, opts...)...)
		require.NoError(t, err)
		t.Cleanup(func() { cl.Close() })
		h.say(m, cl.Config(), cl)
		return cl
	}
	secure := client.TLS(ca.Trust())
	recorded := func(c *client.Config) { // without TLS, so that there is something to see
		c.Seeds, c.Dialer = []string{k.ListenerAddr("SASL_PLAINTEXT")}, tap.Through(k.DialContext)
	}
	token := func(context.Context) (sasl.Token, error) {
		return sasl.Token{Value: canary, Expires: time.Now().Add(time.Hour)}, nil
	}
	for _, mechanism := range []func(func(context.Context) (sasl.Credentials, error)) sasl.Mechanism{sasl.Plain, sasl.SCRAM256, sasl.SCRAM512} {
		for _, c := range []struct{ user, password string }{{"alice", canary + "-1"}, {"alice", canary}, {"mallory", canary}} {
			for _, way := range []client.Option{secure, recorded} {
				cl := connect(mechanism(sasl.User(c.user, c.password)), way)
				_, err := cl.Diagnose(t.Context(), -1)
				h.say(err)
				_, err = admin.New(cl).DescribeCluster(t.Context())
				h.say(err, cl.Metrics())
				require.Equal(t, c.password != canary, err == nil)
			}
		}
		h.say(connect(mechanism(sasl.DelegationToken("id", canary)), secure).Health(t.Context()))
	}
	h.say(connect(sasl.Bearer(token), recorded).Health(t.Context()))

	cl := connect(sasl.SCRAM512(sasl.User("alice", canary+"-1")), secure)
	adm := admin.New(cl)
	require.NoError(t, adm.SetPassword(t.Context(), "bob", canary))
	users, err := adm.DescribeUsers(t.Context())
	h.say(users, err)
	configs, err := adm.DescribeConfigs(t.Context(), admin.BrokerConfigs(1))
	require.NoError(t, err)
	h.say(configs)
	p, err := producer.New(cl)
	require.NoError(t, err)
	_, err = p.Send(t.Context(), producer.Record{Topic: "orders", Key: []byte(canary), Value: []byte(canary)})
	require.NoError(t, err)
	_, err = p.Send(t.Context(), producer.Record{Topic: "orders", Value: bytes.Repeat([]byte(canary), 1<<20)})
	require.Error(t, err)
	h.say(err, p.Close())
	k.ExpireLogins()
	h.say(k.Metrics(t.Context()))
	h.say(cl.Health(t.Context()), k.Denied(), k.Needed())
	for _, cfg := range []any{producer.DefaultConfig(), consumer.DefaultConfig(), txn.DefaultConfig()} {
		h.say(cfg)
	}
	c, trusting := rawConnect(t, k), ca.Trust() // a broker may echo unreadable input in its log or in a response
	trusting.ServerName = "localhost"
	c.conn = tls.Client(c.conn, trusting)
	hello := call[*message.SaslHandshakeResponse](c, 1, &message.SaslHandshakeRequest{Mechanism: "PLAIN"})
	response := call[*message.SaslAuthenticateResponse](c, 2, &message.SaslAuthenticateRequest{AuthBytes: []byte(canary)})
	h.say(hello, response, *response.ErrorMessage)
	require.NoError(t, k.Restart(t.Context()))
	require.NotEmpty(t, tap.Frames())
	for _, f := range tap.Frames() {
		fmt.Fprintf(&h, "frame of connection %d: %q\n", f.Conn, f.Frame)
	}
	h.silent(t)
}
