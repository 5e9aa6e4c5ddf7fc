package wiretest_test

import (
	"fmt"
	"log/slog"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/wire/wiretest"
)

func ExampleLog() {
	var log wiretest.Log
	logger := log.Logger(slog.LevelWarn) // pass it to client.Logger
	logger.Info("connected", "broker", 1)
	logger.Warn("no leader", "topic", "orders")
	logger.Warn("no leader", "topic", "invoices")
	fmt.Println(len(log.Lines()), len(log.Lines("no leader", "topic=orders")))
	log.Reset()
	fmt.Println(len(log.Lines()))
	// Output:
	// 2 1
	// 0
}

func TestALogCanBeReadWhileItIsWritten(t *testing.T) {
	var log wiretest.Log
	var writers sync.WaitGroup
	for writer := range 4 {
		writers.Go(func() {
			name := fmt.Sprint("writer=", writer)
			for i := range 100 {
				fmt.Fprintln(&log, name)
				if n := len(log.Lines(name)); n != i+1 {
					t.Errorf("%s has written %d lines, and reads %d", name, i+1, n)
				}
			}
		})
	}
	writers.Wait()
	require.Len(t, log.String(), 400*len("writer=0\n"))
}
