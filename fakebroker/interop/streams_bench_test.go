package interop

import (
	"context"
	"encoding/binary"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"runtime/pprof"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/txn/stream"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

var streamProfile = flag.String("stream-profile", "", "a directory for the CPU profiles of our processes in BenchmarkStreams")

const (
	streamKeys       = 100_000
	streamPartitions = 4
	streamReport     = 10_000 // a process prints a line for so many records
)

// runStreamBench is our side, with default options. j.Name is the work, and j.State the file for a profile.
func runStreamBench(ctx context.Context, j job) error {
	cl, err := client.New(client.Seeds(j.Addr))
	if err != nil {
		return err
	}
	app, read := stream.New(j.Group), 0
	from := func(topic string) *stream.Stream[string, string] {
		return stream.From[string, string](app, topic).Filter(func(string) bool {
			if read++; read%streamReport == 0 {
				fmt.Println("read", read)
			}
			return true
		})
	}
	switch work, keys, _ := strings.Cut(j.Name, "-"); work {
	case "count":
		from(j.In).Count("counts").Changes().To(j.Out)
	case "join":
		within := stream.Windows{Size: 10 * time.Second, Grace: 10 * time.Second}
		stream.JoinWithin(from(j.In+"-a"), from(j.In+"-b"), "pairs", within, func(a, b *string) (string, bool) {
			if a == nil || b == nil {
				return "", false
			}
			return (*a)[:10] + *b, true
		}).To(j.Out)
	case "foreign":
		orders, customers := from(j.In+"-a").Table("orders"), from(j.In+"-b").Table("customers")
		customerOf := func(order string) (string, bool) { return order[10:18], true }
		stream.JoinForeign(orders, customers, "joined", customerOf, func(a string, b *string) (string, bool) {
			if b == nil {
				return "", false
			}
			return a[:10] + *b, true
		}).Changes().To(j.Out)
	case "timers": // a key that is silent for as many milliseconds as there are keys sends the number of its records
		n, _ := strconv.Atoi(keys)
		silence := func(r stream.Record[string, string], s *stream.State[int64], emit func(int64)) error {
			if s.Woke {
				emit(s.Value)
				s.Value = 0
			} else {
				s.Value, s.Wake = s.Value+1, r.Time.Add(time.Duration(n)*time.Millisecond)
			}
			return nil
		}
		stream.Process(from(j.In), "silence", silence).To(j.Out)
	}
	if j.State != "" {
		file, err := os.Create(j.State)
		if err != nil {
			return err
		}
		defer file.Close()
		if err := pprof.StartCPUProfile(file); err != nil {
			return err
		}
		defer pprof.StopCPUProfile()
		var stop context.CancelFunc
		ctx, stop = signal.NotifyContext(ctx, syscall.SIGTERM)
		defer stop()
	}
	return app.Run(ctx, cl)
}

// streamInput is a backlog with a record for each millisecond. Keys have 8 bytes, and values 100.
type streamInput struct {
	topic   string
	records int
	// check compares the committed results. It reports whether they are complete, and fails if one is wrong.
	check map[string]func(b *testing.B, out streamApp) (results int, complete bool)
}

// streamStart is recent, so that the retention of Java's changelogs deletes nothing.
var streamStart = time.Now().Add(-6 * time.Hour)

func streamKey(n int) string { return strconv.Itoa(10_000_000 + n) }

// streamNumber reads a key, or the number with which a value begins.
func streamNumber(digits []byte) (n int) {
	for _, d := range digits[1:] {
		n = 10*n + int(d-'0')
	}
	return n
}

// streamRecords returns how many records BenchmarkStreams counts. The join gets 40 % of them, and the foreign-key
// join 20 %. OTTLA_EFFORT sets it.
func streamRecords(b *testing.B) int { return wiretest.Amount(b, 3_000_000) }

// keyedInput has each key once, and then keys at random.
func keyedInput(b *testing.B, cl *client.Client, keys int) streamInput {
	in := newStreamApp(b, cl, "keyed", streamPartitions, "in")
	random, value := rand.New(rand.NewPCG(5, 6)), string(payloads(100)[0])
	counts, last, silences := make([]int, keys), make([]int, keys), 0
	in.fill(b, func(send func(topic, key, value string, at time.Time)) {
		for i := range streamRecords(b) {
			key := i
			if i >= keys {
				key = random.IntN(keys)
			}
			if counts[key] == 0 || i-last[key] >= keys {
				silences++
			}
			counts[key], last[key] = counts[key]+1, i
			send("in", streamKey(key), value, streamStart.Add(time.Duration(i)*time.Millisecond))
		}
	})
	// totals folds the results of each key, which must come to its count.
	totals := func(b *testing.B, out streamApp, fold func(total, result int) int) (results int, complete bool) {
		got := make([]int, keys)
		out.each(b, "out", func(r consumer.Record) {
			key := streamNumber(r.Key)
			total := fold(got[key], int(binary.BigEndian.Uint64(r.Value)))
			if total <= got[key] || total > counts[key] {
				b.Fatalf("key %s has %d records, and its results go from %d to %d", r.Key, counts[key], got[key], total)
			}
			got[key], results = total, results+1
		})
		return results, slices.Equal(got, counts)
	}
	return streamInput{in.topic("in"), streamRecords(b), map[string]func(*testing.B, streamApp) (int, bool){
		"count": func(b *testing.B, out streamApp) (int, bool) {
			return totals(b, out, func(_, count int) int { return count })
		},
		"timers": func(b *testing.B, out streamApp) (int, bool) {
			results, complete := totals(b, out, func(total, more int) int { return total + more })
			require.True(b, !complete || results == silences, "%d timers have fired for %d", results, silences)
			return results, complete
		},
	}}
}

// pairedInput has two topics. Each record has one partner, half a second away.
func pairedInput(b *testing.B, cl *client.Client) streamInput {
	in := newStreamApp(b, cl, "paired", streamPartitions, "in-a", "in-b")
	pairs, rest := streamRecords(b)/5, string(payloads(90)[0])
	in.fill(b, func(send func(topic, key, value string, at time.Time)) {
		for i := range pairs {
			key, value := streamKey(i*7919%streamKeys), strconv.Itoa(1_000_000_000+i)+rest
			at := streamStart.Add(time.Duration(i) * time.Millisecond)
			send("in-a", key, value, at)
			send("in-b", key, value, at.Add(500*time.Millisecond))
		}
	})
	check := func(b *testing.B, out streamApp) (results int, complete bool) {
		seen := make([]bool, pairs)
		out.each(b, "out", func(r consumer.Record) {
			i := streamNumber(r.Value[:10])
			if seen[i] || i != streamNumber(r.Value[10:20]) || string(r.Value[20:]) != rest {
				b.Fatalf("the pair %s is wrong, or comes again", r.Value)
			}
			seen[i], results = true, results+1
		})
		return results, results == pairs
	}
	return streamInput{in.topic("in"), 2 * pairs, map[string]func(*testing.B, streamApp) (int, bool){"join": check}}
}

// streamCost is what one process has needed.
type streamCost struct {
	cpu    float64 // seconds for a million records of the last third
	before float64 // the same for the second third. If it is much higher, the process may not be warm yet
	mib    float64
}

// BenchmarkStreams runs package stream beside Kafka Streams, both exactly once with commits every 100 ms. Each process
// has one worker, and works through the same backlog. The first two thirds warm it up. Run it with -benchtime 1x.
//
// Java has its default JIT and collector, and a heap of 1 GiB. rocksdb is its default store. That has a cache, and so
// sends fewer counts: see results/rec. memory has no cache. It has no row for the join, where it takes several times as
// long as rocksdb. A wrong result fails the benchmark, and a missed aim does not.
func BenchmarkStreams(b *testing.B) {
	cl := newClient(b, kafkaAddr)
	costs := map[string]streamCost{}
	rows := func(input func(*testing.B) streamInput, names ...string) {
		var in streamInput
		for _, name := range names {
			b.Run(name, func(row *testing.B) {
				if in.topic == "" {
					in = input(b) // it outlives the row
				}
				costs[name] = measureStream(row, cl, name, in)
			})
		}
	}
	rows(func(b *testing.B) streamInput { return keyedInput(b, cl, streamKeys) },
		"ottla/count-100000", "rocksdb/count-100000", "memory/count-100000", "ottla/timers-100000")
	rows(func(b *testing.B) streamInput { return keyedInput(b, cl, 10*streamKeys) },
		"ottla/count-1000000", "ottla/timers-1000000")
	rows(func(b *testing.B) streamInput { return pairedInput(b, cl) }, "ottla/join", "rocksdb/join")
	for _, maker := range []string{"ottla", "rocksdb"} {
		b.Run(maker+"/foreign", func(row *testing.B) { costs[maker+"/foreign"] = measureForeign(row, cl, maker) })
	}

	aim := func(what string, got, most float64) {
		verdict := "met"
		if got > most {
			verdict = "MISSED"
		}
		fmt.Printf("%-52s %7.2f  at most %-5v %s\n", what, got, most, verdict)
	}
	for _, r := range []struct {
		of, to string
		most   float64
	}{
		{"ottla/count-100000", "rocksdb/count-100000", 0.35}, {"ottla/count-100000", "memory/count-100000", 0.35},
		{"ottla/join", "rocksdb/join", 0.35}, {"ottla/foreign", "rocksdb/foreign", 0.35},
		{"ottla/count-1000000", "ottla/count-100000", 1.5}, {"ottla/timers-1000000", "ottla/timers-100000", 1.5},
	} {
		if costs[r.of].cpu > 0 && costs[r.to].cpu > 0 {
			aim("CPU of "+r.of+" ÷ "+r.to, costs[r.of].cpu/costs[r.to].cpu, r.most)
		}
	}
	if c, ok := costs["ottla/count-100000"]; ok {
		aim("peak MiB of ottla/count-100000", c.mib, 150)
	}
}

func streamCommand(b *testing.B, maker, work string, in streamInput, out streamApp) *exec.Cmd {
	if maker == "ottla" {
		j := job{Kind: "stream-bench", Addr: kafkaAddr, Group: out.name, Name: work, In: in.topic, Out: out.topic("out")}
		if *streamProfile != "" {
			j.State = filepath.Join(*streamProfile, work+".pprof")
		}
		cmd := goWorker(j)
		cmd.Env = append(cmd.Env, "GOMAXPROCS=", "GOGC=") // the defaults
		return cmd
	}
	work, _, _ = strings.Cut(work, "-")
	cmd := peerCommand(b, "StreamsBench", kafkaAddr, out.name, work, in.topic, out.topic("out"), b.TempDir(), maker)
	forShortRuns := func(arg string) bool { return strings.HasPrefix(arg, "-X") }
	cmd.Args = slices.Insert(slices.DeleteFunc(cmd.Args, forShortRuns), 1, "-Xmx1g")
	return cmd
}

// measureStream runs a row, whose name is MAKER/WORK.
func measureStream(b *testing.B, cl *client.Client, name string, in streamInput) (c streamCost) {
	maker, work, _ := strings.Cut(name, "/")
	out := newStreamApp(b, cl, "bench", streamPartitions, "out")
	cmd, reports := streamCommand(b, maker, work, in, out), make(chan int, in.records/streamReport)
	cmd.Stdout = &lineWriter{tell: func(line string) {
		if text, ok := strings.CutPrefix(line, "read "); ok {
			if n, _ := strconv.Atoi(text); n <= in.records {
				reports <- n
			}
		}
	}}
	p := startChild(b, cmd)
	third := in.records / 3 / streamReport * streamReport
	var cpu []float64 // after each third
	for len(cpu) < 3 {
		select {
		case n := <-reports:
			if n%third == 0 {
				cpu = append(cpu, cpuTime(b, cmd.Process.Pid).Seconds()*1e6/float64(third))
			}
		case <-p.over:
			b.Fatal("the process has ended")
		case <-time.After(testTimeout):
			b.Fatal("the process makes no progress")
		}
	}
	inputs := []string{in.topic, in.topic + "-a", in.topic + "-b"} // the group also has offsets of internal topics
	awaitWhileAlive(b, "all is committed", func() bool { return out.committed(b, inputs...) == int64(in.records) }, p)
	c = streamCost{cpu: cpu[2] - cpu[1], before: cpu[1] - cpu[0], mib: peakMiB(b, cmd.Process.Pid)}
	if *streamProfile != "" {
		defer p.stop()
	}
	work, _, _ = strings.Cut(work, "-")
	var results int
	awaitWhileAlive(b, "all results are there", func() (complete bool) {
		results, complete = in.check[work](b, out)
		return complete
	}, p)
	c.report(b, results, in.records)
	return c
}

func (c streamCost) report(b *testing.B, results, records int) {
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(c.cpu, "cpu-s/Mrec")
	b.ReportMetric(c.before, "warming-cpu-s/Mrec")
	b.ReportMetric(c.mib, "peak-MiB")
	b.ReportMetric(float64(results)/float64(records), "results/rec")
}

// peakMiB returns the most resident memory that a process has had.
func peakMiB(t testing.TB, pid int) (mib float64) {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	require.NoError(t, err)
	_, rest, _ := strings.Cut(string(status), "VmHWM:")
	_, err = fmt.Sscan(rest, &mib)
	require.NoError(t, err)
	return mib / 1024
}
