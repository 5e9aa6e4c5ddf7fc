package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/interop/bench/internal/brokers"
	"github.com/ottla-kafka/ottla/fakebroker/interop/bench/internal/proc"
	"github.com/ottla-kafka/ottla/fakebroker/interop/bench/internal/report"
)

// session is one run of the command.
type session struct {
	*options
	log     io.Writer
	results []report.Result // with those of earlier runs
	failed  int

	began       time.Time
	dir         string // everything temporary
	programs    programs
	certificate *brokers.Certificate
	onDisk      *brokers.Cluster // the target, if it is one that serves several rows
	names       int              // counts topics and groups
}

// contender is a client or a broker in a row.
type contender struct {
	name    string
	measure func(ctx context.Context, r *report.Result) error
}

// run measures all chosen rows, and leaves no process or directory behind.
func (s *session) run(ctx context.Context) (err error) {
	defer func() { err = errors.Join(err, s.close()) }()
	if err := s.open(); err != nil {
		return err
	}
	if err := s.build(ctx); err != nil {
		return err
	}
	for _, r := range s.rows {
		for _, r.job.Payload = range s.payloadsOf(r) {
			if r.measures == aClient {
				err = s.compareClients(ctx, r)
			} else {
				s.stopTarget() // no later row needs it
				err = s.compareBrokers(ctx, r)
			}
			if ctx.Err() != nil {
				return errors.New("interrupted")
			} else if err != nil {
				return fmt.Errorf("row %s: %w", r.Name, err)
			}
		}
	}
	if s.failed > 0 {
		return fmt.Errorf("%d measurements failed", s.failed)
	}
	return nil
}

// open checks what the rows need, and makes the directories.
func (s *session) open() (err error) {
	s.began = time.Now()
	if _, err := proc.CPU(os.Getpid()); err != nil {
		return err
	}
	if s.target == "kafka" && s.has(aClient, threeNodes) {
		if _, err := brokers.KafkaLibs(); err != nil {
			return err
		}
	}
	if err := os.MkdirAll(filepath.Dir(s.out), 0o755); err != nil {
		return err
	}
	if s.profile != "" {
		if err := os.MkdirAll(s.profile, 0o755); err != nil {
			return err
		}
	}
	s.dir, err = os.MkdirTemp("", "ottla-bench-")
	if err != nil {
		return err
	}
	s.certificate, err = brokers.NewCertificate(s.dir)
	return err
}

func (s *session) close() error {
	s.stopTarget()
	return os.RemoveAll(s.dir)
}

// has reports whether a chosen row measures one of the subjects.
func (s *session) has(subjects ...subject) bool {
	return slices.ContainsFunc(s.rows, func(r row) bool { return slices.Contains(subjects, r.measures) })
}

func (s *session) say(format string, args ...any) {
	fmt.Fprintf(s.log, "%4.0f s  %s\n", time.Since(s.began).Seconds(), fmt.Sprintf(format, args...))
}

// newName returns a name for a topic or a group that this session has not used.
func (s *session) newName() string {
	s.names++
	return fmt.Sprint("bench-", s.names)
}

// compare measures the contenders in turns. Another one begins each round, so that none always follows the same one.
// A failed measurement is recorded, and the others go on.
func (s *session) compare(ctx context.Context, r row, target string, contenders []contender) error {
	c, first := report.Case{Row: r.Name, Payload: r.job.Payload, Target: target}, 1
	for _, earlier := range s.results {
		if earlier.Case == c {
			first = max(first, earlier.Round+1)
		}
	}
	for round := first; round < first+s.rounds; round++ {
		for turn := range len(contenders) * max(1, r.repeat) {
			next := contenders[(round-1+turn)%len(contenders)]
			result := report.Result{Case: c, Round: round, Subject: next.name}
			err := next.measure(ctx, &result)
			if ctx.Err() != nil {
				return ctx.Err()
			}
			if err := s.record(result, err); err != nil {
				return err
			}
		}
	}
	return nil
}

func (s *session) record(r report.Result, failure error) error {
	outcome := fmt.Sprintf("%8d records  CPU %.3f s  wall %.3f s", r.Records, r.CPU, r.Wall)
	if failure != nil {
		s.failed++
		r.Error, outcome = failure.Error(), "FAILED: "+failure.Error()
	}
	s.say("%-26s %-7s %d %-9s %s", r.Row, r.Payload, r.Round, r.Subject, outcome)
	s.results = append(s.results, r)
	return report.Append(s.out, r)
}

// profileOf returns the path of a measurement's profiles without their endings, or "" without -profile.
func (s *session) profileOf(r *report.Result) string {
	if s.profile == "" {
		return ""
	}
	return filepath.Join(s.profile, fmt.Sprintf("%s-%s-%s-%d", r.Row, r.Payload, r.Subject, len(s.results)+1))
}
