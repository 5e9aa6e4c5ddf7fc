package harness_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/sasl"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/harness"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// everyDay runs a service that reads its consumer with read.
func everyDay(t *testing.T, read func(context.Context, *consumer.Consumer, func(id string)) error) {
	order := func(id string) producer.Record { return producer.Record{Topic: "orders", Value: []byte(id)} }
	harness.EveryDay(t, order, func(ctx context.Context, k client.ClusterSource, done func(id string)) error {
		cl, err := client.New(client.Cluster(k), client.SASL(sasl.Plain(sasl.User("ann", "secret"))), client.Logger(nil))
		if err != nil {
			return err
		}
		defer cl.Close()
		c, err := consumer.New(cl, consumer.Group("billing"), consumer.Topics("orders"), consumer.From(consumer.Earliest))
		if err != nil {
			return err
		}
		return read(ctx, c, done)
	}, fakebroker.User("ann", "secret"))
}

func TestEveryDayPassesACorrectService(t *testing.T) {
	if !wiretest.Effort(t, false, true) {
		t.Skip("all days take some seconds: set OTTLA_EFFORT=full")
	}
	everyDay(t, func(ctx context.Context, c *consumer.Consumer, done func(string)) error {
		return c.Run(ctx, func(_ context.Context, r consumer.Record) error {
			done(string(r.Value))
			return nil
		})
	})
}

func TestAServiceThatCommitsFirst(t *testing.T) {
	if os.Getenv(carelessEnv) == "" {
		t.Skip("it fails: see TestEveryDayFindsALoss")
	}
	everyDay(t, func(ctx context.Context, c *consumer.Consumer, done func(string)) error {
		for {
			records, err := c.Poll(ctx, 0)
			if err != nil {
				return err
			}
			if err := c.Commit(ctx); err != nil {
				return err
			}
			for _, r := range records {
				done(string(r.Value))
			}
		}
	})
}

func TestEveryDayFindsALoss(t *testing.T) {
	wiretest.LongTest(t)
	failure := regexp.MustCompile(`(?s)lost [1-9]\d* · stalled 0 .*first lost: id \d+ .*repeat it: [^\n]*-run '([^']+)'`)
	out := runCareless(t, "^TestAServiceThatCommitsFirst$/^(good_day|service_killed)$")
	require.Regexp(t, failure, out)
	require.NotContains(t, out, "good_day")
	require.Regexp(t, failure, runCareless(t, failure.FindStringSubmatch(out)[1]))
}

func TestAServiceThatHandsRecordsOn(t *testing.T) {
	if os.Getenv(carelessEnv) == "" {
		t.Skip("it fails: see TestEveryDayFindsACommitThatPassesWorkInProgress")
	}
	everyDay(t, func(ctx context.Context, c *consumer.Consumer, done func(string)) error {
		var workers sync.WaitGroup
		defer workers.Wait()
		for r, err := range c.Records(ctx) {
			if err != nil {
				return err
			}
			workers.Go(func() { done(string(r.Value)) })
		}
		return nil
	})
}

func TestEveryDayFindsACommitThatPassesWorkInProgress(t *testing.T) {
	wiretest.LongTest(t)
	require.Regexp(t, `lost 1 · stalled 0 `, runCareless(t, "^TestAServiceThatHandsRecordsOn$/^service_killed$"))
}

func TestAServiceThatHangsAfterAnError(t *testing.T) {
	if os.Getenv(carelessEnv) == "" {
		t.Skip("it fails: see TestEveryDayFindsAStall")
	}
	everyDay(t, func(ctx context.Context, c *consumer.Consumer, done func(string)) error {
		for r, err := range c.Records(ctx) {
			if err != nil {
				break
			}
			done(string(r.Value))
		}
		<-ctx.Done()
		return nil
	})
}

func TestEveryDayFindsAStall(t *testing.T) {
	wiretest.LongTest(t)
	require.Regexp(t, `lost 0 · stalled \d{3} `, runCareless(t, "^TestAServiceThatHangsAfterAnError$/^lost_right$"))
}

func TestAServiceThatDoesNothing(t *testing.T) {
	if os.Getenv(carelessEnv) == "" {
		t.Skip("it fails: see TestAFailedDayShowsItsLogAndItsCommand")
	}
	t.Run("Ann's retries (default)", func(t *testing.T) {
		harness.EveryDay(t, orderOf, func(ctx context.Context, _ client.ClusterSource, done func(string)) error {
			t.Log("a line of the test")
			fmt.Println("a line of the service")
			done("order-1")
			<-ctx.Done()
			return nil
		})
	})
}

func TestAFailedDayShowsItsLogAndItsCommand(t *testing.T) {
	wiretest.LongTest(t)
	out := runCareless(t, "^TestAServiceThatDoesNothing$")
	require.Regexp(t, `(?s)no record was done.*done got "order-1".*process 1 starts.*a line of the test.*a line of the service`, out)
	require.Equal(t, 1, strings.Count(out, "repeat it: "), "no day runs after the good one")

	command := regexp.MustCompile(`repeat it: (?:go test -C|\(cd) ('.*?'|\S+) .*-run '(.*)' -v`).FindStringSubmatch(out)
	require.NotNil(t, command, out)
	require.FileExists(t, filepath.Join(strings.Trim(command[1], "'"), "every_day_test.go"))
	require.Contains(t, runCareless(t, strings.ReplaceAll(command[2], `'\''`, "'")), "no record was done")
}

func TestCallDatabaseHasNoEffectOutsideTheDays(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	require.NoError(t, harness.CallDatabase(ctx, nil))
	cancel()
	require.ErrorIs(t, harness.CallDatabase(ctx, nil), context.Canceled)
}
