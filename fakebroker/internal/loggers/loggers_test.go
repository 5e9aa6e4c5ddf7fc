package loggers

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestEachNameHasItsLevel(t *testing.T) {
	var out bytes.Buffer
	log := New(slog.New(slog.NewTextHandler(&out, nil)))
	require.Same(t, log, New(log))
	network, all := Named(log, Network).With("port", 9092), Of(log)
	said := func() string {
		out.Reset()
		network.Debug("network")
		Named(log, Logs).Debug("logs")
		log.Info("root")
		var words []string
		for line := range strings.Lines(out.String()) {
			_, namedLevel, _ := strings.Cut(strings.TrimSpace(line), "msg=")
			words = append(words, namedLevel)
		}
		return strings.Join(words, ", ")
	}
	require.Equal(t, "root", said())
	require.Equal(t, "INFO", all.Level(Network))
	all.Change(Network, "DEBUG")
	require.Equal(t, "network port=9092, root", said(), "though the handler below begins at INFO")
	all.Change(Root, "WARN")
	require.Equal(t, "network port=9092", said())
	require.Equal(t, "WARN", all.Level(Logs))
	all.Change(Network, "")
	require.Empty(t, said())
	all.Change(Root, "TRACE")
	require.Equal(t, "network port=9092, logs, root", said())
	require.Equal(t, Root, all.Names()[0])
	require.False(t, all.Exists("kafka.Nothing"))
	require.False(t, Valid("LOUD"))
	require.Equal(t, "OFF", Of(slog.New(slog.DiscardHandler)).Level(Root))
}

func TestNamesThatClientsChoseAreEscaped(t *testing.T) {
	const name = "g\x1b[2J\u009b\u202e\n"
	var out bytes.Buffer
	Named(New(Text(&out, Notice)), Groups).Warn("group "+name, "client.id", name)
	require.Contains(t, out.String(), `client.id="g\x1b[2J\u009b\u202e\n"`)

	var message string
	log := slog.New(slog.NewTextHandler(&out,
		&slog.HandlerOptions{ReplaceAttr: func(_ []string, a slog.Attr) slog.Attr {
			if a.Key == slog.MessageKey {
				message = a.Value.String()
			}
			return a
		}}))
	Named(New(log), Groups).With("broker", 1).Warn("group " + name)
	require.Equal(t, `group g\x1b[2J\u009b\u202e\n`, message, "also for a handler that quotes nothing")
}
