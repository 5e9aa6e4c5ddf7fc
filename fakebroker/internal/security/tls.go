package security

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"strings"

	"github.com/ottla-kafka/ottla/fakebroker/internal/config"
	"github.com/ottla-kafka/ottla/wire/keystore"
)

// stores are the TLS settings of one listener: the ssl.* configs.
type stores struct {
	config config.Scope
	sasl   bool
}

// build reads the files and makes the configuration for new connections.
func (s stores) build() (*tls.Config, error) {
	conf := &tls.Config{MinVersion: tls.VersionTLS12}
	_, err := s.algorithms(conf)
	return conf, errors.Join(err, s.identity(conf), s.clientAuth(conf))
}

// badConfig adds to an error the key under which a config was set.
func badConfig(c config.Scope, name string, err error) error {
	key, _ := c.Key(name)
	return fmt.Errorf("%s: %w", key, err)
}

// algorithms sets the TLS versions and cipher suites. It returns the names that it leaves out because Go lacks them.
func (s stores) algorithms(conf *tls.Config) (unsupported []string, err error) {
	protocols, err := keystore.SelectProtocols(conf, s.config.List("ssl.enabled.protocols"))
	if err != nil {
		return nil, badConfig(s.config, "ssl.enabled.protocols", err)
	}
	suites, err := keystore.SelectCipherSuites(conf, s.config.List("ssl.cipher.suites"))
	if err != nil {
		return nil, badConfig(s.config, "ssl.cipher.suites", err)
	}
	return append(protocols, suites...), nil
}

// read reads a store of keys or of authorities: a file, or text in PEM. It returns nil if there is none.
func (s stores) read(kind string, keys bool, inline ...string) (*keystore.Store, error) {
	name := func(n string) string { key, _ := s.config.Key(n); return key }
	typeKey, passwordKey := "ssl."+kind+".type", "ssl."+kind+".password"
	file := keystore.File{KeyPassword: s.config.String("ssl.key.password"),
		Names: keystore.Names{Type: name(typeKey), Password: name(passwordKey), KeyPassword: name("ssl.key.password")}}
	var store *keystore.Store
	var err error
	at := "ssl." + kind + ".location"
	if path := s.config.String(at); path != "" {
		if _, set := s.config.Key(typeKey); set {
			file.Type = s.config.String(typeKey)
		}
		file.Password = s.config.String(passwordKey)
		store, err = file.ReadFile(path, keys)
	} else {
		var text []byte
		for _, n := range inline {
			text = append(append(text, s.config.String(n)...), '\n')
		}
		if strings.TrimSpace(string(text)) == "" {
			return nil, nil
		}
		at = inline[0]
		store, err = file.Read(text, keys)
	}
	if err != nil {
		return nil, badConfig(s.config, at, err)
	}
	return store, nil
}

func (s stores) identity(conf *tls.Config) error {
	store, err := s.read("keystore", true, "ssl.keystore.key", "ssl.keystore.certificate.chain")
	switch {
	case err != nil:
		return err
	case store == nil:
		return fmt.Errorf("%s is not set: a listener with TLS needs a key and a certificate", s.config.Narrowest("ssl.keystore.location"))
	}
	conf.Certificates = []tls.Certificate{store.Certificate()}
	return nil
}

// clientAuth applies ssl.client.auth. At a listener with SASL, Apache Kafka requests a certificate only if the config
// has that listener's prefix.
func (s stores) clientAuth(conf *tls.Config) error {
	auth := s.config.String("ssl.client.auth")
	if auth == "none" || (s.sasl && !s.config.Own("ssl.client.auth")) {
		return nil
	}
	conf.ClientAuth = tls.VerifyClientCertIfGiven
	if auth == "required" {
		conf.ClientAuth = tls.RequireAndVerifyClientCert
	}
	store, err := s.read("truststore", false, "ssl.truststore.certificates")
	if err != nil || store == nil {
		return err // without a trust store the system's authorities are trusted
	}
	conf.ClientCAs = pool(store)
	return nil
}

func pool(s *keystore.Store) *x509.CertPool {
	p := x509.NewCertPool()
	for _, cert := range s.Trusted {
		p.AddCert(cert)
	}
	return p
}
