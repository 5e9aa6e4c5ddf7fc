package admin_test

import (
	"context"
	"fmt"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
)

// jobs is a cluster with three records in topic "jobs", of which share group "workers" has finished one.
func jobs(opts ...client.Option) (ctx context.Context, adm *admin.Admin, end func()) {
	ctx = context.Background()
	k, err := fakebroker.New(fakebroker.Topic("jobs", 1))
	if err != nil {
		panic(err)
	}
	cl, _ := client.New(append(opts, client.Cluster(k))...)
	p, _ := producer.New(cl)
	for range 3 {
		p.Send(ctx, producer.Record{Topic: "jobs"})
	}
	adm = admin.New(cl)
	if _, err := adm.AlterShareGroupOffsets(ctx, "workers", map[admin.TopicPartition]int64{{Topic: "jobs"}: 1}); err != nil {
		panic(err)
	}
	return ctx, adm, func() { cl.Close(); k.Close() }
}

func ExampleAdmin_ListShareGroupOffsets() {
	ctx, adm, end := jobs()
	defer end()
	fmt.Println(adm.ListShareGroupOffsets(ctx, "workers"))
	// Output: [jobs-0@1, lag 2] <nil>
}

func ExampleAdmin_AlterShareGroupOffsets() {
	ctx, adm, end := jobs()
	defer end()
	fmt.Println(adm.AlterShareGroupOffsets(ctx, "workers", map[admin.TopicPartition]int64{{Topic: "jobs", Partition: 0}: 3}))
	fmt.Println(adm.ListShareGroupOffsets(ctx, "workers"))
	// Output:
	// [jobs-0] <nil>
	// [jobs-0@3, lag 0] <nil>
}

func ExampleAdmin_DeleteShareGroupOffsets() {
	ctx, adm, end := jobs()
	defer end()
	_, err := adm.DeleteShareGroupOffsets(ctx, "workers", "jobs")
	rows, _ := adm.ListShareGroupOffsets(ctx, "workers")
	fmt.Println(len(rows), err)
	// Output: 0 <nil>
}

func ExampleGroupConfigs() {
	ctx, adm, end := jobs()
	defer end()
	adm.AlterConfigs(ctx, admin.ConfigChange{Resource: admin.GroupConfigs("workers"), Name: "share.delivery.count.limit", Value: "3"})
	rows, _ := adm.DescribeConfigs(ctx, admin.GroupConfigs("workers"))
	fmt.Println(rows[0].Get("share.delivery.count.limit"))
	// Output: 3 true
}
