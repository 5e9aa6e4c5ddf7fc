package console

import (
	"context"
	"os/exec"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
)

// readAsGroup returns how many records the desk's group reads and commits. A partition without a commit starts at
// "earliest" or "latest". In front of Apache Kafka the member is kcat.
func (d *desk) readAsGroup(start string) int {
	if d.bootstrap != "" {
		out, err := exec.CommandContext(d.Context(), "kcat", "-b", d.bootstrap, "-X", "auto.offset.reset="+start,
			"-e", "-q", "-G", d.topic, d.topic).Output()
		require.NoError(d, err)
		return strings.Count(string(out), "\n")
	}
	from := consumer.From(consumer.Latest)
	if start == "earliest" {
		from = consumer.From(consumer.Earliest)
	}
	c, err := consumer.New(d.cl, consumer.Group(d.topic), consumer.Topics(d.topic), from, consumer.UntilEnd(), consumer.ManualCommit())
	require.NoError(d, err)
	var read []consumer.Record
	for r, err := range c.Records(d.Context()) {
		require.NoError(d, err)
		read = append(read, r)
	}
	require.NoError(d, c.CommitRecords(d.Context(), read...))
	require.NoError(d, c.Close())
	return len(read)
}

func TestAnyClusterResetsAnEmptyPartitionWithoutACommit(t *testing.T) {
	d := newDesk(t)
	record := producer.Record{Value: []byte("pen")}
	d.write(0, 5, record)
	d.write(1, 5, record)
	require.Equal(t, 10, d.readAsGroup("earliest"))
	_, err := d.adm.DeleteGroupOffsets(t.Context(), d.topic, admin.TopicPartition{Topic: d.topic, Partition: 2}) // some clients commit it
	require.NoError(t, err)

	d.open("/groups")
	d.until(`$('#rail [title=%s][href^="/groups"]')`, d.topic)
	d.open("/groups/" + d.topic + "?to=start&partition=2")
	d.sees("#plan .go", "Reset 1 partition")
	d.open("/groups/" + d.topic + "?to=time&at=-1h")
	d.click("#plan .go")
	d.sees("#toast", "in 3 partitions")
	for p := range int32(3) {
		d.write(p, 4, record)
	}
	require.Equal(t, 22, d.readAsGroup("latest"))
}

func TestThePlanOfAShareGroupCountsItsUnfinishedJobs(t *testing.T) {
	s := newShop(t, fakebroker.Topic("jobs", 1))
	for range 24 {
		_, err := s.p.Send(t.Context(), producer.Record{Topic: "jobs", Value: []byte("job")})
		require.NoError(t, err)
	}
	s.finishJobs("workers", "jobs", func(offset int64) bool { return offset != 15 && offset < 21 })

	for query, want := range map[string]string{
		"to=end":          "read 0 records again and skip 4.",
		"to=time&at=-1h":  "read 20 records again and skip 0.",
		"to=offset&at=18": "read at least 2 records again and skip at least 0.",
	} {
		s.open("/groups/workers?" + query)
		s.sees("#plan", want)
	}
}

func TestAPlanFollowsTheMembersOfItsGroup(t *testing.T) {
	s := newShop(t)
	s.write(3, "order #")
	s.commit("billing", "orders", 1)
	join := func() (leave func()) {
		c, err := consumer.New(s.client("billing"), consumer.Group("billing"), consumer.Topics("orders"))
		require.NoError(t, err)
		return s.beside(func(ctx context.Context) {
			_ = c.Run(ctx, func(context.Context, consumer.Record) error { return nil }) // ends with ctx
			_ = c.Close()
		})
	}
	leave := join()
	s.open("/groups/billing")
	s.sees("#facts", "1 member")
	s.open("/groups/billing?to=start")
	s.sees("#plan", "has 1 member")
	leave()
	s.until(`$('#plan .go') && !$('#plan').innerText.includes('has 1 member')`)

	s.do(chromedp.EmulateViewport(390, 800))
	s.until(`innerWidth == 390`)
	require.True(t, eval[bool](s.tab, `{ const [, , from, to] = $('#plan tbody tr').cells; return from.offsetTop == to.offsetTop }`))

	s.click(".title [data-panel]")
	s.sees("#panel", "cannot be undone")
	join()
	s.sees("#plan", "has 1 member")
	s.refusals.Add(1)
	s.click("#panel .danger")
	s.sees("#panel [role=alert]", "the group has members: stop its consumers first")
}

func TestAResetNamesThePartitionThatIsOffline(t *testing.T) {
	s := newShop(t, fakebroker.Brokers(3), fakebroker.TopicWith(fakebroker.TopicSpec{Name: "solo", Partitions: 3, Replicas: 1}))
	s.commit("billing", "solo", 0)
	s.open("/groups/billing")
	require.NoError(t, s.k.Stop(t.Context(), 2))
	s.sees("#vitals", "1 partition offline")
	s.refusals.Add(1)
	s.click("#reset button")
	s.sees("#reset [role=alert]", "of solo has no leader")
}

func TestAGroupIsNotBehindAnAbortedRecord(t *testing.T) {
	s := newShop(t)
	s.write(1, "read")
	s.commit("billing", "orders", 1)
	session, err := txn.New(t.Context(), s.client("till"), "till")
	require.NoError(t, err)
	defer session.Close()
	tx, err := session.Begin(t.Context())
	require.NoError(t, err)
	_, err = tx.Send(t.Context(), producer.Record{Topic: "orders", Value: []byte("refused")}.To(0))
	require.NoError(t, err)
	require.NoError(t, tx.Abort(t.Context()))

	s.open("/groups/billing")
	s.until(`$$('#positions tbody td').slice(4, 6).map(cell => cell.innerText).join() == '2,0 s'`)
}

// finishJobs lets a member of a share group take 24 jobs, and accept some. It releases the others when it leaves.
func (s *shop) finishJobs(group, topic string, accepts func(offset int64) bool) {
	c, err := consumer.New(s.client(group), consumer.ShareGroup(group), consumer.Topics(topic))
	require.NoError(s, err)
	for taken := 0; taken < 24; {
		jobs, err := c.PollDeliveries(s.Context(), 24)
		require.NoError(s, err)
		for _, job := range jobs {
			if accepts(job.Offset) {
				job.Accept()
			}
		}
		taken += len(jobs)
	}
	require.NoError(s, c.Close())
}
