package interop

import (
	"bufio"
	"html"
	"io"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// serveHTTP runs a command of ottla in front of Apache Kafka, and returns the address that it prints, without a path.
func serveHTTP(t *testing.T, args ...string) (address string) {
	cmd, out := exec.Command(ottlaBin, append(args, "--bootstrap-server", kafkaAddr, "--port", "0")...), &wiretest.Log{}
	cmd.Stdout = out
	p, err := launch(cmd)
	require.NoError(t, err)
	t.Cleanup(func() { p.stop() })
	eventually(t, "ottla "+args[0]+" is ready", func() bool {
		require.True(t, p.alive(), p.log)
		address = regexp.MustCompile(`http://[\d.:]+`).FindString(out.String())
		return address != ""
	})
	return address
}

// visitor uses a console as a browser without JavaScript does.
type visitor struct {
	*testing.T
	address string
}

func (v visitor) open(method, path string, form url.Values) *http.Response {
	q, err := http.NewRequest(method, v.address+path, strings.NewReader(form.Encode()))
	require.NoError(v, err)
	q.Header = http.Header{"Authorization": {"Bearer sesame"}, "Content-Type": {"application/x-www-form-urlencoded"}}
	res, err := (&http.Client{Timeout: testTimeout, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}).Do(q)
	require.NoError(v, err)
	v.Cleanup(func() { res.Body.Close() })
	return res
}

func (v visitor) post(status int, path string, form url.Values) {
	v.Helper()
	res := v.open("POST", path, form)
	page, _ := io.ReadAll(res.Body)
	require.Equal(v, status, res.StatusCode, string(page))
}

// sees waits until the words of a page match a pattern, and returns its HTML.
func (v visitor) sees(path, pattern string) string {
	v.Helper()
	var page []byte
	words, seen := "", false
	defer func() {
		if !seen {
			v.Log("the page says:", words)
		}
	}()
	eventually(v, path+" shows "+pattern, func() bool {
		page, _ = io.ReadAll(v.open("GET", path, nil).Body)
		whole := strings.ReplaceAll(string(page), "<wbr>", "") // it lets a long name wrap
		words = html.UnescapeString(regexp.MustCompile(`(<[^>]*>|\s)+`).ReplaceAllString(whole, " "))
		seen = regexp.MustCompile(pattern).MatchString(words)
		return seen
	})
	require.NotContains(v, string(page), `action="/cluster"`, "a switch")
	return string(page)
}

// In front of Apache Kafka the console has all its pages, and no switches.
func TestConsoleShowsApacheKafka(t *testing.T) {
	t.Parallel()
	schemas := serveHTTP(t, "registry", "serve", "--schemas-topic", "schemas-of-console")
	res, err := http.Post(schemas+"/subjects/browsed-value/versions", "application/json",
		strings.NewReader(`{"schemaType":"PROTOBUF","schema":"syntax = \"proto3\"; message Order { int32 total = 1; }"}`))
	require.NoError(t, err)
	res.Body.Close()
	v := visitor{t, serveHTTP(t, "console", "--registry", schemas, "--token", "sesame")}

	v.post(303, "/create", url.Values{"topic": {"browsed"}, "partitions": {"2"}})
	shorter := url.Values{"setting": {"retention.ms"}, "value": {"7200000"}}
	v.post(409, "/topics/browsed/settings", shorter) // less retention needs a confirmation
	shorter.Set("confirm", "browsed")
	v.post(303, "/topics/browsed/settings", shorter)
	v.post(303, "/topics/browsed/send", url.Values{"key": {"k"}, "value-format": {"schema"}, "value": {`{"total":50}`}, "partition": {"1"}})
	live := regexp.MustCompile(`(?s)data-live="(.*?)".*data-tail="(.*?)"`).FindStringSubmatch(v.sees("/topics/browsed", "2 partitions, 1 replica, kept 2 h.*total: 50"))
	stream := v.open("GET", html.UnescapeString(live[1])+"&tail="+live[2], nil).Body
	v.post(303, "/topics/browsed/records/1/0/send", url.Values{"key": {"k"}, "value-format": {"schema"}, "value": {`{"total":150}`}})
	require.True(t, regexp.MustCompile(`"count":1,"cursor":"0.2".*>150<`).MatchReader(bufio.NewReader(stream)), "the live tail")
	stream.Close()
	v.sees("/topics/browsed?from=time&at=-1h&filter=total>100", "1 shown.*total: 150")
	v.sees("/topics/browsed/records/1/1", "browsed-value 1, Protobuf")
	v.sees("/topics/browsed/partitions", "1 of 1 0 0 2 2")
	v.sees("/topics/browsed/settings", "retention.ms Save Use the default 2 h topic")
	v.sees("/topics?q=browsed", "browsed 2 1 2 ")
	v.sees("/schemas/browsed-value", "int32 total = 1")

	cl, err := client.New(client.Seeds(kafkaAddr), client.ClientID("reader"))
	require.NoError(t, err)
	defer cl.Close()
	c, err := consumer.New(cl, consumer.Group("browsing"), consumer.Topics("browsed"), consumer.From(consumer.Earliest), consumer.ManualCommit())
	require.NoError(t, err)
	first, err := c.Poll(t.Context(), 1)
	require.NoError(t, err)
	require.NoError(t, c.CommitRecords(t.Context(), first...))
	v.sees("/groups/browsing", `Stable, 1 member.*reader .* browsed 0, 1.*browsed 1 1 2 1 <?[1-9]`)
	require.NoError(t, c.Close())
	v.sees("/groups/browsing?to=start&partition=1", "member left or timed out.*read 1 record again")
	v.post(303, "/groups/browsing", url.Values{"move": {"browsed 1 1 0"}})
	v.sees("/groups?q=browsing", "browsing Consumer Empty 0 idle 2 ")

	v.sees("/cluster", `Broker \d+ controller.*Quorum epoch \d+.* leader `)
	v.post(404, "/cluster", url.Values{"do": {"Stop 1"}})
}

// The tests are in the package console, which has the browser.
func TestABrowserDoesTheDailyJobsOnApacheKafka(t *testing.T) {
	t.Parallel()
	cmd := exec.Command("go", "test", "-vet=off", "-count=1", "-v", "./console", "-run", "^TestAnyCluster")
	cmd.Env = append(os.Environ(), "OTTLA_CONSOLE_CLUSTER="+kafkaAddr)
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, string(out))
	require.Equal(t, 4, strings.Count(string(out), "--- PASS"), string(out))
}
