package security

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rsa"
	_ "crypto/sha256" // for hashes
	_ "crypto/sha512"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"math/big"
)

// A Key is a public key that signs tokens.
type Key struct {
	ID        string
	algorithm string // the only algorithm that the key is for; empty for any that fits
	public    crypto.PublicKey
}

// minRSABits is the size of RSA keys below which signatures can be forged.
const minRSABits = 2048

// ParseKeys reads a JSON web key set (RFC 7517). It skips keys that are not for signatures, or of an unknown type.
func ParseKeys(text []byte) ([]Key, error) {
	var set struct {
		Keys []struct {
			Kty, Kid, Use, Alg, Crv, N, E, X, Y string
		}
	}
	if err := json.Unmarshal(text, &set); err != nil {
		return nil, fmt.Errorf("this is no JSON web key set: %w", err)
	}
	var all []Key
	for i := range set.Keys {
		k := &set.Keys[i]
		key := Key{ID: k.Kid, algorithm: k.Alg}
		switch {
		case k.Use != "" && k.Use != "sig":
			continue
		case k.Kty == "RSA":
			key.public = rsaKey(k.N, k.E)
		case k.Kty == "EC":
			key.public = curveKey(k.Crv, k.X, k.Y)
		}
		if key.public != nil {
			all = append(all, key)
		}
	}
	if len(all) == 0 {
		return nil, fmt.Errorf("the JSON web key set has %d keys, but no RSA key of at least %d bits and no EC key for signatures", len(set.Keys), minRSABits)
	}
	return all, nil
}

func number(text string) *big.Int {
	b, err := base64.RawURLEncoding.DecodeString(text)
	if err != nil || len(b) > 2048 {
		return new(big.Int)
	}
	return new(big.Int).SetBytes(b)
}

func rsaKey(n, e string) crypto.PublicKey {
	exponent := number(e)
	k := &rsa.PublicKey{N: number(n), E: int(exponent.Int64())}
	badExponent := !exponent.IsInt64() || k.E < 3 || exponent.BitLen() > 31
	if k.N.BitLen() < minRSABits || badExponent {
		return nil
	}
	return k
}

var curves = map[string]elliptic.Curve{"P-256": elliptic.P256(), "P-384": elliptic.P384(), "P-521": elliptic.P521()}

func curveKey(name, x, y string) crypto.PublicKey {
	curve, ok := curves[name]
	if !ok {
		return nil
	}
	size := (curve.Params().BitSize + 7) / 8
	nx, ny := number(x), number(y)
	if nx.BitLen() > 8*size || ny.BitLen() > 8*size {
		return nil
	}
	point := append([]byte{4}, append(nx.FillBytes(make([]byte, size)), ny.FillBytes(make([]byte, size))...)...)
	k, err := ecdsa.ParseUncompressedPublicKey(curve, point) // checks that the point is on the curve
	if err != nil {
		return nil
	}
	return k
}

// hashes are the hash functions by the end of an algorithm's name.
var hashes = map[string]crypto.Hash{"256": crypto.SHA256, "384": crypto.SHA384, "512": crypto.SHA512}

// verifies reports whether the key made a signature. The algorithm has to fit the key: a public key is never a secret of HMAC.
func (k *Key) verifies(algorithm string, signed, signature []byte) bool {
	if (k.algorithm != "" && k.algorithm != algorithm) || len(algorithm) != 5 {
		return false
	}
	hash, known := hashes[algorithm[2:]]
	if !known {
		return false
	}
	h := hash.New()
	h.Write(signed)
	digest := h.Sum(nil)
	switch public := k.public.(type) {
	case *rsa.PublicKey:
		switch algorithm[:2] {
		case "RS":
			return rsa.VerifyPKCS1v15(public, hash, digest, signature) == nil
		case "PS":
			return rsa.VerifyPSS(public, hash, digest, signature, &rsa.PSSOptions{SaltLength: rsa.PSSSaltLengthEqualsHash}) == nil
		}
	case *ecdsa.PublicKey:
		size := (public.Curve.Params().BitSize + 7) / 8
		fits := map[int]string{32: "ES256", 48: "ES384", 66: "ES512"}[size] == algorithm
		return fits && len(signature) == 2*size &&
			ecdsa.Verify(public, digest, new(big.Int).SetBytes(signature[:size]), new(big.Int).SetBytes(signature[size:]))
	}
	return false
}
