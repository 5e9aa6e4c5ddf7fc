package request

import (
	"crypto/tls"
	"net"

	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	"github.com/ottla-kafka/ottla/fakebroker/internal/security"
)

// A Listener is a bound socket of a node, with its name and security settings.
type Listener struct {
	Name     string // such as PLAINTEXT
	Host     string // the advertised host
	Port     int32
	Listener net.Listener
	TLS      *tls.Config    // nil for plaintext
	Keys     *security.Keys // the source of TLS if dynamic configs can change it; else nil
	SASL     bool           // clients must authenticate first
	// Anywhere marks a listener on all addresses of the machine. It advertises to each client the host that the client
	// connected to, not Host.
	Anywhere bool
	// Peers marks a listener that only other nodes of this cluster can reach. Their requests bypass authorization,
	// quotas, fault rules and request metrics.
	Peers bool
	// Tools marks a controller listener for admin clients only. No node can join through it.
	Tools bool
	// SecuredAs names the listener whose authentication configs apply here. Empty means Name.
	SecuredAs string
}

// Protocol returns the listener's security protocol, as it appears in a registration.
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
