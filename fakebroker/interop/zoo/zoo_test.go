package zoo

import (
	"context"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/harness"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

const zooEnv = "OTTLA_ZOO"

func onlyInZoo(t *testing.T) {
	if os.Getenv(zooEnv) == "" {
		t.Skip("the other tests run it, and judge its verdict")
	}
}

// TestService is the test that the team of each service would write.
func TestService(t *testing.T) {
	onlyInZoo(t)
	order := func(id string) producer.Record { return producer.Record{Topic: orders, Value: []byte(id)} }
	for _, s := range slices.Concat(correct, buggy, unfit) {
		if s.test != "" {
			continue
		}
		t.Run(s.name, func(t *testing.T) {
			if s.setUp != nil {
				s.main = s.setUp(t)
			}
			db := newDatabase()
			harness.EveryDay(t, order, func(ctx context.Context, k client.ClusterSource, done func(id string)) error {
				return s.main(ctx, db.newProcess(k, done))
			}, fakebroker.Topic(invoices, 3), fakebroker.Topic(retries, 1), fakebroker.Topic(dead, 1),
				fakebroker.GroupConfig(group, "share.auto.offset.reset", "earliest"))
		})
	}
}

// live runs the test of a service on the days that match a pattern, and returns its output.
func (s service) live(t *testing.T, days string) (output string, passed bool) {
	test := "^TestService$/^" + s.name + "$"
	if s.test != "" {
		test = "^" + s.test + "$"
	}
	cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.v", "-test.run="+test+"/^("+days+")$")
	cmd.Env = append(os.Environ(), zooEnv+"=1")
	out, err := cmd.CombinedOutput()
	require.NotNil(t, cmd.ProcessState, "%v", err)
	cpu := cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
	t.Logf("%s: passed %t, %s of CPU", days, err == nil, cpu.Round(100*time.Millisecond))
	return string(out), err == nil
}

// forEach calls f with each service that can run, and with its days.
func forEach(t *testing.T, services []service, f func(t *testing.T, s service, days []string)) {
	for _, s := range services {
		t.Run(s.name, func(t *testing.T) {
			if !strings.HasPrefix(s.name, "ottla_") && os.Getenv("OTTLA_OVERLAY") == "" {
				t.Skip("it needs the overlay")
			}
			t.Parallel()
			f(t, s, strings.Fields(s.days))
		})
	}
}

func TestACorrectServicePasses(t *testing.T) {
	forEach(t, correct, func(t *testing.T, s service, days []string) {
		out, passed := s.live(t, wiretest.Effort(t, strings.Join(days, "|"), ".*"))
		require.True(t, passed, out)
		require.Regexp(t, s.report, out)
		for _, day := range days {
			require.Regexp(t, `--- PASS: \S+/`+day+` `, out)
		}
	})
}

func TestABugIsFound(t *testing.T) {
	forEach(t, buggy, func(t *testing.T, s service, days []string) {
		for _, day := range wiretest.Effort(t, days[:1], days) {
			s.mustFail(t, day)
		}
		if wiretest.Effort(t, false, true) {
			out, passed := s.live(t, "good_day")
			require.True(t, passed, out)
		}
	})
}

func TestWhatCannotWorkInVirtualTimeIsNamed(t *testing.T) {
	forEach(t, unfit, func(t *testing.T, s service, days []string) {
		require.NotContains(t, s.mustFail(t, days[0]), "mutex")
	})
}

func (s service) mustFail(t *testing.T, day string) (output string) {
	out, passed := s.live(t, day)
	require.False(t, passed, out)
	require.Regexp(t, `(?s)`+s.report+`.*repeat it: `, out)
	return out
}

// A file may have further lines between those of its page.
func TestTheZooHasTheCodeOfTheManual(t *testing.T) {
	for _, c := range []struct{ page, heading, file string }{
		{"../../docs/days.md", "## The service", "billing_test.go"},
		{"../../docs/days.md", "## The test", "billing_test.go"},
		{"../../../client/docs/production.md", "## Graceful shutdown", "ottla_test.go"},
		{"../../../client/docs/recipes.md", "## Delay a record", "slow_test.go"},
	} {
		page, err := os.ReadFile(c.page)
		require.NoError(t, err)
		block := regexp.MustCompile("(?s)\n" + c.heading + "\n.*?```go\n(.*?)```").FindSubmatch(page)
		require.NotNil(t, block, c.heading)
		file, err := os.ReadFile(c.file)
		require.NoError(t, err)

		rest := string(file)
		for line := range strings.Lines(string(block[1])) {
			var found bool
			_, rest, found = strings.Cut(rest, strings.TrimSpace(line))
			require.True(t, found, "%s lacks this line of %s: %s", c.file, c.page, line)
		}
	}
}
