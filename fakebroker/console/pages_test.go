package console

import (
	"encoding/json"
	"fmt"
	"io/fs"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/wire"
)

func TestEachPageIsHTMLAndJSONAndAStream(t *testing.T) {
	bubble(t, func(s *site) {
		s.write(orders(30)...)
		s.commit("billing", 4)
		for path, text := range map[string]string{
			"/topics": "orders 3 1 30", "/topics/orders": "3 partitions, 1 replica, kept 7 days", "/topics/orders/partitions": "1 of 1 0 0 10 10",
			"/topics/orders/settings": "retention.ms Save 7 days default", "/groups": "billing Classic Empty 0 idle 6+", "/groups/billing": "orders 0 4 10 6",
			"/schemas": "No schema registry", "/cluster": "Broker 1 controller", "/find?q=BILL": "billing group",
			"/cluster/acls": "has no authorizer", "/cluster/disks": "orders 3", "/cluster/brokers/1": "log.retention.hours 168",
		} {
			s.shows(path, text)
			require.True(s, json.Valid([]byte(s.get("/api"+path))), path)
			var parts string
			s.listen(path)().next("parts", &parts)
			require.Contains(s, parts, `id="rail"`, path)
		}
		s.shows("/topics/orders/records/0/3", "Partition 0, offset 3", "billing committed")
		s.shows("/topics/orders/records/0/4", "billing not yet")
		for _, name := range []string{"..", "/", "a/b c?d#e%f", "<i>"} {
			s.commit(name, 1)
			s.shows(link("groups", name), name+" Empty")
		}
	})
}

func TestTheFirstPageMarksAPartialLag(t *testing.T) {
	bubble(t, func(s *site) {
		s.write(orders(30)...)
		s.commit("billing", 4)
		s.k.Inject(fault.Metadata().Delay(20 * time.Millisecond)) // the groups are known before the topics
		s.shows("/groups", "billing Classic Empty 0 idle 6+")
	})
}

func TestWrongAddressesSayWhatIsWrong(t *testing.T) {
	bubble(t, func(s *site) {
		s.write(order("one"))
		s.commit("billing", 0)
		for status, cases := range map[int]map[string]string{404: {
			"/nothing": "no page", "/topics/ordrs": "does not exist", "/groups/x": "does not exist", "/schemas/x": "--registry URL",
			"/topics/orders/records/0/1": "no such record", "/topics/orders/records/0/99": "no such record",
		}, 400: {
			"/topics/orders?partition=3": "the most is 2", "/topics/orders?from=offset&at=x": "not a whole number", "/topics/orders?from=time&at=noon": "not a time",
			"/topics/orders?filter=total>": "add a value", "/topics/orders?cursor=1.2.3.4": "3 partitions", "/topics/orders?from=end": "use start",
			"/groups/billing?to=time&at=-1": "add a unit", "/groups/billing?to=start&partition=7": "no partition 7 in orders",
		}} {
			for path, text := range cases {
				require.Contains(s, s.do(request("GET", path, ""), status).Body.String(), text)
				require.Contains(s, s.do(request("GET", "/api"+path, ""), status).Body.String(), text)
			}
		}
	})
}

func TestATopicIsCreatedAndChanged(t *testing.T) {
	bubble(t, func(s *site) {
		s.shows("/create", "Compact")
		s.post(303, "/create", "topic", "users", "partitions", "2", "compact", "on")
		s.shows("/topics/users", "2 partitions, 1 replica, compacted", "No records yet")
		require.Contains(s, s.post(409, "/create", "topic", "users"), "already exists")
		s.post(303, "/topics/orders/settings", "setting", "retention.ms", "value", "3600000", "confirm", "orders")
		s.shows("/topics/orders", "kept 1 h")
		s.post(303, "/topics/orders/settings", "setting", "retention.ms", "default", "1")
		s.shows("/topics/orders", "kept 7 days")
		for typed, kept := range map[string]string{"3d": "kept 3 days", "60,000": "kept 60 s"} {
			s.post(303, "/topics/orders/settings", "setting", "retention.ms", "value", typed, "confirm", "orders")
			s.shows("/topics/orders", kept)
		}
		require.Contains(s, s.post(400, "/create", "topic", "many", "partitions", "1,5"), "only between thousands")
		for _, n := range []string{"10,000", "20,000"} {
			require.Contains(s, s.post(400, "/create", "topic", "many", "partitions", n), "at most 9,999")
		}
	})
}

func TestLongListsHavePages(t *testing.T) {
	var topics []fakebroker.Option
	for i := range 120 {
		topics = append(topics, fakebroker.Topic(fmt.Sprintf("t%03d", i), 1))
	}
	bubble(t, func(s *site) {
		require.Equal(s, 1+tableRows, strings.Count(s.get("/topics"), "<tr>"))
		s.shows("/topics?page=2", "t119", "101 to 121 of 121")
		s.shows("/topics/t119", "t119 idle 114 more")
		require.Len(s, api[[]any](s, "/topics"), 121)
		require.Len(s, api[[]any](s, "/topics?q=t11"), 10)
	}, topics...)
}

func TestAConsoleThatNobodyLooksAtAsksNothing(t *testing.T) {
	bubble(t, func(s *site) {
		time.Sleep(time.Minute)
		require.Zero(s, s.k.Requests(wire.KeyMetadata))
		s.get("/")
		time.Sleep(11 * time.Minute)
		asked := s.k.Requests(wire.KeyListOffsets)
		s.write(orders(5)...)
		time.Sleep(time.Minute)
		require.Equal(s, asked, s.k.Requests(wire.KeyListOffsets))
		s.shows("/", "orders 3 1 5 ", " bytes idle")
	})
}

func TestAllFilesAreBelow100KB(t *testing.T) {
	names, err := fs.Glob(files, "*/*")
	require.NoError(t, err)
	total := 0
	for _, name := range names {
		b, err := files.ReadFile(name)
		require.NoError(t, err)
		total += len(b)
	}
	t.Log(total, "bytes")
	require.Less(t, total, 100_000)
}
