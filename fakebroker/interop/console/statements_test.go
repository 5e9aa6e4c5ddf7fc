package console

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/chromedp/chromedp/kb"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/console"
)

func TestAPageSaysThatItsTokenIsOld(t *testing.T) {
	k := fakebroker.Start(t, fakebroker.Topic("orders", 1))
	var running atomic.Pointer[console.Server]
	running.Store(console.Start(t, k, console.Token("first")))
	next := console.Start(t, k, console.Token("second"))
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) { running.Load().ServeHTTP(w, q) }))
	t.Cleanup(server.Close)
	b := newTab(t, server.URL)
	b.open("/topics/orders?token=first")
	b.sees("#pause", "Live")

	b.outage.Store(true)
	require.NoError(t, running.Load().Close())
	b.sees("#lost", "does not respond")
	b.sees("#pause", "Offline")
	running.Store(next)
	b.sees("#lost", "needs its token")
	b.sees("#pause", "Offline")
}

func TestStoppedBrokersLeadNothing(t *testing.T) {
	s := newShop(t, fakebroker.Brokers(3))
	s.open("/cluster")
	s.until(`$$('.map .leader').length == 6`)
	s.click(`[value="Stop all"]`)
	s.until(`$$('.card.stopped').length == 3 && $$('.map .isr i').length == 18 && !$('.map .isr i:not(.out)')`)
	s.open("/topics/orders/partitions")
	s.until(`$$('#list .isr.offline').length == 6`)
}

func TestTheVerdictOfASchemaIsTheRegistrys(t *testing.T) {
	sale := func(kind string) string {
		return fmt.Sprintf(`{"type":"record","name":"Sale","fields":[{"name":"total","type":%q}]}`, kind)
	}
	s := newShop(t)
	s.register("orders-value", "AVRO", sale("int"))
	s.register("orders-value", "AVRO", sale("long"))
	s.open("/schemas/orders-value")
	s.set("#schema", sale("int"))
	s.sees("#verdict", "has it already, as version 1")

	s.set("#schema", sale("float"))
	s.sees("#verdict", "would accept it")
	s.register("orders-value", "AVRO", sale("double"))
	s.refusals.Add(1)
	s.click("#verdict button")
	s.sees("form.halves [role=alert]", "incompatible")
	require.Empty(t, eval[string](s.tab, `$('#verdict').innerText`))
}

func TestFormsTakeUnitsAndNoZero(t *testing.T) {
	s := newShop(t)
	s.open("/create")
	s.fill("[name=topic]", "refunds")
	s.fill("[name=partitions]", "0")
	s.refusals.Add(1)
	s.click("#panel .go")
	s.sees("#panel [role=alert]", "the least is 1")

	for _, c := range [][3]string{{"segment.ms", "1 hour", "3600000"}, {"segment.bytes", "1GB", "1000000000"}} {
		s.open("/topics/orders/settings")
		field := fmt.Sprintf("[aria-label=%q]", c[0])
		s.click(field)
		s.fill(field, c[1])
		s.press(kb.Enter)
		s.sees("#toast", c[0]+" of orders is "+c[2])
	}
}

// program stands in the printed test where the user's program would. It checks the cluster that the test has started.
const program = `cl, err := client.New(client.Cluster(k))
must(err)
defer cl.Close()
rows, err := admin.New(cl).DescribeConfigs(ctx, admin.TopicConfigs("t00"), admin.TopicConfigs("t12"))
must(err)
for _, row := range rows {
	least, _ := row.Get("min.insync.replicas")
	policy, _ := row.Get("cleanup.policy")
	t.Log(row.Resource.Name, least, policy)
}
t.Cleanup(func() { t.Log("stopped", k.Stopped()) })
`

func TestThePrintedTestCompilesAndRuns(t *testing.T) {
	s := newShop(t, fakebroker.Brokers(3), fakebroker.Config("min.insync.replicas", "1"))
	for i := range 13 {
		topic := admin.NewTopic{Name: fmt.Sprintf("t%02d", i), Partitions: 1}
		if i == 12 {
			topic.Configs = map[string]string{"min.insync.replicas": "3", "cleanup.policy": "compact"}
		}
		_, err := s.adm.CreateTopics(t.Context(), topic)
		require.NoError(t, err)
	}
	s.open("/cluster")
	s.sees("#leaders", "2 more topics")
	s.click(`[value="Stop all"]`)
	s.sees("#test pre", "k.Stop(")
	code := eval[string](s.tab, `$('#test [data-copy]').dataset.copy`)
	require.Equal(t, 14, strings.Count(code, "fakebroker.TopicWith("), code)

	const module = "github.com/ottla-kafka/ottla"
	head := fmt.Sprintf("package printed\nimport (`testing`; `testing/synctest`; `%s/admin`; `%[1]s/client`; `%[1]s/fakebroker`)\n", module)
	file := filepath.Join(t.TempDir(), "printed_test.go")
	require.NoError(t, os.WriteFile(file, []byte(head+strings.Replace(code, "// Start your", program+"// Start your", 1)), 0o600))
	out, err := exec.CommandContext(t.Context(), "go", "test", "-vet=off", "-count=1", "-v", file).CombinedOutput()
	require.NoError(t, err, "%s\n%s", out, code)
	for _, want := range []string{"t00 1 delete", "t12 3 compact", "stopped [1 2 3]"} {
		require.Contains(t, string(out), want)
	}
}
