package serve

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/when"
)

// byteSize is a flag such as 512MB or 2GiB.
type byteSize int64

// UnmarshalText implements encoding.TextUnmarshaler.
func (s *byteSize) UnmarshalText(text []byte) error {
	number := strings.TrimRightFunc(string(text), unicode.IsLetter)
	n, err := strconv.ParseFloat(strings.TrimSpace(number), 64)
	if unit := string(text[len(number):]); unit != "" {
		n *= float64(when.ByteUnit(unit))
	}
	if err != nil || n < 1e6 || n >= math.MaxInt64 {
		return fmt.Errorf("%q: expected a size of at least 1MB, such as 512MB or 2GiB", text)
	}
	*s = byteSize(n)
	return nil
}

// stillStopping begins the line that a long stop repeats. The parent of --procs keeps waiting while the line appears.
const stillStopping = "ottla: still stopping"

// closeCluster stops a cluster cleanly, as long as that makes progress, and says so when it takes long.
func closeCluster(cluster *fakebroker.Cluster, io cli.Streams) error {
	closed := make(chan error, 1)
	go func() { closed <- cluster.Close() }() // ends with Close
	began := time.Now()
	every := time.NewTicker(closeTimeout / 3)
	defer every.Stop()
	for {
		select {
		case err := <-closed:
			return err
		case <-every.C:
			fmt.Fprintf(io.Err, "%s after %s: the logs are being written to disk\n", stillStopping, time.Since(began).Round(time.Second))
		}
	}
}
