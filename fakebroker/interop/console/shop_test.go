package console

import (
	"context"
	"fmt"
	"log/slog"
	"math"
	"math/rand/v2"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/console"
	"github.com/ottla-kafka/ottla/fakebroker/internal/registry/seam"
	"github.com/ottla-kafka/ottla/fakebroker/registry"
	"github.com/ottla-kafka/ottla/producer"
)

// shop is a cluster with the topic orders, a registry, a console, and a tab that shows it.
type shop struct {
	*tab
	k        *fakebroker.Cluster
	p        *producer.Producer
	adm      *admin.Admin
	registry string
}

func newShop(t *testing.T, opts ...fakebroker.Option) *shop {
	k := fakebroker.Start(t, append(opts, fakebroker.Topic("orders", 6),
		fakebroker.Config("offsets.topic.num.partitions", "3"), fakebroker.Config("transaction.state.log.num.partitions", "1"))...)
	s := &shop{k: k, registry: registry.Start(t, k).URL}
	s.tab = newTab(t, console.Start(t, k, console.Registry(s.registry), console.Bootstrap("localhost:9092")).URL)
	cl := s.client("shop")
	p, err := producer.New(cl)
	require.NoError(t, err)
	s.p, s.adm = p, admin.New(cl)
	return s
}

func (s *shop) client(id string) *client.Client {
	cl, err := client.New(client.Cluster(s.k), client.ClientID(id), client.Logger(slog.New(slog.DiscardHandler)))
	require.NoError(s, err)
	s.Cleanup(func() { cl.Close() })
	return cl
}

// write sends n records to partition 0 of orders. A # in the value becomes the number of the record.
func (s *shop) write(n int, value string) {
	for i := range n {
		require.NoError(s, s.p.Submit(s.Context(), producer.Record{Topic: "orders", Value: []byte(strings.ReplaceAll(value, "#", fmt.Sprint(i)))}.To(0), nil))
	}
	require.NoError(s, s.p.Flush(s.Context()))
}

func (s *shop) commit(group, topic string, offset int64) {
	_, err := s.adm.AlterGroupOffsets(s.Context(), group, map[admin.TopicPartition]admin.NewOffset{{Topic: topic}: {Offset: offset}})
	require.NoError(s, err)
}

func (s *shop) register(subject, kind, schema string) {
	res, err := http.Post(s.registry+"/subjects/"+subject+"/versions", "application/json", strings.NewReader(fmt.Sprintf(`{"schemaType":%q,"schema":%q}`, kind, schema)))
	require.NoError(s, err)
	res.Body.Close()
	require.Equal(s, 200, res.StatusCode)
}

// beside runs work until stop is called or the test ends.
func (s *shop) beside(work func(ctx context.Context)) (stop func()) {
	ctx, cancel := context.WithCancel(s.Context())
	var ended sync.WaitGroup
	ended.Go(func() { work(ctx) })
	s.Cleanup(ended.Wait)
	return func() { cancel(); ended.Wait() }
}

const orderSchema = `{"type":"record","name":"Order","namespace":"shop","fields":[{"name":"id","type":"long"},{"name":"total","type":"%s"},%s
	{"name":"shipTo","type":"string"},{"name":"lines","type":{"type":"array","items":
	{"type":"record","name":"Line","fields":[{"name":"item","type":"string"},{"name":"quantity","type":"int"}]}}}]}`

// trade writes orders, payments and shipments until the test ends.
func (s *shop) trade() {
	s.register("orders-value", "AVRO", fmt.Sprintf(orderSchema, "float", ""))
	s.register("orders-value", "AVRO", fmt.Sprintf(orderSchema, "double", `{"name":"currency","type":"string","default":"EUR"},`))
	s.register("payments-value", "JSON", `{"type":"object"}`)
	s.register("money.proto", "PROTOBUF", `syntax = "proto3"; message Money { string currency = 1; int64 cents = 2; }`)
	schemas, err := seam.New(s.registry)
	require.NoError(s, err)
	frame, err := schemas.Newest(s.Context(), "orders-value")
	require.NoError(s, err)
	towns := strings.Fields("Lyon Porto Ghent Turin Malmö Graz Kraków")
	s.beside(func(ctx context.Context) {
		for id := 880_000; ctx.Err() == nil; id++ {
			value, err := frame.Encode(fmt.Appendf(nil, `{"id":%d,"total":%.2f,"shipTo":%q,"lines":[{"item":"notebook","quantity":%d}]}`,
				id, 250*rand.Float64(), towns[rand.N(len(towns))], 1+id%4))
			r := producer.Record{Topic: []string{"orders", "orders", "orders", "orders", "orders", "payments", "payments", "shipments"}[id%8], Value: value,
				Key:     fmt.Append(nil, "customer-", 4000+rand.N(1000)),
				Headers: producer.Headers{{Key: "source", Value: []byte("checkout")}, {Key: "trace", Value: fmt.Appendf(nil, "%012x", rand.Int64N(1<<48))}}}
			if err == nil {
				err = s.p.Submit(ctx, r, nil)
			}
			if err != nil && ctx.Err() == nil {
				s.Error(err)
				return
			}
			if id%20 == 0 {
				time.Sleep(time.Duration(70+25*math.Sin(float64(id)/900)) * time.Millisecond)
			}
		}
	})
}

// read starts a member of a group that reads orders. It needs this long for each record of partition 3.
func (s *shop) read(group string, slow time.Duration) {
	c, err := consumer.New(s.client(group), consumer.Group(group), consumer.Topics("orders"), consumer.From(consumer.Earliest), consumer.AutoCommit(300*time.Millisecond))
	require.NoError(s, err)
	s.beside(func(ctx context.Context) {
		_ = c.Serve(ctx, func(ctx context.Context, claim *consumer.Claim) error { // ends with the test
			for r, err := range claim.Records(ctx) {
				if err != nil {
					return err
				}
				if r.Partition == 3 {
					time.Sleep(slow)
				}
			}
			return nil
		})
	})
}
