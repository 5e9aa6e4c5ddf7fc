package work

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"strconv"
	"sync"
	"time"
)

// With Job.BusyKeys, busyShare of the records have one of busyKeys keys.
const (
	busyShare = 0.3
	busyKeys  = 10
)

// order is the value of a service's record. Order 0 only shows that the service has joined its group.
type order struct {
	Number int
	Sent   time.Time
}

// StartAPI starts the HTTP API that a service calls for each order. It runs outside the measured process. It closes
// joined when it gets order 0.
func StartAPI() (api *httptest.Server, joined <-chan struct{}) {
	first := make(chan struct{})
	join := sync.OnceFunc(func() { close(first) })
	return httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		number, err := strconv.ParseUint(r.URL.Path[1:], 10, 64)
		if err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		if number == 0 {
			join()
		}
		time.Sleep(callTime(number))
	})), first
}

// Orders returns a function that makes the records of a service, from 0 on. All clients get the same keys.
func Orders(j Job) func(number int) (key, value []byte) {
	random := rand.New(rand.NewPCG(1, 2))
	return func(number int) (key, value []byte) {
		customer := random.IntN(customers)
		if j.BusyKeys && random.Float64() < busyShare {
			customer %= busyKeys
		}
		value, _ = json.Marshal(order{number, time.Now()}) // these types cannot fail
		return fmt.Append(nil, customerPrefix, customer), value
	}
}

// WriteOrders passes the input of a service to submit. Live records begin when joined is closed.
func WriteOrders(ctx context.Context, j Job, joined <-chan struct{}, submit func(key, value []byte)) error {
	next := Orders(j)
	submit(next(0))
	if j.Rate > 0 {
		select {
		case <-joined:
		case <-ctx.Done():
		}
	}
	return paced(j, func(number int) error {
		submit(next(number))
		return ctx.Err()
	})
}

// Consumer reads j.Input in a group, until it fails. It calls handle for up to j.Calls records at once, in the order of
// each key.
type Consumer func(ctx context.Context, j Job, handle func(key, value []byte)) error

// DoService measures a consumer whose handler calls j.API. The clocks run from the start of the first call to the end
// of the last.
func DoService(consume Consumer, j Job, m *Meter) error {
	s := &service{
		job: j, meter: m, end: make(outcome, 1), waits: make([]time.Duration, j.Records),
		api: &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: j.Calls}},
	}
	go func() { // it ends with the process
		s.end.set(fmt.Errorf("the consumer has stopped: %w", consume(context.Background(), j, s.handle)))
	}()
	if err := <-s.end; err != nil {
		return err
	}
	m.Stop(j.Records)
	if j.Rate > 0 {
		m.setPercentiles(s.waits)
	}
	return nil
}

// service is the handler of a job, which also checks what the consumer gives it.
type service struct {
	job   Job
	api   *http.Client
	meter *Meter
	start sync.Once
	end   outcome

	mu                sync.Mutex
	next              [customers]int  // the lowest number that each key may still have
	calling           [customers]bool // the keys that have a running call
	waits             []time.Duration // from the sending of each order to the start of its call
	started, finished int
}

func (s *service) handle(key, value []byte) {
	s.start.Do(s.meter.Start)
	if err := s.call(customerOf(key), value); err != nil {
		s.end.set(err)
	}
}

func (s *service) call(customer int, value []byte) error {
	var o order
	if err := json.Unmarshal(value, &o); err != nil {
		return err
	}
	if err := s.begin(customer, o); err != nil {
		return err
	}

	response, err := s.api.Get(s.job.API + "/" + strconv.Itoa(o.Number))
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("order %d: the API responds with %s", o.Number, response.Status)
	}
	s.finish(customer)
	return nil
}

func (s *service) begin(customer int, o order) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case o.Number < s.next[customer] || s.calling[customer]:
		return fmt.Errorf("order %d is repeated or out of order", o.Number)
	case s.started-s.finished >= s.job.Calls:
		return fmt.Errorf("order %d starts while %d calls are running", o.Number, s.job.Calls)
	}
	s.started++
	s.next[customer] = o.Number + 1
	s.calling[customer] = true
	s.waits[o.Number] = time.Since(o.Sent)
	return nil
}

func (s *service) finish(customer int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.calling[customer] = false
	s.finished++
	if s.finished == s.job.Records {
		s.end.set(nil)
	}
}
