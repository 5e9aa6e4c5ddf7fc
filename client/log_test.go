package client_test

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/sasl"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/message"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

func TestMain(m *testing.M) {
	slog.SetDefault(slog.New(slog.DiscardHandler)) // brokers fail in nearly all tests here
	os.Exit(m.Run())
}

// heard runs f with a default logger, and returns its lines.
func heard(t *testing.T, f func(t *testing.T)) []string {
	var out wiretest.Log
	before := slog.Default()
	slog.SetDefault(out.Logger(slog.LevelDebug))
	defer slog.SetDefault(before)
	synctest.Test(t, f)
	return strings.Split(strings.TrimSpace(out.String()), "\n")
}

func TestNoBrokerIsAWarningAfterThreeSecondsAndThenEachMinute(t *testing.T) {
	hangs := func(ctx context.Context, _, _ string) (net.Conn, error) { <-ctx.Done(); return nil, ctx.Err() }
	refuses := func(context.Context, string, string) (net.Conn, error) { return nil, errors.New("refused") }
	for name, dial := range map[string]func(context.Context, string, string) (net.Conn, error){"hangs": hangs, "refuses": refuses} {
		t.Run(name, func(t *testing.T) {
			lines := heard(t, func(t *testing.T) {
				c, err := client.New(client.Seeds("a:1", "b:2", "c:3"), client.Dialer(dial))
				require.NoError(t, err)
				defer c.Close()
				ctx, cancel := context.WithTimeout(t.Context(), 150*time.Second)
				defer cancel()
				_, err = c.AwaitTopics(ctx, "orders")
				require.Error(t, err)
				require.NotErrorIs(t, err, client.ErrUnknownTopic)
			})
			require.Len(t, lines, 3, "after 3, 63 and 123 seconds")
			require.Contains(t, lines[0], `level=WARN msg="kafka: work waits" cause=connection for=3s`)
			require.Contains(t, lines[0], "cannot connect")
			require.Contains(t, lines[0], "seed ")
		})
	}
}

// A listener that wants a login closes the connection at the first request, without a word.
func TestMissingLoginIsAWarning(t *testing.T) {
	lines := heard(t, func(t *testing.T) {
		peer := wiretest.NewCluster(1, func(r *wiretest.Request) message.Response {
			if r.Key == wire.KeyApiVersions {
				return nil
			}
			return wiretest.HangUp
		})
		defer peer.Close()
		c, err := client.New(client.Cluster(peer))
		require.NoError(t, err)
		defer c.Close()
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		_, err = c.AwaitTopics(ctx)
		require.ErrorContains(t, err, "client.SASL")
	})
	require.Len(t, lines, 1, "%s", lines)
	require.Contains(t, lines[0], "security.protocol=SASL_PLAINTEXT")
}

func TestRefusedLoginIsAWarningAtOnceAndOnce(t *testing.T) {
	lines := heard(t, func(t *testing.T) {
		peer := wiretest.NewCluster(1, func(r *wiretest.Request) message.Response {
			switch r.Body.(type) {
			case *message.SaslHandshakeRequest:
				return &message.SaslHandshakeResponse{Mechanisms: []string{"PLAIN"}}
			case *message.SaslAuthenticateRequest:
				return &message.SaslAuthenticateResponse{ErrorCode: 58}
			}
			return nil
		})
		defer peer.Close()
		c, err := client.New(client.Cluster(peer), client.SASL(sasl.Plain(sasl.User("ann", "canary"))))
		require.NoError(t, err)
		defer c.Close()
		for range 5 {
			_, err = c.AwaitTopics(t.Context())
			require.ErrorIs(t, err, client.ErrAuth)
		}
	})
	require.Len(t, lines, 2, "%s", lines) // New warns of the password without TLS
	require.Contains(t, lines[1], "login to broker-1:9092 failed")
	require.NotContains(t, lines[1], "canary")
}

func TestLoggerNilIsSilence(t *testing.T) {
	require.Equal(t, []string{""}, heard(t, func(t *testing.T) {
		c, err := client.New(client.Seeds("a:1"), client.Logger(nil), client.Dialer(func(context.Context, string, string) (net.Conn, error) { return nil, errors.New("refused") }))
		require.NoError(t, err)
		defer c.Close()
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		defer cancel()
		_, err = c.AwaitTopics(ctx)
		require.Error(t, err)
	}))
}
