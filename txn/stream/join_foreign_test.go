package stream_test

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/txn/stream"
	"github.com/ottla-kafka/ottla/wire/hash"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// The values are those of the recordings, id:group:amount. The group is the foreign key, and the amount counts up.
func foreignKeyOf(v string) (string, bool) { return groupOf(v), hasGroup(v) }

func withRow(v string, row *string) (string, bool) {
	if row == nil {
		return v + " -", true
	}
	return v + " " + *row, true
}

// foreignTables has the inputs of a join, as a database would.
type foreignTables struct {
	*rig
	rows map[string]map[string]string // by topic
}

func newForeignTables(r *rig) *foreignTables {
	return &foreignTables{r, map[string]map[string]string{"t": {}, "g": {}}}
}

// put deletes the row if value is empty.
func (x *foreignTables) put(topic, key, value string, at int64) {
	if value == "" {
		delete(x.rows[topic], key)
		x.send(topic, []byte(key), nil, at)
		return
	}
	x.rows[topic][key] = value
	x.send(topic, []byte(key), []byte(value), at)
}

// requireJoined compares the results with t LEFT JOIN other. No result may have an older row of t than one before it.
func (x *foreignTables) requireJoined(other string) {
	want, got, newest := map[string]string{}, map[string]string{}, map[string]int{}
	for key, v := range x.rows["t"] {
		want[key] = v + " -"
		if row, ok := x.rows[other][groupOf(v)]; ok {
			want[key] = v + " " + row
		}
	}
	for _, r := range x.read("out", 0) {
		key := string(r.Key)
		delete(got, key)
		if r.Value == nil {
			newest[key]++ // the deleted row must not come back
			continue
		}
		got[key] = string(r.Value)
		n, err := strconv.Atoi(idOf(got[key]))
		require.NoError(x.t, err)
		require.GreaterOrEqual(x.t, n, newest[key], "a stale response for %s has won", key)
		newest[key] = n
	}
	require.Equal(x.t, want, got)
}

// storedRows counts the rows of a store in all tasks.
func (r *rig) storedRows(store string) int {
	alive := map[string]bool{}
	for tp, log := range r.logs {
		for _, record := range log {
			if tp.Topic != "app-"+store+"-changelog" || record.Topic == "" {
				continue
			}
			alive[string(record.Key)] = true
			if record.Value == nil {
				delete(alive, string(record.Key))
			}
		}
	}
	return len(alive)
}

// Tasks run at very different speeds, and times are equal or go back, so that no order hides a stale response.
func TestJoinForeignEqualsASQLJoinAndNeverGoesBack(t *testing.T) {
	for _, seed := range wiretest.Seeds(t, wiretest.Effort(t, 6, 200)) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			random, a, other := rand.New(rand.NewPCG(seed, 2)), stream.New("app"), "g"
			rows := tableOf(a, "t")
			partners := rows
			if seed%4 == 3 { // a table that refers to itself
				other = "t"
			} else {
				partners = tableOf(a, "g")
			}
			stream.JoinForeign(rows, partners, "s", foreignKeyOf, withRow).Changes().To("out")
			partitions := map[string]int32{"t": 1 + random.Int32N(4), "g": 1 + random.Int32N(4)}
			f := faults{abort: 8, yield: 5, restore: 30, fetch: 3, longTransaction: 4, disk: seed%2 == 1}
			x := newForeignTables(newRig(t, a, partitions, f, seed))
			slow := x.tasks[random.IntN(len(x.tasks))]
			for n := range 400 {
				topic, key := "t", fmt.Sprint("k", random.IntN(8))
				if random.IntN(3) == 0 {
					topic = other
				}
				value := fmt.Sprintf("%d:k%d:0", n, random.IntN(8))
				switch random.IntN(8) {
				case 0, 1:
					value = ""
				case 2:
					value = fmt.Sprintf("%d::0", n)
				}
				x.put(topic, key, value, 1000+int64(n)*int64(seed%3)+random.Int64N(50))
				x.now += random.Int64N(400)
				if k := x.tasks[random.IntN(len(x.tasks))]; k != slow || random.IntN(10) == 0 {
					k.iterate()
				}
			}
			x.faults = faults{disk: f.disk}
			for range 200 { // a task without a partition of the requests never rests
				x.now += 1000
				for _, k := range x.tasks {
					k.iterate()
				}
			}
			x.requireJoined(other)
			withKey := 0
			for _, v := range x.rows["t"] {
				if hasGroup(v) {
					withKey++
				}
			}
			require.Equal(t, withKey, x.storedRows("s-pairs"))
			require.Equal(t, len(x.rows["t"]), x.storedRows("s-versions"), "those of deleted rows are forgotten")
		})
	}
}

func TestJoinForeignSpreadsManyRowsOfOneKeyOverTransactions(t *testing.T) {
	wiretest.LongTest(t)
	const orders = 950
	for _, disk := range []bool{false, true} {
		a := stream.New("app")
		stream.JoinForeign(tableOf(a, "t"), tableOf(a, "g"), "s", foreignKeyOf, withRow).Changes().To("out")
		x := newForeignTables(newRig(t, a, map[string]int32{"t": 2, "g": 2}, faults{disk: disk}, 1))
		for n := range orders {
			x.put("t", fmt.Sprint("k", n), "1:ann:0", 1000)
		}
		x.settle()
		before := len(x.logs[client.TopicPartition{Topic: "out"}])

		x.faults = faults{abort: 4, restore: 4, disk: disk}
		headers := consumer.Headers{{Key: "trace", Value: []byte("7")}, {Key: "null"}, {Key: "", Value: []byte{}}}
		owner := client.TopicPartition{Topic: "g", Partition: hash.Partition([]byte("ann"), 2)}
		for n, name := range []string{"Ann", "Anna"} {
			x.put("g", "ann", name, 2000+int64(n))
			x.logs[owner][n].Headers = headers
		}
		x.tasks[owner.Partition].speed = 2
		for x.storedRows("s-pairs") == orders && x.now < 2_000_000 { // until a cursor is committed
			x.now += 1000
			for _, k := range x.tasks {
				k.iterate()
			}
		}
		require.Equal(t, orders+1, x.storedRows("s-pairs"))
		x.tasks[owner.Partition].takeOver()
		x.tasks[owner.Partition].speed = 20
		x.settle()
		x.requireJoined("g")
		results := x.read("out", before)
		require.Len(t, results, 2*orders, "each change has one result for each row")
		for _, r := range results {
			require.Equal(t, headers, r.Headers)
		}
		require.Equal(t, orders, x.storedRows("s-pairs"))
	}
}

func TestJoinForeignGoesOnWhenTheGroupHasLostItsLastVersion(t *testing.T) {
	a := stream.New("app")
	stream.JoinForeign(tableOf(a, "t"), tableOf(a, "g"), "s", foreignKeyOf, withRow).Changes().To("out")
	x := newForeignTables(newRig(t, a, nil, faults{}, 1))
	for n := range 5 {
		x.put("t", "k", fmt.Sprintf("%d:g%d:0", n, n), 1000)
	}
	x.settle()
	delete(x.tasks[0].committed, client.TopicPartition{Topic: "app-tasks"})
	x.tasks[0].takeOver()
	x.put("t", "k", "9:g9:0", 1001)
	x.settle()
	x.requireJoined("g")
}
