package keystore

import (
	"crypto"
	"crypto/x509"
	"errors"
	"fmt"

	"github.com/youmark/pkcs8"
)

func (f File) readPEM(data []byte, keys bool) (*Store, error) {
	blocks, err := pemBlocks(data)
	if err != nil {
		return nil, err
	}
	s := &Store{}
	for _, block := range blocks {
		switch {
		case block.isCertificate():
			cert, err := x509.ParseCertificate(block.der)
			if err != nil {
				return nil, fmt.Errorf("a certificate cannot be read: %w", err)
			}
			s.Trusted = append(s.Trusted, cert)
		case keys && s.Key == nil:
			s.Key, err = f.privateKey(block)
			if err != nil {
				return nil, err
			}
		}
	}
	s.Chain = s.Trusted
	return s, nil
}

// PrivateKey reads the first private key of a PEM file.
func (f File) PrivateKey(data []byte) (crypto.Signer, error) {
	blocks, err := pemBlocks(data)
	if err != nil {
		return nil, err
	}
	for _, block := range blocks {
		if block.isKey() {
			return f.privateKey(block)
		}
	}
	return nil, errors.New("the file has no private key in PEM")
}

func (f File) privateKey(block pemBlock) (crypto.Signer, error) {
	if block.legacyEncrypted {
		return nil, errors.New("the private key has the old encryption of OpenSSL; convert it with openssl pkcs8 -topk8 -in KEY -out NEW")
	}
	var key any
	var err error
	switch block.label {
	case "RSA PRIVATE KEY":
		key, err = x509.ParsePKCS1PrivateKey(block.der)
	case "EC PRIVATE KEY":
		key, err = x509.ParseECPrivateKey(block.der)
	case "PRIVATE KEY":
		key, err = x509.ParsePKCS8PrivateKey(block.der)
	default:
		return f.decrypt(block.der)
	}
	if err != nil {
		return nil, fmt.Errorf("the private key cannot be read: %w", err)
	}
	return signer(key)
}

func signer(key any) (crypto.Signer, error) {
	if s, ok := key.(crypto.Signer); ok {
		return s, nil
	}
	return nil, fmt.Errorf("the private key is a %T, which cannot sign", key)
}

// decrypt reads an EncryptedPrivateKeyInfo (RFC 5958).
func (f File) decrypt(der []byte) (crypto.Signer, error) {
	if f.KeyPassword == "" {
		return nil, fmt.Errorf("the private key has a password: set %s", f.Names.KeyPassword)
	}
	var key any
	plain, err := decryptPBE(der, f.KeyPassword)
	switch {
	case err == nil:
		key, err = x509.ParsePKCS8PrivateKey(plain)
	case errors.Is(err, errNotPBE):
		if err = checkCost(der); err != nil {
			return nil, err
		}
		key, err = pkcs8.ParsePKCS8PrivateKey(der, []byte(f.KeyPassword))
	}
	if errors.Is(err, errTooMuch) || errors.Is(err, errDamaged) {
		return nil, err
	}
	if err != nil { // a wrong password makes nonsense of the key
		return nil, fmt.Errorf("%s is not the password of the private key, or the key is damaged", f.Names.KeyPassword)
	}
	return signer(key)
}
