package request

import (
	"crypto/tls"
	"net"

	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	"github.com/ottla-kafka/ottla/fakebroker/internal/security"
)

// A Listener is one of the broker's listeners, already bound.
type Listener struct {
	Name     string // such as PLAINTEXT
	Host     string // where clients are told to find it
	Port     int32
	Listener net.Listener
	TLS      *tls.Config    // nil = plain
	Keys     *security.Keys // of TLS, if it follows configs that are altered; nil otherwise
	SASL     bool           // authentication comes first
	// Anywhere says that it listens on all addresses of the machine. Each client is told the host that it connected to, not Host.
	Anywhere bool
	// Peers says that only other nodes of this cluster can connect. They may do everything, and what tests do to clients, or count of
	// them, is not about them.
	Peers bool
	// Tools says that a controller's listener is for clients only: no node can join there.
	Tools bool
	// SecuredAs is the listener whose configs say how clients log in here. Empty: Name.
	SecuredAs string
}

// Protocol is the listener's security protocol as registrations name it.
func (l *Listener) Protocol() image.SecurityProtocol {
	switch {
	case l.TLS != nil && l.SASL:
		return image.SASLSSL
	case l.TLS != nil:
		return image.SSL
	case l.SASL:
		return image.SASLPlaintext
	}
	return image.Plaintext
}
