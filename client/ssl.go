package client

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"strings"

	"github.com/ottla-kafka/ottla/wire/keystore"
	"github.com/ottla-kafka/ottla/wire/text"
)

// SSLConfig has the values of the ssl.* properties. Files may be PEM, PKCS12 or JKS, and certificates may also be DER.
type SSLConfig struct {
	TruststoreType         string   // ssl.truststore.type: PEM, PKCS12 or JKS; if empty, detected from the file
	TruststoreLocation     string   // a file with CA certificates
	TruststorePassword     Secret   // password of the truststore file; a PEM file has none
	TruststoreCertificates string   // the certificates themselves, in PEM
	KeystoreType           string   // ssl.keystore.type: PEM, PKCS12 or JKS; if empty, detected from the file
	KeystoreLocation       string   // a file with the client's private key and certificate chain
	KeystorePassword       Secret   // password of the keystore file; a PEM file has none
	KeystoreChain          string   // the chain itself, in PEM
	KeystoreKey            Secret   // the private key itself, in PEM
	KeyPassword            Secret   // password of the private key, if it has its own
	Protocols              []string // ssl.enabled.protocols: TLSv1.2, TLSv1.3; empty means both; other versions are ignored
	CipherSuites           []string // ssl.cipher.suites by their IANA names, for TLS 1.2; empty means Go's defaults
	SkipHostCheck          bool     // true if ssl.endpoint.identification.algorithm is the empty string

	// KeyLocation and CertificateLocation are PEM files with the client's private key and its chain, such as tls.key
	// and tls.crt of Kubernetes (librdkafka's ssl.key.location and ssl.certificate.location). KeystoreLocation takes
	// precedence over them.
	KeyLocation, CertificateLocation string
}

// sslError names the key that is at fault.
type sslError struct {
	key string
	err error
}

func (e *sslError) Error() string { return e.err.Error() }
func (e *sslError) Unwrap() error { return e.err }

// withKey returns err as an *sslError, or nil.
func withKey(key string, err error) error {
	if err == nil {
		return nil
	}
	return &sslError{key, err}
}

func sslKey(err error) string {
	var e *sslError
	if errors.As(err, &e) {
		return e.key
	}
	return "ssl"
}

// Build returns the TLS configuration. It reads the files that the Location fields name. A client rereads these files
// when they change, but the configuration that Build returns is not updated.
func (s *SSLConfig) Build() (*tls.Config, error) {
	conf := &tls.Config{MinVersion: tls.VersionTLS12}
	_, protocolErr := keystore.SelectProtocols(conf, s.Protocols)
	_, suiteErr := keystore.SelectCipherSuites(conf, s.CipherSuites)
	errs := []error{withKey("ssl.enabled.protocols", protocolErr), withKey("ssl.cipher.suites", suiteErr)}
	if s.hasTruststore() { // otherwise the system's authorities count
		store, err := s.truststore()
		errs = append(errs, err)
		if err == nil {
			conf.RootCAs = x509.NewCertPool()
			for _, cert := range store.Trusted {
				conf.RootCAs.AddCert(cert)
			}
		}
	}
	if s.hasKeystore() {
		store, err := s.keystore()
		errs = append(errs, err)
		if err == nil {
			conf.Certificates = []tls.Certificate{store.Certificate()}
		}
	}
	if s.SkipHostCheck {
		skipHostCheck(conf)
	}
	if err := errors.Join(errs...); err != nil {
		return nil, err
	}
	return conf, nil
}

func (s *SSLConfig) hasTruststore() bool { return s.TruststoreLocation+s.TruststoreCertificates != "" }

func (s *SSLConfig) hasKeystore() bool {
	return s.KeystoreLocation+s.KeystoreChain+string(s.KeystoreKey)+s.KeyLocation+s.CertificateLocation != ""
}

// truststore reads the authorities. Errors are of type *sslError.
func (s *SSLConfig) truststore() (*keystore.Store, error) {
	file := keystore.File{Names: keystore.Names{Type: "ssl.truststore.type", Password: "ssl.truststore.password"}}
	if s.TruststoreLocation == "" {
		store, err := file.Read([]byte(s.TruststoreCertificates), false)
		return store, withKey("ssl.truststore.certificates", err)
	}
	file.Type, file.Password = s.TruststoreType, string(s.TruststorePassword)
	store, err := file.ReadFile(s.TruststoreLocation, false)
	return store, withKey("ssl.truststore.location", err)
}

// keystore reads the client's key and its certificates. Errors are of type *sslError.
func (s *SSLConfig) keystore() (*keystore.Store, error) {
	file := keystore.File{KeyPassword: string(s.KeyPassword),
		Names: keystore.Names{Type: "ssl.keystore.type", Password: "ssl.keystore.password", KeyPassword: "ssl.key.password"}}
	if s.KeystoreLocation != "" {
		file.Type, file.Password = s.KeystoreType, string(s.KeystorePassword)
		store, err := file.ReadFile(s.KeystoreLocation, true)
		return store, withKey("ssl.keystore.location", err)
	}
	key, err := fileOrText(s.KeyLocation, string(s.KeystoreKey))
	if err != nil {
		return nil, withKey("ssl.key.location", err)
	}
	chain, err := fileOrText(s.CertificateLocation, s.KeystoreChain)
	if err != nil {
		return nil, withKey("ssl.certificate.location", err)
	}
	store, err := file.Read([]byte(key+"\n"+chain), true)
	if s.KeyLocation+s.CertificateLocation != "" {
		return store, withKey("ssl.key.location", err)
	}
	return store, withKey("ssl.keystore.key", err)
}

// fileOrText returns the contents of the file if it is named, and otherwise the inline text.
func fileOrText(name, inline string) (string, error) {
	switch {
	case name == "":
		return inline, nil
	case strings.Contains(name, "-----BEGIN"): // the error of ReadFile would print the key
		return "", errors.New("the value is PEM text, but it must be the name of a file")
	}
	data, err := text.ReadFile(name)
	return string(data), err
}

// skipHostCheck checks the chain but not the name, as Kafka does for an empty endpoint identification algorithm.
func skipHostCheck(conf *tls.Config) {
	roots := conf.RootCAs
	conf.InsecureSkipVerify = true // VerifyConnection takes over the part that is kept
	conf.VerifyConnection = func(state tls.ConnectionState) error {
		opts := x509.VerifyOptions{Roots: roots, Intermediates: x509.NewCertPool()}
		for _, cert := range state.PeerCertificates[1:] {
			opts.Intermediates.AddCert(cert)
		}
		_, err := state.PeerCertificates[0].Verify(opts)
		return err
	}
}
