package main

import (
	"bytes"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/seedtest"
)

const ranAgain = "so the seed ran again with plain mutexes"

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
	require.NotContains(t, out, "test timed out")
	require.NotContains(t, out, "\x00")
	return out
}

func TestSeedsPassIfAMutexIsUnlockedFromOutside(t *testing.T) {
	out := testUnlocked(t, cli.ExitOK, "--seeds 3 -run Good")
	require.Contains(t, out, "15 runs of 5 tests")
	require.Equal(t, 4, strings.Count(out, ranAgain), out)
	require.NotContains(t, out, "TestGoodTimePasses")

	out = testUnlocked(t, cli.ExitOK, "--seed 2 -run GoodUnlock -v")
	require.Regexp(t, `(?s)deadlock.*`+ranAgain+`.*--- PASS: TestGoodUnlockOutside`, out)

	out = testUnlocked(t, cli.ExitOK, "--seed 2 -run GoodUnlock -v --plain-mutexes")
	require.NotContains(t, out, "deadlock")
	require.NotContains(t, out, ranAgain)
}

func TestSeedsWithPlainMutexesHideNoFailure(t *testing.T) {
	printed := regexp.MustCompile(`ottla test (--seed \d+) \S+ (.*)`)
	for _, c := range []struct {
		test, says string
		plain      bool
	}{
		{"TestBadDeadlock", `(?s)deadlock: all goroutines.*\[sync.Mutex.Lock.*unlocked.deadlock`, false},
		{"TestBadDeadlockAfterUnlock", `(?s)deadlock: .*unlocked.deadlock`, false},
		{"TestBadBeforeUnlock", "a rare failure", false},
		{"TestBadAfterUnlock", "wrong total", true},
		{"TestBadAfterTimePasses", "wrong total", false},
		{"TestBadInFirstRunOnly", "deadlock: all goroutines", false},
		{"TestBadAfterUnlockAndTimePasses", "deadlock: all goroutines", false},
	} {
		t.Run(c.test, func(t *testing.T) {
			out := testUnlocked(t, cli.ExitFailed, "--seeds 3 --keep-going --parallel 3 -run ^"+c.test+"$")
			require.Regexp(t, c.says, out)
			require.Contains(t, out, "2 seeds more failed")
			require.NotContains(t, out, "The same seed passed")
			repeat := printed.FindStringSubmatch(out)
			require.NotNil(t, repeat, out)
			require.Equal(t, c.plain, strings.Contains(repeat[2], "--plain-mutexes"), out)
			out = testUnlocked(t, cli.ExitFailed, repeat[1]+" "+strings.ReplaceAll(repeat[2], "'", ""))
			require.Regexp(t, c.says, out)
		})
	}
}

func TestExcerptOfADeadlockShowsTheWaitForAMutex(t *testing.T) {
	const dump = "panic: deadlock\n\ngoroutine 1 [running]:\na()\n\ngoroutine 2 [chan receive]:\nb()\n\n" +
		"goroutine 3 [sync.RWMutex.RLock (durable)]:\nc()\n"
	for _, more := range []string{"", "\ngoroutine 4 [select]:\nd()\n"} {
		require.Regexp(t, `(?s)a\(\)\s+goroutine 3.*c\(\)\s+\.\.\. and`, seedtest.Excerpt([]byte(dump+more)))
	}
}

func TestSeedsDoNotWaitLongForAMutexThatNobodyUnlocks(t *testing.T) {
	out := testUnlocked(t, cli.ExitFailed, "--seed 1 -run BesideATicker")
	require.Contains(t, out, "deadlock: all goroutines")
	require.Contains(t, out, "--plain-mutexes waits longer")
}
