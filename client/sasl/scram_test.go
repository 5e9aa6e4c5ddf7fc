package sasl

import (
	"context"
	"crypto/hmac"
	"crypto/pbkdf2"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"hash"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"
)

// scramBroker is the broker's side, written from RFC 5802 without the module that the client uses.
type scramBroker struct {
	password string // as UTF-8, as it is
	salt     string
	count    string // of iterations
}

func (b scramBroker) first(clientFirst string) string {
	_, nonce, _ := strings.Cut(strings.TrimSuffix(clientFirst, ",tokenauth=true"), ",r=")
	return fmt.Sprintf("r=%s%s,s=%s,i=%s", nonce, "of-the-broker", base64.StdEncoding.EncodeToString([]byte(b.salt)), b.count)
}

// last checks the client's proof and gives the broker's signature.
func (b scramBroker) last(t *testing.T, clientFirst, first, final string) string {
	mac := func(key []byte, text string) []byte {
		m := hmac.New(sha256.New, key)
		m.Write([]byte(text))
		return m.Sum(nil)
	}
	var n int
	fmt.Sscan(b.count, &n)
	salted, err := pbkdf2.Key(sha256.New, b.password, []byte(b.salt), n, sha256.Size)
	require.NoError(t, err)
	withoutProof, proof, _ := strings.Cut(final, ",p=")
	message := strings.TrimPrefix(clientFirst, "n,,") + "," + first + "," + withoutProof
	key := mac(salted, "Client Key")
	stored := sha256.Sum256(key)
	for i, c := range mac(stored[:], message) {
		key[i] ^= c
	}
	require.Equal(t, base64.StdEncoding.EncodeToString(key), proof)
	return "v=" + base64.StdEncoding.EncodeToString(mac(mac(salted, "Server Key"), message))
}

// login runs a whole login.
func (b scramBroker) login(t *testing.T, m Mechanism) error {
	s, err := m.Start(t.Context(), Peer{})
	require.NoError(t, err)
	clientFirst, _, err := s.Next(nil)
	require.NoError(t, err)
	first := b.first(string(clientFirst))
	final, _, err := s.Next([]byte(first))
	if err != nil {
		return err
	}
	token, done, err := s.Next([]byte(b.last(t, string(clientFirst), first, string(final))))
	require.True(t, done)
	require.Empty(t, token)
	return err
}

func TestSCRAMSendsNamesAndPasswordsAsTheyAre(t *testing.T) {
	// SASLprep would make "IX" of the first, drop the second's soft hyphen and refuse the third.
	for _, password := range []string{"\u2168", "I\u00adX", "\u0007", "pässword", "a=b,c"} {
		require.NoError(t, scramBroker{password, "salt", "4096"}.login(t, SCRAM256(User("a=b,c", password))), "%q", password)
	}
	s, err := SCRAM256(User("a=b,c", "x")).Start(t.Context(), Peer{})
	require.NoError(t, err)
	token, _, err := s.Next(nil)
	require.NoError(t, err)
	require.Contains(t, string(token), "n,,n=a=3Db=2Cc,r=")
}

// counted counts the blocks that are hashed: deriving a key takes some thousand.
type counted struct {
	hash.Hash
	sums *atomic.Int64
}

func (c counted) Sum(b []byte) []byte {
	c.sums.Add(1)
	return c.Hash.Sum(b)
}

func TestKeysAreDerivedOnce(t *testing.T) {
	password := "one"
	m := SCRAM256(func(context.Context) (Credentials, error) {
		return Credentials{Username: "alice", Password: Secret(password)}, nil
	}).(scramMechanism)
	var sums atomic.Int64
	m.keys.hash = func() hash.Hash { return counted{sha256.New(), &sums} }
	cost := func(salt string) int64 {
		before := sums.Load()
		require.NoError(t, scramBroker{password, salt, "4096"}.login(t, m))
		return sums.Load() - before
	}
	require.Greater(t, cost("salt"), int64(4000))
	require.Less(t, cost("salt"), int64(100))
	password = "two"
	require.Greater(t, cost("salt"), int64(4000), "another password")
	require.Less(t, cost("salt"), int64(100))
	for i := range maxCachedKeys + 3 {
		cost(fmt.Sprint("salt-", i))
		require.LessOrEqual(t, m.keys.user.keys(), maxCachedKeys)
	}
}

func TestBrokersThatAskForTooMuchOrTooLittleAreRefused(t *testing.T) {
	var sums atomic.Int64
	m := SCRAM256(User("alice", "canary")).(scramMechanism)
	m.keys.hash = func() hash.Hash { return counted{sha256.New(), &sums} }
	for count, reason := range map[string]string{
		"4095":                "the broker requests 4095 iterations; allowed are 4096 to 1000000",
		"1000001":             "the broker requests 1000001 iterations; allowed are 4096 to 1000000",
		"-1":                  "the broker requests -1 iterations; allowed are 4096 to 1000000",
		"many":                "the broker's SCRAM message has no valid number of iterations",
		"9999999999999999999": "the broker's SCRAM message has no valid number of iterations",
	} {
		require.EqualError(t, scramBroker{"canary", "salt", count}.login(t, m), reason)
	}
	require.EqualError(t, scramBroker{"canary", "", "4096"}.login(t, m), "the broker's SCRAM message has no valid salt")
	require.Zero(t, sums.Load(), "nothing is derived")
}

func TestBrokerMustProveThatItKnowsThePassword(t *testing.T) {
	for last, reason := range map[string]string{
		"v=AAAA":          "the broker did not prove that it knows the password: is it the right broker?",
		"":                "the broker did not prove that it knows the password: is it the right broker?",
		"e=invalid-proof": `the broker refused the login: "invalid-proof"`,
	} {
		s, err := SCRAM512(User("alice", "canary")).Start(t.Context(), Peer{})
		require.NoError(t, err)
		first, _, err := s.Next(nil)
		require.NoError(t, err)
		_, _, err = s.Next([]byte(scramBroker{"canary", "salt", "4096"}.first(string(first))))
		require.NoError(t, err)
		_, _, err = s.Next([]byte(last))
		require.EqualError(t, err, reason)
	}
}

// The broker's side knows the extension only as a part of what both sign.
func TestDelegationTokensLogIn(t *testing.T) {
	m := SCRAM256(DelegationToken("id", "aG1hYw=="))
	for range 2 {
		require.NoError(t, scramBroker{"aG1hYw==", "salt", "4096"}.login(t, m))
	}
	require.ErrorContains(t, scramBroker{"aG1hYw==", "salt", "4095"}.login(t, m), "the broker requests 4095 iterations")
	s, err := m.Start(t.Context(), Peer{})
	require.NoError(t, err)
	first, _, err := s.Next(nil)
	require.NoError(t, err)
	require.Regexp(t, "^n,,n=id,r=[^,]{20,},tokenauth=true$", string(first))
	s, err = Plain(DelegationToken("id", "aG1hYw==")).Start(t.Context(), Peer{})
	require.NoError(t, err)
	_, _, err = s.Next(nil)
	require.ErrorContains(t, err, "delegation tokens log in by SCRAM")
}
