package commits

// The handlers of Run finish the records of a partition in any order, so the offset after one of them may be past
// others that are unfinished. CommitRecords therefore only confirms its records. What is committed is the first record
// that is neither done nor confirmed, or the position after the highest confirmed one if that is lower.

// Confirm takes the position after a record of Run that was passed to CommitRecords.
func (p *Partition) Confirm(next Position) {
	if next.Offset > p.confirmed.Offset {
		p.confirmed = next
	}
}

// Confirmed returns the highest such position. Its offset is -1 if there is none.
func (p *Partition) Confirmed() Position { return p.confirmed }

// ForgetConfirmed is called after a seek, and when Run has returned.
func (p *Partition) ForgetConfirmed() { p.confirmed = nowhere }

// OwesRest reports whether a confirmed record is not committed yet.
func (p *Partition) OwesRest() bool { return p.confirmed.Offset > p.committed.Offset }

// confirmedUpTo returns how far the confirmed records may be committed. Its offset is -1 if there are none.
func (p *Partition) confirmedUpTo(now Progress) Position {
	if p.confirmed.Offset < 0 || p.confirmed.Offset <= now.DoneOrConfirmed.Offset {
		return p.confirmed
	}
	return now.DoneOrConfirmed
}

// RunLeft takes the first record that Run has not finished when it returned.
func (p *Partition) RunLeft(at Position) { p.leftAt = &at }

// AfterRun returns what CommitRecords may commit outside Run, for the record before next. That is no more than the last
// Run has finished, or a later reader has read. The unfinished record itself may be committed, which is how a program
// skips it.
func (p *Partition) AfterRun(next, read Position) Position {
	if p.leftAt == nil {
		return next
	}
	limit := *p.leftAt
	if read.Offset > limit.Offset {
		limit = read
	}
	if next.Offset > limit.Offset+1 {
		return limit
	}
	if next.Offset > p.leftAt.Offset {
		p.leftAt = &next
	}
	return next
}
