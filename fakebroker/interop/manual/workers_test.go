package manual

import (
	"context"
	"errors"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/internal/days"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// usualOptions are the options of the one worker that all pages show.
var usualOptions = []string{
	`consumer.Group("billing")`, `consumer.Topics("orders")`, "consumer.HandlerTimeout(10*time.Second)",
	`consumer.DeadLetter("orders-dead")`, "consumer.GracePeriod(20*time.Second)",
}

// forAvailability are the options that the production checklist adds.
var forAvailability = []string{"client.CloseTimeout(4*time.Second)", "consumer.RecoverPanics()"}

// workers are the places from which a reader copies a worker. In a page, it is the first block that has the text.
var workers = []struct {
	file, text string
	adds       []string // the page must say why
}{
	{file: "README.md", text: "c.Run("},
	{file: "consumer/doc.go"},
	{file: "consumer/example_worker_test.go"},
	{file: "examples/consume/main.go"},
	{file: "examples/worker/main.go", adds: forAvailability},
	{file: "client/docs/consuming.md", text: "c.Run("},
	{file: "client/docs/production.md", text: "c.Run(", adds: forAvailability},
	{file: "client/docs/production.md", text: "os.Hostname",
		adds: slices.Concat(forAvailability, []string{"client.ClientID(pod)", "consumer.RemoveFormerMembers()"})},
	{file: "fakebroker/docs/days.md", text: "c.Run("},
}

func blockWith(t *testing.T, page, text string) string {
	blocks := readPage(t, page).blocks
	i := slices.IndexFunc(blocks, func(b block) bool { return strings.Contains(b.code, text) })
	require.NotEqual(t, -1, i, "no block of %s has %s", page, text)
	return blocks[i].code
}

var (
	flatCalls  = regexp.MustCompile(`\b(client|consumer)\.[A-Z]\w*\([^()]*\)`)
	notOptions = regexp.MustCompile(`^\w+\.(New|Seeds|Cluster|Permanent|Unavailable)\(`)
)

// optionsOf returns the options that a worker sets, sorted.
func optionsOf(t *testing.T, file, text string) []string {
	code := readFile(t, file)
	if filepath.Ext(file) == ".md" {
		code = blockWith(t, file, text)
	}
	options := slices.DeleteFunc(flatCalls.FindAllString(code, -1), notOptions.MatchString)
	slices.Sort(options)
	return options
}

func TestAllWorkersHaveTheSameOptions(t *testing.T) {
	for _, w := range workers {
		assert.ElementsMatch(t, slices.Concat(usualOptions, w.adds), optionsOf(t, w.file, w.text), w.file)
	}
}

const fromLatest = "consumer.From(consumer.Latest)"

// optionValues has the value of each option that a worker's text may set.
var optionValues = map[string]any{
	"client.ClientID(pod)":                    client.ClientID("pod"),
	"client.CloseTimeout(4*time.Second)":      client.CloseTimeout(4 * time.Second),
	`consumer.Group("billing")`:               consumer.Group("billing"),
	`consumer.Topics("orders")`:               consumer.Topics("orders"),
	fromLatest:                                consumer.From(consumer.Latest),
	"consumer.HandlerTimeout(10*time.Second)": consumer.HandlerTimeout(10 * time.Second),
	"consumer.RecoverPanics()":                consumer.RecoverPanics(),
	"consumer.RemoveFormerMembers()":          consumer.RemoveFormerMembers(),
	`consumer.DeadLetter("orders-dead")`:      consumer.DeadLetter("orders-dead"),
	"consumer.GracePeriod(20*time.Second)":    consumer.GracePeriod(20 * time.Second),
}

func valuesOf[Option any](options []string) (values []Option) {
	for _, text := range options {
		if value, ok := optionValues[text].(Option); ok {
			values = append(values, value)
		}
	}
	return values
}

// workerWith returns a service that has these options, and a handler that writes to a database.
func workerWith(options []string) *days.Service {
	run := func(ctx context.Context, p *days.Process) error {
		cl, err := client.New(append(valuesOf[client.Option](options), client.Cluster(p), client.Logger(nil))...)
		if err != nil {
			return err
		}
		c, err := consumer.New(cl, valuesOf[consumer.Option](options)...)
		if err != nil {
			return errors.Join(err, cl.Close())
		}

		err = c.Run(ctx, func(ctx context.Context, r consumer.Record) error {
			if err := p.CallDatabase(ctx); err != nil {
				return err
			}
			p.Done(string(r.Value))
			return nil
		}, valuesOf[consumer.RunOption](options)...)
		return errors.Join(err, cl.Close())
	}
	return &days.Service{
		Cluster: []fakebroker.Option{fakebroker.Topic("orders-dead", 1)}, Topics: []string{"orders"},
		Coordinated: true, Foreign: true, Run: run,
		Message: func(r *days.Record) producer.Record { return producer.Record{Topic: "orders", Value: []byte(r.ID)} },
	}
}

// missedOn returns how many records of a day the service has neither finished nor made dead letters of.
func missedOn(t *testing.T, day days.Day, service *days.Service) (missed int) {
	owed := func(rec *days.Record) bool { return days.Unfinished(rec) && (!rec.Unheard || rec.Committed) }
	synctest.Test(t, func(t *testing.T) {
		r := days.New(t, day, service)
		r.Live(owed)
		require.NotEmpty(t, r.Records)

		dead := r.FindParked()
		missed = len(r.Select(func(rec *days.Record) bool { return owed(rec) && r.CopyOf(rec, dead) == "" }))
	})
	return missed
}

func isWithoutCoordinatorAtStart(day days.Day) bool { return day.Name == "no_coordinator_at_start" }

// The options come from each worker's text. Workers with equal options share their run.
func TestTheWorkersLoseNothingOnBadDays(t *testing.T) {
	allDays := wiretest.Effort(t, false, true)
	seen := map[string]bool{}
	for _, w := range workers {
		options := optionsOf(t, w.file, w.text)
		if seen[strings.Join(options, " ")] {
			continue
		}
		seen[strings.Join(options, " ")] = true
		for _, text := range options {
			require.Contains(t, optionValues, text, w.file)
		}

		for _, day := range days.WithDeploys(slices.Concat(days.OfCluster, days.OfForeign)) {
			service := workerWith(options)
			fits := day.Fits == nil || day.Fits(service)
			if fits && (allDays || isWithoutCoordinatorAtStart(day)) {
				t.Run(filepath.Base(w.file)+"/"+day.Name, func(t *testing.T) { require.Zero(t, missedOn(t, day, service)) })
			}
		}
	}
}

// That shows that the check above can fail.
func TestAWorkerThatStartsAtTheEndLosesRecords(t *testing.T) {
	day := days.OfCluster[slices.IndexFunc(days.OfCluster, isWithoutCoordinatorAtStart)]
	require.Positive(t, missedOn(t, day, workerWith(append(slices.Clone(usualOptions), fromLatest))))
}
