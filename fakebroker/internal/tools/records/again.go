package records

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire"
)

// Command returns a line for a POSIX shell that sends the record again. It is empty if the record is too large for that.
func Command(r consumer.Record, bootstrap string) string {
	if len(r.Key)+len(r.Value) > InPanel {
		return ""
	}
	object := struct {
		Headers []exportedPair `json:"headers,omitempty"`
		exportedPair
	}{headerPairs(r.Headers), pair(r.Key, r.Value)}
	line, err := json.Marshal(object)
	if err != nil || len(line) > 2*InPanel {
		return ""
	}
	return fmt.Sprintf(`printf '%%s\n' %s | ottla produce -b %s --input jsonl -- %s`, shell(escapeUnseen(string(line))), shell(bootstrap), shell(r.Topic))
}

// shell quotes text as one word for a POSIX shell.
func shell(s string) string {
	if s != "" && strings.Trim(s, "abcdefghijklmnopqrstuvwxyz0123456789._-:,") == "" {
		return s
	}
	return "'" + strings.ReplaceAll(s, "'", `'\''`) + "'"
}

// deadLetters lists the header prefixes with which programs mark a dead letter. all matches every such header. origin
// comes before "topic", "partition" and "offset".
var deadLetters = []struct{ all, origin string }{
	{"__dlq.errors.", "__dlq.errors."},         // package consumer, and share groups
	{"__connect.errors.", "__connect.errors."}, // Kafka Connect
	{"__streams.errors.", "__streams.errors."}, // Kafka Streams
	{"kafka_dlt-", "kafka_dlt-original-"},      // Spring, which writes the partition as four bytes
}

// IsRetry reports whether a record waits in a retry topic of package consumer. It has the headers of a dead letter too.
func IsRetry(r consumer.Record) bool { return r.Headers.Get("__dlq.errors.retry.at") != nil }

// Redrive returns a dead letter as a record for the partition that it came from, without the headers about its failure.
// The Topic is empty if r is not a dead letter. offset is that of the original record, or -1.
func Redrive(r consumer.Record) (back producer.Record, offset int64) {
	for _, kind := range deadLetters {
		topic := r.Headers.Get(kind.origin + "topic")
		if !wire.ValidTopicName(string(topic)) {
			continue
		}
		back = producer.Record{Topic: string(topic), Key: r.Key, Value: r.Value}
		back.Headers = slices.DeleteFunc(slices.Clone(r.Headers), func(h producer.Header) bool { return strings.HasPrefix(h.Key, kind.all) })
		partition := r.Headers.Get(kind.origin + "partition")
		if p, err := strconv.ParseUint(string(partition), 10, 31); err == nil {
			back = back.To(int32(p))
		} else if len(partition) == 4 && partition[0] == 0 {
			back = back.To(int32(binary.BigEndian.Uint32(partition)))
		}
		if offset, err := strconv.ParseInt(string(r.Headers.Get(kind.origin+"offset")), 10, 64); err == nil {
			return back, offset
		}
		break
	}
	return back, -1
}
