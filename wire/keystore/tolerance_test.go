package keystore

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/stretchr/testify/require"
)

func inUTF16(s string) string {
	var out []byte
	for _, unit := range utf16.Encode([]rune("\ufeff" + s)) {
		out = append(out, byte(unit), byte(unit>>8))
	}
	return string(out)
}

func TestPEMIsReadInEveryLayout(t *testing.T) {
	clean := string(file(t, "alice.pem"))
	want, err := File{}.Read([]byte(clean), true)
	require.NoError(t, err)
	ends := func(with string) string { return strings.ReplaceAll(clean, "\n", with) }
	for name, layout := range map[string]string{
		"CRLF": ends("\r\n"), "CR": ends("\r"), "a property": ends(" "), "no line ends": ends(""), "indented": ends("\n \t"),
		"empty lines": ends("\n\n"), "escapes": ends(`\n`), "backslashes": ends(" \\\n"), "a mark": "\ufeff" + clean,
		"UTF-16": inUTF16(ends("\r\n")), "a NUL at the end": clean + "\x00",
		"joined NULs":  strings.ReplaceAll(clean, "-----\n-----", "-----\n\x00-----") + "\x00\n",
		"joined":       strings.ReplaceAll(clean, "-----\n-----", "----------"),
		"joined marks": strings.ReplaceAll(clean, "-----BEGIN", "\ufeff-----BEGIN"),
		"other text": "Bag Attributes\n  subject=Jürgen\n-----BEGIN EC PARAMETERS-----\nBggq\n-----END EC " +
			"PARAMETERS-----\n" + clean,
		"commented out": clean + "# " + strings.ReplaceAll(string(file(t, "trust.pem")), "\n", "\n# "),
	} {
		got, err := File{Type: "pem"}.Read([]byte(layout), true)
		require.NoError(t, err, name)
		require.Equal(t, want, got, name)
		key, err := File{}.PrivateKey([]byte(layout))
		require.NoError(t, err, name)
		require.Equal(t, want.Key, key, name)
	}
}

func TestPEMInAnotherEncodingNamesTheCause(t *testing.T) {
	wide := inUTF16(string(file(t, "alice.pem")))
	_, err := File{}.Read([]byte(wide[2:]), true)
	require.ErrorContains(t, err, "line 1 has a NUL byte")
	_, err = File{}.Read([]byte(inUTF16("a\n")+"\x00\xd8"+wide[2:]), true)
	require.ErrorContains(t, err, "line 2: the UTF-16 has half a character")
}

func TestDamagedPEMIsNamedAndNotQuoted(t *testing.T) {
	for source, want := range map[string]string{
		"-----BEGIN PRIVATE KEY-----\ncanary": "block 1 (PRIVATE KEY) has no END line",
		"-----BEGIN CERTIFICATE-----\ncanary\n" +
			string(file(t, "trust.pem")): "block 1 (CERTIFICATE) has no END line",
		"-----BEGIN PRIVATE KEY-----\ncanary!\n-----END PRIVATE KEY-----":                  "is not base64",
		"-----BEGIN RSA PRIVATE KEY-----\nDEK-Info: canary\n-----END RSA PRIVATE KEY-----": "the old encryption of OpenSSL",
	} {
		_, err := File{}.Read([]byte(source), true)
		require.ErrorContains(t, err, want)
		require.NotContains(t, err.Error(), "canary")
	}
	_, err := File{}.ReadFile("-----BEGIN PRIVATE KEY----- canary", true)
	require.EqualError(t, err, "the value is PEM text, but it must be the name of a file")
}

func TestCertificatesInDERAreRead(t *testing.T) {
	block, _ := pem.Decode(file(t, "trust.pem"))
	s, err := File{Type: "PEM"}.Read(block.Bytes, false)
	require.NoError(t, err)
	require.Equal(t, block.Bytes, s.Trusted[0].Raw)
	_, err = File{}.Read(block.Bytes, true)
	require.EqualError(t, err, "the file (DER) has no private key")
	key, _ := pem.Decode(file(t, "alice.pem"))
	_, err = File{}.Read(key.Bytes, true)
	require.ErrorContains(t, err, "the file is DER, but no certificate")
}

func TestOneFileIsKeyStoreAndTrustStore(t *testing.T) {
	alice, err := File{}.Read(file(t, "alice.pem"), true)
	require.NoError(t, err)
	for name, trusted := range map[string][]*x509.Certificate{
		"both.p12": alice.Chain, "both.jks": alice.Chain, "leaf-and-trust.p12": alice.Chain,
		"alice.p12": alice.Chain[:1], "alice.jks": alice.Chain[:1], // their authority is only in the chain
	} {
		s, err := File{Password: "store-pw"}.Read(file(t, name), false)
		require.NoError(t, err, name)
		require.ElementsMatch(t, trusted, s.Trusted, name)
		require.Nil(t, s.Key)
		s, err = File{Password: "store-pw"}.Read(file(t, name), true)
		require.NoError(t, err, name)
		require.Equal(t, alice.Chain, s.Chain, name)
	}
}

func TestStoresHaveASizeLimit(t *testing.T) {
	name := filepath.Join(t.TempDir(), "ca.pem")
	ca := file(t, "trust.pem")
	require.NoError(t, os.WriteFile(name, append(ca, bytes.Repeat([]byte("#"), maxFileSize-len(ca))...), 0o600))
	s, err := File{}.ReadFile(name, false)
	require.NoError(t, err)
	require.Len(t, s.Trusted, 1)
	require.NoError(t, os.Truncate(name, 10*maxFileSize))
	_, err = File{}.ReadFile(name, false)
	require.ErrorContains(t, err, "larger than the limit of 16 MiB")
}

func TestPEMAllocatesLinearly(t *testing.T) {
	cost := func(certificates int) uint64 {
		data := bytes.Repeat(file(t, "trust.pem"), certificates)
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		s, err := File{}.Read(data, false)
		runtime.ReadMemStats(&after)
		require.NoError(t, err)
		require.Len(t, s.Trusted, certificates)
		return after.TotalAlloc - before.TotalAlloc
	}
	require.Less(t, cost(1500), 15*cost(150))
}

func TestVersionsAndSuitesThatGoLacksAreLeftOut(t *testing.T) {
	var conf tls.Config
	unsupported, err := SelectProtocols(&conf, []string{"tlsv1.2", " TLSv1.1", "TLSv1", ""})
	require.NoError(t, err)
	require.Equal(t, []string{"TLSv1.1", "TLSv1"}, unsupported)
	require.Equal(t, []uint16{tls.VersionTLS12, tls.VersionTLS12}, []uint16{conf.MinVersion, conf.MaxVersion})
	_, err = SelectProtocols(&conf, unsupported)
	require.ErrorContains(t, err, `"TLSv1.1,TLSv1" is not supported`)

	unsupported, err = SelectCipherSuites(&conf,
		[]string{"TLS_DHE_RSA_WITH_AES_256_GCM_SHA384", "TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384"})
	require.NoError(t, err)
	require.Equal(t, []uint16{tls.TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384}, conf.CipherSuites)
	_, err = SelectCipherSuites(&conf, unsupported)
	require.ErrorContains(t, err, `"TLS_DHE_RSA_WITH_AES_256_GCM_SHA384" is not a cipher suite`)
}

// FuzzPEM checks that what is read can be written by encoding/pem and read again.
func FuzzPEM(f *testing.F) {
	f.Add([]byte("# x\n-----BEGIN CERTIFICATE----- AAEC \\n Aw== -----END CERTIFICATE----------BEGIN X-----"))
	f.Add([]byte(inUTF16("-----BEGIN EC PRIVATE KEY-----\r\nAAEC\r\n-----END EC PRIVATE KEY-----")))
	f.Fuzz(func(t *testing.T, data []byte) {
		blocks, _ := pemBlocks(data)
		for _, block := range blocks {
			again, err := pemBlocks(pem.EncodeToMemory(&pem.Block{Type: block.label, Bytes: block.der}))
			require.NoError(t, err)
			require.True(t, len(again) == 1 && bytes.Equal(block.der, again[0].der))
		}
	})
}
