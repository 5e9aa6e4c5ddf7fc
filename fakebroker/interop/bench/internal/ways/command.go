package ways

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ottla-kafka/ottla/fakebroker/interop/bench/internal/proc"
	"github.com/ottla-kafka/ottla/fakebroker/interop/bench/internal/report"
	"github.com/ottla-kafka/ottla/fakebroker/interop/bench/internal/work"
)

// runCommand measures a command or its peer, which prints to a file. Then it checks that file, or the output topic.
func runCommand(ctx context.Context, j work.Job, m *work.Meter) error {
	printed, err := os.Create(filepath.Join(j.Dir, "printed"))
	if err != nil {
		return err
	}
	defer os.Remove(printed.Name()) // so that no later measurement waits for the disk

	if j.Client == "franz-go" {
		err = franzCommand(ctx, j, m, printed)
	} else {
		err = measureProgram(ctx, j, m, printed)
	}
	if err != nil {
		return err
	}
	if j.Kind == work.Copy {
		return checkCopy(ctx, j)
	}
	text, err := os.ReadFile(printed.Name())
	if err != nil {
		return err
	}
	return checkPrinted(j, text)
}

func measureProgram(ctx context.Context, j work.Job, m *work.Meter, printed *os.File) error {
	plain := j.Client == report.Lines
	args := []string{"consume", j.Input, "--exit"}
	switch {
	case j.Client == "kcat":
		args = []string{"-C", "-t", j.Input, "-e", "-q", "-J", "-X", "fetch.wait.max.ms=10"}
		return m.Run(command(ctx, j, printed, "kcat", args...), j.Records)
	case j.Way == work.ProduceJSONL:
		dumps, reads := []string{"--output", "jsonl"}, []string{"--input", "jsonl"}
		if plain { // a line cannot hold a binary key
			dumps, reads = []string{"--format", `customer-%o %s\n`}, []string{"--key-separator", " "}
		}
		file := filepath.Join(j.Dir, j.Input+"."+j.Client)
		if err := dump(ctx, j, file, slices.Concat(args, dumps)); err != nil {
			return err
		}
		args = append([]string{"produce", j.Output, file}, reads...)
	case plain:
	case j.Way == work.ConsumeJSONL:
		args = append(args, "--output", "jsonl")
	case j.Way == work.ConsumeFilter:
		args = append(args, "--filter", fmt.Sprint("customer > ", lastFiltered))
	case j.Way == work.ConsumeDecode:
		args = append(args, "--decode=value", "--registry", j.Registry)
	case j.Way == work.CopyTopic:
		args = []string{"copy", j.Input, j.Output}
	}
	return m.Run(command(ctx, j, printed, j.Ottla, args...), j.Records)
}

// lastFiltered is the highest customer that the filter leaves out.
const lastFiltered = 9

// command prepares ottla or kcat for the job's broker. The user's profiles and settings do not reach it.
func command(ctx context.Context, j work.Job, printed *os.File, program string, args ...string) *exec.Cmd {
	cmd := proc.Command(ctx, program, append(args, "-b", j.Addr)...)
	cmd.Env = slices.DeleteFunc(cmd.Env, func(v string) bool { return !strings.HasPrefix(v, "GO") })
	cmd.Env = append(cmd.Env, "HOME="+j.Dir)
	cmd.Stdout = printed
	return cmd
}

// dump has ottla print a file, unless an earlier round has.
func dump(ctx context.Context, j work.Job, file string, args []string) error {
	f, err := os.OpenFile(file, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o644)
	if errors.Is(err, os.ErrExist) {
		return nil
	} else if err != nil {
		return err
	}
	return errors.Join(proc.Run(command(ctx, j, f, j.Ottla, args...)), f.Close())
}

// franzCommand does the work of copy or of consume --decode in this process.
func franzCommand(ctx context.Context, j work.Job, m *work.Meter, printed io.Writer) error {
	f := formatOf(j)
	m.Start()
	defer m.Stop(j.Records)
	if j.Way == work.CopyTopic {
		return franzCopy(ctx, j)
	}
	w := bufio.NewWriterSize(printed, 64<<10)
	err := readAll(ctx, j, j.Input, func(r *kgo.Record) error {
		text, err := f.asJSON(r.Value)
		w.Write(text) // Flush returns the error
		w.WriteByte('\n')
		return err
	})
	return errors.Join(err, w.Flush())
}

func franzCopy(ctx context.Context, j work.Job) error {
	cl, err := franzClient(j, kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if err != nil {
		return err
	}
	var acks work.Acks
	done := func(_ *kgo.Record, err error) { acks.Add(1, err) }
	err = readAll(ctx, j, j.Input, func(r *kgo.Record) error {
		r.Topic = j.Output
		cl.Produce(ctx, r, done)
		return nil
	})
	if err != nil {
		return err
	}
	return acks.Await(j.Records)
}

// checkCopy returns an error unless the output topic has the job's records. Plain lines have only their values.
func checkCopy(ctx context.Context, j work.Job) error {
	sumOf := checksumOf
	if j.Client == report.Lines {
		sumOf = func(r *kgo.Record) uint64 { return checksum(r.Value) }
	}
	var got tally
	err := readAll(ctx, j, j.Output, func(r *kgo.Record) error {
		got.add(sumOf(r))
		return nil
	})
	if err != nil {
		return err
	}
	values := valuesOf(j)
	return got.expect(j, func(i int) (uint64, bool) { return sumOf(record(&j, i, values.At(i))), true })
}

// checkPrinted returns an error unless text has a line with the value of each record that the job asks for.
func checkPrinted(j work.Job, text []byte) error {
	f := formatOf(j)
	sumOf := func(line []byte) (uint64, error) { return checksum(line), nil }
	switch j.Way {
	case work.ConsumeDecode:
		sumOf = f.sumOf
	case work.ConsumeJSONL:
		sumOf = func(line []byte) (uint64, error) {
			r, err := parseJSON[struct{ Value, Payload string }](line) // the names of ottla and of kcat
			return checksum([]byte(r.Value + r.Payload)), err
		}
	}
	var got tally
	for line := range bytes.Lines(text) {
		sum, err := sumOf(bytes.TrimSuffix(line, []byte("\n")))
		if err != nil {
			return fmt.Errorf("line %d of the output: %w", got.records.Load()+1, err)
		}
		got.add(sum)
	}
	if j.Way == work.ConsumeDecode {
		return expectDocuments(j, f, &got)
	}

	values := valuesOf(j)
	if j.Way != work.ConsumeFilter || j.Client == report.Lines {
		return got.expect(j, func(i int) (uint64, bool) { return checksum(values.At(i)), true })
	}
	fields, err := convert(values, parseJSON[struct{ Customer int }])
	if err != nil {
		return err
	}
	return got.expect(j, func(i int) (uint64, bool) {
		return checksum(values.At(i)), fields.At(i).Customer > lastFiltered
	})
}
