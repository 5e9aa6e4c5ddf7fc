package scram

import (
	"crypto/hmac"
	"crypto/pbkdf2"
	"crypto/sha256"
	"crypto/sha512"
	"hash"
	"slices"
)

// Mechanism is a SCRAM mechanism by its number in the protocol.
type Mechanism int8

// The mechanisms that Apache Kafka has.
const (
	SHA256 Mechanism = 1
	SHA512 Mechanism = 2
)

// The limits of iterations that Apache Kafka has for both mechanisms.
const (
	LeastIterations = 4096
	MostIterations  = 16384
)

// Mechanisms are all mechanisms.
var Mechanisms = []Mechanism{SHA256, SHA512}

// String returns the name that clients use, "" for a number that has none.
func (m Mechanism) String() string {
	switch m {
	case SHA256:
		return "SCRAM-SHA-256"
	case SHA512:
		return "SCRAM-SHA-512"
	}
	return ""
}

// Known reports whether the mechanism exists.
func (m Mechanism) Known() bool { return m == SHA256 || m == SHA512 }

func (m Mechanism) hash() func() hash.Hash {
	if m == SHA512 {
		return sha512.New
	}
	return sha256.New
}

func (m Mechanism) mac(key []byte, text string) []byte {
	h := hmac.New(m.hash(), key)
	h.Write([]byte(text))
	return h.Sum(nil)
}

func (m Mechanism) sum(b []byte) []byte {
	h := m.hash()()
	h.Write(b)
	return h.Sum(nil)
}

// Credential is what a broker stores for a password. It can verify a client, but is not enough to authenticate as one.
type Credential struct {
	Salt, StoredKey, ServerKey []byte
	Iterations                 int32
}

// New makes a credential of a salted password, which is what clients send when they set one.
func (m Mechanism) New(salt, saltedPassword []byte, iterations int32) *Credential {
	return &Credential{Salt: slices.Clone(salt), StoredKey: m.sum(m.mac(saltedPassword, "Client Key")),
		ServerKey: m.mac(saltedPassword, "Server Key"), Iterations: iterations}
}

// Salted derives the salted password from a password.
func (m Mechanism) Salted(password string, salt []byte, iterations int32) []byte {
	key, err := pbkdf2.Key(m.hash(), password, salt, int(iterations), m.hash()().Size())
	if err != nil {
		panic(err) // only for key sizes that these hashes do not have
	}
	return key
}

// FromPassword makes a credential of a password.
func (m Mechanism) FromPassword(password string, salt []byte, iterations int32) *Credential {
	return m.New(salt, m.Salted(password, salt, iterations), iterations)
}
