package main

import (
	"encoding/json"
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"os/exec"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
)

func browse(t *testing.T, address string, status int) string {
	t.Helper()
	jar, _ := cookiejar.New(nil) // it never fails
	res, err := (&http.Client{Jar: jar}).Get(address)
	require.NoError(t, err)
	defer res.Body.Close()
	body, err := io.ReadAll(res.Body)
	require.NoError(t, err)
	require.Equal(t, status, res.StatusCode, string(body))
	return string(body)
}

func TestConsoleNeedsATokenBeyondLoopback(t *testing.T) {
	startBroker(t)
	address := startSite(t, "console", "--listen", "0.0.0.0", "--read-only")
	require.Contains(t, browse(t, address, 200), "read-only")
	at, err := url.Parse(address)
	require.NoError(t, err)
	require.Contains(t, browse(t, "http://"+at.Host, 403), "needs its token")
	require.Contains(t, fails(t, cli.ExitFailed, "console", "--listen", "0.0.0.0", "--port", at.Port()), "port "+at.Port()+" for the console is taken")
	require.Contains(t, fails(t, cli.ExitUsage, "console", "--port", "0", "--registry", "localhost"), "is no URL")
}

func TestTheCommandThatTheConsoleCopiesSendsTheSameRecord(t *testing.T) {
	if _, err := exec.LookPath("sh"); err != nil {
		t.Skip("the copied command needs a POSIX shell:", err)
	}
	b := startBroker(t, fakebroker.Topic("orders", 1))
	typed(t, `{"key_base64":"/wA=","value":"it's $(id) \"%s\"\n\\n","headers":[{"key":"a","value":null},{"key":"b","value":""}]}`, "produce", "orders", "--input", "jsonl")
	var record struct{ Command string }
	require.NoError(t, json.Unmarshal([]byte(browse(t, startSite(t, "console")+"/api/topics/orders/records/0/0", 200)), &record))
	out, err := exec.Command("sh", "-c", `ottla() { echo "$@"; cat; }; `+record.Command).Output()
	require.NoError(t, err)
	args, stdin, _ := strings.Cut(string(out), "\n")
	code, _, said := typed(t, stdin, strings.Fields(args)...)
	require.Zero(t, code, said)
	all, err := b.Records("orders", 0, 0)
	require.NoError(t, err)
	require.Equal(t, []any{all[0].Key, all[0].Value, all[0].Headers}, []any{all[1].Key, all[1].Value, all[1].Headers})
}
