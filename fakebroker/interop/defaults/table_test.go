package defaults

import (
	"context"
	"maps"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
)

// cases are the rows of the table. Each returns the text of its cell, in which a bad outcome is bold.
var cases = map[string]func(*trial) string{
	"records older than a new group":    (*trial).olderThanTheGroup,
	"records of an aborted transaction": (*trial).aborted,
	"a record whose handler crashes":    (*trial).crashInTheHandler,
	"a write whose response is lost":    (*trial).lostResponse,
}

func TestTheTableOfTheREADME(t *testing.T) {
	clients := map[string]kafkaClient{
		"Ottla": ottla{}, "franz-go": franzGo{}, "sarama": ibmSarama{}, "confluent-kafka-go": buildConfluent(t),
	}
	columns, rows := readTable(t)
	require.ElementsMatch(t, slices.Collect(maps.Keys(clients)), columns)
	require.ElementsMatch(t, slices.Collect(maps.Keys(cases)), slices.Collect(maps.Keys(rows)))

	var cells sync.WaitGroup // they mostly wait, so all run at once, whatever -parallel says
	for row, want := range rows {
		require.Len(t, want, len(columns), row)
		for i, column := range columns {
			cells.Go(func() {
				t.Run(row+"/"+column, func(t *testing.T) { assert.Equal(t, want[i], cases[row](newTrial(t, clients[column]))) })
			})
		}
	}
	cells.Wait()
}

// readTable returns the first table after the words "Right by default".
func readTable(t *testing.T) (columns []string, rows map[string][]string) {
	readme, err := os.ReadFile("../../../README.md")
	require.NoError(t, err)
	_, rest, found := strings.Cut(string(readme), "Right by default")
	require.True(t, found)

	var table [][]string
	for line := range strings.Lines(rest) {
		if line = strings.TrimSpace(line); strings.HasPrefix(line, "|") {
			table = append(table, strings.Split(strings.Trim(line, "| "), " | "))
		} else if table != nil {
			break
		}
	}
	require.Greater(t, len(table), 2)
	rows = map[string][]string{}
	for _, row := range table[2:] {
		rows[row[0]] = row[1:]
	}
	return table[0][1:], rows
}

// trial is one cell: a client, and a broker of its own.
type trial struct {
	*testing.T
	ctx     context.Context
	k       *fakebroker.Cluster
	tested  kafkaClient
	writer  *client.Client
	handled sync.Map // the values for which the handler was called
}

func newTrial(t *testing.T, tested kafkaClient) *trial {
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	t.Cleanup(cancel)
	k := fakebroker.Start(t, fakebroker.Listen("127.0.0.1:0"), fakebroker.Topic(topic, 1))
	writer, err := client.New(client.Cluster(k))
	require.NoError(t, err)
	t.Cleanup(func() { assert.NoError(t, writer.Close()) })
	return &trial{T: t, ctx: ctx, k: k, tested: tested, writer: writer}
}

// order has a key, so that each client handles the records in their order.
func order(value string) producer.Record {
	return producer.Record{Topic: topic, Key: []byte("ann"), Value: []byte(value)}
}

func (t *trial) write(value string) (offset int64) {
	p, err := producer.New(t.writer)
	require.NoError(t, err)
	defer p.Close()
	ack, err := p.Send(t.ctx, order(value))
	require.NoError(t, err)
	return ack.Offset
}

// neverDone is the value at which the handler stays until the trial ends.
const neverDone = "never done"

// join starts the client's consumer, and returns when that gets new records.
func (t *trial) join() {
	ctx, stop := context.WithCancel(t.ctx)
	var reader sync.WaitGroup
	reader.Go(func() {
		err := t.tested.read(ctx, t.k.Addrs()[0], func(value string) {
			t.handled.Store(value, true)
			if value == neverDone {
				<-ctx.Done()
			}
		})
		assert.Error(t, ctx.Err(), "the consumer has ended early: %v", err)
	})
	t.Cleanup(func() {
		stop()
		reader.Wait()
	})
	t.writeUntilHandled("joined")
}

func (t *trial) has(value string) bool {
	_, ok := t.handled.Load(value)
	return ok
}

// writeUntilHandled shows that the consumer has passed all earlier records.
func (t *trial) writeUntilHandled(value string) {
	for !t.has(value) {
		t.write(value)
		time.Sleep(200 * time.Millisecond)
	}
}

func (t *trial) olderThanTheGroup() string {
	t.write("old")
	t.join()
	if t.has("old") {
		return "read"
	}
	return "**skipped**"
}

func (t *trial) aborted() string {
	t.join()
	s, err := txn.New(t.ctx, t.writer, "aborter")
	require.NoError(t, err)
	tx, err := s.Begin(t.ctx)
	require.NoError(t, err)
	_, err = tx.Send(t.ctx, order("aborted"))
	require.NoError(t, err)
	require.NoError(t, tx.Abort(t.ctx))

	t.writeUntilHandled("later")
	if t.has("aborted") {
		return "**read**"
	}
	return "skipped"
}

// crashInTheHandler looks at where a successor would start, if the process crashed in a long call of the handler.
func (t *trial) crashInTheHandler() string {
	const twoCommits = 11 * time.Second // no client commits less often than every 5 s

	t.join()
	for t.committed() < 0 { // or the successor would be a new group
		t.write("done")
		time.Sleep(200 * time.Millisecond)
	}
	offset := t.write(neverDone)
	require.Eventually(t, func() bool { return t.has(neverDone) }, time.Minute, 10*time.Millisecond)

	time.Sleep(twoCommits)
	if t.committed() > offset {
		return "**can be lost**"
	}
	return "repeated"
}

// committed returns the group's offset, or -1.
func (t *trial) committed() int64 {
	g, err := t.k.Group(t.ctx, group)
	require.NoError(t, err)
	for _, o := range g.Offsets {
		return o.Offset
	}
	return -1
}

func (t *trial) lostResponse() string {
	lost := t.k.Inject(fault.Produce().Topic(topic).LoseResponse().Times(1))
	require.NoError(t, t.tested.send(t.ctx, t.k.Addrs()[0], "book"))
	require.EqualValues(t, 1, lost.Hits())

	stored, err := t.k.Records(topic, 0, 0)
	require.NoError(t, err)
	return map[int]string{1: "stored once", 2: "**twice**"}[len(stored)]
}
