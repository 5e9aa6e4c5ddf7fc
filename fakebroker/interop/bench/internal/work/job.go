// Package work is one measurement: what a client must do, and how it is timed and checked. It runs in a child process.
package work

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"time"
)

// Kind is a kind of work.
type Kind string

// The kinds of work.
const (
	Produce  Kind = "produce"  // one goroutine queues records, and each acknowledgement is counted
	Send     Kind = "send"     // 100 goroutines wait for each of their records
	Consume  Kind = "consume"  // read a whole topic
	Pipeline Kind = "pipeline" // read a whole topic, change each record and write it, in transactions
	Latency  Kind = "latency"  // produce at a fixed rate, and read the records back
	Enrich   Kind = "enrich"   // a pipeline whose handler waits, while its input is written and its output is read
	Service  Kind = "service"  // a consumer whose handler calls an HTTP API
	Copy     Kind = "copy"     // a command writes the records of one topic to another
)

// The settings that all clients share.
const (
	InFlight    = 100_000 // records without an acknowledgement, unless the job has Defaults
	CommitEvery = 100 * time.Millisecond
	PoolSize    = 50
)

// Job describes a measurement. Every producer waits for all replicas in sync, and is idempotent if it can be.
type Job struct {
	Kind       Kind
	Client     string
	Addr       string
	CA         string `json:",omitempty"` // a certificate as PEM; it turns TLS on
	Input      string `json:",omitempty"` // the topic to read
	Output     string `json:",omitempty"` // the topic to write
	Group      string `json:",omitempty"` // without one, a consumer assigns itself all partitions
	Partitions int
	Records    int
	Size       int    // of a value
	Payload    string // Text or Events; with a Way, a shape
	Keys       Keys   `json:",omitempty"`
	Codec      string // none, lz4, zstd or snappy; franz-go also has gzip
	Linger     time.Duration
	Defaults   bool   `json:",omitempty"` // the client keeps its own linger, batch size and buffer
	Workers    bool   `json:",omitempty"` // the client runs handlers side by side, in the order of each key
	Pool       bool   `json:",omitempty"` // PoolSize workers take the records in any order, and acknowledge each
	Handler    bool   `json:",omitempty"` // each record is decoded as JSON, and then waits for 1 ms
	Rate       int    `json:",omitempty"` // records a second: a producer keeps to it, and a consumer's topic gets them live
	Backlog    int    `json:",omitempty"` // the topic has so many times Records, and the consumer stops after Records
	Budget     int64  `json:",omitempty"` // Ottla's MemoryBudget
	API        string `json:",omitempty"` // the URL that a Service calls
	Calls      int    `json:",omitempty"` // the most calls of a Service at once
	BusyKeys   bool   `json:",omitempty"` // a few keys of a Service have a large share of its records
	Profile    string `json:",omitempty"` // the path of the profiles, without .cpu.pprof and .heap.pprof

	BatchBytes    int32 `json:",omitempty"` // franz-go fills its batches up to this size before compression
	ByPartition   bool  `json:",omitempty"` // franz-go handles the partitions of a poll side by side
	Traced        bool  `json:",omitempty"` // the client has its plugin for OpenTelemetry, and records have two headers
	WallFromStart bool  `json:",omitempty"` // a consumer's wall time counts from the creation of its client too

	Way        Way    `json:",omitempty"`
	Format     Format `json:",omitempty"`
	UniqueKeys bool   `json:",omitempty"` // no two records of a shape have the same key
	Registry   string `json:",omitempty"` // the URL of a schema registry
	Ottla      string `json:",omitempty"` // the binary of the command
	Dir        string `json:",omitempty"` // for the files that commands read and print
}

// TLS returns the configuration for the job's connections, or nil without TLS.
func (j Job) TLS() *tls.Config {
	if j.CA == "" {
		return nil
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(j.CA))
	return &tls.Config{RootCAs: roots}
}

// Figures is the result of a measurement. Times are in seconds.
type Figures struct {
	Records    int     `json:"records"`
	CPU        float64 `json:"cpu_s"`
	Wall       float64 `json:"wall_s"`
	PeakMemory int64   `json:"peak_bytes"`
	Allocs     uint64  `json:"allocs,omitempty"` // on Go's heap
	P50        float64 `json:"p50_s,omitempty"`
	P99        float64 `json:"p99_s,omitempty"`
}

// Client is a library under test. It closes nothing: the process ends with the measurement.
type Client interface {
	// Producer returns a producer for j.Output. It reports the outcome of each Submit to acks.
	Producer(j Job, acks *Acks) (Producer, error)
	// Consume reads j.Input from its start, until it fails. It may call handle for several partitions at once.
	Consume(ctx context.Context, j Job, handle Handler) error
	// Pipeline writes the Transform of each record of j.Input to j.Output, and commits every CommitEvery. It returns
	// when p is Done.
	Pipeline(ctx context.Context, j Job, p *Progress) error
}

// Producer writes to one topic. Keys and values do not change, so it need not copy them.
type Producer interface {
	// Submit queues a record. One goroutine calls it.
	Submit(key, value []byte) error
	// Flush starts to send what is queued. It need not wait.
	Flush() error
	// Send waits until the record is acknowledged. Many goroutines call it, and only in jobs of the kind Send.
	Send(key, value []byte) error
}

// Handler takes a record that a consumer has read.
type Handler func(partition int32, offset int64, key, value []byte)
