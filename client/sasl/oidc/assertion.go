package oidc

import (
	"cmp"
	"crypto"
	"crypto/ecdsa"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math/big"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/client/sasl"
	"github.com/ottla-kafka/ottla/wire/keystore"
	"github.com/ottla-kafka/ottla/wire/text"
)

// Assertion is a JWT that the program signs to prove who it is. Its files are read for each token, so they may change. Each comment
// names Java's key below sasl.oauthbearer.assertion.
type Assertion struct {
	// File has an assertion that is signed already (file). The other fields are for one that this package signs.
	File string
	// KeyFile has the private key in PEM, and KeyPassword its password, if there is one (private.key.file and .passphrase).
	KeyFile     string
	KeyPassword sasl.Secret
	// Algorithm is RS256 or ES256; empty means the one that fits the key (algorithm).
	Algorithm string
	// Issuer, Subject and Audience are claims. Providers mostly want the client id for the first two and their own address for the
	// last (claim.iss, claim.sub, claim.aud).
	Issuer, Subject, Audience string
	// Life is how long the assertion is valid, 5 minutes if zero. Early is how long before now that begins, for clocks that differ
	// (claim.exp.seconds and claim.nbf.seconds).
	Life, Early time.Duration
	// TemplateFile has more of the header and the claims, as {"header": {"kid": "1"}, "payload": {"tenant": "a"}} (template.file).
	TemplateFile string
}

func (a *Assertion) validate() error {
	switch {
	case a.File == "" && a.KeyFile == "":
		return errors.New("the assertion needs a file with a private key, or a file with the assertion itself")
	case a.Algorithm != "" && !strings.EqualFold(a.Algorithm, "RS256") && !strings.EqualFold(a.Algorithm, "ES256"):
		return fmt.Errorf("the assertion's algorithm must be RS256 or ES256, not %.20q", a.Algorithm)
	}
	return nil
}

// make reads or signs an assertion.
func (a *Assertion) make(now time.Time, withID bool) (string, error) {
	if a.File != "" {
		return text.ReadValue(a.File)
	}
	if strings.Contains(a.KeyFile, "-----BEGIN") { // the error of ReadFile would print the key
		return "", errors.New("the assertion's key file is PEM text, but it must be the name of a file")
	}
	data, err := text.ReadFile(a.KeyFile)
	if err != nil {
		return "", err
	}
	file := keystore.File{KeyPassword: string(a.KeyPassword),
		Names: keystore.Names{KeyPassword: "Assertion.KeyPassword (sasl.oauthbearer.assertion.private.key.passphrase)"}}
	key, err := file.PrivateKey(data)
	if err != nil {
		return "", fmt.Errorf("%s: %w", a.KeyFile, err)
	}
	algorithm := "RS256"
	if _, ok := key.(*ecdsa.PrivateKey); ok {
		algorithm = "ES256"
	}
	if a.Algorithm != "" && !strings.EqualFold(a.Algorithm, algorithm) {
		return "", fmt.Errorf("%s has a key for %s, but the algorithm is %s", a.KeyFile, algorithm, strings.ToUpper(a.Algorithm))
	}
	header, claims, err := a.parts(algorithm, now, withID)
	if err != nil {
		return "", err
	}
	return sign(key, header, claims)
}

func (a *Assertion) parts(algorithm string, now time.Time, withID bool) (header, claims map[string]any, err error) {
	header = map[string]any{"typ": "JWT", "alg": algorithm}
	claims = map[string]any{"iat": now.Unix(), "exp": now.Add(cmp.Or(a.Life, 5*time.Minute)).Unix(), "nbf": now.Add(-a.Early).Unix()}
	if withID {
		claims["jti"] = rand.Text()
	}
	for name, value := range map[string]string{"iss": a.Issuer, "sub": a.Subject, "aud": a.Audience} {
		if value != "" {
			claims[name] = value
		}
	}
	if a.TemplateFile == "" {
		return header, claims, nil
	}
	value, err := text.ReadValue(a.TemplateFile)
	if err != nil {
		return nil, nil, err
	}
	var template struct{ Header, Payload map[string]any }
	if err := json.Unmarshal([]byte(value), &template); err != nil {
		return nil, nil, fmt.Errorf("%s must be JSON, as in {\"header\": {}, \"payload\": {}}: %w", a.TemplateFile, err)
	}
	maps.Copy(header, template.Header)
	maps.Copy(claims, template.Payload)
	header["alg"] = algorithm
	return header, claims, nil
}

// sign makes a JWS in its compact form (RFC 7515).
func sign(key crypto.Signer, header, claims map[string]any) (string, error) {
	var parts []string
	for _, part := range []map[string]any{header, claims} {
		text, err := json.Marshal(part)
		if err != nil {
			return "", err
		}
		parts = append(parts, base64.RawURLEncoding.EncodeToString(text))
	}
	text := strings.Join(parts, ".")
	sum := sha256.Sum256([]byte(text))
	var signature []byte
	var err error
	switch k := key.(type) {
	case *rsa.PrivateKey:
		signature, err = rsa.SignPKCS1v15(nil, k, crypto.SHA256, sum[:])
	case *ecdsa.PrivateKey:
		if k.Curve.Params().BitSize != 256 {
			return "", fmt.Errorf("ES256 needs a key on the curve P-256, not %s", k.Curve.Params().Name)
		}
		var r, s *big.Int
		r, s, err = ecdsa.Sign(rand.Reader, k, sum[:])
		if err == nil {
			signature = append(r.FillBytes(make([]byte, 32)), s.FillBytes(make([]byte, 32))...)
		}
	default:
		return "", fmt.Errorf("a %T cannot sign assertions; RSA keys and P-256 keys can", key)
	}
	return text + "." + base64.RawURLEncoding.EncodeToString(signature), err
}
