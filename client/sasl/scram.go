package sasl

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"

	"github.com/xdg-go/scram"

	wirescram "github.com/ottla-kafka/ottla/wire/scram"
)

// SCRAM256 logs in with a user name and a password (SCRAM-SHA-256, RFC 7677). The password itself is not sent, and the broker
// must prove that it knows the password too. The client calls credentials at every login.
func SCRAM256(credentials func(context.Context) (Credentials, error)) Mechanism {
	return scramMechanism{"SCRAM-SHA-256", credentials, &scramKeys{hash: scram.SHA256, nonce: rand.Text}}
}

// SCRAM512 is like SCRAM256, with SCRAM-SHA-512. A user may exist for one of them only.
func SCRAM512(credentials func(context.Context) (Credentials, error)) Mechanism {
	return scramMechanism{"SCRAM-SHA-512", credentials, &scramKeys{hash: scram.SHA512, nonce: rand.Text}}
}

const (
	// maxCachedKeys bounds the derived keys that are cached. All brokers of a cluster use the same salt, so one is
	// usual.
	maxCachedKeys = 16
	// maxServerFirstBytes bounds the broker's first message. Kafka's has about 120 bytes.
	maxServerFirstBytes = 4096
)

type scramMechanism struct {
	name        string
	credentials func(context.Context) (Credentials, error)
	keys        *scramKeys // a pointer, also so that package fmt does not print the password
}

func (m scramMechanism) Name() string { return m.name }

func (m scramMechanism) Start(ctx context.Context, _ Peer) (Session, error) {
	c, err := m.credentials(ctx)
	if err != nil {
		return nil, err
	}
	if err := c.validate(); err != nil {
		return failedSession{err}, nil
	}
	user := m.keys.userFor(c)
	return &scramSession{user: user, conversation: user.start()}, nil
}

// failedSession is a login that fails before anything is sent.
type failedSession struct{ err error }

func (s failedSession) Next([]byte) ([]byte, bool, error) { return nil, false, s.err }

// scramKeys caches the keys of the current credentials, so that only the first login derives them.
type scramKeys struct {
	hash  scram.HashGeneratorFcn
	nonce func() string
	mu    sync.Mutex
	user  *scramUser
}

// conversation is one exchange of messages, as xdg-go/scram has it for passwords and wire/scram for delegation tokens.
type conversation interface {
	Step(message string) (string, error)
}

// scramUser is one user name and password with the keys derived from it.
type scramUser struct {
	credentials Credentials
	start       func() conversation // begins a login with the cached keys

	mu      sync.Mutex // held while a key is derived: logins at the same time derive it once
	factors map[scram.KeyFactors]bool
}

// userFor returns the cache for these credentials. It starts a new one if they have changed or the cache is full.
func (k *scramKeys) userFor(c Credentials) *scramUser {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.user == nil || k.user.credentials != c || k.user.keys() >= maxCachedKeys {
		k.user = &scramUser{credentials: c, factors: map[scram.KeyFactors]bool{}}
		if c.DelegationToken {
			client := wirescram.NewTokenClient(k.hash, c.Username, string(c.Password))
			k.user.start = func() conversation { return client.Start(k.nonce()) }
		} else {
			client, _ := k.hash.NewClientUnprepped(c.Username, string(c.Password), "") // Kafka does not apply SASLprep, the only step that can fail
			client.WithNonceGenerator(k.nonce)
			k.user.start = func() conversation { return client.NewConversation() }
		}
	}
	return k.user
}

func (u *scramUser) keys() int {
	u.mu.Lock()
	defer u.mu.Unlock()
	return len(u.factors)
}

type scramSession struct {
	user         *scramUser
	conversation conversation
	step         int
}

// User names the user, for errors.
func (s *scramSession) User() string { return s.user.credentials.Username }

func (s *scramSession) Next(response []byte) (token []byte, done bool, err error) {
	s.step++
	switch s.step {
	case 1:
		first, err := s.conversation.Step("")
		return []byte(first), false, err
	case 2:
		proof, err := s.prove(string(response))
		return []byte(proof), false, err
	case 3:
		return nil, true, s.verify(string(response))
	}
	return nil, false, errors.New("the login is over")
}

func (s *scramSession) prove(first string) (string, error) {
	factors, err := parseFirst(first)
	if err != nil {
		return "", err
	}
	s.user.mu.Lock()
	defer s.user.mu.Unlock()
	s.user.factors[factors] = true
	proof, err := s.conversation.Step(first)
	if err != nil {
		return "", fmt.Errorf("the broker's SCRAM message is wrong: %w", err)
	}
	return proof, nil
}

func (s *scramSession) verify(last string) error {
	if reason, refused := strings.CutPrefix(last, "e="); refused {
		return fmt.Errorf("the broker refused the login: %q", reason[:min(len(reason), 100)])
	}
	if _, err := s.conversation.Step(last); err != nil {
		return errors.New("the broker did not prove that it knows the password: is it the right broker?")
	}
	return nil
}

// parseFirst reads the broker's first message, "r=NONCE,s=SALT,i=ITERATIONS", before anything is derived from it. Its errors do
// not repeat the message.
func parseFirst(message string) (scram.KeyFactors, error) {
	var none scram.KeyFactors
	fields := strings.Split(message, ",")
	wellFormed := len(fields) >= 3 && strings.HasPrefix(fields[0], "r=") && strings.HasPrefix(fields[1], "s=") &&
		strings.HasPrefix(fields[2], "i=")
	if len(message) > maxServerFirstBytes || !wellFormed {
		return none, errors.New("the broker's response is not a SCRAM message")
	}
	salt, err := base64.StdEncoding.DecodeString(fields[1][2:])
	if err != nil || len(salt) == 0 {
		return none, errors.New("the broker's SCRAM message has no valid salt")
	}
	n, err := strconv.Atoi(fields[2][2:])
	if err != nil {
		return none, errors.New("the broker's SCRAM message has no valid number of iterations")
	}
	if n < wirescram.LeastIterations || n > wirescram.MostIterations {
		return none, fmt.Errorf("the broker requests %d iterations; allowed are %d to %d", n, wirescram.LeastIterations, wirescram.MostIterations)
	}
	return scram.KeyFactors{Salt: string(salt), Iters: n}, nil
}
