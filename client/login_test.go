package client_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/xdg-go/scram"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/sasl"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// doorman is a broker that logs alice in, password wonder, and ends sessions as Apache Kafka does: a request after the end
// closes the connection. Its tokens are texts of the time at which they end.
type doorman struct {
	session time.Duration // zero for no limit

	mu     sync.Mutex
	conns  map[int]*visitor // by the number of the connection
	late   int              // requests after the end of a session, or between handshake and last token
	logins int
}

type visitor struct {
	mechanism string
	scram     *scram.ServerConversation
	refused   bool
	in        bool
	ends      time.Time
	renewed   time.Time // the last login but the first
}

func (d *doorman) respond(r *wiretest.Request) message.Response {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.conns == nil {
		d.conns = map[int]*visitor{}
	}
	v := d.conns[r.Conn]
	if v == nil {
		v = &visitor{}
		d.conns[r.Conn] = v
	}
	switch req := r.Body.(type) {
	case *message.ApiVersionsRequest:
		return nil
	case *message.SaslHandshakeRequest:
		if v.mechanism != "" && v.mechanism != req.Mechanism {
			return wiretest.HangUp
		}
		if v.in {
			if time.Since(v.renewed) < time.Second {
				return &message.SaslHandshakeResponse{ErrorCode: int16(errcode.IllegalSaslState)}
			}
			v.renewed = time.Now()
		}
		*v = visitor{mechanism: req.Mechanism, renewed: v.renewed}
		resp := &message.SaslHandshakeResponse{Mechanisms: []string{"SCRAM-SHA-256", "SCRAM-SHA-512", "OAUTHBEARER"}}
		if !strings.Contains(strings.Join(resp.Mechanisms, " "), req.Mechanism) {
			resp.ErrorCode = int16(errcode.UnsupportedSaslMechanism)
		}
		return resp
	case *message.SaslAuthenticateRequest:
		respond, ends, err := v.login(string(req.AuthBytes))
		resp := &message.SaslAuthenticateResponse{AuthBytes: []byte(respond)}
		if err != nil {
			text := err.Error()
			resp.ErrorCode, resp.ErrorMessage = int16(errcode.SaslAuthenticationFailed), &text
		}
		if v.in {
			d.logins++
			if d.session > 0 && (ends.IsZero() || ends.After(time.Now().Add(d.session))) {
				ends = time.Now().Add(d.session)
			}
			if v.ends = ends; !ends.IsZero() {
				resp.SessionLifetimeMs = time.Until(ends).Milliseconds()
			}
		}
		return resp
	}
	if !v.in || !v.ends.IsZero() && !time.Now().Before(v.ends) {
		d.late++
		return wiretest.HangUp
	}
	return serveCluster(r)
}

var scramServers = map[string]*scram.Server{
	"SCRAM-SHA-256": newScramServer(scram.SHA256),
	"SCRAM-SHA-512": newScramServer(scram.SHA512),
}

// newScramServer accepts any user with the password "wonder". Like a broker, it derives the keys only once.
func newScramServer(hash scram.HashGeneratorFcn) *scram.Server {
	keys := sync.OnceValues(func() (scram.StoredCredentials, error) {
		c, _ := hash.NewClientUnprepped("any", "wonder", "")
		return c.GetStoredCredentialsWithError(scram.KeyFactors{Salt: "salt", Iters: 4096})
	})
	server, _ := hash.NewServer(func(string) (scram.StoredCredentials, error) { return keys() })
	return server
}

// login handles one token. It returns the response, and the session's expiry if the mechanism has one.
func (v *visitor) login(token string) (respond string, ends time.Time, err error) {
	if v.mechanism == "OAUTHBEARER" {
		if v.refused {
			return "", ends, errors.New(`{"status":"invalid_token"}`)
		}
		token = strings.TrimSuffix(strings.TrimPrefix(token, "n,,\x01auth=Bearer "), "\x01\x01")
		if ends, err = time.Parse(time.RFC3339Nano, token); err != nil || !ends.After(time.Now()) {
			v.refused = true
			return `{"status":"invalid_token"}`, ends, nil
		}
		v.in = true
		return "", ends, nil
	}
	if v.scram == nil {
		v.scram = scramServers[v.mechanism].NewConversation()
	}
	if respond, err = v.scram.Step(token); err != nil {
		return "", ends, errors.New("Authentication failed during authentication due to invalid credentials with SASL mechanism " + v.mechanism)
	}
	v.in = v.scram.Valid()
	return respond, ends, nil
}

// tokenFor makes a token that doorman takes for some time.
func tokenFor(life time.Duration) sasl.Token {
	ends := time.Now().Add(life).UTC()
	return sasl.Token{Value: sasl.Secret(ends.Format(time.RFC3339Nano)), Expires: ends}
}

func TestLogins(t *testing.T) {
	for _, m := range []sasl.Mechanism{sasl.SCRAM256(sasl.User("alice", "wonder")), sasl.SCRAM512(sasl.User("alice", "wonder")),
		sasl.Bearer(func(context.Context) (sasl.Token, error) { return tokenFor(time.Hour), nil })} {
		synctest.Test(t, func(t *testing.T) {
			d := &doorman{}
			_, c := start(t, 1, d.respond, client.SASL(m))
			_, err := c.Request(t.Context(), client.Broker(1), clusterRequest())
			require.NoError(t, err, m.Name())
		})
	}
}

func TestFailedLoginsAreOneLineEach(t *testing.T) {
	expired := func(context.Context) (sasl.Token, error) { return tokenFor(-time.Minute), nil }
	// The client believes that this one is good.
	refused := func(context.Context) (sasl.Token, error) {
		token := tokenFor(-time.Minute)
		token.Expires = time.Now().Add(time.Hour)
		return token, nil
	}
	for _, c := range []struct {
		mechanism sasl.Mechanism
		text      string
	}{
		{sasl.SCRAM256(sasl.User("alice", "canary")), "login to broker-1:9092 failed: SASL SCRAM-SHA-256: Authentication failed during authentication due to invalid credentials with SASL mechanism SCRAM-SHA-256 (SASL_AUTHENTICATION_FAILED); hint: check the password of alice (client.SASL or sasl.jaas.config), and that this user exists for SCRAM-SHA-256"},
		{sasl.Plain(sasl.User("alice", "canary")), "login to broker-1:9092 failed: the broker does not offer SASL PLAIN here; it offers SCRAM-SHA-256, SCRAM-SHA-512, OAUTHBEARER; hint: set sasl.mechanism to SCRAM-SHA-256 or SCRAM-SHA-512 or OAUTHBEARER (in Go: sasl.SCRAM256 or sasl.SCRAM512 or sasl.Bearer)"},
		{sasl.Bearer(expired), "login to broker-1:9092 failed: SASL OAUTHBEARER: the token source returned a token that expired 1m0s ago; if it is new, check this machine's clock"},
		{sasl.Bearer(refused), "login to broker-1:9092 failed: SASL OAUTHBEARER: the broker refused the token: invalid_token (SASL_AUTHENTICATION_FAILED); hint: check the audience, issuer and scope of the token; the broker's log says more"},
	} {
		synctest.Test(t, func(t *testing.T) {
			d := &doorman{}
			_, cl := start(t, 1, d.respond, client.SASL(c.mechanism))
			_, err := cl.Request(t.Context(), client.AnyBroker(), clusterRequest())
			require.ErrorIs(t, err, client.ErrAuth)
			require.ErrorContains(t, err, c.text)
			require.False(t, client.Retriable(err))
			require.NotContains(t, err.Error(), "\n")
			require.NotContains(t, err.Error(), "canary")
			require.NotContains(t, err.Error(), time.Now().UTC().Format("2006-01-02"))
		})
	}
}

// A hostile broker fills neither the memory nor the log, and sends no commands to a terminal.
func TestHostileAnswersToLogins(t *testing.T) {
	text := "no\x1b[2J\r\nlogin \u202e" + strings.Repeat("x", 30_000)
	for _, c := range []struct {
		offered []string
		says    string
	}{
		{nil, "SCRAM-SHA-512: no [2J login xxx"},
		{[]string{text}, "it offers no [2J login xxx"},
		{slices.Repeat([]string{"x"}, 100_000), "it offers x, x"},
		{slices.Repeat([]string{strings.Repeat("x", 30_000)}, 100), "bytes before authentication"},
	} {
		synctest.Test(t, func(t *testing.T) {
			_, cl := start(t, 1, func(r *wiretest.Request) message.Response {
				switch r.Body.(type) {
				case *message.SaslHandshakeRequest:
					resp := &message.SaslHandshakeResponse{Mechanisms: c.offered}
					if c.offered != nil {
						resp.ErrorCode = int16(errcode.UnsupportedSaslMechanism)
					}
					return resp
				case *message.SaslAuthenticateRequest:
					return &message.SaslAuthenticateResponse{ErrorCode: int16(errcode.SaslAuthenticationFailed), ErrorMessage: &text}
				}
				return nil
			}, client.SASL(sasl.SCRAM512(sasl.User("alice", "wonder"))), client.APITimeout(time.Second))
			_, err := cl.Request(t.Context(), client.AnyBroker(), clusterRequest())
			require.ErrorContains(t, err, c.says)
			require.Less(t, len(err.Error()), 1000)
			require.NotContains(t, err.Error(), "\x1b")
		})
	}
}

// A source of credentials that fails for a while costs time, not requests.
func TestCredentialsThatComeLate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ready := time.Now().Add(5 * time.Second)
		d := &doorman{}
		_, c := start(t, 1, d.respond, client.SASL(sasl.SCRAM256(func(ctx context.Context) (sasl.Credentials, error) {
			if time.Now().Before(ready) {
				return sasl.Credentials{}, errors.New("vault is sealed")
			}
			return sasl.User("alice", "wonder")(ctx)
		})))
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		_, err := c.Request(ctx, client.AnyBroker(), clusterRequest())
		require.ErrorContains(t, err, "no credentials for SASL SCRAM-SHA-256: vault is sealed")
		_, err = c.Request(t.Context(), client.AnyBroker(), clusterRequest())
		require.NoError(t, err)
	})
}

// TestNoRequestFailsWhenSessionsEnd sends without pause for a minute. Sessions end after 3 s, tokens after 10 s, and the second
// time no token is to be had.
func TestNoRequestFailsWhenSessionsEnd(t *testing.T) {
	wiretest.LongTest(t)
	synctest.Test(t, func(t *testing.T) {
		var tokens atomic.Int64
		source := func(context.Context) (sasl.Token, error) {
			if n := tokens.Add(1); n == 2 {
				return sasl.Token{}, errors.New("identity provider is down")
			}
			return tokenFor(10 * time.Second), nil
		}
		sessions := []time.Duration{3 * time.Second, 0}
		for i, m := range []sasl.Mechanism{sasl.SCRAM512(sasl.User("alice", "wonder")), sasl.Bearer(source)} {
			for _, session := range wiretest.Effort(t, sessions[i:i+1], sessions) {
				d, seen := &doorman{session: session}, &failed{}
				peer, c := start(t, 2, func(r *wiretest.Request) message.Response {
					if r.Key == wire.KeyDescribeCluster {
						time.Sleep(7 * time.Millisecond)
					}
					return d.respond(r)
				}, client.SASL(m), client.Observe(seen))
				ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
				defer cancel()
				var all sync.WaitGroup
				var done atomic.Int64
				for i := range 10 {
					all.Go(func() {
						for ; ctx.Err() == nil; done.Add(1) {
							_, err := c.Request(t.Context(), client.Broker(int32(1+i%2)), clusterRequest())
							require.NoError(t, err)
						}
					})
				}
				all.Wait()
				require.Zero(t, d.late)
				require.Empty(t, seen.errs)
				require.Greater(t, done.Load(), int64(10_000))
				require.LessOrEqual(t, peer.Dialled(), 4, "logins need no new connections")
				if session > 0 || m.Name() == "OAUTHBEARER" {
					require.Greater(t, d.logins, 10, fmt.Sprint(m.Name(), session))
				}
			}
		}
	})
}

// failed keeps the errors of single attempts.
type failed struct {
	client.NopObserver
	mu   sync.Mutex
	errs []error
}

func (f *failed) Requested(e client.RequestEvent) {
	if e.Err != nil {
		f.mu.Lock()
		defer f.mu.Unlock()
		f.errs = append(f.errs, e.Err)
	}
}
