package zoo

import (
	"context"
	"fmt"
	"log"
	"sync"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker/harness"
)

const (
	group    = "billing"
	orders   = "orders"
	invoices = "invoices"
	retries  = "billing-retry"
	dead     = "orders-dead"
)

// process is what one process of a service gets.
type process struct {
	k    client.ClusterSource
	done func(id string)
	db   *database
	pod  string // unique
}

// database outlives the processes of a service.
type database struct {
	mu      sync.Mutex
	rows    map[string]bool // has a unique key
	seen    map[string]bool
	offsets map[int32]int64 // of the next record, by partition
	pods    int
}

func newDatabase() *database {
	return &database{rows: map[string]bool{}, seen: map[string]bool{}, offsets: map[int32]int64{}}
}

func (db *database) newProcess(k client.ClusterSource, done func(id string)) *process {
	db.mu.Lock()
	defer db.mu.Unlock()
	db.pods++
	return &process{k: k, done: done, db: db, pod: fmt.Sprint("billing-", db.pods)}
}

// transact is one transaction of the database.
func (p *process) transact(ctx context.Context, f func(*database)) error {
	if err := harness.CallDatabase(ctx, p.k); err != nil {
		return err
	}
	p.db.mu.Lock()
	defer p.db.mu.Unlock()
	f(p.db)
	return nil
}

// insert writes rows, all or none. It calls done only for new ones.
func (p *process) insert(ctx context.Context, ids ...string) error {
	return p.insertAnd(ctx, func(*database) {}, ids...)
}

// insertAt also stores the offset of the record after this one.
func (p *process) insertAt(ctx context.Context, id string, partition int32, offset int64) error {
	return p.insertAnd(ctx, func(db *database) { db.offsets[partition] = max(db.offsets[partition], offset+1) }, id)
}

func (p *process) insertAnd(ctx context.Context, also func(*database), ids ...string) error {
	var added []string
	err := p.transact(ctx, func(db *database) {
		also(db)
		for _, id := range ids {
			if !db.rows[id] {
				db.rows[id] = true
				added = append(added, id)
			}
		}
	})
	for _, id := range added {
		p.done(id)
	}
	return err
}

// position returns the stored offset of a partition.
func (p *process) position(ctx context.Context, partition int32) (offset int64, err error) {
	err = p.transact(ctx, func(db *database) { offset = db.offsets[partition] })
	return offset, err
}

// write stands for a write of 20 ms to a system that the days do not know.
func (p *process) write(ctx context.Context, ids ...string) error {
	if !sleep(ctx, 20*time.Millisecond) {
		return ctx.Err()
	}
	for _, id := range ids {
		p.done(id)
	}
	return nil
}

// retry calls f until it succeeds, or ctx ends.
func retry(ctx context.Context, f func() error) error {
	for {
		err := f()
		if err == nil {
			return nil
		}
		log.Print("will retry: ", err)
		if !sleep(ctx, 5*time.Second) {
			return err
		}
	}
}

func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
	return ctx.Err() == nil
}

// logged is the commonest bug: it logs an error, and continues.
func logged(what string, err error) {
	if err != nil {
		log.Printf("cannot %s: %v", what, err)
	}
}
