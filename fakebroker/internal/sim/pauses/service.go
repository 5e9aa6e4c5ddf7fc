// Package pauses measures how long records wait when a group or its cluster changes. One producer writes 100 records a
// second to 12 partitions, and three members read them. Everything has its default settings.
//
// The tests here hold Ottla to limits, in virtual time. The benchmark in interop/bench/pauses runs the same events on
// Apache Kafka, beside other clients.
//
// The table has the longest wait of a record in seconds, as the median of five runs on Ottla's broker. A cluster needs
// about 9 s to replace a broker. If that broker is also the active controller, an unresponsive host costs about 12 s.
//
//	event                             KIP-848  classic  share group  Pipe  stream
//	a member joins                    0.16     0.05     0.01         0.28  0.23
//	three members become twelve       0.16     0.08     0.01         0.26  0.26
//	a member leaves                   0.35     0.72     1.0          0.44  0.38
//	the members are replaced in turn  0.33     0.48     0.40         0.43  0.44
//	the brokers restart in turn       0.22     0.22     0.68         0.34  0.40
//	a broker is killed                9.3      9.2      8.8          9.1   8.7
//	a broker's host stops responding  8.7      9.0      8.6          10.1  9.9
//
// To measure them:
//
//	OTTLA_EFFORT=full go test -v ./fakebroker/internal/sim/pauses -timeout 1h
package pauses

import (
	"context"
	"net"
	"strconv"
	"sync"
	"testing"
	"time"
)

// Partitions is the size of a service's topics.
const Partitions = 12

const interval = 10 * time.Millisecond

// Library starts the parts of a service. Each function returns the one that ends its part in order.
type Library struct {
	Name     string
	Producer func(*Service) (submit func(key []byte), stop func())
	// Member calls Service.Handle for each record, unless the library has a Reader.
	Member func(*Service) (stop func())
	// Reader, if not nil, calls Service.Handle for each record that the members have written to Service.Output.
	Reader func(*Service) (stop func())
}

// Service is one producer and its group. Name is its topic and its group.
type Service struct {
	T       *testing.T
	Name    string
	Seeds   []string
	Dial    func(ctx context.Context, network, addr string) (net.Conn, error)
	Library Library

	submit  func(key []byte)
	stops   []func()
	members []func() // oldest first

	mu       sync.Mutex
	sent     []time.Time
	waited   map[int]time.Duration
	repeated int
}

// Output is the topic of a pipe's or a stream's results.
func (s *Service) Output() string { return s.Name + "-out" }

// Start starts the producer and three members.
func (s *Service) Start() {
	s.waited = map[int]time.Duration{}
	s.Resize(3)
	var stop func()
	s.submit, stop = s.Library.Producer(s)
	s.stops = append(s.stops, stop)
	if s.Library.Reader != nil {
		s.stops = append(s.stops, s.Library.Reader(s))
	}
}

// Stop ends all parts.
func (s *Service) Stop() {
	s.Resize(0)
	for _, stop := range s.stops {
		stop()
	}
}

// Resize starts or ends members until there are so many.
func (s *Service) Resize(members int) {
	for len(s.members) < members {
		s.Join()
	}
	for len(s.members) > members {
		s.Leave()
	}
}

// Join starts a member.
func (s *Service) Join() { s.members = append(s.members, s.Library.Member(s)) }

// Leave ends the oldest member.
func (s *Service) Leave() {
	s.members[0]()
	s.members = s.members[1:]
}

// Handle notes that the record with this key has arrived.
func (s *Service) Handle(key []byte) {
	n, err := strconv.Atoi(string(key))
	s.check(err)
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, seen := s.waited[n]; seen {
		s.repeated++
		return
	}
	s.waited[n] = time.Since(s.sent[n])
}

func (s *Service) check(err error) {
	if err != nil {
		s.T.Errorf("%s: %v", s.Library.Name, err)
	}
}

// Result is what has happened to the records of one event.
type Result struct {
	Longest           time.Duration // from the producer's call until the handler; for a missing record, until the end
	Repeated, Missing int
}

// Feed writes records for a while, and waits up to a minute for the last ones.
func (s *Service) Feed(length time.Duration) Result {
	s.mu.Lock()
	first, repeated := len(s.sent), s.repeated
	s.mu.Unlock()

	tick := time.NewTicker(interval)
	defer tick.Stop()
	for n, end := first, time.Now().Add(length); time.Now().Before(end); n++ {
		s.mu.Lock()
		s.sent = append(s.sent, time.Now())
		s.mu.Unlock()
		s.submit(strconv.AppendInt(nil, int64(n), 10))
		<-tick.C
	}

	var r Result
	for range 60 {
		time.Sleep(time.Second)
		r = s.resultFrom(first)
		if r.Missing == 0 {
			break
		}
	}
	r.Repeated -= repeated
	return r
}

func (s *Service) resultFrom(first int) Result {
	s.mu.Lock()
	defer s.mu.Unlock()
	r := Result{Repeated: s.repeated}
	for n := first; n < len(s.sent); n++ {
		waited, arrived := s.waited[n]
		if !arrived {
			waited = time.Since(s.sent[n])
			r.Missing++
		}
		r.Longest = max(r.Longest, waited)
	}
	return r
}

// Deploy is a change of a group's members.
type Deploy struct {
	Name   string
	Length time.Duration // until the slowest library has settled
	Happen func(*Service)
}

// Deploys each begin with three members.
var Deploys = []Deploy{
	{"a member joins", 12 * time.Second, (*Service).Join},
	{"three members become twelve", 15 * time.Second, func(s *Service) {
		for range 9 {
			s.Join()
			time.Sleep(300 * time.Millisecond)
		}
	}},
	{"a member leaves", 8 * time.Second, (*Service).Leave},
	{"the members are replaced in turn", 38 * time.Second, func(s *Service) {
		for range 3 {
			s.Join()
			time.Sleep(10 * time.Second)
			s.Leave()
		}
	}},
}

// Measure lets something happen after a delay, and feeds the service until length after that.
func (s *Service) Measure(delay, length time.Duration, happen func(*Service)) Result {
	var event sync.WaitGroup
	defer event.Wait()
	event.Go(func() {
		time.Sleep(delay)
		happen(s)
	})
	return s.Feed(delay + length)
}
