package control_test

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/control"
	"github.com/ottla-kafka/ottla/fakebroker/internal/hooks"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/switchboard"
	"github.com/ottla-kafka/ottla/producer"
)

// lab is a cluster with the topic orders, its API, and a client.
type lab struct {
	*testing.T
	k   *fakebroker.Cluster
	api *control.API
	cl  *client.Client
}

func newLab(t *testing.T, mayErase bool, opts ...fakebroker.Option) *lab {
	opts = append(opts, fakebroker.Topic("orders", 1),
		fakebroker.Config("offsets.topic.num.partitions", "1"),
		fakebroker.Config("transaction.state.log.num.partitions", "1"),
		func(s *fakebroker.Settings) { hooks.Of(s).Resets = true })
	l := &lab{T: t, k: fakebroker.Start(t, opts...), api: control.New("")}
	board := switchboard.New(l.k, func(int32, time.Time, error) {})
	t.Cleanup(board.Close)
	l.api.Attach(control.Target{Cluster: l.k, Board: board, MayErase: mayErase})
	var err error
	l.cl, err = client.New(client.Cluster(l.k), client.Logger(slog.New(slog.DiscardHandler)))
	require.NoError(t, err)
	t.Cleanup(func() { l.cl.Close() })
	return l
}

// inLab runs a test in virtual time.
func inLab(t *testing.T, brokers int, test func(*lab)) {
	synctest.Test(t, func(t *testing.T) { test(newLab(t, false, fakebroker.Brokers(brokers))) })
}

// inEachLab runs a test with one broker, and with three.
func inEachLab(t *testing.T, test func(*lab)) {
	for _, brokers := range []int{1, 3} {
		t.Run(fmt.Sprint("brokers=", brokers), func(t *testing.T) { inLab(t, brokers, test) })
	}
}

type fields = map[string]any

// localRequest returns a request from this machine. No socket is opened for it.
func localRequest(method, path, body string) *http.Request {
	q := httptest.NewRequest(method, "http://localhost"+path, strings.NewReader(body))
	q.RemoteAddr = "127.0.0.1:1234"
	return q
}

func serve(api *control.API, q *http.Request) (status int, body fields) {
	w := httptest.NewRecorder()
	api.ServeHTTP(w, q)
	if err := json.Unmarshal(w.Body.Bytes(), &body); err != nil {
		panic(err)
	}
	return w.Code, body
}

func (l *lab) try(path, body string) (int, fields) {
	return serve(l.api, localRequest("POST", path, body))
}

func (l *lab) get(path string) (int, fields) { return serve(l.api, localRequest("GET", path, "")) }

// post makes a call that must succeed.
func (l *lab) post(path, format string, args ...any) fields {
	l.Helper()
	status, body := l.try(path, fmt.Sprintf(format, args...))
	require.Equal(l, http.StatusOK, status, "%s: %v", path, body)
	return body
}

// fails makes a call that must fail with a status, and with these words.
func (l *lab) fails(status int, words, path, body string) {
	l.Helper()
	got, response := l.try(path, body)
	require.Equal(l, status, got, "%s %s: %v", path, body, response)
	require.Contains(l, response["error"], words)
}

func (l *lab) states() (all []string) {
	_, body := l.get("/brokers")
	for _, b := range body["brokers"].([]any) {
		all = append(all, b.(fields)["state"].(string))
	}
	return all
}

func (l *lab) producer(opts ...producer.Option) *producer.Producer {
	p, err := producer.New(l.cl, opts...)
	require.NoError(l, err)
	l.Cleanup(func() { p.Close() })
	return p
}

// send writes records to orders, one after the other. All have the same key.
func (l *lab) send(p *producer.Producer, values ...string) {
	l.Helper()
	for _, v := range values {
		_, err := p.Send(l.Context(), producer.Record{Topic: "orders", Key: []byte("k"), Value: []byte(v)})
		require.NoError(l, err)
	}
}

// values returns what orders holds.
func (l *lab) values() (all []string) {
	l.Helper()
	records, err := l.k.TopicRecords(l.Context(), "orders", 0)
	require.NoError(l, err)
	for _, r := range records {
		all = append(all, string(r.Value))
	}
	return all
}
