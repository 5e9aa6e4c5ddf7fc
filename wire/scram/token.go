package scram

import (
	"crypto/hmac"
	"crypto/pbkdf2"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"hash"
	"strconv"
	"strings"
	"sync"
)

// TokenClient authenticates with one delegation token. It caches the keys that it derives, so only the first
// authentication is slow. Its methods are safe for concurrent use.
type TokenClient struct {
	hash     func() hash.Hash
	id, hmac string

	mu   sync.Mutex // held while keys are derived, so that concurrent callers derive them once
	keys map[factors]keys
}

// factors are the broker's parameters for deriving keys from the password.
type factors struct {
	salt       string
	iterations int
}

type keys struct{ client, stored, server []byte }

// NewTokenClient takes the token's id, and its HMAC in base64, as Apache Kafka's tools print it. hash is sha256.New or sha512.New.
func NewTokenClient(hash func() hash.Hash, id, hmac string) *TokenClient {
	return &TokenClient{hash: hash, id: id, hmac: hmac, keys: map[factors]keys{}}
}

// Start begins a login. An empty nonce stands for a random one.
func (c *TokenClient) Start(nonce string) *TokenConversation {
	if nonce == "" {
		nonce = rand.Text()
	}
	return &TokenConversation{client: c, nonce: nonce}
}

func (c *TokenClient) derive(f factors) (keys, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if k, ok := c.keys[f]; ok {
		return k, nil
	}
	salted, err := pbkdf2.Key(c.hash, c.hmac, []byte(f.salt), f.iterations, c.hash().Size())
	if err != nil {
		return keys{}, err
	}
	k := keys{client: c.mac(salted, "Client Key"), server: c.mac(salted, "Server Key")}
	sum := c.hash()
	sum.Write(k.client)
	k.stored = sum.Sum(nil)
	c.keys[f] = k
	return k, nil
}

func (c *TokenClient) mac(key []byte, text string) []byte {
	m := hmac.New(c.hash, key)
	m.Write([]byte(text))
	return m.Sum(nil)
}

// TokenConversation is one login: client-first, server-first, client-final, server-final. One goroutine uses it.
type TokenConversation struct {
	client *TokenClient
	nonce  string
	bare   string // client-first without its header
	server []byte // the signature that the broker must send
	step   int
}

// Step takes the broker's last message, "" at first, and returns the next one to send. After the third call without an error the
// broker has proved that it knows the token.
func (c *TokenConversation) Step(message string) (string, error) {
	c.step++
	switch c.step {
	case 1:
		name := strings.NewReplacer("=", "=3D", ",", "=2C").Replace(c.client.id)
		c.bare = "n=" + name + ",r=" + c.nonce + ",tokenauth=true"
		return "n,," + c.bare, nil
	case 2:
		return c.prove(message)
	case 3:
		signature, ok := strings.CutPrefix(message, "v=")
		got, err := base64.StdEncoding.DecodeString(signature)
		decoded := ok && err == nil
		if !decoded || c.server == nil || !hmac.Equal(got, c.server) {
			return "", errors.New("the server's signature is wrong")
		}
		return "", nil
	}
	return "", errors.New("the conversation is over")
}

func (c *TokenConversation) prove(first string) (string, error) {
	nonce, f, err := parseFirst(first)
	if err != nil {
		return "", err
	}
	if len(nonce) <= len(c.nonce) || !strings.HasPrefix(nonce, c.nonce) {
		return "", errors.New("the server's nonce does not begin with the client's")
	}
	k, err := c.client.derive(f)
	if err != nil {
		return "", err
	}
	final := "c=biws,r=" + nonce // biws is the header "n,," in base64
	authMessage := c.bare + "," + first + "," + final
	proof := c.client.mac(k.stored, authMessage)
	for i, b := range k.client {
		proof[i] ^= b
	}
	c.server = c.client.mac(k.server, authMessage)
	return final + ",p=" + base64.StdEncoding.EncodeToString(proof), nil
}

// parseFirst reads "r=NONCE,s=SALT,i=ITERATIONS". Extensions may follow.
func parseFirst(message string) (nonce string, f factors, err error) {
	fields := strings.Split(message, ",")
	wellFormed := len(fields) >= 3 && strings.HasPrefix(fields[0], "r=") && strings.HasPrefix(fields[1], "s=") &&
		strings.HasPrefix(fields[2], "i=")
	if !wellFormed {
		return "", f, errors.New("not a server-first message")
	}
	salt, err := base64.StdEncoding.DecodeString(fields[1][2:])
	if err != nil || len(salt) == 0 {
		return "", f, errors.New("no valid salt")
	}
	n, err := strconv.Atoi(fields[2][2:])
	if err != nil || n < LeastIterations || n > MostIterations {
		return "", f, fmt.Errorf("%.20q iterations; allowed are %d to %d", fields[2][2:], LeastIterations, MostIterations)
	}
	return fields[0][2:], factors{string(salt), n}, nil
}

// The range of iteration counts that a client accepts. Fewer make it too easy to guess the password from the exchange,
// and Kafka allows no fewer. More would let a broker waste the client's CPU: a million take about half a second.
const (
	LeastIterations = 4096
	MostIterations  = 1_000_000
)
