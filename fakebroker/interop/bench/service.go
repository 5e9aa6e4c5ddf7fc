package main

import (
	"context"
	"errors"

	"github.com/ottla-kafka/ottla/fakebroker/interop/bench/internal/clients"
	"github.com/ottla-kafka/ottla/fakebroker/interop/bench/internal/report"
	"github.com/ottla-kafka/ottla/fakebroker/interop/bench/internal/work"
)

// Two more ways to write a service with franz-go. The client franz-go handles one poll at a time.
const (
	franzByPartition = "franz-partition"
	franzByHash      = "franz-hash"
)

// serviceRows have a consumer whose handler calls an HTTP API.
func serviceRows(add addRow) {
	for _, s := range []struct {
		name, title          string
		calls, records, rate int
		busyKeys             bool
	}{
		{"backlog", "a backlog", 16, 5000, 0, false},
		{"backlog-busy", "a backlog, busy keys", 16, 5000, 0, true},
		{"backlog-128", "a backlog, 128 workers", 128, 40_000, 0, false},
		{"live", "500 a second", 16, 4000, 500, false},
		{"live-busy", "500 a second, busy keys", 16, 4000, 500, true},
	} {
		r := everyday(work.Service, s.records, s.records)
		r.job.Group, r.job.Calls = "group", s.calls
		r.job.Rate, r.job.BusyKeys = s.rate, s.busyKeys
		goals := []report.Goal{wall(1), cpu(0)}
		if s.rate > 0 {
			goals = []report.Goal{{Figure: report.P50}, {Figure: report.P99, Ratio: 1}, cpu(0)}
		}
		add("service-"+s.name, "HTTP calls of 10 ms, "+s.title, r, goals...)
	}
}

// playService calls run with the job of a service. This process serves its API and writes its input, so that neither
// counts for its CPU time.
func playService(ctx context.Context, j work.Job, run func(work.Job) error) error {
	api, joined := work.StartAPI()
	defer api.Close()
	j.API = api.URL
	if j.Rate == 0 {
		if err := clients.WriteOrders(ctx, j, joined); err != nil {
			return err
		}
		return run(j)
	}

	ctx, stop := context.WithCancel(ctx)
	defer stop()
	written := make(chan error)
	go func() { written <- clients.WriteOrders(ctx, j, joined) }()
	err := run(j)
	if err != nil {
		stop()
	}
	return errors.Join(err, <-written)
}
