package control_test

import (
	"bytes"
	"encoding/json"
	"net/http"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/control"
)

func TestAWrongFieldGets400AndItsName(t *testing.T) {
	inLab(t, 1, func(l *lab) {
		for _, c := range []struct{ path, body, field, words string }{
			{"/reset", `{"snapshop":"a"}`, "snapshop", "did you mean snapshot?"},
			{"/reset", `{"Snapshot":"a"}`, "Snapshot", "no such field"},
			{"/reset", `{"snapshot":""}`, "snapshot", "not empty"},
			{"/reset", `{"snapshot":null}`, "snapshot", "got null"},
			{"/reset", `{"timeout_ms":0}`, "timeout_ms", "from 1 to"},
			{"/brokers/kill", `{"brokers":[]}`, "brokers", "not empty"},
			{"/brokers/kill", `{"brokers":null}`, "brokers", "got null"},
			{"/brokers/kill", `{"brokers":1}`, "brokers", "a list"},
			{"/brokers/kill", `{"brokers":["1"]}`, "brokers", "whole number"},
			{"/brokers/kill", `{"brokers":[4294967297]}`, "brokers", "2147483647"},
			{"/wait/records", `{"topic":"orders"}`, "count", "missing"},
			{"/wait/records", `{"topic":"orders","count":1.5}`, "count", "got 1.5"},
			{"/network/drop", `{"from":1,"to":-1,"one_way":1}`, "one_way", "true or false"},
			{"/rules/add", `{"apis":["produce"]}`, "apis", "did you mean Produce?"},
			{"/rules/add", `{"error":"NONE"}`, "error", "unknown"},
			{"/rules/add", `{"times":0}`, "times", "from 1 to"},
			{"/rules/add", `{"error":"NOT_COORDINATOR","action":"hang"}`, "action", "together with error"},
		} {
			status, body := l.try(c.path, c.body)
			require.Equal(l, http.StatusBadRequest, status, c.body)
			require.Equal(l, c.field, body["field"], c.body)
			require.Contains(l, body["error"], c.words, c.body)
		}
		for _, body := range []string{"null", "[]", "{", "{} {}", "brokers=1", "\n"} {
			l.fails(http.StatusBadRequest, "one JSON object", "/brokers/kill", body)
		}
		l.fails(http.StatusBadRequest, "no query", "/brokers/kill?brokers=1", "")
		l.fails(http.StatusRequestEntityTooLarge, "65536", "/brokers/kill", strings.Repeat(" ", 70_000))
		l.fails(http.StatusNotFound, "did you mean /brokers/kill?", "/broker/kill", "")
		l.fails(http.StatusNotFound, "no broker 2", "/brokers/kill", `{"brokers":[1,2]}`)
		l.fails(http.StatusNotFound, "broker: there is no broker 0", "/rules/add", `{"broker":0}`)
		l.fails(http.StatusNotFound, "to: there is no broker 2", "/network/drop", `{"from":-1,"to":2}`)
		status, _ := l.get("/brokers/kill")
		require.Equal(l, http.StatusMethodNotAllowed, status)
		require.Equal(l, []string{"running"}, l.states(), "a refused call does nothing")
		l.post("/wait/records", `{"topic":"orders", "count": 0.0, "timeout_ms": 1e3}`)
	})
}

func TestGuards(t *testing.T) {
	header := func(name, value string) func(*http.Request) {
		return func(q *http.Request) { q.Header.Set(name, value) }
	}
	host := func(q *http.Request) { q.Host = "shop.example:9644" }
	remote := func(q *http.Request) { q.RemoteAddr = "192.0.2.1:1234" }
	bearer, origin := header("Authorization", "Bearer s3cret"), header("Origin", "http://shop.example")
	type changes = []func(*http.Request)
	for name, c := range map[string]struct {
		token   string
		changes changes
		status  int
	}{
		"local":                   {"", nil, 200},
		"fetch of Node":           {"", changes{header("Sec-Fetch-Mode", "cors")}, 200},
		"other site":              {"", changes{origin}, 403},
		"other site, no origin":   {"", changes{header("Sec-Fetch-Site", "cross-site")}, 403},
		"other host name":         {"", changes{host}, 403},
		"other machine":           {"", changes{remote}, 403},
		"no token":                {"s3cret", nil, 401},
		"wrong token":             {"other", changes{bearer}, 401},
		"token from far":          {"s3cret", changes{bearer, host, remote}, 200},
		"token from another site": {"s3cret", changes{bearer, origin}, 403},
	} {
		api := control.New(c.token)
		api.Attach(control.Target{})
		request := func(method, path string) (int, fields) {
			q := localRequest(method, path, "")
			for _, change := range c.changes {
				change(q)
			}
			return serve(api, q)
		}
		status, _ := request("GET", "/openapi.json")
		require.Equal(t, c.status, status, name)
		for _, path := range []string{"/reset", "/unknown"} {
			status, _ = request("POST", path)
			require.Equal(t, c.status != 200, status == c.status, "%s: %s", name, path)
		}
		for _, probe := range []string{"/ready", "/health"} {
			status, body := request("GET", probe)
			require.Equal(t, http.StatusOK, status, name)
			require.Empty(t, body)
		}
	}
}

func TestOnlyHealthIsTrueWhileTheClusterStarts(t *testing.T) {
	api := control.New("")
	for path, want := range map[string]int{"/health": 200, "/ready": 503, "/brokers": 503} {
		status, _ := serve(api, localRequest("GET", path, ""))
		require.Equal(t, want, status, path)
	}
	status, _ := serve(api, localRequest("POST", "/reset", ""))
	require.Equal(t, http.StatusServiceUnavailable, status)
}

func TestTheOpenAPIFileIsTheServedDocument(t *testing.T) {
	const file = "../../../../docs/openapi.json"
	_, document := serve(control.New(""), localRequest("GET", "/openapi.json", ""))
	served, err := json.MarshalIndent(document, "", " ")
	require.NoError(t, err)
	served = append(served, '\n')
	if os.Getenv("OTTLA_UPDATE") != "" {
		require.NoError(t, os.WriteFile(file, served, 0o644))
	}
	stored, err := os.ReadFile(file)
	require.NoError(t, err)
	require.True(t, bytes.Equal(served, stored), "OTTLA_UPDATE=1 rewrites %s", file)

	page, err := os.ReadFile("../../../../docs/control.md")
	require.NoError(t, err)
	for path := range document["paths"].(fields) {
		require.True(t, strings.Contains(string(page), path+"`"), "control.md lacks %s", path)
	}
}
