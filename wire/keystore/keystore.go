// Package keystore reads the files that hold keys and certificates for Java programs: PEM, PKCS#12 and JKS, and
// certificates in DER. The client and the broker both use it. No error quotes a key or a password.
package keystore

import (
	"bytes"
	"crypto"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
)

// Names are the configuration keys of a file, for errors.
type Names struct{ Type, Password, KeyPassword string }

// File is what the configuration says about a file. It has fields of plain text, so do not print it.
type File struct {
	Type        string // PEM, PKCS12 or JKS; empty for any
	Password    string // of the file
	KeyPassword string // of the private key; that of the file if empty
	Names       Names
}

// Store is what a file holds.
type Store struct {
	Key     crypto.Signer       // nil if there is none
	Chain   []*x509.Certificate // of the key, its own certificate first
	Trusted []*x509.Certificate // authorities; in a PEM file all certificates
}

// Certificate returns the key with its chain, for crypto/tls.
func (s *Store) Certificate() tls.Certificate {
	cert := tls.Certificate{PrivateKey: s.Key, Leaf: s.Chain[0]}
	for _, c := range s.Chain {
		cert.Certificate = append(cert.Certificate, c.Raw)
	}
	return cert
}

// format returns the format of a file, by its contents. It is empty for an unknown one.
func format(data []byte) string {
	isSequence := len(data) > 8 && data[0] == 0x30 && data[1] >= 0x80 && data[1] <= 0x84
	switch {
	case bytes.HasPrefix(data, []byte{0xfe, 0xed, 0xfe, 0xed}):
		return "JKS"
	case bytes.HasPrefix(data, []byte{0xce, 0xce, 0xce, 0xce}):
		return "JCEKS"
	case isSequence: // an ASN.1 sequence, and its length
		if bytes.HasPrefix(data[2+data[1]&0x7f:], []byte{2, 1, 3}) { // version 3
			return "PKCS12"
		}
		return "DER"
	case bytes.Contains(bytes.ReplaceAll(data, []byte{0}, nil), []byte(pemBegin)): // UTF-16 has a NUL in each letter
		return "PEM"
	}
	return ""
}

// maxFileSize is far above any store. A bundle of all public authorities has about 200 KiB.
const maxFileSize = 16 << 20

// ReadFile reads the file with this name as [File.Read] does. It refuses a file of more than 16 MiB. Errors name the
// file.
func (f File) ReadFile(name string, keys bool) (*Store, error) {
	if strings.Contains(name, pemBegin) { // an error of Open would print the key
		return nil, errors.New("the value is PEM text, but it must be the name of a file")
	}
	file, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	data, err := io.ReadAll(io.LimitReader(file, maxFileSize+1))
	if err != nil {
		return nil, err
	}
	if len(data) > maxFileSize {
		return nil, fmt.Errorf("%s: the file is larger than the limit of %d MiB: is this a key store?", name,
			maxFileSize>>20)
	}
	s, err := f.Read(data, keys)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return s, nil
}

// readDER reads certificates without PEM around them, as Windows exports them in a .cer file.
func readDER(data []byte, _ bool) (*Store, error) {
	certs, err := x509.ParseCertificates(data)
	if err != nil {
		return nil, errors.New("the file is DER, but no certificate: convert it to PEM with openssl pkey or pkcs7, " +
			"and -inform DER")
	}
	return &Store{Trusted: certs}, nil
}

// Read reads the contents of a file. With keys it is a key store, and must hold a private key with its certificate.
// Otherwise it is a trust store. As in Java, a PKCS12 or JKS file may be both. The key's own certificate is then
// trusted, too, but not the authorities that are only in its chain.
func (f File) Read(data []byte, keys bool) (*Store, error) {
	found, want := format(data), strings.ToUpper(f.Type)
	switch want {
	case "", "PEM", "PKCS12", "JKS":
	default:
		return nil, fmt.Errorf("%s=%.20q is not supported; PEM, PKCS12 and JKS are", f.Names.Type, f.Type)
	}
	otherType := want != "" && want != found && found != "DER"
	switch {
	case len(data) == 0:
		return nil, errors.New("the file is empty")
	case found == "":
		return nil, errors.New("the file is neither PEM nor PKCS12 nor JKS")
	case found == "JCEKS":
		return nil, errors.New("the file is JCEKS, which is not supported; convert it with keytool -importkeystore -deststoretype PKCS12")
	// Java takes PKCS12 for JKS and the other way round
	case otherType && (want == "PEM" || found == "PEM"):
		return nil, fmt.Errorf("the file is %s, but %s is %s: set %s=%s", found, f.Names.Type, want, f.Names.Type, found)
	}
	read := map[string]func([]byte, bool) (*Store, error){"PEM": f.readPEM, "PKCS12": f.readPKCS12, "JKS": f.readJKS,
		"DER": readDER}[found]
	s, err := read(data, keys)
	switch {
	case err != nil:
		return nil, err
	case keys && s.Key == nil:
		return nil, fmt.Errorf("the file (%s) has no private key", found)
	case keys && len(s.Chain) == 0:
		return nil, fmt.Errorf("the file (%s) has a private key, but no certificate for it", found)
	case !keys && len(s.Trusted) == 0:
		return nil, fmt.Errorf("the file (%s) has no certificate of an authority", found)
	case keys && !fits(s.Key, s.Chain[0]):
		return nil, fmt.Errorf("the private key does not belong to the first certificate, %s", s.Chain[0].Subject)
	}
	return s, nil
}

func fits(key crypto.Signer, cert *x509.Certificate) bool {
	public, ok := key.Public().(interface{ Equal(crypto.PublicKey) bool })
	return ok && public.Equal(cert.PublicKey)
}

// wrongPassword returns an error that names the configuration key of the password.
func (f File) wrongPassword(format string) error {
	if f.Password == "" {
		return fmt.Errorf("the file is %s with a password: set %s", format, f.Names.Password)
	}
	return fmt.Errorf("the file is %s, and %s is not its password", format, f.Names.Password)
}
