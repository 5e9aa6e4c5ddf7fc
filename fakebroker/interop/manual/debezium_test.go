package manual

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/producer"
)

// readDebeziumJSON is the recipe of schemas.md.
func readDebeziumJSON(ctx context.Context, c *consumer.Consumer, save func(int64, time.Time) error,
	remove func(int64) error,
) error {
	type Row struct {
		ID      int64     `json:"id"`
		Created time.Time `json:"created"` // TIMESTAMPTZ NOT NULL
	}
	type Envelope struct {
		Payload struct {
			Op            string
			Before, After Row
		}
	}

	in := consumer.NewTyped(c, consumer.Bytes, consumer.JSON[*Envelope])
	return in.Run(ctx, func(ctx context.Context, r consumer.TypedRecord[[]byte, *Envelope]) error {
		if r.Value == nil { // the tombstone after a delete
			return nil
		}
		switch change := r.Value.Payload; change.Op {
		case "c", "u", "r": // insert, update, snapshot
			return save(change.After.ID, change.After.Created)
		case "d":
			return remove(change.Before.ID)
		default:
			return consumer.Permanent(fmt.Errorf("unexpected operation %q", change.Op))
		}
	})
}

func TestTheRecipeForDebeziumsJSONIsCopied(t *testing.T) {
	source := strings.ReplaceAll(readFile(t, "fakebroker/interop/manual/debezium_test.go"), "\n\t", "\n")
	blocks := readPage(t, "client/docs/schemas.md").blocks
	n := slices.IndexFunc(blocks, func(b block) bool { return strings.Contains(b.code, "Envelope") })
	require.NotEqual(t, -1, n)
	require.Contains(t, source, blocks[n].code)
}

// runDebeziumJSON gives the recipe some values of one key, and returns its calls and its error. "" is a tombstone.
func runDebeziumJSON(t *testing.T, values ...string) (calls []string, err error) {
	inVirtualTime(t, func(ctx context.Context, f *fixture, cl *client.Client, _ consumer.Handler) error {
		for _, value := range values {
			r := producer.Record{Key: []byte(wrapped(`{"id":9007199254740993}`))}
			if value != "" {
				r.Value = []byte(value)
			}
			f.send("orders", 1, r)
		}
		c, newErr := consumer.New(cl, consumer.Group("index"), consumer.Topics("orders"), consumer.UntilEnd())
		if newErr != nil {
			return newErr
		}
		err = readDebeziumJSON(ctx, c, func(id int64, created time.Time) error {
			calls = append(calls, fmt.Sprint("save ", id, " ", created.UTC().Format(time.RFC3339Nano)))
			return nil
		}, func(id int64) error {
			calls = append(calls, fmt.Sprint("remove ", id))
			return nil
		})
		return c.Close()
	})
	return calls, err
}

// wrapped is a key or a value as Kafka Connect's JsonConverter writes it by default, with a shortened schema.
func wrapped(payload string) string {
	return `{"schema":{"type":"struct","fields":[],"optional":false},"payload":` + payload + `}`
}

const debeziumRow = `{"id":9007199254740993,"item":"tea","price":"Yw==","created":"2026-01-31T09:30:00.123456Z"}`

func debeziumChange(op, before, after string) string {
	return fmt.Sprintf(`{"before":%s,"after":%s,"source":{"table":"orders"},"op":%q,"ts_ms":1}`, before, after, op)
}

func TestRecipeForDebeziumsJSON(t *testing.T) {
	calls, err := runDebeziumJSON(t,
		wrapped(debeziumChange("r", "null", debeziumRow)),
		wrapped(debeziumChange("u", debeziumRow, debeziumRow)),
		wrapped(debeziumChange("d", debeziumRow, "null")),
		"",
		wrapped(debeziumChange("c", "null", debeziumRow)))
	require.NoError(t, err)
	const saved = "save 9007199254740993 2026-01-31T09:30:00.123456Z"
	require.Equal(t, []string{saved, saved, "remove 9007199254740993", saved}, calls)
}

func TestRecipeForDebeziumsJSONFailsWithoutTheWrapper(t *testing.T) {
	calls, err := runDebeziumJSON(t, debeziumChange("c", "null", debeziumRow))
	require.ErrorContains(t, err, `unexpected operation ""`)
	require.Empty(t, calls)
}

// Its unit depends on the column, so any conversion in the recipe would be silently wrong for some readers.
func TestRecipeForDebeziumsJSONFailsForATimeThatIsANumber(t *testing.T) {
	calls, err := runDebeziumJSON(t, wrapped(debeziumChange("c", "null", `{"id":1,"created":1769851800123}`)))
	require.ErrorContains(t, err, "UnmarshalJSON")
	require.Empty(t, calls)
}
