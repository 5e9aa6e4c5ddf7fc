package machine

// Disk is where a driver carries out the first half of Effects. Everything is durable when a method returns, but for Append,
// which Flush makes durable. An error is the end of the replica: what is on the disk is not known any more.
type Disk interface {
	WriteElection(e Election) error
	// Cut has the log end at an offset.
	Cut(offset int64) error
	// WritePiece writes a part of a checkpoint. With the last one it returns what became of the file.
	WritePiece(p *Piece) (*Fetched, error)
	// Append returns full if the disk had no room, and then nothing was written.
	Append(batches []byte) (full bool, err error)
	Flush() error
	// CaughtUp ends History.CatchingUp.
	CaughtUp() error
}

// Persist carries out the first half. Only then may the second half leave. If next is not nil, it has to be the machine's next
// event, after the second half.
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
	if e.Cut != nil {
		if err := d.Cut(*e.Cut); err != nil {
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
