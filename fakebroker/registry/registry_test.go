package registry_test

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/registry"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// cheap spares the start of 50 partitions, and the work of idle brokers, which no client sees.
var cheap = fakebroker.Properties(map[string]string{
	"transaction.state.log.num.partitions": "1",
	"metadata.max.idle.interval.ms":        "0",
	"replica.fetch.wait.max.ms":            "5000",
})

// call sends a request without a network and returns the status and the body.
func call(h http.Handler, method, path, body string) (int, string) {
	q := httptest.NewRequest(method, path, strings.NewReader(body))
	w := httptest.NewRecorder()
	h.ServeHTTP(w, q)
	return w.Code, strings.TrimSuffix(w.Body.String(), "\n")
}

var clock = regexp.MustCompile(`,"ts":\d+`)

// TestConversations plays testdata/*.txt. A request is a line with method, path and body. The following lines that
// begin with a tab are the schema in the body. The line after them has the response.
func TestConversations(t *testing.T) {
	files, err := filepath.Glob("testdata/*.txt")
	require.NoError(t, err)
	require.NotEmpty(t, files)
	for _, file := range files {
		t.Run(strings.TrimSuffix(filepath.Base(file), ".txt"), func(t *testing.T) {
			t.Parallel()
			text, err := os.ReadFile(file)
			require.NoError(t, err)
			r := registry.Start(t, fakebroker.Start(t, cheap))
			var out strings.Builder
			lines := strings.Split(strings.TrimSuffix(string(text), "\n"), "\n")
			for i := 0; i < len(lines); i++ {
				if lines[i] == "" || lines[i][0] == '#' {
					out.WriteString(lines[i] + "\n")
					continue
				}
				words := append(strings.SplitN(lines[i], " ", 3), "")
				out.WriteString(lines[i] + "\n")
				var schema []string
				for i++; i < len(lines) && strings.HasPrefix(lines[i], "\t"); i++ {
					out.WriteString(lines[i] + "\n")
					schema = append(schema, lines[i][1:])
				}
				body := words[2]
				if schema != nil {
					text, err := json.Marshal(strings.Join(schema, "\n"))
					require.NoError(t, err)
					body = strings.Replace(strings.TrimSuffix("{"+strings.TrimPrefix(body, "{"), "}")+`,"schema":`+string(text)+"}", "{,", "{", 1)
				}
				status, answer := call(r, words[0], words[1], body)
				answer = strings.ReplaceAll(answer, "\ufffd", `\ufffd`) // Go 1.27 does not escape it
				fmt.Fprintf(&out, "%d %s\n", status, clock.ReplaceAllString(answer, ""))
				if i < len(lines) && (lines[i] == "" || lines[i][0] < '0' || lines[i][0] > '9') {
					i-- // the file has no response yet
				}
			}
			if os.Getenv("OTTLA_UPDATE") != "" {
				require.NoError(t, os.WriteFile(file, []byte(out.String()), 0o644))
			}
			require.Equal(t, string(text), out.String())
		})
	}
}

func TestTheLogSaysOnceThatRulesAreNotExecuted(t *testing.T) {
	var log wiretest.Log
	r := registry.Start(t, fakebroker.Start(t, cheap), registry.Logger(log.Logger(slog.LevelInfo)))
	for _, subject := range []string{"a", "b"} {
		status, answer := call(r, "POST", "/subjects/"+subject+"/versions",
			`{"schema":"\"int\"","ruleSet":{"domainRules":[{"name":"r","kind":"CONDITION","mode":"WRITE","type":"CEL","expr":"true"}]}}`)
		require.Equal(t, http.StatusOK, status, answer)
	}
	require.Equal(t, 1, strings.Count(log.String(), "does not execute them"))
}
