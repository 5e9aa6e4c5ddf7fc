//go:build explore

package alerts

import (
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	_ "github.com/prometheus/client_golang/prometheus/promhttp" // for the service, so that go.sum has its modules
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker"
)

const root = "../../../"

func read(t *testing.T, file string) string {
	text, err := os.ReadFile(root + file)
	require.NoError(t, err)
	return string(text)
}

func write(t *testing.T, file, text string) string {
	require.NoError(t, os.WriteFile(file, []byte(text), 0o644))
	return file
}

func freeAddress(t *testing.T) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer l.Close()
	return l.Addr().String()
}

// launch runs a program until the test ends.
func launch(t *testing.T, program string, args ...string) {
	var output strings.Builder
	cmd := exec.CommandContext(t.Context(), program, args...)
	cmd.Stderr = &output
	require.NoError(t, cmd.Start())
	t.Cleanup(func() {
		_ = cmd.Wait() // the end of the context has killed it
		if t.Failed() {
			t.Logf("%s said:\n%s", program, &output)
		}
	})
}

// startService runs examples/service with the lines from promkafka's documentation, and returns its address. The
// example cannot have them itself, because the root module does not depend on Prometheus.
func startService(t *testing.T, broker string) string {
	block := regexp.MustCompile(`(//\t.*\n)+`).FindString(read(t, "client/promkafka/doc.go"))
	const imports = `import (
		"github.com/prometheus/client_golang/prometheus"
		"github.com/prometheus/client_golang/prometheus/promhttp"
		"github.com/ottla-kafka/ottla/client/promkafka"`

	address := freeAddress(t)
	source := read(t, "examples/service/main.go")
	for old, changed := range map[string]string{
		`import (`:         imports,
		`"localhost:9092"`: fmt.Sprintf("%q", broker),
		`"localhost:8088"`: fmt.Sprintf("%q", address),
		`err = serve(`:     strings.ReplaceAll(block, "//\t", "") + `err = serve(`,
	} {
		require.Contains(t, source, old)
		source = strings.Replace(source, old, changed, 1)
	}

	dir := t.TempDir()
	program := filepath.Join(dir, "service")
	main := write(t, filepath.Join(dir, "main.go"), source)
	probes := write(t, filepath.Join(dir, "probes.go"), read(t, "examples/service/probes.go"))
	output, err := exec.Command("go", "build", "-o", program, main, probes).CombinedOutput()
	require.NoError(t, err, "%s", output)
	launch(t, program)
	return address
}

// startPrometheus scrapes a target three times: in two namespaces, and without one.
func startPrometheus(t *testing.T, target string) string {
	var targets []object
	for _, namespace := range []string{"staging", "production", ""} {
		targets = append(targets, object{"targets": []string{target}, "labels": object{"namespace": namespace}})
	}
	config, err := json.Marshal(object{
		"global":         object{"scrape_interval": "1s"},
		"scrape_configs": []object{{"job_name": "service", "static_configs": targets}},
	})
	require.NoError(t, err)
	dir, address := t.TempDir(), freeAddress(t)
	launch(t, "prometheus", "--config.file", write(t, filepath.Join(dir, "prometheus.yml"), string(config)),
		"--storage.tsdb.path", dir, "--web.listen-address", address)
	return address
}

// variables has what Grafana puts into a query for "All".
var variables = strings.NewReplacer("$namespace", ".*", "$job", ".*", "$topic", ".*", "$__rate_interval", "1m")

// countSeries returns how many series a query of Grafana finds that have a number.
func countSeries(t require.TestingT, prometheus, query string) (n int) {
	query = variables.Replace(query)
	query = regexp.MustCompile(`^label_values\((.*), (\w+)\)$`).ReplaceAllString(query, `count by ($2) ($1)`)
	resp, err := http.PostForm("http://"+prometheus+"/api/v1/query", url.Values{"query": {query}})
	require.NoError(t, err)
	defer resp.Body.Close()

	var body struct {
		Error string
		Data  struct{ Result []struct{ Value [2]any } }
	}
	require.NoError(t, json.NewDecoder(resp.Body).Decode(&body))
	require.Empty(t, body.Error, query)
	for _, series := range body.Data.Result {
		if series.Value[1] != "NaN" {
			n++
		}
	}
	return n
}

func queriesOfDashboard(t *testing.T) (all []string) {
	var dashboard struct {
		Templating struct {
			List []struct{ Type, Query string }
		}
		Panels []struct{ Targets []struct{ Expr string } }
	}
	require.NoError(t, json.Unmarshal([]byte(read(t, "client/promkafka/dashboard.json")), &dashboard))
	for _, v := range dashboard.Templating.List {
		if v.Type == "query" {
			all = append(all, v.Query)
		}
	}
	for _, p := range dashboard.Panels {
		require.NotEmpty(t, p.Targets)
		for _, target := range p.Targets {
			all = append(all, target.Expr)
		}
	}
	return all
}

func TestEachQueryOfTheDashboardReturnsData(t *testing.T) {
	k := fakebroker.Start(t, fakebroker.Listen("127.0.0.1:0"), fakebroker.Topic("orders", 3), fakebroker.Topic("orders-dead", 1))
	service := startService(t, k.Addrs()[0])
	prometheus := startPrometheus(t, service)
	order := func(t require.TestingT) {
		resp, err := http.Post("http://"+service+"/orders", "text/plain", strings.NewReader("book"))
		require.NoError(t, err)
		require.NoError(t, resp.Body.Close())
		require.Equal(t, http.StatusAccepted, resp.StatusCode)
	}
	await := func(query string, before func(require.TestingT)) {
		require.EventuallyWithT(t, func(c *assert.CollectT) {
			before(c)
			n := countSeries(c, prometheus, query)
			require.Positive(c, n)
			t.Logf("%d series: %s", n, query)
		}, time.Minute, 100*time.Millisecond, query)
	}

	var ofWaits []string
	for _, query := range queriesOfDashboard(t) {
		if !strings.HasPrefix(query, "label_values") { // a panel has series of their own for each of the three
			query = fmt.Sprintf("count(count by (namespace) ((%s) >= 0)) == 3", query)
		}
		if strings.Contains(query, "kafka_client_wait_seconds") {
			ofWaits = append(ofWaits, query)
		} else {
			await(query, order)
		}
	}

	require.NoError(t, k.Kill(t.Context())) // nothing waits in a healthy service
	for _, query := range ofWaits {
		await(query, func(require.TestingT) {})
	}
}
