package admin_test

import (
	"context"
	"fmt"
	"time"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker"
)

func ExampleAdmin_SetClientMetrics() {
	ctx := context.Background()
	k, err := fakebroker.New()
	if err != nil {
		panic(err)
	}
	defer k.Close()
	cl, err := client.New(client.Cluster(k))
	if err != nil {
		panic(err)
	}
	defer cl.Close()
	adm := admin.New(cl)

	err = adm.SetClientMetrics(ctx, admin.ClientMetrics{Name: "latency", Metrics: []string{"org.apache.kafka.producer.request.latency."},
		Interval: 30 * time.Second, Match: map[string]string{"client_id": "shop.*"}})
	fmt.Println(err)
	rows, err := adm.DescribeClientMetrics(ctx)
	for _, r := range rows {
		fmt.Println(r.Name, r.Metrics, r.Interval, r.Match)
	}
	fmt.Println(err)
	_, err = adm.DeleteClientMetrics(ctx, "latency")
	fmt.Println(err)
	rows, err = adm.DescribeClientMetrics(ctx)
	fmt.Println(len(rows), err)
	// Output:
	// <nil>
	// latency [org.apache.kafka.producer.request.latency.] 30s map[client_id:shop.*]
	// <nil>
	// <nil>
	// 0 <nil>
}
