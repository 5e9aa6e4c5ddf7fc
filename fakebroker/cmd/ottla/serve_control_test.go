package main

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/serve"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// startAsRunner starts the command as a test runner does, and returns its line of JSON. At the end of the test it
// closes stdin, and demands a clean exit.
func startAsRunner(t *testing.T, environ []string, args ...string) (at map[string]string) {
	exe, err := os.Executable()
	require.NoError(t, err)
	cmd := exec.Command(exe, append(args, "--port", "0", "--json", "--exit-with-stdin")...)
	var errs wiretest.Log
	cmd.Env, cmd.Stderr = append(environ, "OTTLA_TEST_COMMAND=1", "TMP="+t.TempDir()), &errs
	stdin, err := cmd.StdinPipe()
	require.NoError(t, err)
	out, err := cmd.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, cmd.Start())
	kill := time.AfterFunc(5*time.Minute, func() { cmd.Process.Kill() })
	lines := bufio.NewReader(out)
	t.Cleanup(func() {
		defer kill.Stop()
		stdin.Close()
		rest, _ := io.ReadAll(lines)
		require.NoError(t, cmd.Wait(), "%s", &errs)
		require.Empty(t, string(rest))
	})
	line, err := lines.ReadBytes('\n')
	require.NoError(t, err, "%s", &errs)
	require.NoError(t, json.Unmarshal(line, &at))
	return at
}

func statusOfPost(t *testing.T, url, token string) int {
	q, err := http.NewRequest("POST", url, nil)
	require.NoError(t, err)
	q.Header.Set("Authorization", "Bearer "+token)
	resp, err := http.DefaultClient.Do(q)
	require.NoError(t, err)
	resp.Body.Close()
	return resp.StatusCode
}

func TestServeOutlivesItsBrokersWithTheControlAPI(t *testing.T) {
	at := startAsRunner(t, nil, "serve", "--control", "0", "--topic", "orders")
	require.Regexp(t, `^http://127\.0\.0\.1:\d+$`, at["control"])
	require.Empty(t, at["control_token"])
	require.Equal(t, int64(0), produce(t, at["bootstrap"], "orders", "one"))
	fetched(t, at["control"]+"/brokers/kill", "{}")
	fetched(t, at["control"]+"/reset", "{}")
	require.Equal(t, int64(0), produce(t, at["bootstrap"], "orders", "two"))
	fetched(t, at["control"]+"/brokers/pause", "{}")
}

func TestControlNeedsATokenBeyondLoopback(t *testing.T) {
	at := startAsRunner(t, nil, "serve", "--control", "0.0.0.0:0")
	require.Equal(t, "{}\n", fetched(t, at["control"]+"/ready", ""))
	require.Equal(t, http.StatusUnauthorized, statusOfPost(t, at["control"]+"/reset", ""))
	require.Equal(t, http.StatusOK, statusOfPost(t, at["control"]+"/reset", at["control_token"]))

	at = startAsRunner(t, []string{"OTTLA_CONTROL_TOKEN=s3cret"}, "serve", "--control", ":0")
	require.Empty(t, at["control_token"], "a secret that the user knows is not printed")
	require.Equal(t, http.StatusUnauthorized, statusOfPost(t, at["control"]+"/reset", ""))
	require.Equal(t, http.StatusOK, statusOfPost(t, at["control"]+"/reset", "s3cret"))
}

func TestControlOfSeveralProcessesHasOnlyProbes(t *testing.T) {
	port, err := serve.ReservePorts(1) // the nodes inherit the variable, and must not bind the port again
	require.NoError(t, err)
	defer port.Release()
	at := startAsRunner(t, append(os.Environ(), fmt.Sprint("OTTLA_CONTROL=", port.First)), "serve", "--procs")
	fetched(t, at["control"]+"/ready", "")
	require.Equal(t, http.StatusConflict, statusOfPost(t, at["control"]+"/reset", ""))
}

func TestExitWithStdinExplainsAnImmediateEnd(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("NUL has no identity that could be compared")
	}
	s := launch(t, "serve", "--port", "0", "--exit-with-stdin").ready(t)
	require.NoError(t, s.cmd.Wait())
	require.Contains(t, s.errs.String(), "give it a pipe")
}

func TestWrongControlFlagsAreUsageErrors(t *testing.T) {
	for flags, words := range map[string]string{"--control localhost": "expected PORT", "--control 70000": "70000",
		"--control-token a": "add --control", "--allow-disk-reset": "add --control"} {
		var errs strings.Builder
		args := append([]string{"serve", "--port", "0"}, strings.Fields(flags)...)
		require.Equal(t, cli.ExitUsage, run(t.Context(), args, cli.Streams{Out: io.Discard, Err: &errs}), flags)
		require.Contains(t, errs.String(), words)
	}
}

func TestAResetOfDevGivesNoSchemaIDOutAgain(t *testing.T) {
	environ := []string{"KAFKA_CREATE_TOPICS=orders:1:1", "KAFKA_TRANSACTION_STATE_LOG_NUM_PARTITIONS=1",
		"SCHEMA_REGISTRY_KAFKASTORE_TOPIC=own-schemas"}
	at := startAsRunner(t, environ, "dev", "--control", "0")
	register := func(subject string, id int) {
		t.Helper()
		response := fetched(t, at["registry"]+"/subjects/"+subject+"/versions", `{"schema":"\"`+subject+`\""}`)
		require.Contains(t, response, fmt.Sprintf(`"id":%d`, id))
	}
	register("int", 1)
	fetched(t, at["control"]+"/clean", "{}") // the snapshot shows that the topic has kept the schema
	fetched(t, at["control"]+"/snapshots/save", `{"snapshot":"one"}`)
	register("long", 2)
	fetched(t, at["control"]+"/brokers/kill", "{}")
	fetched(t, at["control"]+"/reset", "{}")
	fetched(t, at["control"]+"/reset", "{}")
	fetched(t, at["control"]+"/wait/leader", `{"topic":"orders","partition":0}`)
	require.JSONEq(t, `[]`, fetched(t, at["registry"]+"/subjects", ""))
	register("string", 3)
	fetched(t, at["control"]+"/reset", `{"snapshot":"one"}`)
	require.JSONEq(t, `["int"]`, fetched(t, at["registry"]+"/subjects", ""))
	register("int", 1)
	register("float", 4)
	require.Contains(t, fetched(t, at["console"]+"/api/topics/orders", ""), `"ends":"0"`)
}
