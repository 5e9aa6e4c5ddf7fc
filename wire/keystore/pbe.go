package keystore

import (
	"bytes"
	"crypto/cipher"
	"crypto/des"
	"crypto/sha1"
	"crypto/x509/pkix"
	"encoding/asn1"
	"errors"
	"math/big"
	"unicode/utf16"
)

// maxIterations bounds the work for a password; OpenSSL and Java take 2048 to 10,000. For scrypt it bounds the memory,
// in units of 128 bytes.
const maxIterations = 2_000_000

var (
	oidPBE   = asn1.ObjectIdentifier{1, 2, 840, 113549, 1, 12, 1, 3} // pbeWithSHAAnd3-KeyTripleDES-CBC
	oidPBES2 = asn1.ObjectIdentifier{1, 2, 840, 113549, 1, 5, 13}

	oidScrypt = asn1.ObjectIdentifier{1, 3, 6, 1, 4, 1, 11591, 4, 11}

	errNotPBE   = errors.New("not encrypted with PBE-SHA1-3DES")
	errDamaged  = errors.New("the private key's encryption cannot be read")
	errTooMuch  = errors.New("the private key's password takes too many iterations")
	errPadding  = errors.New("wrong padding")
	errOtherKDF = errors.New("the private key has an unknown encryption; convert it with openssl pkcs8 -topk8 -v2 aes-256-cbc")
)

type encryptedKey struct {
	Algorithm pkix.AlgorithmIdentifier
	Data      []byte
}

// decryptPBE opens a private key that is encrypted as in PKCS#12 (RFC 7292, appendix C): the only kind that Java 17 reads in PEM.
func decryptPBE(der []byte, password string) ([]byte, error) {
	var info encryptedKey
	if _, err := asn1.Unmarshal(der, &info); err != nil {
		return nil, errDamaged
	}
	if !info.Algorithm.Algorithm.Equal(oidPBE) {
		return nil, errNotPBE
	}
	var params struct {
		Salt       []byte
		Iterations int
	}
	if _, err := asn1.Unmarshal(info.Algorithm.Parameters.FullBytes, &params); err != nil || len(params.Salt) == 0 || params.Iterations < 1 {
		return nil, errDamaged
	}
	if params.Iterations > maxIterations {
		return nil, errTooMuch
	}
	var text []byte // big endian UTF-16 with a zero at the end
	for _, unit := range append(utf16.Encode([]rune(password)), 0) {
		text = append(text, byte(unit>>8), byte(unit))
	}
	block, err := des.NewTripleDESCipher(deriveKey(1, text, params.Salt, params.Iterations, 24))
	if err != nil {
		return nil, err
	}
	plain := append([]byte(nil), info.Data...)
	if len(plain) == 0 || len(plain)%block.BlockSize() != 0 {
		return nil, errDamaged
	}
	cipher.NewCBCDecrypter(block, deriveKey(2, text, params.Salt, params.Iterations, 8)).CryptBlocks(plain, plain)
	n := int(plain[len(plain)-1])
	if n < 1 || n > block.BlockSize() || !bytes.Equal(plain[len(plain)-n:], bytes.Repeat([]byte{byte(n)}, n)) {
		return nil, errPadding
	}
	return plain[:len(plain)-n], nil
}

// deriveKey is the function of RFC 7292, appendix B.2, with SHA-1. id is 1 for a key and 2 for an initial vector.
func deriveKey(id byte, password, salt []byte, iterations, size int) []byte {
	const v = 64 // SHA-1's block
	fill := func(b []byte) []byte {
		n := (len(b) + v - 1) / v * v
		return bytes.Repeat(b, n/max(len(b), 1)+1)[:n]
	}
	input := append(fill(salt), fill(password)...)
	var out []byte
	for {
		sum := sha1.Sum(append(bytes.Repeat([]byte{id}, v), input...))
		for range iterations - 1 {
			sum = sha1.Sum(sum[:])
		}
		out = append(out, sum[:]...)
		if len(out) >= size {
			return out[:size]
		}
		add := new(big.Int).SetBytes(fill(sum[:])[:v])
		add.Add(add, big.NewInt(1))
		for i := 0; i < len(input); i += v {
			next := new(big.Int).SetBytes(input[i : i+v])
			next.Add(next, add)
			next.SetBit(next, 8*v, 0) // modulo 2^512
			next.FillBytes(input[i : i+v])
		}
	}
}

// checkCost refuses parameters with which github.com/youmark/pkcs8 would need too much time or memory.
func checkCost(der []byte) error {
	var info encryptedKey
	if _, err := asn1.Unmarshal(der, &info); err != nil {
		return errDamaged
	}
	if !info.Algorithm.Algorithm.Equal(oidPBES2) {
		return errOtherKDF
	}
	var params struct{ KDF, Cipher pkix.AlgorithmIdentifier }
	if _, err := asn1.Unmarshal(info.Algorithm.Parameters.FullBytes, &params); err != nil {
		return errDamaged
	}
	var kdf struct { // of PBKDF2 and scrypt: the salt, then numbers
		Salt  asn1.RawValue
		Cost  int
		Block int `asn1:"optional"` // PBKDF2 has the length of the key here
	}
	if _, err := asn1.Unmarshal(params.KDF.Parameters.FullBytes, &kdf); err != nil {
		return errDamaged
	}
	costlyScrypt := kdf.Block > 0 && params.KDF.Algorithm.Equal(oidScrypt) && kdf.Cost > maxIterations/kdf.Block
	if kdf.Cost > maxIterations || costlyScrypt {
		return errTooMuch
	}
	return nil
}
