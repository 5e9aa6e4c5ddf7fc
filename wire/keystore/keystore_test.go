package keystore

import (
	"crypto/x509/pkix"
	"encoding/asn1"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

var names = Names{Type: "ssl.keystore.type", Password: "ssl.keystore.password", KeyPassword: "ssl.key.password"}

func file(t testing.TB, name string) []byte {
	data, err := os.ReadFile(filepath.Join("testdata", name))
	require.NoError(t, err)
	return data
}

func TestStoresOfJavaAndOpenSSLAreRead(t *testing.T) {
	plain, err := File{}.Read(file(t, "alice.pem"), true)
	require.NoError(t, err)
	require.Equal(t, "CN=Alice,OU=Data,O=Ottla,C=NL", plain.Chain[0].Subject.String())
	for _, c := range []struct{ name, kind, password, key string }{
		{"alice.enc.pem", "PEM", "", "key-pw"}, {"alice.enc1.pem", "", "", "key-pw"}, {"alice.scrypt.pem", "", "", "key-pw"},
		{"alice.p12", "PKCS12", "store-pw", "store-pw"}, {"alice.legacy.p12", "", "store-pw", ""}, {"alice.p12", "JKS", "store-pw", ""},
		{"alice.jks", "JKS", "store-pw", "store-pw"}, {"alice.jks", "", "store-pw", ""},
	} {
		s, err := File{Type: c.kind, Password: c.password, KeyPassword: c.key, Names: names}.Read(file(t, c.name), true)
		require.NoError(t, err, c.name)
		require.Equal(t, plain.Key, s.Key, c.name)
		require.Equal(t, plain.Chain[0], s.Chain[0], c.name)
		require.Equal(t, plain.Certificate().Certificate[0], s.Certificate().Certificate[0])
	}
	for _, c := range []struct{ name, password string }{{"trust.pem", ""}, {"trust.jks", ""}, {"trust.jks", "store-pw"}, {"trust.p12", "store-pw"}} {
		s, err := File{Password: c.password}.Read(file(t, c.name), false)
		require.NoError(t, err, c.name)
		require.Len(t, s.Trusted, 1, c.name)
		require.Equal(t, plain.Chain[1], s.Trusted[0], c.name)
		require.Nil(t, s.Key)
	}
}

func TestStoresThatCannotBeReadSayWhatToSet(t *testing.T) {
	for _, c := range []struct {
		name string
		keys bool
		File
		says string
	}{
		{"alice.enc.pem", true, File{}, "the private key has a password: set ssl.key.password"},
		{"alice.enc.pem", true, File{KeyPassword: "canary"}, "ssl.key.password is not the password of the private key"},
		{"alice.enc1.pem", true, File{KeyPassword: "canary"}, "ssl.key.password is not the password of the private key"},
		{"alice.p12", true, File{}, "the file is PKCS12 with a password: set ssl.keystore.password"},
		{"alice.p12", true, File{Password: "canary"}, "the file is PKCS12, and ssl.keystore.password is not its password"},
		{"trust.p12", false, File{}, "the file is PKCS12 with a password: set ssl.keystore.password"},
		{"alice.jks", true, File{}, "the file is JKS with a password: set ssl.keystore.password"},
		{"alice.jks", true, File{Password: "canary"}, "the file is JKS, and ssl.keystore.password is not its password"},
		{"alice.jks", true, File{Password: "store-pw", KeyPassword: "canary"}, "ssl.key.password is not the password of the private key"},
		{"trust.jks", true, File{Password: "store-pw"}, "the file (JKS) has no private key"},
		{"trust.pem", true, File{}, "the file (PEM) has no private key"},
		{"alice.jks", true, File{Type: "PEM"}, "the file is JKS, but ssl.keystore.type is PEM: set ssl.keystore.type=JKS"},
		{"alice.pem", true, File{Type: "jks"}, "the file is PEM, but ssl.keystore.type is JKS: set ssl.keystore.type=PEM"},
		{"alice.pem", true, File{Type: "BKS"}, `ssl.keystore.type="BKS" is not supported; PEM, PKCS12 and JKS are`},
		{"README.md", true, File{}, "the file is neither PEM nor PKCS12 nor JKS"},
	} {
		c.Names = names
		_, err := c.Read(file(t, c.name), c.keys)
		require.ErrorContains(t, err, c.says, c.name)
		require.NotContains(t, err.Error(), "canary")
	}
	_, err := File{}.Read(append(file(t, "alice.pem")[:241], file(t, "trust.pem")...), true)
	require.ErrorContains(t, err, "the private key does not belong to the first certificate, CN=Ottla test authority")
	_, err = File{}.Read(nil, false)
	require.ErrorContains(t, err, "empty")
}

func TestCostlyPasswordsAreRefused(t *testing.T) {
	marshal := func(v any) []byte {
		der, err := asn1.Marshal(v)
		require.NoError(t, err)
		return der
	}
	cost := marshal(struct {
		Salt       []byte
		Iterations int
	}{[]byte("salt"), maxIterations + 1})
	algorithm := func(oid asn1.ObjectIdentifier, parameters []byte) pkix.AlgorithmIdentifier {
		return pkix.AlgorithmIdentifier{Algorithm: oid, Parameters: asn1.RawValue{FullBytes: parameters}}
	}
	pbkdf2 := algorithm(asn1.ObjectIdentifier{1, 2, 840, 113549, 1, 5, 12}, cost)
	for _, a := range []pkix.AlgorithmIdentifier{algorithm(oidPBE, cost), algorithm(oidPBES2, marshal(struct{ KDF, Cipher pkix.AlgorithmIdentifier }{pbkdf2, pbkdf2}))} {
		_, err := File{KeyPassword: "x", Names: names}.decrypt(marshal(encryptedKey{a, make([]byte, 64)}))
		require.ErrorIs(t, err, errTooMuch)
	}
}

// FuzzStores reads any file: it may be refused, but nothing else.
func FuzzStores(f *testing.F) {
	entries, err := os.ReadDir("testdata")
	require.NoError(f, err)
	for _, e := range entries {
		if !e.IsDir() {
			f.Add(file(f, e.Name()), "store-pw", true)
			f.Add(file(f, e.Name()), "", false)
		}
	}
	f.Fuzz(func(t *testing.T, data []byte, password string, keys bool) {
		if format(data) == "PKCS12" {
			return // go-pkcs12 does as many iterations as a file asks for
		}
		s, err := File{Password: password, KeyPassword: "key-pw", Names: names}.Read(data, keys)
		if err == nil && keys {
			require.NotEmpty(t, s.Certificate().Certificate)
		}
	})
}
