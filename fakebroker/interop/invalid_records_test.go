package interop

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/producer"
)

func TestOneInvalidRecordFailsAlone(t *testing.T) {
	t.Parallel()
	const records, invalid = 20_000, 12_345
	spoilers := map[string]func(*producer.Record){
		"no-key": func(r *producer.Record) { r.Key = nil },
		"future": func(r *producer.Record) { r.Timestamp = time.Now().AddDate(1, 0, 0) },
	}
	onBothBrokers(t, func(t *testing.T, addr string) {
		cl := newClient(t, addr)
		for name, spoil := range spoilers {
			for _, codec := range []producer.Codec{producer.None, producer.LZ4} {
				topic := fmt.Sprint("invalid-", name, "-", codec)
				configs := map[string]string{"cleanup.policy": "compact", "message.timestamp.after.max.ms": "3600000"}
				createTopic(t, cl, admin.NewTopic{Name: topic, Partitions: 1, Replicas: 1, Configs: configs})
				p, err := producer.New(cl, producer.Compression(codec))
				require.NoError(t, err)
				var want []string
				var failed []int
				var misplaced int
				for i := range records {
					r := producer.Record{Topic: topic, Key: fmt.Append(nil, i), Value: fmt.Appendf(nil, "%0100d", i)}
					offset := int64(len(want))
					if i == invalid {
						spoil(&r)
					} else {
						want = append(want, string(r.Value))
					}
					require.NoError(t, p.Submit(t.Context(), r, func(a producer.Ack, err error) {
						if err != nil {
							failed = append(failed, i)
						} else if a.Offset != offset {
							misplaced++
						}
					}))
				}
				require.NoError(t, p.Flush(t.Context()))
				require.NoError(t, p.Close())
				require.Equal(t, []int{invalid}, failed, topic)
				require.Zero(t, misplaced, topic)
				require.Equal(t, want, readToEnd(t, cl, topic), topic)
			}
		}
	})
}
