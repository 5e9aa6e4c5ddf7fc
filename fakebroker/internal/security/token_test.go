package security

import (
	"bytes"
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha256"
	"encoding/asn1"
	"encoding/base64"
	"fmt"
	"log/slog"
	"math/big"
	"os"
	"path"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

var b64 = base64.RawURLEncoding.EncodeToString

// signer is an identity provider with one key.
func signer(t testing.TB, id string) (sign func(claims string) string, set string) {
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	require.NoError(t, err)
	sign = func(claims string) string {
		text := b64(fmt.Appendf(nil, `{"alg":"RS256","kid":%q}`, id)) + "." + b64([]byte(claims))
		sum := sha256.Sum256([]byte(text))
		signature, err := rsa.SignPKCS1v15(nil, key, crypto.SHA256, sum[:])
		require.NoError(t, err)
		return text + "." + b64(signature)
	}
	return sign, fmt.Sprintf(`{"keys":[{"kty":"RSA","kid":%q,"n":%q,"e":"AQAB"}]}`, id, b64(key.N.Bytes()))
}

// An unknown key id makes the broker read the keys again. The next login has them.
func TestNewKeysOfAProviderAreFound(t *testing.T) {
	file := filepath.Join(t.TempDir(), "jwks.json")
	oldSign, oldSet := signer(t, "old")
	newSign, newSet := signer(t, "new")
	require.NoError(t, os.WriteFile(file, []byte(oldSet), 0o600))
	synctest.Test(t, func(t *testing.T) {
		all := NewAuthenticators(&Accounts{}, slog.New(slog.DiscardHandler))
		defer all.Close()
		address := "file://" + path.Join("/", filepath.ToSlash(file))
		k := &keyring{address: address, refresh: time.Hour, log: all.log, life: all.life, running: &all.running}
		require.NoError(t, k.load(time.Now()))
		rules := &TokenRules{SubjectClaim: "sub", ScopeClaim: "scope", Keys: k.find}
		check := func(token string) error {
			_, err := rules.Check(token, time.Now())
			synctest.Wait()
			return err
		}
		claims := fmt.Sprintf(`{"sub":"alice","iat":1,"exp":%d}`, time.Now().Add(24*time.Hour).Unix())
		require.NoError(t, check(oldSign(claims)))
		require.NoError(t, os.WriteFile(file, []byte(newSet), 0o600))
		require.ErrorContains(t, check(newSign(claims)), `key id "new"`, "strangers cannot make the broker read all the time")
		time.Sleep(minRefreshInterval)
		require.Error(t, check(newSign(claims)))
		require.NoError(t, check(newSign(claims)))
		require.Error(t, check(oldSign(claims)), "the key is gone")

		require.NoError(t, os.WriteFile(file, []byte("{}"), 0o600))
		time.Sleep(2 * time.Hour)
		require.NoError(t, check(newSign(claims)), "what cannot be read leaves the old keys in use")
		require.NoError(t, check(newSign(claims)))
	})
}

func TestTokensWithoutSignatureNeedTheirScope(t *testing.T) {
	rules := &TokenRules{SubjectClaim: "name", ScopeClaim: "scp"}
	require.NoError(t, unsecured(rules, map[string]string{"unsecuredValidatorRequiredScope": "read write"}))
	now := time.Unix(1000, 0)
	token := func(scope string) string {
		return b64([]byte(`{"alg":"none"}`)) + "." + b64([]byte(`{"name":"alice","exp":2000,"scp":`+scope+`}`)) + "."
	}
	l := &bearerLogin{check: rules.Check}
	_, who, err := l.Step([]byte("n,,\x01auth=Bearer "+token(`["read","write","x"]`)+"\x01\x01"), now)
	require.NoError(t, err)
	require.Equal(t, &Identity{Principal: "User:alice", Ends: time.Unix(2000, 0)}, who)
	response, who, err := l.Step([]byte("n,,\x01auth=Bearer "+token(`"read"`)+"\x01\x01"), now)
	require.NoError(t, err)
	require.Nil(t, who)
	require.Equal(t, `{"status":"insufficient_scope", "scope":"[read, write]"}`, string(response))
	_, _, err = l.Step([]byte{1}, now)
	require.EqualError(t, err, string(response)+": the token has not all of the scopes read, write", "the client gets only the first part")
}

func TestKeySetsHaveOnlyKeysForSignatures(t *testing.T) {
	_, err := ParseKeys([]byte(`{"keys":[{"kty":"oct","k":"c2VjcmV0"},{"kty":"RSA","n":"AQAB","e":"AQAB"},{"kty":"EC","crv":"P-256","x":"AQ","y":"AQ"}]}`))
	require.ErrorContains(t, err, "has 3 keys, but no RSA key of at least 2048 bits")
	_, err = ParseKeys([]byte(`<html>`))
	require.ErrorContains(t, err, "no JSON web key set")
}

// FuzzToken gives any message of OAUTHBEARER to a listener that has keys. No login succeeds without a signature.
func FuzzToken(f *testing.F) {
	// The key and its signature are the same in all of the fuzzer's processes.
	key, err := ecdsa.ParseRawPrivateKey(elliptic.P256(), bytes.Repeat([]byte{7}, 32))
	require.NoError(f, err)
	keys := []Key{{ID: "k", public: &key.PublicKey}}
	sign := func(claims string) string {
		text := b64([]byte(`{"alg":"ES256","kid":"k"}`)) + "." + b64([]byte(claims))
		sum := sha256.Sum256([]byte(text))
		der, err := key.Sign(nil, sum[:], crypto.SHA256)
		require.NoError(f, err)
		var pair struct{ R, S *big.Int }
		_, err = asn1.Unmarshal(der, &pair)
		require.NoError(f, err)
		return text + "." + b64(append(pair.R.FillBytes(make([]byte, 32)), pair.S.FillBytes(make([]byte, 32))...))
	}
	rules := &TokenRules{SubjectClaim: "sub", ScopeClaim: "scope", Keys: func(string, time.Time) []Key { return keys }}
	right := sign(`{"sub":"alice","iat":1000,"exp":2000,"aud":["a"]}`)
	message := func(token string) string { return "n,,\x01auth=Bearer " + token + "\x01\x01" }
	f.Add(message(right))
	f.Add(message(right[:len(right)-4]))
	f.Add("n,a=alice,\x01auth=bearer " + right + "\x01traceId=7\x01\x01")
	f.Add(message(b64([]byte(`{"alg":"none"}`)) + "." + strings.Split(right, ".")[1] + "."))
	f.Add("hello")
	_, who, err := (&bearerLogin{check: rules.Check}).Step([]byte(message(right)), time.Unix(1500, 0))
	require.NoError(f, err)
	require.NotNil(f, who)
	f.Fuzz(func(t *testing.T, text string) {
		l := &bearerLogin{check: rules.Check}
		_, who, err := l.Step([]byte(text), time.Unix(1500, 0))
		if err != nil && who != nil || who != nil && !strings.Contains(text, right[:strings.LastIndex(right, ".")]) {
			t.Fatalf("%+v, %v", who, err)
		}
	})
}
