package scram

import (
	"crypto/hmac"
	"encoding/base64"
	"errors"
	"fmt"
	"strconv"
	"strings"
)

// maxServerIterations limits the iterations that another broker may demand. A million take about half a second.
const maxServerIterations = 1_000_000

// Client is the client side of one SCRAM authentication, for inter-broker connections. It is not safe for concurrent
// use.
type Client struct {
	Mechanism      Mechanism
	User, Password string
	// Nonce must be random and used only once.
	Nonce string

	bare      string // client-first-message-bare
	signature []byte // the expected ServerSignature
}

// First returns the client-first message.
func (c *Client) First() string {
	c.bare = "n=" + strings.NewReplacer("=", "=3D", ",", "=2C").Replace(c.User) + ",r=" + c.Nonce
	return "n,," + c.bare
}

// Final takes the server-first message and returns the client-final message.
func (c *Client) Final(response string) (string, error) {
	fields := strings.Split(response, ",")
	extendsNonce := strings.HasPrefix(fields[0], "r="+c.Nonce) && len(fields[0]) != len("r="+c.Nonce)
	hasFactors := len(fields) >= 3 && strings.HasPrefix(fields[1], "s=") && strings.HasPrefix(fields[2], "i=")
	if !extendsNonce || !hasFactors {
		return "", errors.New("the response is not a SCRAM message for this login")
	}
	salt, err := base64.StdEncoding.DecodeString(fields[1][2:])
	n, notNumber := strconv.Atoi(fields[2][2:])
	badSalt := err != nil || len(salt) == 0
	badCount := notNumber != nil || n < LeastIterations || n > maxServerIterations
	if badSalt || badCount {
		return "", fmt.Errorf("the response has a wrong salt, or requests %.20q iterations: allowed are %d to %d",
			fields[2][2:], LeastIterations, maxServerIterations)
	}
	m, final := c.Mechanism, "c=biws,"+fields[0] // biws is the header "n,," in base64
	salted, authMessage := m.Salted(c.Password, salt, int32(n)), c.bare+","+response+","+final
	key := m.mac(salted, "Client Key")
	proof := m.mac(m.sum(key), authMessage)
	for i := range proof {
		proof[i] ^= key[i]
	}
	c.signature = m.mac(m.mac(salted, "Server Key"), authMessage)
	return final + ",p=" + base64.StdEncoding.EncodeToString(proof), nil
}

// Verify checks the server-final message, which proves that the server knows the credential.
func (c *Client) Verify(response string) error {
	text, ok := strings.CutPrefix(response, "v=")
	given, err := base64.StdEncoding.DecodeString(text)
	decoded := ok && err == nil
	if !decoded || c.signature == nil || !hmac.Equal(given, c.signature) {
		return errors.New("the other side has not proved that it knows the password")
	}
	return nil
}
