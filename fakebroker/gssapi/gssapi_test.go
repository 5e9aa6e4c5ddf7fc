package gssapi_test

import (
	"encoding/binary"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/sasl"
	"github.com/ottla-kafka/ottla/fakebroker"
	_ "github.com/ottla-kafka/ottla/fakebroker/gssapi"
	"github.com/ottla-kafka/ottla/wire/message"
)

// keyTab writes a key tab with one key: the format of MIT's krb5, version 2.
func keyTab(t *testing.T, realm string, name ...string) string {
	text := func(b []byte, s string) []byte { return append(binary.BigEndian.AppendUint16(b, uint16(len(s))), s...) }
	entry := binary.BigEndian.AppendUint16(nil, uint16(len(name)))
	entry = text(entry, realm)
	for _, part := range name {
		entry = text(entry, part)
	}
	entry = append(entry, 0, 0, 0, 1, 0, 0, 0, 1, 1, 0, 18) // type of name, time, version, AES-256
	entry = text(entry, "0123456789abcdef0123456789abcdef")
	file := filepath.ToSlash(filepath.Join(t.TempDir(), "broker.keytab")) // in JAAS a backslash is an escape
	require.NoError(t, os.WriteFile(file, append(binary.BigEndian.AppendUint32([]byte{5, 2}, uint32(len(entry))), entry...), 0o600))
	return file
}

func TestListenersTakeKerberos(t *testing.T) {
	file := keyTab(t, "OTTLA.TEST", "kafka", "localhost")
	const module = "com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true storeKey=true "
	start := func(options string) (*fakebroker.Cluster, error) {
		return fakebroker.New(fakebroker.Properties(map[string]string{"listeners": "SASL_PLAINTEXT://127.0.0.1:0",
			"listener.name.sasl_plaintext.gssapi.sasl.jaas.config": module + options + ";"}))
	}
	k, err := start(`keyTab="` + file + `" principal="kafka/localhost@OTTLA.TEST"`)
	require.NoError(t, err)
	defer k.Close()
	cl, err := client.New(client.Cluster(k), client.SASL(sasl.Plain(sasl.User("alice", "secret"))), client.Logger(nil))
	require.NoError(t, err)
	defer cl.Close()
	_, err = cl.Request(t.Context(), client.AnyBroker(), message.NewDescribeClusterRequest())
	require.ErrorIs(t, err, client.ErrAuth)
	require.ErrorContains(t, err, "GSSAPI", "the only mechanism of the listener")

	for options, says := range map[string]string{
		`keyTab="` + file + `" principal="kafka/other@OTTLA.TEST"`: "listener.name.sasl_plaintext.gssapi.sasl.jaas.config: the key tab " + file + " has no key of kafka/other@OTTLA.TEST; it has kafka/localhost@OTTLA.TEST",
		`keyTab="` + file + `" principal="kafka/localhost"`:        "the principal kafka/localhost without its realm",
		`principal="kafka/localhost@OTTLA.TEST"`:                   "needs a key tab and the broker's principal",
	} {
		_, err := start(options)
		require.ErrorContains(t, err, says)
	}
}
