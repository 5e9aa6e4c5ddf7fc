package main

import (
	"debug/buildinfo"
	"errors"
	"flag"
	"fmt"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/ottla-kafka/ottla/fakebroker/interop/bench/internal/report"
	"github.com/ottla-kafka/ottla/fakebroker/interop/bench/internal/work"
	"github.com/ottla-kafka/ottla/fakebroker/interop/internal/shapes"
)

var (
	usualClients = []string{
		report.Ottla, "franz-go", "confluent", "sarama", "kafka-go", report.Transform, report.Pipe, report.Batches,
		franzByPartition, franzByHash, report.Lines, kcat,
	}
	floorClients = []string{report.Skeleton, report.Codec}
	targets      = []string{"kafka", "ottla", "kfake"}
)

// options is the command line.
type options struct {
	rows        []row
	clients     []string
	payloads    []string
	shapes      []string
	rounds      int
	scale       float64
	target      string
	out         string
	profile     string
	ottla       string
	beforeBench string
	beforeOttla string
	list        bool
}

// parse reads and checks the command line.
func parse(args []string) (*options, error) {
	o := &options{}
	fs := flag.NewFlagSet("bench", flag.ExitOnError)
	rows := fs.String("rows", "*", "the `names` of rows, with commas; * stands for any text")
	clients := fs.String("clients", strings.Join(usualClients, ","),
		"the `names` of clients; skeleton and codec add the floor")
	payloads := fs.String("payload", "", "text or events (default: text, and also events where a codec is at work)")
	shape := fs.String("shape", string(shapes.Orders), "the records of the rows way and cmd: orders or parcels")
	before := fs.String("before", "", "an older `binary` of this command or of ottla, or both with a comma")
	fs.IntVar(&o.rounds, "rounds", 5, "how often each row is measured; 0 only reports the results in -out")
	fs.Float64Var(&o.scale, "scale", 1, "multiplies the numbers of records")
	fs.StringVar(&o.target, "target", "kafka", "the broker for clients: kafka, ottla, or kfake, which stores nothing "+
		"unless the row reads")
	fs.StringVar(&o.out, "out", "", "the `file` to which results are added (default: a new one in bench/results)")
	fs.StringVar(&o.profile, "profile", "", "write CPU and heap profiles into this `directory`")
	fs.StringVar(&o.ottla, "ottla", "", "a `binary` of ottla (default: it is built)")
	fs.BoolVar(&o.list, "list", false, "print the names of the rows")
	fs.Parse(args)

	o.clients, o.payloads = split(*clients), split(*payloads)
	o.shapes = split(*shape)
	errs := []error{
		o.chooseRows(split(*rows)), o.chooseBefore(split(*before)),
		oneOf("-clients", slices.Concat(usualClients, floorClients), o.clients...),
		oneOf("-payload", []string{work.Text, work.Events}, o.payloads...),
		oneOf("-shape", shapes.Names, o.shapes...),
		oneOf("-target", targets, o.target),
	}
	switch {
	case fs.NArg() > 0:
		errs = append(errs, fmt.Errorf("unexpected argument %q: choose rows with -rows", fs.Arg(0)))
	case (len(o.rows) == 0 && errs[0] == nil) || len(o.clients) == 0:
		errs = append(errs, errors.New("-rows and -clients must not be empty"))
	case len(o.shapes) == 0:
		errs = append(errs, errors.New("-shape must not be empty"))
	case o.rounds < 0:
		errs = append(errs, fmt.Errorf("-rounds is %d, and must not be negative", o.rounds))
	case o.rounds == 0 && o.out == "":
		errs = append(errs, errors.New("-rounds 0 reports earlier results: name their file with -out"))
	case !(o.scale > 0 && o.scale <= 5):
		errs = append(errs, fmt.Errorf("-scale is %v, and must be above 0 and at most 5", o.scale))
	}
	return o, errors.Join(errs...)
}

func split(list string) []string {
	return strings.FieldsFunc(list, func(r rune) bool { return r == ',' || r == ' ' })
}

func oneOf(flag string, known []string, values ...string) error {
	for i, v := range values {
		if !slices.Contains(known, v) {
			return fmt.Errorf("%s has no %q: choose from %s", flag, v, strings.Join(known, ", "))
		} else if slices.Contains(values[:i], v) {
			return fmt.Errorf("%s has %q twice", flag, v)
		}
	}
	return nil
}

func (o *options) chooseRows(patterns []string) error {
	unused := slices.Clone(patterns)
	for _, r := range allRows() {
		matches := func(pattern string) bool {
			ok, _ := path.Match(pattern, r.Name)
			return ok
		}
		if slices.ContainsFunc(patterns, matches) {
			o.rows, unused = append(o.rows, r), slices.DeleteFunc(unused, matches)
		}
	}
	if len(unused) > 0 {
		return fmt.Errorf("no row matches %q: -list prints their names", unused[0])
	}
	return nil
}

// chooseBefore tells the two programs apart by their build information.
func (o *options) chooseBefore(files []string) error {
	for _, file := range files {
		info, err := buildinfo.ReadFile(file)
		if err == nil {
			file, err = filepath.Abs(file)
		}
		switch {
		case err != nil:
			return fmt.Errorf("-before: %w", err)
		case strings.HasSuffix(info.Path, "/interop/bench"):
			o.beforeBench = file
		case strings.HasSuffix(info.Path, "/cmd/ottla"):
			o.beforeOttla = file
		default:
			return fmt.Errorf("-before: %s is a build of %s, not of this command or of ottla", file, info.Path)
		}
	}
	return nil
}

// payloadsOf returns the kinds of payload with which a row runs.
func (o *options) payloadsOf(r row) []string {
	switch {
	case r.measures == aStart:
	case r.job.Way != "":
		return o.shapes
	case len(o.payloads) > 0:
		return o.payloads
	case r.compressed():
		return []string{work.Text, work.Events}
	}
	return []string{work.Text}
}

// scaled returns a number of records after -scale.
func (o *options) scaled(records int) int { return max(100, int(float64(records)*o.scale)) }
