package scram

import (
	"crypto/hmac"
	"encoding/base32"
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// ErrCredentials reports an unknown user, a wrong password or a malformed message. The client does not learn which.
var ErrCredentials = errors.New("invalid credentials")

// ErrAuthorizationID reports an authorization id that differs from the user name.
var ErrAuthorizationID = errors.New("authorization id is different from username")

// Conversation is the server side of one SCRAM authentication. It is not safe for concurrent use.
//
//	client                                  broker
//	n,[a=id],n=user,r=NONCE          ──►    r=NONCE+OURS,s=salt,i=iterations
//	c=...,r=NONCE+OURS,p=proof       ──►    v=signature
type Conversation struct {
	Mechanism Mechanism
	// Find returns the credential of a user, nil when there is none.
	Find func(user string) *Credential
	// FindToken returns the credential of a delegation token. It is used if the client-first message has
	// tokenauth=true. If FindToken is nil, no token is valid.
	FindToken func(id string) *Credential
	// Nonce is the broker's part of the nonce. It must be random and used only once.
	Nonce string
	// Seed derives the salts of unknown users; see Mechanism.Salt. Like a wrong password, an unknown user fails at the
	// second step, so a client cannot probe for user names.
	Seed string

	user        string
	credential  *Credential
	unknown     bool   // credential is a dummy for an unknown user
	header      string // GS2 header; the client-final message repeats it
	nonce       string // the client's part and the broker's
	authMessage string // client-first-message-bare and server-first-message
}

// Step returns the response to a client message. The authentication has ended when err or user is set.
func (c *Conversation) Step(message string) (response, user string, err error) {
	if c.credential == nil {
		response, err = c.first(message)
		return response, "", err
	}
	response, err = c.final(message)
	if err != nil {
		return "", "", err
	}
	return response, c.user, nil
}

func (c *Conversation) first(message string) (string, error) {
	fields := strings.SplitN(message, ",", 3) // "n", the authorization id, the rest
	if len(fields) != 3 || fields[0] != "n" {
		return "", fmt.Errorf("%w: the first message is not one without channel binding", ErrCredentials)
	}
	bare := fields[2]
	attributes := strings.Split(bare, ",")
	if strings.HasPrefix(attributes[0], "m=") { // reserved for extensions; Apache Kafka ignores it
		attributes = attributes[1:]
	}
	hasUser := len(attributes) >= 2 && strings.HasPrefix(attributes[0], "n=")
	if !hasUser || len(attributes[1]) < len("r=x") || attributes[1][:2] != "r=" {
		return "", fmt.Errorf("%w: the first message has no user or no nonce", ErrCredentials)
	}
	user, ok := unescaped(attributes[0][2:])
	if !ok {
		return "", fmt.Errorf("%w: '=' in the name of a user is written =3D", ErrCredentials)
	}
	if id := fields[1]; id != "" && id != "a="+attributes[0][2:] {
		return "", ErrAuthorizationID
	}
	if err := c.lookUp(user, slices.Contains(attributes[2:], "tokenauth=true")); err != nil {
		return "", err
	}
	c.user = user
	c.header = strings.TrimSuffix(message, bare)
	c.nonce = attributes[1][2:] + c.Nonce
	response := fmt.Sprintf("r=%s,s=%s,i=%d", c.nonce, base64.StdEncoding.EncodeToString(c.credential.Salt), c.credential.Iterations)
	c.authMessage = bare + "," + response
	return response, nil
}

// lookUp sets the credential. Ids of tokens are random, so an unknown one may fail at once.
func (c *Conversation) lookUp(name string, token bool) error {
	if token {
		if c.FindToken != nil {
			c.credential = c.FindToken(name)
		}
		if c.credential == nil {
			return fmt.Errorf("%w: there is no delegation token %q", ErrCredentials, name)
		}
		return nil
	}
	salt := c.Mechanism.Salt(c.Seed, name) // for known users, too: both take the same time
	dummy := &Credential{Salt: salt, Iterations: LeastIterations, StoredKey: c.Mechanism.sum(salt)}
	c.credential = c.Find(name)
	if c.credential == nil {
		c.credential, c.unknown = dummy, true
	}
	return nil
}

// Salt derives a salt for a user without a stored one. It is the same for every attempt, and looks random to a client
// that does not know the seed.
func (m Mechanism) Salt(seed, user string) []byte {
	return base32.StdEncoding.AppendEncode(nil, m.mac([]byte(seed), user))[:26] // as long as the salts of package admin
}

// unescaped reads a name in which ',' is =2C and '=' is =3D.
func unescaped(name string) (string, bool) {
	plain := strings.NewReplacer("=2C", ",", "=3D", "=").Replace(name)
	return plain, name != "" && strings.Count(name, "=") == strings.Count(name, "=2C")+strings.Count(name, "=3D")
}

func (c *Conversation) final(message string) (string, error) {
	without, proof, ok := cutLast(message, ",p=")
	attributes := strings.Split(without, ",")
	given, err := base64.StdEncoding.DecodeString(proof)
	hasProof := ok && err == nil
	if !hasProof || len(attributes) < 2 || attributes[1] != "r="+c.nonce {
		return "", fmt.Errorf("%w: the last message is not the response to ours", ErrCredentials)
	}
	if attributes[0] != "c="+base64.StdEncoding.EncodeToString([]byte(c.header)) {
		return "", fmt.Errorf("%w: c= does not repeat the header of the first message", ErrCredentials)
	}
	m, authMessage := c.Mechanism, c.authMessage+","+without
	signature := m.mac(c.credential.StoredKey, authMessage)
	if len(given) != len(signature) {
		return "", fmt.Errorf("%w: the proof of user %q has a wrong size", ErrCredentials, c.user)
	}
	for i := range signature { // this gives the ClientKey, if the password was right
		signature[i] ^= given[i]
	}
	right := hmac.Equal(m.sum(signature), c.credential.StoredKey)
	if c.unknown {
		return "", fmt.Errorf("%w: user %q has none for %s", ErrCredentials, c.user, c.Mechanism)
	}
	if !right {
		return "", fmt.Errorf("%w: wrong password of user %q", ErrCredentials, c.user)
	}
	return "v=" + base64.StdEncoding.EncodeToString(m.mac(c.credential.ServerKey, authMessage)), nil
}

func cutLast(s, sep string) (before, after string, found bool) {
	if i := strings.LastIndex(s, sep); i >= 0 {
		return s[:i], s[i+len(sep):], true
	}
	return s, "", false
}
