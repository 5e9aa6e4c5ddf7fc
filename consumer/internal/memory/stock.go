package memory

// Stock is what the application has of one partition, in records.
type Stock struct {
	Unfinished int64 // the committed offset cannot pass them yet
	Runnable   int64 // those of them that wait only for a worker
}

// fewRecords keep the workers busy while the next ones are decoded.
const fewRecords = 64

// RunsOut reports whether the partition will soon have nothing for a free worker.
func (s Stock) RunsOut() bool { return s.Runnable < fewRecords }

func (s Stock) low() bool { return s.Unfinished < fewRecords }

// NeedsMore reports whether the partition may get records now that it could not get with its earlier stock.
func (s Stock) NeedsMore(before Stock) bool {
	ranOut := s.RunsOut() && !before.RunsOut()
	fell := s.low() && !before.low()
	emptied := s.Unfinished == 0 && before.Unfinished > 0
	return ranOut || fell || emptied
}
