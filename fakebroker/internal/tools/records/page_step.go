package records

import "slices"

// partitionScan is the progress of a page's search in one partition.
//
// A log can only be read forwards, so a search for the newest records goes back in steps. A step is of no use until its
// newest record has arrived. So the first step is one batch, and its size gives the length of the next.
type partitionScan struct {
	// The lock of the search guards changes of these fields.
	unread span
	found  []Record // in the order of the page
	full   bool     // the page has no place for more of its records
	seen   bool     // a record of it has been read

	// The other fields belong to the goroutine that fetches the partition.
	partition, leader int32
	turn              int     // the last fetch that brought a batch of it, or an error
	step              span    // the offsets of the current step that have arrived; empty between steps
	batches           []batch // of step
	batchBytes        int64   // the mean of the latest batches; 0 before the first
	batchOffsets      int64   // likewise
	averaged          int64   // how many batches those means stand for
	gap               int64   // offsets to add to a step, because the last ones had no record
	starved           bool    // the last response had no room for its batch
}

func (l *partitionScan) goesOn() bool { return l.unread.from < l.unread.to }
func (l *partitionScan) done() bool   { return l.full || !l.goesOn() }
func (l *partitionScan) inStep() bool { return l.step.from < l.step.to }

// plan prepares a fetch of about so many offsets, within share bytes. It returns the fetch's limit of bytes. The limit
// is tight, because a broker fills it with the records that follow the wanted ones.
func (l *partitionScan) plan(forward bool, offsets, share int64) (limit int64) {
	const cheap = 16 << 10 // fewer bytes are not worth another round trip
	size, stride := max(1, l.batchBytes), max(1, l.batchOffsets)
	count, slack := int64(1), int64(0)
	if l.batchBytes > 0 {
		count = max(1, min(max((offsets+stride-1)/stride, cheap/size), share/size))
	}
	rest := (l.unread.to - l.step.to + stride - 1) / stride
	switch {
	case forward:
		l.restart(l.unread.from)
		count = max(count, min(l.gap/stride, share/size))
	case l.inStep() && rest <= max(2, 2*share/size):
		count = rest
		slack = min(l.stepBytes(), share-count*size) // the estimate was too low
	case l.inStep(): // its records are larger than expected, so a shorter step replaces it
		l.gap = 0
		fallthrough
	default:
		l.restart(max(l.unread.from, l.unread.to-1-(count-1)*stride-l.gap))
		count = min(count, (l.unread.to-l.step.from+stride-1)/stride)
	}
	return max(min(cheap, share), count*size*33/32+max(slack, 0))
}

func (l *partitionScan) stepBytes() (n int64) {
	for _, b := range l.batches {
		n += int64(len(b.bytes))
	}
	return n
}

func (l *partitionScan) restart(offset int64) { l.step, l.batches = span{offset, offset}, nil }

// add extends the step with the batches of a response.
func (l *partitionScan) add(arrived []batch) {
	l.starved = len(arrived) == 0
	var bytes, count int64
	from := l.step.to
	for _, b := range arrived {
		if b.offsets.from >= l.unread.to || l.step.to >= l.unread.to {
			l.step.to = max(l.step.to, l.unread.to)
			break
		}
		from, l.step.to = min(from, b.offsets.from), max(l.step.to, b.offsets.to)
		bytes += int64(len(b.bytes))
		if !b.marker {
			count++
		}
		if !b.marker && !b.aborted {
			l.batches = append(l.batches, b)
		}
	}
	l.step.from = min(l.step.from, from) // a batch arrives whole, also its records before the wanted offset
	if count > 0 {
		l.average(count, bytes, l.step.to-from)
	}
}

// average adds some batches to the means. One response is too little: a rare large batch often arrives alone.
func (l *partitionScan) average(batches, bytes, offsets int64) {
	const remembered = 32
	all := l.averaged + batches
	l.batchBytes = (l.averaged*l.batchBytes + bytes) / all
	l.batchOffsets = (l.averaged*l.batchOffsets + offsets + all/2) / all
	l.averaged = min(all, remembered)
}

// finish ends the step. It returns a reader of its unread records.
func (l *partitionScan) finish(forward bool) *stepReader {
	r := &stepReader{scan: l, batches: l.batches, offsets: span{max(l.step.from, l.unread.from), min(l.step.to, l.unread.to)}}
	if !forward {
		slices.Reverse(r.batches)
	}
	l.gap = min(8*l.gap+1, l.unread.to) // reading a record resets it
	l.restart(0)
	return r
}

// pass takes offsets out of the unread ones.
func (l *partitionScan) pass(forward bool, read span) {
	if forward {
		l.unread.from = read.to
	} else {
		l.unread.to = read.from
	}
}
