package console

import (
	"fmt"
	"io/fs"
	"maps"
	"net/http/httptest"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
)

const recordRoute = "/topics/{name}/records/{partition}/{offset}"

// A form is a request that works in a filled cluster. mayBeEmpty lists the fields for which empty is a value.
type form struct{ route, name, fields, mayBeEmpty string }

const (
	sendFields = "key=k&key-format=text&value=v&value-format=text&headers=a:b&partition=0"
	sendEmpty  = "key key-format value value-format headers partition" // it adds a record, and destroys nothing
)

// forms has each route that takes a POST, with each field of its templates. Deletions come last.
var forms = []form{
	{"/schemas/{name}", "orders-value", `schema="string"`, "schema"}, // it only checks
	{"/register", "", `subject=new&type=AVRO&schema="int"&references= `, "type references"},
	{"/create", "", "topic=new&partitions=2&replicas=1&compact=on", "partitions replicas compact"},
	{"/cluster", "", "do=Resume&side=1", ""},
	{"/topics/{name}/send", "orders", sendFields, sendEmpty},
	{recordRoute + "/send", "orders", sendFields, sendEmpty},
	{recordRoute + "/revive", "dead", "confirm=yes&untyped=true", "confirm untyped"},
	{"/topics/{name}/settings", "orders", "setting=cleanup.policy&value=compact,delete&confirm=orders", ""},
	{"/topics/{name}/settings", "orders", "setting=cleanup.policy&default=1", ""},
	{"/groups/{name}", "billing", "move=orders 0 1 0&repeats_output=true&to=offset&at=0", "repeats_output to at"},
	{"/groups/{name}/delete", "billing", "confirm=yes", ""},
	{"/topics/{name}/empty", "orders", "id=&before=1.0.0&confirm=orders", "id"},
	{"/topics/{name}/delete", "orders", "id=&confirm=orders", "id"},
}

func (f form) path(name string) string {
	return strings.NewReplacer("{name}", name, "{partition}", "0", "{offset}", "0").Replace(f.route)
}

func (f form) values() url.Values {
	values, _ := url.ParseQuery(f.fields)
	return values
}

func (s *site) submit(path string, values url.Values) (status int, text string) {
	values = maps.Clone(values)
	values.Set("token", s.c.secret)
	w := httptest.NewRecorder()
	s.c.ServeHTTP(w, request("POST", path, values.Encode()))
	return w.Code, words(w.Body.String())
}

// filled returns a site with records, a group, a schema and a dead letter.
func filled(t *testing.T) *site {
	s, register := withRegistry(t)
	s = s.with(Registry(s.c.cfg.Registry), Faults(s.k))
	register("orders-value", "AVRO", `"string"`)
	require.NoError(t, s.k.CreateTopic(t.Context(), fakebroker.TopicSpec{Name: "dead", Partitions: 1}))
	from := func(topic string) producer.Record {
		return producer.Record{Topic: "dead", Value: []byte("\x00\x00\x00\x00\x01\x02v"),
			Headers: producer.Headers{{Key: consumer.HeaderDeadTopic, Value: []byte(topic)}}}
	}
	s.write(order("one"), from("orders"), from("_schemas"))
	s.commit("billing", 1)
	return s
}

// contents describes all that a form can change. Schemas and commits are records of internal topics.
func (s *site) contents() string {
	adm := admin.New(s.cl)
	// The coordinator confirms the registry's commit before it writes the markers and its own last record.
	committing := admin.TransactionFilter{States: []admin.TransactionState{admin.TransactionPrepareCommit}}
	require.Eventually(s, func() bool {
		ending, err := adm.ListTransactions(s.Context(), committing)
		return err == nil && len(ending) == 0
	}, time.Minute, time.Millisecond)
	topics, err := adm.ListTopics(s.Context())
	require.NoError(s, err)
	all := []any{s.k.Stopped(), s.k.Paused(), s.k.Net().Faults()}
	for _, t := range topics {
		configs, err := adm.DescribeConfigs(s.Context(), admin.TopicConfigs(t.Name))
		require.NoError(s, err)
		all = append(all, t.ID, configs[0].Entries)
		for _, p := range t.Partitions {
			for _, at := range []admin.Where{admin.Earliest, admin.Latest} {
				offsets, err := adm.ListOffsets(s.Context(), at, admin.TopicPartition{Topic: t.Name, Partition: p.ID})
				require.NoError(s, err)
				all = append(all, offsets)
			}
		}
	}
	return fmt.Sprint(all)
}

func TestTheListOfFormsIsComplete(t *testing.T) {
	var routes, fields []string
	for _, f := range forms {
		routes = append(routes, "POST "+f.route)
		fields = slices.AppendSeq(fields, maps.Keys(f.values()))
	}
	for route := range otherRoutes() {
		if strings.HasPrefix(route, "POST ") {
			assert.Contains(t, routes, route)
		}
	}
	pages, err := fs.Glob(files, "pages/*.html")
	require.NoError(t, err)
	posted, named := regexp.MustCompile(`(?s)<form[^>]*method="post".*?</form>`), regexp.MustCompile(` name="([\w-]+)"`)
	for _, page := range pages {
		html, err := files.ReadFile(page)
		require.NoError(t, err)
		for _, m := range named.FindAllStringSubmatch(strings.Join(posted.FindAllString(string(html), -1), ""), -1) {
			assert.Contains(t, fields, m[1], page)
		}
	}
}

func TestAnEmptyFieldChangesNothing(t *testing.T) {
	s := filled(t)
	for _, f := range forms {
		before := s.contents()
		needed := slices.DeleteFunc(slices.Collect(maps.Keys(f.values())), func(field string) bool {
			return slices.Contains(strings.Fields(f.mayBeEmpty), field)
		})
		emptied := [][]string{}
		for _, field := range needed {
			emptied = append(emptied, []string{field}, needed)
		}
		for _, fields := range emptied {
			for _, empty := range [][]string{nil, {""}, {" "}} {
				values := f.values()
				for _, field := range fields {
					values[field] = empty
				}
				status, text := s.submit(f.path(f.name), values)
				require.Contains(t, []int{400, 409}, status, "%s with %v: %s", f.route, values, text)
			}
		}
		require.Equal(t, before, s.contents(), f.route)

		values := f.values()
		for _, field := range strings.Fields(f.mayBeEmpty) {
			values.Set(field, "")
		}
		if strings.HasSuffix(f.route, "/send") { // an empty value lacks the topic's schema
			values.Set("confirm", "unchecked")
		}
		status, text := s.submit(f.path(f.name), values)
		require.Less(t, status, 400, "%s with %v: %s", f.route, values, text)
	}
}

func TestNoFormChangesAnInternalTopic(t *testing.T) {
	s := filled(t)
	before := s.contents()
	for _, topic := range []string{"_schemas", "__consumer_offsets", "__transaction_state", "__share_group_state"} {
		for _, f := range forms {
			if strings.HasPrefix(f.route, "/topics/") {
				values := f.values()
				values.Set("confirm", topic)
				status, text := s.submit(f.path(topic), values)
				require.Equal(t, 403, status, "%s of %s: %s", f.route, topic, text)
			}
		}
		require.Contains(t, s.post(403, "/create", "topic", topic), topic+" holds")
	}
	require.Contains(t, s.post(403, recordLink("dead", 0, 1)+"/revive"), "_schemas holds all schemas")
	require.Equal(t, before, s.contents())
	for _, path := range []string{"/topics/_schemas/settings", recordLink("_schemas", 0, 0)} {
		require.NotRegexp(t, `href="[^"]*/(send|empty|delete)"|name="setting"`, s.get(path))
	}
}

func TestARefusedFormGetsItsCauseAndNoStatusOfAnOutage(t *testing.T) {
	bubble(t, func(s *site) {
		for _, c := range []struct {
			status      int
			path, cause string
			form        []string
		}{
			{400, "/create", "Topic name is invalid", []string{"topic", "a b"}},
			{400, "/create", "replication factor of 9", []string{"topic", "new", "replicas", "9"}},
			{409, "/create", "Topic 'orders' already exists", []string{"topic", "orders"}},
			{400, "/topics/orders/settings", "must be one of", []string{"setting", "compression.type", "value", "abc"}},
			{400, "/topics/orders/settings", "Unknown topic config", []string{"setting", "nope", "value", "1"}},
		} {
			page := s.post(c.status, c.path, c.form...)
			require.Contains(s, page, c.cause)
			require.NotRegexp(s, `[A-Z]+_[A-Z]+`, page)
		}
		s.post(303, "/create", "topic", "table", "compact", "on")
		s.post(400, "/topics/table/send", "key-format", "null", "value-format", "text", "value", "no key")
		s.post(400, "/topics/orders/send", "key-format", "null", "value-format", "text", "value", strings.Repeat("x", 2<<20))
	})
}
