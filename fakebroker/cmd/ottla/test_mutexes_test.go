package main

import (
	"bytes"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/seedtest"
)

// testUnlocked runs 'ottla test' on the package unlocked, and returns all its output.
func testUnlocked(t *testing.T, exit int, args string) string {
	t.Helper()
	if !*replay {
		t.Skip("-replay runs it")
	}
	t.Setenv("OTTLA_TEST_COMMAND", "1") // the go command calls this binary
	var stdout, stderr bytes.Buffer
	line := strings.Fields("test ../../internal/replay/seeds/testdata/unlocked " + args)
	code := run(t.Context(), line, cli.Streams{In: strings.NewReader(""), Out: &stdout, Err: &stderr})
	out := stdout.String() + stderr.String()
	require.Equal(t, exit, code, out)
	require.NotContains(t, out, "\x00")
	return out
}

func TestSeedsWaitForAnUnlockFromOutside(t *testing.T) {
	out := testUnlocked(t, cli.ExitOK, "--seeds 2 --parallel 8 --mutex-wait 1s -run Good")
	require.Contains(t, out, "14 runs of 7 tests")
}

func TestSeedsWaitInVainOnlyOnce(t *testing.T) {
	testUnlocked(t, cli.ExitOK, "--seed 1 -run GoodUnlockOutside") // compiles
	began := time.Now()
	testUnlocked(t, cli.ExitOK, "--seeds 30 --parallel 1 -run GoodTimePasses")
	require.Less(t, time.Since(began), 30*5*time.Second/2)
}

func TestSeedsWaitAndHideNoFailure(t *testing.T) {
	const tooLate = "unlocked from outside, after the bubble had gone on"
	printed := regexp.MustCompile(`ottla test (--seed \d+) \S+ (.*)`)
	for _, c := range []struct{ test, wait, says string }{
		{"Deadlock", "1ms", `(?s)deadlock: all goroutines.*\[sync.Mutex.Lock.*unlocked.deadlock.*raise --mutex-wait`},
		{"Deadlock", "0", `(?s)deadlock: all goroutines.*set --mutex-wait`},
		{"DeadlockBesideARealTicker", "1ms", "deadlock: all goroutines"},
		{"DeadlockAfterUnlock", "1s", `(?s)deadlock: .*unlocked.deadlock`},
		{"AfterUnlock", "1m", "wrong total"},
		{"AfterTimePasses", "0", "wrong total"},
		{"OnlyIfWaitWaits", "1m", "wrong total"},
		{"OnlyIfWaitWaits", "0", tooLate},
		{"OnlyIfWaitWaitsForAReader", "0", tooLate},
	} {
		t.Run(c.test, func(t *testing.T) {
			out := testUnlocked(t, cli.ExitFailed, "--seed 1 --mutex-wait "+c.wait+" -run ^TestBad"+c.test+"$")
			require.Regexp(t, c.says, out)
			require.NotContains(t, out, "The same seed passed")
			repeat := printed.FindStringSubmatch(out)
			require.NotNil(t, repeat, out)
			require.Contains(t, repeat[2], "--mutex-wait "+c.wait)
		})
	}
}

func TestSeedsWaitNoSecondTimeForAnOrdinaryFailure(t *testing.T) {
	out := testUnlocked(t, cli.ExitFailed, "--seed 1 --mutex-wait 100ms -run ^TestBadAfterTimePasses$")
	require.Regexp(t, `(?s)wrong total.*The seed repeats it.* -v --mutex-wait 0s\n`, out)
	require.NotContains(t, out, "raise --mutex-wait")
}

func TestSeedsWaitNoLongerThanTheTimeoutBesideATicker(t *testing.T) {
	for _, args := range []string{"--timeout 1s -run BesideATicker", "--timeout 10s -run BesideAHeartbeat"} {
		out := testUnlocked(t, cli.ExitFailed, "--seed 1 -v --mutex-wait 0 "+args)
		require.Regexp(t, `(?s)test timed out.*unlocked.deadlock`, out)
	}
}

func TestExcerptOfADeadlockShowsTheWaitForAMutex(t *testing.T) {
	const dump = "panic: deadlock\n\ngoroutine 1 [running]:\na()\n\ngoroutine 2 [chan receive]:\nb()\n\n" +
		"goroutine 3 [sync.RWMutex.RLock (durable)]:\nc()\n"
	for _, more := range []string{"", "\ngoroutine 4 [select]:\nd()\n"} {
		require.Regexp(t, `(?s)a\(\)\s+goroutine 3.*c\(\)\s+\.\.\. and`, seedtest.Excerpt([]byte(dump+more)))
	}
}
