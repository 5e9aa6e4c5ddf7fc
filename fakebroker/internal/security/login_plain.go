package security

import (
	"bytes"
	"crypto/sha256"
	"crypto/subtle"
	"fmt"
	"time"
)

const textOtherUser = "Authentication failed: Client requested an authorization id that is different from username"

// plainLogin checks a password against those in the configuration.
type plainLogin struct{ users map[string]string }

// Step checks a PLAIN token (RFC 4616): [authorization id] NUL user NUL password. The texts are Apache Kafka's, and an unknown
// user costs the same time and gets the same text as a wrong password.
func (l plainLogin) Step(token []byte, _ time.Time) ([]byte, *Identity, error) {
	parts := bytes.Split(token, []byte{0})
	if len(parts) != 3 {
		return nil, nil, Refusal{Text: fmt.Sprintf("Invalid SASL/PLAIN response: expected 3 tokens, got %d", len(parts))}
	}
	authzID := string(parts[0])
	name := string(parts[1])
	password := parts[2]
	switch {
	case name == "":
		return nil, nil, Refusal{Text: "Authentication failed: username not specified"}
	case len(password) == 0:
		return nil, nil, Refusal{Text: "Authentication failed: password not specified"}
	}
	want, known := l.users[name]
	given, expected := sha256.Sum256(password), sha256.Sum256([]byte(want))
	if subtle.ConstantTimeCompare(given[:], expected[:]) != 1 || !known {
		return nil, nil, Refusal{Text: "Authentication failed: Invalid username or password"}
	}
	if authzID != "" && authzID != name {
		return nil, nil, Refusal{Text: textOtherUser}
	}
	return nil, &Identity{Principal: user(name)}, nil
}
