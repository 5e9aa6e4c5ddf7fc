package console

import (
	"bufio"
	"encoding/json"
	"fmt"
	"html"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
)

// site is a console with its cluster, which has the topic orders with three partitions.
type site struct {
	*testing.T
	k  *fakebroker.Cluster
	cl *client.Client
	c  *Console
}

func newSite(t *testing.T, opts ...fakebroker.Option) *site {
	s := &site{T: t, k: fakebroker.Start(t, append(opts, fakebroker.Topic("orders", 3),
		fakebroker.Config("offsets.topic.num.partitions", "1"), fakebroker.Config("transaction.state.log.num.partitions", "1"))...)}
	s.cl = s.client()
	return s.with(Faults(s.k))
}

// bubble runs a test in virtual time. It fails if the console leaves a goroutine.
func bubble(t *testing.T, test func(*site), opts ...fakebroker.Option) {
	synctest.Test(t, func(t *testing.T) { test(newSite(t, opts...)) })
}

func (s *site) client() *client.Client {
	cl, err := client.New(client.Cluster(s.k), client.Logger(slog.New(slog.DiscardHandler)))
	require.NoError(s, err)
	s.Cleanup(func() { cl.Close() })
	return cl
}

// with returns another console for the same cluster.
func (s *site) with(opts ...Option) *site {
	c, err := New(s.cl, append(opts, Logger(slog.New(slog.DiscardHandler)))...)
	require.NoError(s, err)
	s.Cleanup(func() { c.Close() })
	return &site{s.T, s.k, s.cl, c}
}

func request(method, path, form string) *http.Request {
	q := httptest.NewRequest(method, "http://localhost:8080"+path, strings.NewReader(form))
	q.RemoteAddr = "127.0.0.1:1"
	q.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	return q
}

func (s *site) do(q *http.Request, status int) *httptest.ResponseRecorder {
	s.Helper()
	w := httptest.NewRecorder()
	if s.c.ServeHTTP(w, q); w.Code != status {
		s.Fatalf("%s %s: status %d, expected %d: %s", q.Method, q.URL, w.Code, status, words(w.Body.String()))
	}
	return w
}

func (s *site) get(path string) string {
	s.Helper()
	return s.do(request("GET", path, ""), 200).Body.String()
}

// post sends a form of names and values, as a browser without JavaScript does. It returns the text of the response.
func (s *site) post(status int, path string, pairs ...string) string {
	s.Helper()
	form := url.Values{"token": {s.c.secret}}
	for ; len(pairs) > 0; pairs = pairs[2:] {
		form.Add(pairs[0], strings.ReplaceAll(pairs[1], "\n", "\r\n"))
	}
	return words(s.do(request("POST", path, form.Encode()), status).Body.String())
}

func api[T any](s *site, path string) (out T) {
	s.Helper()
	require.NoError(s, json.Unmarshal([]byte(s.get("/api"+path)), &out))
	return out
}

var tags = regexp.MustCompile(`<[^>]*>`)

// words returns the text of a page, with one blank for all tags and blanks in a row.
func words(page string) string {
	page = strings.ReplaceAll(page, "<wbr>", "")
	return html.UnescapeString(strings.Join(strings.Fields(tags.ReplaceAllString(page, " ")), " "))
}

func (s *site) shows(path string, parts ...string) {
	s.Helper()
	text := words(s.get(path))
	for _, part := range parts {
		require.Contains(s, text, part, path)
	}
}

func (s *site) write(all ...producer.Record) {
	p, err := producer.New(s.cl, producer.MaxRequestSize(20<<20))
	require.NoError(s, err)
	for _, r := range all {
		require.NoError(s, p.Submit(s.Context(), r, nil))
	}
	require.NoError(s, p.Close())
}

// order is a record for partition 0.
func order(value string) producer.Record {
	return producer.Record{Topic: "orders", Value: []byte(value)}.To(0)
}

// orders are records with the totals 0 to n-1, for the partitions in turn.
func orders(n int) (all []producer.Record) {
	for i := range n {
		all = append(all, order(fmt.Sprintf(`{"total":%d}`, i)).To(int32(i%3)))
	}
	return all
}

func (s *site) stored(partition int32, offset int64) consumer.Record {
	s.Helper()
	r, _, err := s.c.source.First(s.Context(), client.TopicPartition{Topic: "orders", Partition: partition}, offset, offset+1)
	require.NoError(s, err)
	return r
}

func (s *site) commit(group string, offset int64) {
	_, err := admin.New(s.cl).AlterGroupOffsets(s.Context(), group, map[admin.TopicPartition]admin.NewOffset{{Topic: "orders"}: {Offset: offset}})
	require.NoError(s, err)
}

// pipeWriter is a ResponseWriter without a buffer: a write waits until the test reads, or until its deadline.
type pipeWriter struct{ net.Conn }

func (pipeWriter) Header() http.Header { return http.Header{} }
func (pipeWriter) WriteHeader(int)     {}
func (pipeWriter) Flush()              {}

// listener is the stream of a page.
type listener struct {
	*site
	lines *bufio.Reader
}

// listen opens a page, and returns a function that opens its stream.
func (s *site) listen(path string) func() listener {
	page := s.get(path)
	live := html.UnescapeString(regexp.MustCompile(`data-live="(.*?)"`).FindStringSubmatch(page)[1])
	if m := regexp.MustCompile(`data-tail="(.*?)"`).FindStringSubmatch(page); m != nil {
		live += "&tail=" + m[1]
	}
	return func() listener {
		near, far := net.Pipe()
		go func() { s.c.ServeHTTP(pipeWriter{far}, request("GET", live, "")); far.Close() }() // Close ends it
		return listener{s, bufio.NewReader(near)}
	}
}

// next decodes the next event with this name.
func (l listener) next(name string, into any) {
	l.Helper()
	before := ""
	for range 1000 {
		line, err := l.lines.ReadString('\n')
		require.NoError(l, err)
		if before == "event: "+name+"\n" {
			require.NoError(l, json.Unmarshal([]byte(strings.TrimPrefix(line, "data: ")), into))
			return
		}
		before = line
	}
	l.Fatalf("no event %s", name)
}

// count reads until n records have come. It returns the last rows.
func (l listener) count(n int) string {
	l.Helper()
	var rows struct {
		HTML  string
		Count int
	}
	for ; n > 0; n -= rows.Count {
		l.next("rows", &rows)
	}
	require.Zero(l, n, "more records were counted than written")
	return rows.HTML
}
