package promkafka_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/common/expfmt"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/promkafka"
	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
)

// scraper returns a function that returns the page of a client, without the prefix and the client's id.
func scraper(t *testing.T, cl *client.Client) func() string {
	metrics := prometheus.NewPedanticRegistry()
	metrics.MustRegister(promkafka.NewCollector(cl))
	return func() string {
		families, err := metrics.Gather()
		require.NoError(t, err)
		var page bytes.Buffer
		for _, f := range families {
			_, err := expfmt.MetricFamilyToText(&page, f)
			require.NoError(t, err)
		}
		return regexp.MustCompile(`kafka_client_|client_id="[^"]*",?`).ReplaceAllString(page.String(), "")
	}
}

func send(t *testing.T, cl *client.Client, records ...producer.Record) {
	p, err := producer.New(cl)
	require.NoError(t, err)
	_, err = p.SendEach(t.Context(), records)
	require.NoError(t, err)
	require.NoError(t, p.Close())
}

func billing(t *testing.T, cl *client.Client) *consumer.Consumer {
	c, err := consumer.New(cl, consumer.Group("billing"), consumer.Topics("orders"), consumer.From(consumer.Earliest))
	require.NoError(t, err)
	return c
}

func TestMetricsByTopicAndTheLagOfARetryTopic(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := fakebroker.Start(t, fakebroker.Topic("orders", 3), fakebroker.Topic("later", 1), fakebroker.Topic("dead", 1))
		cl := connect(t, k)
		scrape := scraper(t, cl)
		order := func(partition int32, value string) producer.Record {
			return producer.Record{Topic: "orders", Value: []byte(value)}.To(partition)
		}
		send(t, cl, order(0, "good"), order(1, "bad"), order(2, "early"))
		go billing(t, cl).Run(t.Context(), func(_ context.Context, r consumer.Record) error {
			time.Sleep(time.Second)
			return map[string]error{
				"bad":   consumer.Permanent(errors.New("bad")),
				"early": errors.New("early"),
			}[string(r.Value)]
		}, consumer.Attempts(2), consumer.RetryTopic("later", time.Hour), consumer.DeadLetter("dead"))
		time.Sleep(2 * time.Minute)

		page := scrape()
		lint(t, strings.NewReader(page))
		const orders = `{group="billing",topic="orders"} `
		for _, line := range []string{
			`topic_produce_records_total{group="",topic="orders"} 3`, `topic_produce_errors_total{group="",topic="orders"} 0`,
			`topic_fetch_records_total` + orders + `3`, `topic_handler_retries_total` + orders + `2`,
			`topic_dead_letters_total` + orders + `1`, `topic_assigned_partitions` + orders + `3`,
			`topic_handler_duration_seconds_count` + orders + `4`, `topic_handler_duration_seconds_sum` + orders + `4`,
			`topic_lag_seconds{group="billing-retry",topic="later"} 0`,
		} {
			require.Contains(t, page, "\n"+line+"\n")
		}
		require.Regexp(t, `consumer_lag_seconds{group="billing-retry",partition="0",topic="later"} \d{3}`, page)
		require.Regexp(t, `wait_seconds{cause="chosen",group="billing-retry",role="consumer",topic="later"} \d{2}`, page)
		require.NotContains(t, page, `topic_fetch_records_total{group="",`)
	})
}

func TestAPausedPartitionHasNoLagAndHidesNone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cl := connect(t, fakebroker.Start(t, fakebroker.Topic("orders", 2)))
		scrape := scraper(t, cl)
		order := producer.Record{Topic: "orders"}
		send(t, cl, order.To(0), order.To(0))
		c := billing(t, cl)
		_, err := c.Poll(t.Context(), 1)
		require.NoError(t, err)
		c.Pause(consumer.TopicPartition{Topic: "orders"})
		time.Sleep(2 * time.Minute)
		require.Regexp(t, `consumer_lag_seconds{group="billing",partition="0",topic="orders"} \d{3}`, scrape())
		require.Contains(t, scrape(), `topic_lag_seconds{group="billing",topic="orders"} 0`+"\n")

		send(t, cl, order.To(1))
		time.Sleep(time.Minute)
		require.Regexp(t, `topic_lag_seconds{group="billing",topic="orders"} [56]\d\b`, scrape())
	})
}

func TestSeriesAreBoundedWhen5000TopicsWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cl := connect(t, fakebroker.Start(t))
		scrape := scraper(t, cl)
		for i := range 5000 {
			topic := fmt.Sprint("tenant-", i)
			seam.Track(cl, client.Wait{Role: "producer", Topic: topic}).Waiting(nil)
			seam.MeterOf(cl).Topic(topic, "").SendErrors.Add(1)
		}
		time.Sleep(4 * time.Second)

		page := scrape()
		require.Equal(t, 501, strings.Count(page, "\nwait_seconds{"))
		require.Contains(t, page, `wait_seconds{cause="slow",group="",role="producer",topic="(other)"} 4`)
		require.Equal(t, 3*501, strings.Count(page, "\ntopic_"))
		require.Contains(t, page, `topic_produce_errors_total{group="",topic="(other)"} 4500`)
	})
}

func TestATopicThatIsNoTextDoesNotFailTheScrape(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cl := connect(t, fakebroker.Start(t))
		p, err := producer.New(cl)
		require.NoError(t, err)
		_, err = p.Send(t.Context(), producer.Record{Topic: "\xff"})
		require.Error(t, err)
		require.Contains(t, scraper(t, cl)(), `topic_produce_errors_total{group="",topic="\"\\xff\""} 1`)
	})
}

// Some records are always being retried here, so the partition never rests as a whole.
func TestABusyRetryTopicHasNoLag(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cl := connect(t, fakebroker.Start(t, fakebroker.Topic("orders", 1), fakebroker.Topic("later", 1)))
		scrape := scraper(t, cl)
		go billing(t, cl).Run(t.Context(), func(ctx context.Context, _ consumer.Record) error {
			if consumer.Attempt(ctx) == 1 {
				return errors.New("early")
			}
			time.Sleep(1500 * time.Millisecond)
			return nil
		}, consumer.RetryTopic("later", 2*time.Minute), consumer.DeadLetter("dead"))
		p, err := producer.New(cl)
		require.NoError(t, err)
		for i := range 300 {
			require.NoError(t, p.Submit(t.Context(), producer.Record{Topic: "orders", Key: fmt.Append(nil, i)}, nil))
			time.Sleep(time.Second)
			if i%20 == 19 {
				for _, lag := range regexp.MustCompile(`topic_lag_seconds.*"later".* (.*)`).FindAllStringSubmatch(scrape(), -1) {
					require.Regexp(t, `^\d?\d(\.|$)`, lag[1], "below the delay")
				}
			}
		}
		require.Regexp(t, `consumer_lag_seconds.*"later".* 1\d\d`, scrape())
	})
}

func TestRecordsThatAreSetAside(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cl := connect(t, fakebroker.Start(t, fakebroker.Topic("orders", 2)))
		scrape := scraper(t, cl)
		var records []producer.Record
		for i := range int32(100) {
			records = append(records, producer.Record{Topic: "orders", Key: fmt.Append(nil, i/6)}.To(i%2))
		}
		send(t, cl, records...)
		repaired := time.Now().Add(3 * time.Minute)
		go billing(t, cl).Run(t.Context(), func(_ context.Context, r consumer.Record) error {
			if string(r.Key) == "0" && time.Now().Before(repaired) {
				return errors.New("down")
			}
			return nil
		}, consumer.SetAside(1<<20), consumer.Buffer(10), consumer.Attempts(1000))
		time.Sleep(2 * time.Minute)

		page := scrape()
		lint(t, strings.NewReader(page))
		const orders = `{group="billing",topic="orders"} `
		require.Contains(t, page, `topic_set_aside_records`+orders+"6\n")
		require.Regexp(t, `topic_set_aside_seconds`+orders+`1\d\d`, page)
		require.Contains(t, page, `topic_lag_seconds`+orders+"0\n")
		require.Contains(t, page, `consumer_lag{group="billing",partition="0",topic="orders"} 3`+"\n")
		require.Contains(t, page, `wait_seconds{cause="key"`)

		time.Sleep(2 * time.Minute)
		require.NotContains(t, scrape(), "set_aside")
	})
}
