package interop

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

var (
	tokenHMAC = regexp.MustCompile(`[A-Za-z0-9+/]{86}==`)
	tokenID   = regexp.MustCompile(`[A-Za-z0-9_-]{22}\b`)
	tokenDate = regexp.MustCompile(`\d{4}-\d\d-\d\dT\d\d:\d\d`)
	portHere  = regexp.MustCompile(`127\.0\.0\.1:\d+`)
)

// tokensByTool has Apache Kafka's tool for delegation tokens do all that it can, as ann, who logs in by PLAIN. It returns what the tool says,
// without what is another one each time.
func tokensByTool(t *testing.T, addr string) (said []string) {
	login := filepath.Join(t.TempDir(), "ann.properties")
	require.NoError(t, os.WriteFile(login, []byte("security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\n"+
		`sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username="ann" password="pw";`+"\n"), 0o600))
	tools, hmac := startTools(t), ""
	for _, words := range []string{
		"--create --max-life-time-period -1 --renewer-principal User:bob",
		"--describe --owner-principal User:ann",
		"--renew --renew-time-period 3600000 --hmac HMAC",
		"--renew --renew-time-period -1 --hmac AAAA",
		"--create --max-life-time-period -1 --owner-principal User:bob",
		"--describe --owner-principal User:carol",
		"--expire --expiry-time-period -1 --hmac HMAC",
		"--describe --owner-principal User:ann",
		"--expire --expiry-time-period -1 --hmac HMAC",
	} {
		args := strings.Fields("--bootstrap-server " + addr + " --command-config " + login + " " + strings.ReplaceAll(words, "HMAC", hmac))
		r, err := tools.run(tokenCommand, args...)
		require.NoError(t, err)
		if hmac == "" {
			hmac = tokenHMAC.FindString(r.stdout)
			require.NotEmpty(t, hmac, r.stdout+r.stderr)
		}
		text := normal(r.stdout) + "\n|" + normal(r.stderr)
		for _, made := range []*regexp.Regexp{tokenHMAC, tokenID, tokenDate, portHere} {
			text = made.ReplaceAllString(text, "...")
		}
		lines := slices.Sorted(strings.Lines(text)) // the order of tokens follows their random ids
		said = append(said, words+": "+strings.Join(lines, ""))
		if strings.HasPrefix(words, "--create --max-life-time-period -1 --renewer") || strings.HasPrefix(words, "--expire") {
			eventually(t, "the broker follows", func() bool { // Apache Kafka answers before it does
				r, err := tools.run(tokenCommand, strings.Fields("--bootstrap-server "+addr+" --command-config "+login+" --describe --owner-principal User:ann")...)
				return err == nil && strings.Contains(r.stdout, hmac) == strings.HasPrefix(words, "--create")
			})
		}
	}
	return said
}
