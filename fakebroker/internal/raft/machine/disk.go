package machine

// Disk applies the disk effects of a step. Every method syncs before it returns, except Append, which needs Flush. An
// error stops the replica, because the content of the disk is then unknown.
type Disk interface {
	WriteElection(e Election) error
	// Truncate removes the records from offset on.
	Truncate(offset int64) error
	// WritePiece writes a chunk of a snapshot. After the last chunk it returns the outcome.
	WritePiece(p *Piece) (*Fetched, error)
	// Append appends batches. full is true if the disk had no space; then nothing was written.
	Append(batches []byte) (full bool, err error)
	Flush() error
	// CaughtUp ends History.CatchingUp.
	CaughtUp() error
}

// Persist applies the disk effects. The driver may send the messages only afterwards. If next is not nil, it must be
// the machine's next event, after the messages are queued.
func (e *Effects) Persist(d Disk) (next Event, err error) {
	if e.Election != nil {
		if err := d.WriteElection(*e.Election); err != nil {
			return nil, err
		}
	}
	if e.CaughtUp {
		if err := d.CaughtUp(); err != nil {
			return nil, err
		}
	}
	if e.Truncate != nil {
		if err := d.Truncate(*e.Truncate); err != nil {
			return nil, err
		}
	}
	if e.Piece != nil {
		fetched, err := d.WritePiece(e.Piece)
		if err != nil {
			return nil, err
		}
		if fetched != nil {
			next = *fetched
		}
	}
	if len(e.Append) == 0 {
		return next, nil
	}
	full, err := d.Append(e.Append)
	if err == nil && !full && e.Flush {
		err = d.Flush()
	}
	return Written{Full: full}, err
}
