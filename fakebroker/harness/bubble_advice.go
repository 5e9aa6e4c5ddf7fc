package harness

import (
	"regexp"
	"slices"
	"strings"
	"testing"
)

// What to change in code that cannot work in virtual time.
const (
	listenerAdvice = "a goroutine listens on a socket. Start no server in the run: call its handlers with " +
		"httptest.NewRecorder, and reach a schema registry with serde.Transport."
	keepAliveAdvice = "an HTTP client keeps a socket open. Give it a Transport that calls the handler directly, " +
		"or one with DisableKeepAlives. Reach a schema registry with serde.Transport."
	socketAdvice = "a goroutine waits for a socket. Connect to Kafka with k.DialContext, " +
		"and replace a connection that is read all the time with a fake."
	outsideAdvice = "The run and the code around it share a channel or a WaitGroup, which testing/synctest forbids. " +
		"Open and close pools and clients inside the run."
	exitAdvice    = "If the code has called os.Exit or log.Fatal, let it return the error instead."
	globalsAdvice = "Each start of the service runs in this one Go process, so they share their globals. " +
		"Give each start its own http.ServeMux, flag.FlagSet and registry of metrics."
)

// standstill says why the goroutines with these stacks stop virtual time. unfit means that they would in any run.
func standstill(t *testing.T, stacks []string) (cause string, unfit bool) {
	if advice := idleSocket(stacks); advice != "" {
		return advice, true
	}
	if anyIs(stacks, "IO wait") {
		return socketAdvice, false
	}
	if anyIs(stacks, "sync.Mutex.", "sync.RWMutex.") && !hasOverlay() {
		return "a goroutine waits for a mutex. Hold none across a call that takes time, or run the test with the overlay:\n  " +
			withOverlay(t.Name()), true
	}
	return "a goroutine spins, or waits for something outside the test", false
}

// idleSocket returns the advice for a socket whose wait will never end, or "".
func idleSocket(stacks []string) string {
	working := anyIs(stacks, "running", "runnable", "syscall") ||
		slices.ContainsFunc(stacks, func(stack string) bool { return strings.Contains(stack, "(*persistConn).roundTrip(") })
	if working {
		return ""
	}
	for _, socket := range []struct{ call, advice string }{
		{"poll.(*FD).Accept(", listenerAdvice},
		{"(*persistConn).readLoop(", keepAliveAdvice},
	} {
		waits := func(stack string) bool { return strings.Contains(stack, socket.call) && is(stack, "IO wait") }
		if slices.ContainsFunc(stacks, waits) {
			return socket.advice
		}
	}
	return ""
}

// is reports whether the state of a goroutine begins with one of these texts.
func is(stack string, states ...string) bool {
	state, _ := stateAndBubble(stack)
	return slices.ContainsFunc(states, func(prefix string) bool { return strings.HasPrefix(state, prefix) })
}

func anyIs(stacks []string, states ...string) bool {
	return slices.ContainsFunc(stacks, func(stack string) bool { return is(stack, states...) })
}

// adviceForCrash returns a further line for the last words of a process, if they have a known cause.
func adviceForCrash(words string) string {
	const registeredTwice = `duplicate metrics collector|conflicts with pattern|multiple registrations|flag redefined|` +
		`Reuse of exported var|Register called twice`
	switch {
	case regexp.MustCompile(`(fatal error|panic): .*(outside.* bubble|multiple synctest bubbles)`).MatchString(words):
		return "\n" + outsideAdvice
	case regexp.MustCompile(`panic: .*(` + registeredTwice + `)`).MatchString(words):
		return "\n" + globalsAdvice
	case strings.HasPrefix(words, died+"\nexit status 1:"):
		return "\n" + exitAdvice
	}
	return ""
}
