package dump

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/ottla-kafka/ottla/fakebroker/internal/storage"
	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
	"github.com/ottla-kafka/ottla/wire/record"
)

// openLog opens the log that an index belongs to.
func (p *printer) openLog() (vfs.File, error) {
	return p.fs.Open(strings.TrimSuffix(p.name, filepath.Ext(p.name))+".log", vfs.ReadOnly)
}

// verifyOffsets checks that each entry points to the batch that ends with its offset.
func (p *printer) verifyOffsets(base int64, entries []storage.OffsetEntry) error {
	f, err := p.openLog()
	if err != nil {
		return err
	}
	defer f.Close()
	for _, e := range entries {
		last := int64(-1)
		if h, err := headerAt(f, int64(e.Position)); err == nil {
			last = h.LastOffset()
		}
		if want := base + int64(e.RelativeOffset); last != want {
			p.mismatch("Mismatches", "offset", want, last)
		}
	}
	return p.misfit
}

// verifyTimes checks that each entry has the largest timestamp of the records up to its offset.
func (p *printer) verifyTimes(base int64, entries []storage.TimeEntry) error {
	f, err := p.openLog()
	if err != nil {
		return err
	}
	defer f.Close()
	next, largest := 0, int64(-1)
	for pos := int64(0); pos < f.Size() && next < len(entries); {
		h, err := headerAt(f, pos)
		if err != nil {
			return err
		}
		largest = max(largest, h.MaxTimestamp)
		if e := entries[next]; base+int64(e.RelativeOffset) <= h.LastOffset() {
			if e.Timestamp != largest {
				p.mismatch("Found timestamp mismatch", "timestamp", e.Timestamp, largest)
			}
			next++
		}
		pos += int64(h.Size())
	}
	return p.misfit
}

// mismatch prints an entry that differs from the log. The first one gets a heading.
func (p *printer) mismatch(heading, field string, inIndex, inLog int64) {
	if p.misfit == nil {
		fmt.Fprintf(p.out, "%s in :%s\n", heading, p.name)
		p.misfit = errors.New("the index does not fit its log: start the broker without it, it is built anew")
	}
	fmt.Fprintf(p.out, "  Index %s: %d, log %s: %d\n", field, inIndex, field, inLog)
}

func headerAt(f vfs.File, pos int64) (record.BatchHeader, error) {
	b := make([]byte, record.HeaderSize)
	if err := vfs.ReadFull(f, b, pos); err != nil {
		return record.BatchHeader{}, err
	}
	return record.ParseHeader(b)
}
