//go:build unix

package server

import (
	"fmt"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker/internal/authorizer"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/request"
	"github.com/ottla-kafka/ottla/wire/acl"
	"github.com/ottla-kafka/ottla/wire/message"
	"github.com/ottla-kafka/ottla/wire/record"
)

// BenchmarkAuthorizer writes and reads batches of ten records at a broker without and at one with a thousand ACLs, by turns, and
// reports the CPU time of both.
func BenchmarkAuthorizer(b *testing.B) {
	r := record.NewBuilder(nil)
	for range 10 {
		r.Append(1700000000000, []byte("key-1234"), make([]byte, 100), nil)
	}
	batch := slices.Clone(r.Seal(record.NoProducer()))
	var rules acl.Rules
	for i := range 1000 {
		name := acl.Topic(fmt.Sprintf("orders-%d", i))
		if i%10 == 0 {
			name = name.Prefixed()
		}
		rules = append(rules, acl.Allow("User:ANONYMOUS", name, acl.Read, acl.Write)[i%2])
	}
	rules = append(rules, acl.Allow("User:ANONYMOUS", acl.Topic("orders"), acl.Read, acl.Write)...)
	sides := []*admin{startAdmin(b, nil), startAdmin(b, map[string]string{"authorizer.class.name": request.StandardAuthorizer, "super.users": "User:ANONYMOUS"})}
	produce := message.NewProduceRequest()
	produce.Acks, produce.TimeoutMs = -1, 30_000
	produce.TopicData = []message.TopicProduceData{{Name: "orders", PartitionData: []message.PartitionProduceData{{Records: batch}}}}
	fetch := message.NewFetchRequest()
	fetch.MaxBytes, fetch.SessionEpoch = int32(len(batch)), -1
	part := message.FetchRequestFetchPartition{}
	part.SetDefaults()
	part.PartitionMaxBytes = int32(len(batch))
	fetch.Topics = []message.FetchRequestFetchTopic{{Topic: "orders", Partitions: []message.FetchRequestFetchPartition{part}}}
	for _, a := range sides {
		a.create("orders", 1)
	}
	sides[1].broker.authorizer.SetRules(authorizer.New(authorizer.Config{}, slices.Values(rules)))
	var spent [2]time.Duration
	const round = 200
	for n := 0; b.Loop(); n++ {
		for i := range sides {
			a := sides[(i+n)%2]
			before := cpu(b)
			for range round {
				require.Zero(b, send[*message.ProduceResponse](a, 12, produce).Responses[0].PartitionResponses[0].ErrorCode)
				require.Zero(b, send[*message.FetchResponse](a, 12, fetch).Responses[0].Partitions[0].ErrorCode)
			}
			spent[(i+n)%2] += cpu(b) - before
		}
	}
	records := float64(b.N * round * 10)
	b.ReportMetric(float64(spent[0].Nanoseconds())/records, "ns/record-without")
	b.ReportMetric(float64(spent[1].Nanoseconds())/records, "ns/record-with")
	b.ReportMetric(100*(float64(spent[1])/float64(spent[0])-1), "%-more")
}

// cpu is the CPU time that this process has used.
func cpu(b *testing.B) time.Duration {
	var u syscall.Rusage
	require.NoError(b, syscall.Getrusage(syscall.RUSAGE_SELF, &u))
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}
