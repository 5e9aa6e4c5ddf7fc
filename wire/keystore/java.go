package keystore

import (
	"bytes"
	"cmp"
	"crypto"
	"crypto/sha1"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"strings"

	jks "github.com/pavlo-v-chernykh/keystore-go/v4"
	"software.sslmate.com/src/go-pkcs12"
)

func (f File) readPKCS12(data []byte, keys bool) (*Store, error) {
	var trustErr error
	if !keys {
		var certs []*x509.Certificate
		certs, trustErr = pkcs12.DecodeTrustStore(data, f.Password)
		if trustErr == nil {
			return &Store{Trusted: certs}, nil
		}
	}
	key, first, others, err := pkcs12.DecodeChain(data, f.Password)
	if err != nil {
		return nil, f.pkcs12Error(cmp.Or(trustErr, err))
	}
	s := &Store{}
	s.Key, err = signer(key)
	if err != nil {
		return nil, err
	}
	s.Chain, others = splitChain(s.Key, append([]*x509.Certificate{first}, others...))
	if keys {
		return s, nil
	}
	// The library does not say which certificates are marked as trusted. Java writes those after the chain, and again
	// if they are in it. If all are in the chain, the marked one is its authority.
	trusted := []*x509.Certificate{s.Chain[0]}
	if f.hasTrustedEntries(data) {
		if len(others) == 0 {
			others = s.Chain[len(s.Chain)-1:]
		}
		trusted = append(trusted, others...)
	}
	return &Store{Trusted: trusted}, nil
}

// hasTrustedEntries reports whether keytool has marked a certificate of a PKCS12 file as trusted.
func (f File) hasTrustedEntries(data []byte) bool {
	const trustedKeyUsage = "2.16.840.1.113894.746875.1.1"
	//lint:ignore SA1019 only this function looks at the attributes of a file with a key, and it names one that it does not know
	_, err := pkcs12.ToPEM(data, f.Password)
	return err != nil && strings.Contains(err.Error(), trustedKeyUsage)
}

// splitChain finds the certificate of a key and follows its issuers, as Java does. A PKCS12 file has them in any order.
func splitChain(key crypto.Signer, certs []*x509.Certificate) (chain, others []*x509.Certificate) {
	next := max(0, slices.IndexFunc(certs, func(c *x509.Certificate) bool { return fits(key, c) }))
	for next >= 0 {
		cert := certs[next]
		chain, certs = append(chain, cert), slices.Delete(certs, next, next+1)
		if bytes.Equal(cert.RawIssuer, cert.RawSubject) {
			break
		}
		next = slices.IndexFunc(certs,
			func(c *x509.Certificate) bool { return bytes.Equal(c.RawSubject, cert.RawIssuer) })
	}
	return chain, certs
}

func (f File) pkcs12Error(err error) error {
	if errors.Is(err, pkcs12.ErrIncorrectPassword) || errors.Is(err, pkcs12.ErrDecryption) || f.Password == "" {
		return f.wrongPassword("PKCS12")
	}
	return fmt.Errorf("the PKCS12 file cannot be read: %w", err)
}

// readJKS reads Java's own format. Its certificates are not encrypted, so a trust store needs no password.
func (f File) readJKS(data []byte, keys bool) (*Store, error) {
	if f.Password == "" {
		if keys {
			return nil, f.wrongPassword("JKS")
		}
		if len(data) < sha1.Size {
			return nil, errors.New("the JKS file is cut off")
		}
		// the digest at the end covers the password: replace it with that for an empty one
		body := data[:len(data)-sha1.Size]
		sum := sha1.Sum(append([]byte("Mighty Aphrodite"), body...))
		data = append(bytes.Clone(body), sum[:]...)
	}
	store := jks.New(jks.WithOrderedAliases(), jks.WithCaseExactAliases())
	if err := store.Load(bytes.NewReader(data), []byte(f.Password)); err != nil {
		if f.Password != "" {
			return nil, f.wrongPassword("JKS")
		}
		return nil, fmt.Errorf("the JKS file cannot be read: %w", err)
	}
	s := &Store{}
	for _, alias := range store.Aliases() {
		switch {
		case keys && s.Key == nil && store.IsPrivateKeyEntry(alias):
			if err := f.jksKey(s, store, alias); err != nil {
				return nil, err
			}
		case !keys && store.IsPrivateKeyEntry(alias):
			chain, err := store.GetPrivateKeyEntryCertificateChain(alias)
			if err == nil {
				s.Trusted, err = appendCertificates(s.Trusted, chain[:min(1, len(chain))]...)
			}
			if err != nil {
				return nil, err
			}
		case store.IsTrustedCertificateEntry(alias):
			entry, err := store.GetTrustedCertificateEntry(alias)
			if err != nil {
				return nil, err
			}
			s.Trusted, err = appendCertificates(s.Trusted, entry.Certificate)
			if err != nil {
				return nil, err
			}
		}
	}
	return s, nil
}

func (f File) jksKey(s *Store, store jks.KeyStore, alias string) error {
	password := cmp.Or(f.KeyPassword, f.Password)
	entry, err := store.GetPrivateKeyEntry(alias, []byte(password))
	if err != nil {
		if f.KeyPassword == "" {
			return fmt.Errorf("the private key has a password of its own: set %s", f.Names.KeyPassword)
		}
		return fmt.Errorf("%s is not the password of the private key", f.Names.KeyPassword)
	}
	key, err := x509.ParsePKCS8PrivateKey(entry.PrivateKey)
	if err != nil {
		return fmt.Errorf("the private key cannot be read: %w", err)
	}
	s.Key, err = signer(key)
	if err != nil {
		return err
	}
	s.Chain, err = appendCertificates(nil, entry.CertificateChain...)
	return err
}

func appendCertificates(to []*x509.Certificate, from ...jks.Certificate) ([]*x509.Certificate, error) {
	for _, c := range from {
		cert, err := x509.ParseCertificate(c.Content)
		if err != nil {
			return nil, fmt.Errorf("a certificate cannot be read: %w", err)
		}
		to = append(to, cert)
	}
	return to, nil
}
