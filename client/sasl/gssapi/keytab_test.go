package gssapi

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/jcmturner/gokrb5/v8/iana/etypeID"
	"github.com/jcmturner/gokrb5/v8/keytab"
	"github.com/stretchr/testify/require"
)

// A damaged keytab is an error, and the error has none of its bytes.
func FuzzKeyTab(f *testing.F) {
	keys := keytab.New()
	require.NoError(f, keys.AddEntry("alice", "TEST", "secret", time.Unix(1, 0), 1, etypeID.AES256_CTS_HMAC_SHA1_96))
	whole, err := keys.Marshal()
	require.NoError(f, err)
	f.Add(whole)
	f.Add(whole[:len(whole)-1])
	file := filepath.Join(f.TempDir(), "alice.keytab")
	f.Fuzz(func(t *testing.T, b []byte) {
		require.NoError(t, os.WriteFile(file, b, 0o600))
		if _, err := loadKeyTab(file, "alice", "TEST"); err != nil {
			require.ErrorContains(t, err, file)
			require.NotContains(t, err.Error(), string(keys.Entries[0].Key.KeyValue))
		}
	})
}
