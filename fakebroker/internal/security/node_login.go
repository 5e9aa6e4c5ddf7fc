package security

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"

	"github.com/ottla-kafka/ottla/fakebroker/internal/channel"
	"github.com/ottla-kafka/ottla/fakebroker/internal/config"
	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	"github.com/ottla-kafka/ottla/wire/keystore"
)

// A NodeListener is a listener at which the nodes of a cluster connect to each other. Both sides read the same configs.
type NodeListener struct {
	Listener string // such as CONTROLLER
	Protocol image.SecurityProtocol

	protocolKey, mechanismKey string // the configs that choose protocol and mechanism, for errors
}

// nodeMechanisms are the mechanisms with which a node can log in at another.
var nodeMechanisms = []string{Plain, ScramSHA256, ScramSHA512}

// ControllerListener returns the listener for requests to controllers: the first of controller.listener.names.
func ControllerListener(c *config.Layers) (NodeListener, error) {
	p := NodeListener{Listener: "CONTROLLER", mechanismKey: "sasl.mechanism.controller.protocol"}
	if names := c.List("controller.listener.names"); len(names) > 0 {
		p.Listener = strings.ToUpper(names[0])
	}
	return p.secured(c, image.Plaintext)
}

// InterBrokerListener returns the listener for requests between brokers: inter.broker.listener.name, or the one that
// security.inter.broker.protocol names.
func InterBrokerListener(c *config.Layers) (NodeListener, error) {
	p := NodeListener{Listener: strings.ToUpper(c.String("inter.broker.listener.name")), mechanismKey: "sasl.mechanism.inter.broker.protocol"}
	protocol := protocols[c.String("security.inter.broker.protocol")]
	if _, both := c.Static()["security.inter.broker.protocol"]; both && p.Listener != "" {
		return p, errors.New("inter.broker.listener.name and security.inter.broker.protocol are both set: keep the first one")
	}
	if p.Listener == "" {
		p.Listener, p.protocolKey = c.String("security.inter.broker.protocol"), "security.inter.broker.protocol"
		p.Protocol = protocol
		return p, nil
	}
	return p.secured(c, protocol)
}

// secured looks the protocol up in listener.security.protocol.map.
func (p NodeListener) secured(c *config.Layers, otherwise image.SecurityProtocol) (NodeListener, error) {
	p.protocolKey = "listener.security.protocol.map"
	all, err := protocolMap(c)
	if protocol, mapped := all[p.Listener]; mapped {
		p.Protocol = protocol
	} else {
		p.Protocol = otherwise
	}
	return p, err
}

// Login returns the settings with which this node authenticates at the others. Errors name the config to change.
func (p NodeListener) Login(c *config.Layers, log *slog.Logger) (channel.Login, error) {
	l, err := p.login(c, log)
	if err == nil {
		l.Principal, err = p.principal(c, &l)
	}
	return l, err
}

func (p NodeListener) login(c *config.Layers, log *slog.Logger) (l channel.Login, err error) {
	scope := c.Listener(p.Listener)
	l.Protocol = p.Protocol.String()
	l.ProtocolKey = p.protocolKey
	l.MechanismKey = p.mechanismKey
	if p.Protocol.TLS() {
		l.TLS, err = dialerTLS(scope, log)
		if err != nil {
			return l, fmt.Errorf("listener %s: %w", p.Listener, err)
		}
	}
	if !p.Protocol.SASL() {
		return l, nil
	}
	l.Mechanism = c.String(p.mechanismKey)
	if !slices.Contains(nodeMechanisms, l.Mechanism) {
		return l, fmt.Errorf("%s=%s: nodes log in at each other by %s", p.mechanismKey, l.Mechanism, strings.Join(nodeMechanisms, ", "))
	}
	own := scope.Mechanism(l.Mechanism)
	options, err := jaasOptions(own)
	l.PasswordKey, _ = own.Key("sasl.jaas.config")
	l.User, l.Password = options["username"], options["password"]
	if err == nil && (l.User == "" || l.Password == "") {
		err = fmt.Errorf(`%s has no username="NAME" password="PASSWORD": that is how this node logs in at others`, l.PasswordKey)
	}
	return l, err
}

// principal returns the principal that the other nodes see, from this node's login or its certificate.
func (p NodeListener) principal(c *config.Layers, l *channel.Login) (string, error) {
	switch {
	case l.Mechanism != "":
		return user(l.User), nil
	case l.TLS == nil || len(l.TLS().Certificates) == 0:
		return Anonymous, nil
	}
	scope := c.Listener(p.Listener)
	if scope.String("ssl.client.auth") == "none" {
		return Anonymous, nil
	}
	rules, err := ParseCertificateRules(scope.String("ssl.principal.mapping.rules"))
	if err != nil {
		return "", err
	}
	a := Authenticator{certificates: rules}
	return a.Certified(&tls.ConnectionState{PeerCertificates: []*x509.Certificate{l.TLS().Certificates[0].Leaf}})
}

// dialerTLS returns the TLS configuration for connections to other nodes. It uses the listener's own key store and
// trust store.
func dialerTLS(c config.Scope, log *slog.Logger) (func() *tls.Config, error) {
	s := stores{config: c}
	files, err := keystore.Watch(s.dialerTLS, c.String("ssl.keystore.location"), c.String("ssl.truststore.location"))
	return func() *tls.Config { return current(files, log) }, err
}

func (s stores) dialerTLS() (*tls.Config, error) {
	conf := &tls.Config{MinVersion: tls.VersionTLS12}
	own, err := s.read("keystore", true, "ssl.keystore.key", "ssl.keystore.certificate.chain")
	trusted, err2 := s.read("truststore", false, "ssl.truststore.certificates")
	_, err3 := s.algorithms(conf)
	if err := errors.Join(err, err2, err3); err != nil {
		return nil, err
	}
	if own != nil {
		conf.Certificates = []tls.Certificate{own.Certificate()}
	}
	if trusted != nil {
		conf.RootCAs = pool(trusted)
	}
	if s.config.String("ssl.endpoint.identification.algorithm") == "" {
		conf.InsecureSkipVerify = true // VerifyConnection still checks the chain, but not the host name
		conf.VerifyConnection = func(state tls.ConnectionState) error {
			o := x509.VerifyOptions{Roots: conf.RootCAs, Intermediates: x509.NewCertPool()}
			for _, cert := range state.PeerCertificates[1:] {
				o.Intermediates.AddCert(cert)
			}
			_, err := state.PeerCertificates[0].Verify(o)
			return err
		}
	}
	return conf, nil
}
