package interop

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/sasl"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/producer"
)

// sessionLife is how long a login lasts at the listener LOGINS.
const sessionLife = time.Second

// loginSettings are those of Apache Kafka's listener LOGINS, which has every mechanism of the client but PLAIN.
func loginSettings() []string {
	const name, modules = "listener.name.logins.", "org.apache.kafka.common.security."
	return []string{
		name + "sasl.enabled.mechanisms=SCRAM-SHA-256,SCRAM-SHA-512,OAUTHBEARER",
		name + "scram-sha-256.sasl.jaas.config=" + modules + "scram.ScramLoginModule required;",
		name + "scram-sha-512.sasl.jaas.config=" + modules + "scram.ScramLoginModule required;",
		name + "oauthbearer.sasl.jaas.config=" + modules + `oauthbearer.OAuthBearerLoginModule required unsecuredLoginStringClaim_sub="broker";`,
		fmt.Sprintf("%sconnections.max.reauth.ms=%d", name, sessionLife.Milliseconds()),
	}
}

// scramUsers are arguments for formatting a folder.
func scramUsers() []string {
	return []string{
		"--add-scram", fmt.Sprintf("SCRAM-SHA-256=[name=%s,password=%s]", saslUser, saslPassword),
		"--add-scram", fmt.Sprintf("SCRAM-SHA-512=[name=%s,iterations=8192,password=%s]", saslUser, saslPassword),
	}
}

// unsecuredToken is a token without a signature. Apache Kafka takes it when it has no settings for tokens.
func unsecuredToken(life time.Duration) sasl.Secret {
	part := func(text string) string { return base64.RawURLEncoding.EncodeToString([]byte(text)) }
	issued, ends := time.Now().Add(min(life, 0)-time.Second), time.Now().Add(life)
	return sasl.Secret(part(`{"alg":"none"}`) + "." + part(fmt.Sprintf(`{"sub":%q,"iat":%d,"exp":%d}`, saslUser, issued.Unix(), ends.Unix())) + ".")
}

func bearerFor(life time.Duration) sasl.Mechanism {
	return sasl.Bearer(func(context.Context) (sasl.Token, error) { return sasl.Token{Value: unsecuredToken(life)}, nil })
}

// withLogin is a client of the listener LOGINS.
func withLogin(t testing.TB, m sasl.Mechanism, opts ...client.Option) *client.Client {
	return newClient(t, kafkaListeners["LOGINS"], append(append(ourSecurity(t, "SSL", ""), client.SASL(m)), opts...)...)
}

// TestSessionsEndUnderLoad writes and reads while Apache Kafka ends one session after the other. The connections stay, no call
// fails, and each record is read once.
//
// It runs alone: the last request of a session of a second has 50 ms to reach the broker, and other tests hold the JVM up for longer.
// A busy machine may still do so now and then. A client that authenticated too late would lose a connection with each session.
func TestSessionsEndUnderLoad(t *testing.T) {
	for _, m := range []sasl.Mechanism{sasl.SCRAM256(sasl.User(saslUser, saslPassword)), sasl.SCRAM512(sasl.User(saslUser, saslPassword)), bearerFor(5 * time.Second)} {
		t.Run(m.Name(), func(t *testing.T) {
			t.Parallel()
			seen := &logins{}
			cl := withLogin(t, m, client.Observe(seen), client.Logger(slog.New(seen)))
			topic := "logins-" + strings.ToLower(m.Name())
			createTopic(t, cl, admin.NewTopic{Name: topic, Partitions: 3, Replicas: 1})

			var read sync.Map
			var handled atomic.Int64
			c, err := consumer.New(cl, consumer.Group(topic), consumer.Topics(topic), consumer.From(consumer.Earliest))
			require.NoError(t, err)
			ctx, stop := context.WithCancel(t.Context())
			defer stop()
			ran := make(chan error, 1)
			go func() {
				ran <- c.Run(ctx, func(_ context.Context, r consumer.Record) error {
					_, twice := read.LoadOrStore(string(r.Value), true)
					if twice {
						t.Errorf("record %s came twice", r.Value)
					}
					handled.Add(1)
					return nil
				})
			}()

			p, err := producer.New(cl)
			require.NoError(t, err)
			var writers sync.WaitGroup
			var sent atomic.Int64
			for range 8 {
				writers.Go(func() {
					for seen.n.Load() < 25 && !t.Failed() {
						if _, err := p.Send(t.Context(), producer.Record{Topic: topic, Value: fmt.Append(nil, sent.Add(1))}); err != nil {
							t.Error(err)
						}
					}
				})
			}
			writers.Wait()
			require.NoError(t, p.Close())
			eventually(t, "all records are read", func() bool { return handled.Load() >= sent.Load() || t.Failed() })
			stop()
			require.ErrorIs(t, <-ran, context.Canceled)
			require.NoError(t, c.Close())
			if err := seen.last.Load(); err != nil {
				t.Log(*err)
			}
			require.Zero(t, seen.refused.Load())
			require.LessOrEqual(t, 5*seen.lost.Load(), seen.n.Load(), "connections that were lost, and logins")
		})
	}
}

// logins counts the logins of connections that are in use, and what went wrong. It is the client's logger, too.
type logins struct {
	client.NopObserver
	n, refused, lost atomic.Int64
	last             atomic.Pointer[error] // of refused and lost
}

func (l *logins) Connected(e client.ConnectEvent) {
	if errors.Is(e.Err, client.ErrAuth) {
		l.last.Store(&e.Err)
		l.refused.Add(1)
	}
}

func (l *logins) Disconnected(e client.DisconnectEvent) {
	if e.Err != nil {
		l.last.Store(&e.Err)
		l.lost.Add(1)
	}
}

func (l *logins) Enabled(context.Context, slog.Level) bool { return true }

func (l *logins) WithAttrs([]slog.Attr) slog.Handler { return l }

func (l *logins) WithGroup(string) slog.Handler { return l }

func (l *logins) Handle(_ context.Context, r slog.Record) error {
	if r.Message != "kafka: logged in again" {
		return nil
	}
	r.Attrs(func(a slog.Attr) bool {
		if err, failed := a.Value.Any().(error); failed && err != nil {
			l.last.Store(&err)
			l.refused.Add(1)
		}
		return true
	})
	l.n.Add(1)
	return nil
}

// commandConfig writes the properties file of a Java client that logs in at LOGINS.
func commandConfig(t *testing.T, mechanism, password string) (file string) {
	module := "scram.ScramLoginModule"
	if mechanism == "PLAIN" {
		module = "plain.PlainLoginModule"
	}
	file = filepath.Join(t.TempDir(), "client.properties")
	require.NoError(t, os.WriteFile(file, []byte(strings.Join([]string{
		"# for Apache Kafka's tools", "security.protocol=SASL_SSL",
		"ssl.truststore.type=PEM", "ssl.truststore.location=" + filepath.Join(certDir, "ca.pem"),
		"sasl.mechanism=" + mechanism,
		`sasl.jaas.config=org.apache.kafka.common.security.` + module + ` required \`,
		fmt.Sprintf(`  username="%s" \`, saslUser), fmt.Sprintf(`  password="%s";`, password), "",
	}, "\n")), 0o600))
	return file
}

// TestPropertiesFileOfJavaLogsIn gives one file to Apache Kafka's tool and to ottla.
func TestPropertiesFileOfJavaLogsIn(t *testing.T) {
	t.Parallel()
	addr, topic := kafkaListeners["LOGINS"], "login-by-file"
	createTopic(t, newClient(t, kafkaAddr), admin.NewTopic{Name: topic, Partitions: 1, Replicas: 1})
	ottla := func(conf string) result {
		return run(t, exec.Command(ottlaBin, "topics", "list", "-b", addr, "--command-config", conf), "")
	}
	for _, mechanism := range []string{"SCRAM-SHA-256", "SCRAM-SHA-512"} {
		conf := commandConfig(t, mechanism, saslPassword)
		require.Contains(t, java(t, "", topicCommand, "--bootstrap-server", addr, "--command-config", conf, "--list"), topic)
		r := ottla(conf)
		require.Zero(t, r.code, r.stderr)
		require.Contains(t, r.stdout, topic)
		require.Empty(t, r.stderr)

		r = ottla(commandConfig(t, mechanism, "canary"))
		require.NotZero(t, r.code)
		requireOneLine(t, r.stderr, "failed: SASL "+mechanism+": Authentication failed", "check the password of ann")
	}
	r := ottla(commandConfig(t, "PLAIN", "canary"))
	require.NotZero(t, r.code)
	requireOneLine(t, r.stderr, "does not offer SASL PLAIN", "set sasl.mechanism to ")
}

// TestTokenFileLogsIn has the properties of a Java client whose token is in a file. Kafka's own tools read such files, too, but
// want a signature.
func TestTokenFileLogsIn(t *testing.T) {
	t.Parallel()
	addr, dir := kafkaListeners["LOGINS"], t.TempDir()
	conf, token := filepath.Join(dir, "client.properties"), filepath.Join(dir, "token")
	const oauth = "org.apache.kafka.common.security.oauthbearer."
	require.NoError(t, os.WriteFile(conf, []byte(strings.Join([]string{
		"security.protocol=SASL_SSL", "ssl.truststore.type=PEM", "ssl.truststore.location=" + filepath.Join(certDir, "ca.pem"),
		"sasl.mechanism=OAUTHBEARER", "sasl.jaas.config=" + oauth + "OAuthBearerLoginModule required;",
		"sasl.login.callback.handler.class=" + oauth + "OAuthBearerLoginCallbackHandler", "sasl.oauthbearer.token.endpoint.url=file://" + token, "",
	}, "\n")), 0o600))
	require.NoError(t, os.WriteFile(token, []byte(unsecuredToken(time.Hour)+"\n"), 0o600))
	ottla := func() result {
		return run(t, exec.Command(ottlaBin, "topics", "list", "-b", addr, "--command-config", conf), "")
	}
	r := ottla()
	require.Zero(t, r.code, r.stderr)
	require.NoError(t, os.WriteFile(token, []byte(unsecuredToken(-time.Minute)), 0o600))
	r = ottla()
	require.NotZero(t, r.code)
	requireOneLine(t, r.stderr, "failed: SASL OAUTHBEARER: the token source returned a token that expired 1m", "check this machine's clock")
}

// requireOneLine demands a text without secrets that says these things.
func requireOneLine(t *testing.T, text string, says ...string) {
	t.Helper()
	require.NotContains(t, strings.TrimSuffix(text, "\n"), "\n")
	for _, what := range says {
		require.Contains(t, text, what)
	}
	for _, secret := range []string{"canary", saslPassword, "eyJ"} {
		require.NotContains(t, text, secret)
	}
}

func TestFailedLoginsAreOneLineEach(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		mechanism    sasl.Mechanism
		reason, hint string
	}{
		{sasl.SCRAM512(sasl.User(saslUser, "canary")), "SASL SCRAM-SHA-512: Authentication failed", "check the password of ann"},
		{sasl.SCRAM256(sasl.User("nobody", "canary")), "SASL SCRAM-SHA-256: Authentication failed", "check the password of nobody"},
		{sasl.Plain(sasl.User(saslUser, "canary")), "does not offer SASL PLAIN", "sasl.SCRAM256 or sasl.SCRAM512"},
		{bearerFor(-time.Minute), "the token source returned a token that expired 1m", "check this machine's clock"},
		{sasl.Bearer(func(context.Context) (sasl.Token, error) {
			return sasl.Token{Value: unsecuredToken(-time.Minute), Expires: time.Now().Add(time.Hour)}, nil // so that it is sent
		}), "the broker refused the token: invalid_token; the token expired 1m", "must return a new token"},
	} {
		_, err := admin.New(withLogin(t, c.mechanism)).ListTopics(t.Context())
		require.ErrorIs(t, err, client.ErrAuth)
		requireOneLine(t, err.Error(), "login to "+kafkaListeners["LOGINS"]+" failed: ", c.reason, c.hint)
	}
}

// TestSecuredExample runs a user's first program for a secured cluster.
func TestSecuredExample(t *testing.T) {
	t.Parallel()
	topic, file := "login-by-example", filepath.Join(t.TempDir(), "tlslogin")
	createTopic(t, newClient(t, kafkaAddr), admin.NewTopic{Name: topic, Partitions: 1, Replicas: 1})
	require.NoError(t, build(file, "./examples/tlslogin"))
	example := func(password string) result {
		cmd := exec.Command(file)
		cmd.Env = append(os.Environ(), "SSL_CERT_FILE="+filepath.Join(certDir, "ca.pem"),
			"KAFKA_SEEDS="+kafkaListeners["LOGINS"], "KAFKA_USER="+saslUser, "KAFKA_PASSWORD="+password)
		return run(t, cmd, "")
	}
	r := example(saslPassword)
	require.Zero(t, r.code, r.stderr)
	require.Contains(t, strings.Fields(r.stdout), topic)
	r = example("canary")
	require.NotZero(t, r.code)
	require.Contains(t, r.stderr, "check the password of ann")
	require.NotContains(t, r.stderr, "canary")
}
