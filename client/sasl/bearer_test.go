package sasl_test

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client/sasl"
)

// jwt is an unsigned token that ends after a time.
func jwt(life time.Duration) sasl.Secret {
	text := func(s string) string { return base64.RawURLEncoding.EncodeToString([]byte(s)) }
	return sasl.Secret(text(`{"alg":"none"}`) + "." + text(fmt.Sprintf(`{"sub":"canary","exp":%d}`, time.Now().Add(life).Unix())) + ".")
}

// numbered is a source of tokens "1", "2" and so on, each with a life of 100 s.
type numbered struct {
	calls atomic.Int64
	takes time.Duration
	err   atomic.Pointer[error]
}

func (n *numbered) token(ctx context.Context) (sasl.Token, error) {
	i := n.calls.Add(1)
	select {
	case <-time.After(n.takes):
	case <-ctx.Done():
		return sasl.Token{}, context.Cause(ctx)
	}
	if err := n.err.Load(); err != nil {
		return sasl.Token{}, *err
	}
	return sasl.Token{Value: sasl.Secret(fmt.Sprint(i)), Expires: time.Now().Add(100 * time.Second)}, nil
}

func sends(t *testing.T, m sasl.Mechanism, token string) {
	t.Helper()
	got, err := first(t, m)
	require.NoError(t, err)
	require.Equal(t, "n,,\x01auth=Bearer "+token+"\x01\x01", got)
}

func TestNextTokenIsAskedForBeforeTheOldOneEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var source numbered
		m := sasl.Bearer(source.token)
		sends(t, m, "1")
		time.Sleep(79 * time.Second)
		sends(t, m, "1")
		time.Sleep(7 * time.Second)
		sends(t, m, "2")
	})
}

func TestOldTokenServesWhileTheSourceFails(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var source numbered
		m := sasl.Bearer(source.token)
		sends(t, m, "1")
		down := errors.New("the identity provider is down")
		source.err.Store(&down)
		time.Sleep(86 * time.Second)
		sends(t, m, "1")
		sends(t, m, "1")
		require.EqualValues(t, 2, source.calls.Load(), "it is left alone for a while")
		time.Sleep(11 * time.Second)
		sends(t, m, "1")
		require.EqualValues(t, 3, source.calls.Load())
		time.Sleep(8 * time.Second)
		_, err := m.Start(t.Context(), sasl.Peer{})
		require.ErrorIs(t, err, down)
		source.err.Store(nil)
		sends(t, m, "5")
	})
}

func TestOldTokenServesWhileTheSourceHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var source numbered
		m := sasl.Bearer(source.token)
		sends(t, m, "1")
		source.takes = time.Hour
		time.Sleep(86 * time.Second)
		ctx, cancel := context.WithTimeout(t.Context(), 4*time.Second)
		defer cancel()
		began := time.Now()
		s, err := m.Start(ctx, sasl.Peer{})
		require.NoError(t, err)
		require.Equal(t, 2*time.Second, time.Since(began), "half of the time is left for the login")
		token, _, err := s.Next(nil)
		require.NoError(t, err)
		require.Contains(t, string(token), "Bearer 1")
	}) // and the source's ctx has ended, or this would not return
}

func TestAllLoginsWaitForOneRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		source := numbered{takes: time.Second}
		m := sasl.Bearer(source.token)
		for range 2 { // the first token, then the next one
			gone, cancel := context.WithCancel(t.Context())
			var all sync.WaitGroup
			all.Go(func() { // calls the source first, and gives up
				_, err := m.Start(gone, sasl.Peer{})
				require.ErrorIs(t, err, context.Canceled)
			})
			synctest.Wait()
			calls := source.calls.Load()
			for range 50 {
				all.Go(func() { sends(t, m, fmt.Sprint(calls)) })
			}
			synctest.Wait()
			cancel()
			all.Wait()
			require.Equal(t, calls, source.calls.Load())
			time.Sleep(90 * time.Second)
		}
	})
}

func TestRefusedTokenIsNotUsedAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var source numbered
		m := sasl.Bearer(source.token)
		s, err := m.Start(t.Context(), sasl.Peer{})
		require.NoError(t, err)
		_, _, err = s.Next(nil)
		require.NoError(t, err)
		token, done, err := s.Next([]byte(`{"status":"invalid_token"}`))
		require.NoError(t, err)
		require.False(t, done)
		require.Equal(t, "\x01", string(token))
		_, _, err = s.Next(nil) // a broker that goes on instead of failing
		require.EqualError(t, err, "the broker refused the token: invalid_token")
		sends(t, m, "2")
	})
}

func TestEndOfATokenIsReadFromIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var calls int
		m := sasl.Bearer(func(context.Context) (sasl.Token, error) {
			calls++
			return sasl.Token{Value: jwt(100 * time.Second)}, nil
		})
		for range 3 {
			_, err := first(t, m)
			require.NoError(t, err)
		}
		require.Equal(t, 1, calls)

		m = sasl.Bearer(func(context.Context) (sasl.Token, error) {
			calls++
			return sasl.Token{Value: "opaque"}, nil
		})
		sends(t, m, "opaque")
		sends(t, m, "opaque")
		require.Equal(t, 3, calls, "no end is known: one login each")
	})
}

func TestTokensThatCannotWorkAreNotSent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for reason, token := range map[string]sasl.Token{
			"an empty token":                   {},
			"a line end":                       {Value: "canary\n"},
			"expired 5m0s ago":                 {Value: jwt(-5 * time.Minute)},
			"expired 1h0m0s ago":               {Value: "canary", Expires: time.Now().Add(-time.Hour)},
			`extension "auth" must be letters`: {Value: "canary", Extensions: map[string]string{"auth": "x"}},
			`extension "a=b" must be letters`:  {Value: "canary", Extensions: map[string]string{"a=b": "x"}},
			"must be printable ASCII":          {Value: "canary", Extensions: map[string]string{"a": "canary\x01"}},
		} {
			_, err := first(t, sasl.Bearer(func(context.Context) (sasl.Token, error) { return token, nil }))
			require.ErrorContains(t, err, reason)
			require.NotContains(t, err.Error(), "canary")
			require.NotContains(t, err.Error(), "eyJ")
		}
		got, err := first(t, sasl.Bearer(func(context.Context) (sasl.Token, error) {
			return sasl.Token{Value: "abc", Extensions: map[string]string{"logicalCluster": "lkc-1", "identityPoolId": "pool-1"}}, nil
		}))
		require.NoError(t, err)
		require.Equal(t, "n,,\x01auth=Bearer abc\x01identityPoolId=pool-1\x01logicalCluster=lkc-1\x01\x01", got)
	})
}

func TestTokensComeFromAFile(t *testing.T) {
	name := filepath.Join(t.TempDir(), "token")
	m := sasl.Bearer(sasl.TokenFile(name))
	_, err := m.Start(t.Context(), sasl.Peer{})
	require.ErrorIs(t, err, os.ErrNotExist)
	for _, token := range []string{"one", "two"} {
		require.NoError(t, os.WriteFile(name, []byte(token+"\n"), 0o600))
		sends(t, m, token)
	}
}

// A source that is cut short still says what was wrong.
func TestLateSourcesSayWhy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := sasl.Bearer(func(ctx context.Context) (sasl.Token, error) {
			<-ctx.Done()
			return sasl.Token{}, errors.New("3 attempts: connection refused")
		})
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		_, err := m.Start(ctx, sasl.Peer{})
		require.ErrorIs(t, err, context.DeadlineExceeded)
		require.ErrorContains(t, err, "3 attempts: connection refused")
	})
}

func TestRefreshFollowsItsSettings(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, c := range []struct {
			life, next time.Duration
			refresh    sasl.Refresh
		}{
			{time.Hour, 48 * time.Minute, sasl.Refresh{Window: 0.8, MinPeriod: time.Minute, Buffer: 5 * time.Minute}},
			{time.Hour, 50 * time.Minute, sasl.Refresh{Window: 0.9, Buffer: 10 * time.Minute}},
			{time.Hour, 55 * time.Minute, sasl.Refresh{Window: 0.5, MinPeriod: 55 * time.Minute}},
			{time.Minute, 48 * time.Second, sasl.Refresh{Window: 0.8, MinPeriod: time.Minute, Buffer: 5 * time.Minute}}, // too short for both
		} {
			calls := 0
			m := sasl.Bearer(func(context.Context) (sasl.Token, error) {
				calls++
				return sasl.Token{Value: "abc", Expires: time.Now().Add(c.life)}, nil
			}, c.refresh)
			sends(t, m, "abc")
			time.Sleep(c.next - time.Second)
			sends(t, m, "abc")
			require.Equal(t, 1, calls, c.life)
			time.Sleep(2 * time.Second)
			sends(t, m, "abc")
			require.Equal(t, 2, calls, c.life)
		}
	})
}

func TestReadySources(t *testing.T) {
	sends(t, sasl.Bearer(sasl.FixedToken("abc")), "abc")
	token, err := sasl.UnsecuredToken(map[string]any{"sub": "alice"}, time.Hour)(t.Context())
	require.NoError(t, err)
	parts := strings.Split(string(token.Value), ".")
	require.Len(t, parts, 3)
	claims, err := base64.RawURLEncoding.DecodeString(parts[1])
	require.NoError(t, err)
	require.Regexp(t, `^{"exp":\d+,"iat":\d+,"sub":"alice"}$`, string(claims))
}
