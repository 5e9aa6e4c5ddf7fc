package fakebroker_test

import (
	"log/slog"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/wire/message"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// withUnknownUsers lists the recordings in which Apache Kafka rejects the first SCRAM message, because the user has no
// credential.
var withUnknownUsers = []string{"SCRAM-SHA-256 unknown user", "SCRAM-SHA-512 unknown user", "user name with =2C and =3D", "token id without tokenauth",
	"carol: made, logs in, gets another password, logs in again, is removed"}

// stricter adjusts a recording where this broker is stricter than Apache Kafka. DIFFERENCES.md lists the cases.
func (s *recording) stricter() {
	response := func(code float64, text, bytes string) map[string]any {
		return map[string]any{"errorCode": code, "errorMessage": text, "authBytes": bytes, "sessionLifetimeMs": 0.0}
	}
	switch {
	case slices.Contains(withUnknownUsers, s.Case):
		var frames []recordedFrame
		for _, f := range s.Frames {
			if f.Token != nil && strings.HasPrefix(*f.Token, "n,,") && f.Answer["errorCode"] == 58.0 {
				first := f
				first.Answer, f.Token = response(0, "", "r="), new("c=biws,")
				frames = append(frames, first)
			}
			frames = append(frames, f)
		}
		s.Frames = frames
	case s.Case == "c= does not repeat the header":
		s.Frames[2].Answer = response(58, "Authentication failed during authentication due to invalid credentials with SASL mechanism SCRAM-SHA-256", "")
		s.OpenAfter = new(false)
	case strings.Contains(s.Case, "expired within the allowed skew"):
		const invalid = `{"status":"invalid_token"}`
		s.Frames[1].Answer = response(0, "", invalid)
		s.Frames = append(s.Frames[:2], recordedFrame{API: "SaslAuthenticate", Version: 2, Token: new("\x01"), Answer: response(58, invalid, "")})
		s.OpenAfter = new(false)
	}
}

// A salt that changed from login to login would give an unknown user away.
func TestUnknownUsersLookLikeKnownOnes(t *testing.T) {
	k := fakebroker.Start(t, fakebroker.User("alice", "secret"))
	salt := func(user string) string {
		c := connect(t, k)
		call[*message.SaslHandshakeResponse](c, 1, &message.SaslHandshakeRequest{Mechanism: "SCRAM-SHA-256"})
		resp := call[*message.SaslAuthenticateResponse](c, 2, &message.SaslAuthenticateRequest{AuthBytes: []byte("n,,n=" + user + ",r=nonce")})
		require.Zero(t, resp.ErrorCode)
		_, salt, _ := strings.Cut(string(resp.AuthBytes), ",s=")
		return salt
	}
	alice, nobody := salt("alice"), salt("nobody")
	require.Len(t, nobody, len(alice))
	require.NotEqual(t, nobody, salt("nobody else"))
	require.NoError(t, k.Restart(t.Context()))
	require.Equal(t, alice, salt("alice"))
	require.Equal(t, nobody, salt("nobody"))
}

func TestWeakLoginsBeyondLoopbackAreAWarning(t *testing.T) {
	for host, warnings := range map[string]int{"127.0.0.1": 0, "0.0.0.0": 1} {
		var log wiretest.Log
		k := fakebroker.Start(t, fakebroker.User("alice", "secret"), fakebroker.Logger(log.Logger(slog.LevelInfo)), fakebroker.Properties(map[string]string{
			"listeners": "SASL_PLAINTEXT://" + host + ":0", "advertised.listeners": "SASL_PLAINTEXT://localhost:9092", "sasl.enabled.mechanisms": "PLAIN,OAUTHBEARER"}))
		require.NoError(t, k.Close())
		require.Equal(t, warnings, strings.Count(log.String(), "PLAIN without TLS"), host)
		require.Equal(t, warnings, strings.Count(log.String(), "tokens without a signature"), host)
	}
}
