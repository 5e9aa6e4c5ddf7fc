package records

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/client/seam/wait"
	"github.com/ottla-kafka/ottla/wire/compress"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// A response is of no use until all of it has arrived, so its size follows the link.
const (
	firstResponse = 256 << 10
	smallResponse = 64 << 10 // a smaller one measures the round trip, and not the bandwidth
	responseTime  = time.Second
)

// fetcher reads the partitions that had one leader when the search began.
//
// It sends its own fetch requests. A consumer hides the records of a batch that lie before its position, so each step
// back would download that batch again. A new consumer also needs several round trips before it fetches.
type fetcher struct {
	*pageSearch
	own      []*partitionScan
	codecs   *compress.Decompressor
	fetches  int
	budget   int64         // the bytes of the next response
	largest  int64         // the bytes of the largest batch so far
	quickest time.Duration // of all fetches; an upper bound of the round trip
}

func (f *fetcher) run(ctx context.Context) error {
	for ctx.Err() == nil {
		asked, req := f.request()
		if len(asked) == 0 {
			return nil
		}
		began := time.Now()
		bytes, err := f.fetch(ctx, asked, req)
		if err := f.readSteps(ctx, asked); err != nil {
			return err
		}
		switch {
		case ctx.Err() != nil:
		case err != nil && !client.Retriable(err):
			return err
		case err != nil || bytes == 0:
			_ = wait.Sleep(ctx, f.Client.Config().RetryBackoff) // the loop checks ctx
			f.findLeaders(ctx)
		default:
			f.measure(bytes, time.Since(began))
		}
	}
	return nil
}

// measure sizes the next response. The time includes decoding, which may be slower than the link.
func (f *fetcher) measure(bytes int64, took time.Duration) {
	f.quickest = min(f.quickest, took)
	planned := responseTime + min(2*f.quickest, responseTime/2)
	fitting := min(maxResponse, max(smallResponse, bytes*int64(planned)/int64(max(took, 1))))
	if bytes < smallResponse && took < planned {
		fitting = max(fitting, firstResponse, f.budget)
	}
	f.budget = fitting
}

// due returns the partitions for the next fetch. Only the first is sure to get a batch, so they take turns. mu is held.
func (f *fetcher) due() []*partitionScan {
	list := slices.DeleteFunc(slices.Clone(f.own), (*partitionScan).done)
	if len(list) == 0 {
		return nil
	}
	// With large batches, a partition that has its part of the page waits. The others may show that it needs no more.
	part := pageSize / len(f.open())
	behind := slices.DeleteFunc(slices.Clone(list), func(l *partitionScan) bool { return len(l.found) > part })
	if len(behind) > 0 && len(f.query.Filter) == 0 && f.largest >= smallResponse {
		list = behind
	}
	slices.SortFunc(list, func(a, b *partitionScan) int { // unfinished steps go first, because they hold memory
		return cmp.Or(len(b.batches)-len(a.batches), a.turn-b.turn, int(a.partition-b.partition))
	})
	leader := list[0].leader
	return slices.DeleteFunc(list, func(l *partitionScan) bool { return l.leader != leader })
}

// request plans the next fetch. It asks for no partition if the fetcher has finished.
func (f *fetcher) request() (asked []*partitionScan, req *message.FetchRequest) {
	f.mu.Lock()
	defer f.mu.Unlock()
	asked = f.due()
	topic, open := message.FetchRequestFetchTopic{Topic: f.query.Topic}, len(f.open())
	room := f.budget * 17 / 16 // with the margins of the partitions
	for i, l := range asked {
		offsets := l.unread.to - l.unread.from
		if n := len(l.found); len(f.query.Filter) == 0 { // its part of the page, or more if that was too little
			offsets = int64(min(f.enough-n, max(pageSize/open+2-n, n/2, 1)))
		} else if n > 0 {
			offsets = min(offsets, int64(f.page.Searched)*pageSize/int64(n*open)+1)
		}
		limit := l.plan(f.query.Forward, offsets, f.budget/int64(len(asked)))
		if l.starved {
			limit = max(limit, f.largest*9/8)
		}
		room -= limit
		if room < 0 && i > 0 { // the broker would send a part of a batch, which is of no use
			asked = asked[:i]
			break
		}
		topic.Partitions = append(topic.Partitions, message.FetchRequestFetchPartition{Partition: l.partition,
			FetchOffset: l.step.to, PartitionMaxBytes: int32(min(limit, maxResponse)),
			CurrentLeaderEpoch: -1, LastFetchedEpoch: -1, LogStartOffset: -1, HighWatermark: 1<<63 - 1})
	}
	req = message.NewFetchRequest()
	req.MaxWaitMs, req.MinBytes = 10, 1
	req.MaxBytes = maxResponse
	req.IsolationLevel, req.Topics = int8(f.query.Isolation), []message.FetchRequestFetchTopic{topic}
	return asked, req
}

// fetch adds a response to the steps of the partitions, and returns the size of its records.
func (f *fetcher) fetch(ctx context.Context, asked []*partitionScan, req *message.FetchRequest) (bytes int64, failed error) {
	const lastWithNames = 12 // later versions need the id of the topic
	f.fetches++
	asked[0].turn = f.fetches
	if _, known := f.Client.Topology().Brokers[asked[0].leader]; !known {
		return 0, errcode.LeaderNotAvailable
	}
	reply, err := seam.IssueAndWait(ctx, f.Client, asked[0].leader, f.lane,
		&seam.Call{Key: req.Key(), MaxVersion: lastWithNames, Append: req.AppendTo})
	if err != nil {
		return 0, err
	}
	answer, err := seam.Answer(req, reply)
	if err != nil {
		return 0, err
	}
	resp := answer.(*message.FetchResponse)
	for _, t := range resp.Responses {
		for _, p := range t.Partitions {
			l := f.all[p.PartitionIndex]
			if !slices.Contains(asked, l) {
				continue
			}
			bytes += int64(len(p.Records))
			if err := f.receive(ctx, l, &p); err != nil {
				failed = f.errorOf(l, err)
			}
		}
	}
	return bytes, cmp.Or(failed, errcode.Code(resp.ErrorCode).Err())
}

func (f *fetcher) receive(ctx context.Context, l *partitionScan, p *message.FetchResponsePartitionData) error {
	code := errcode.Code(p.ErrorCode)
	if code == errcode.OffsetOutOfRange || (code == errcode.None && p.HighWatermark <= l.step.to) {
		return f.narrow(ctx, l)
	} else if code != errcode.None {
		return code
	}
	arrived, err := splitBatches(p, f.codecs)
	for _, b := range arrived {
		l.turn, f.largest = f.fetches, max(f.largest, int64(len(b.bytes)))
	}
	l.add(arrived)
	return err
}

// narrow gives up the offsets that retention or a truncation has removed since the search began.
func (f *fetcher) narrow(ctx context.Context, l *partitionScan) error {
	q := f.query
	q.Partitions = []int32{l.partition}
	now, err := f.scans(ctx, q, slices.Clone(q.Ends))
	if err != nil {
		return err
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	kept := now[l.partition].unread
	l.unread = span{max(l.unread.from, kept.from), min(l.unread.to, kept.to)}
	l.restart(0)
	return nil
}

// findLeaders updates the leaders. After an error the next fetch tries the same ones again.
func (f *fetcher) findLeaders(ctx context.Context) {
	req := message.NewMetadataRequest()
	req.Topics, req.AllowAutoTopicCreation = []message.MetadataRequestTopic{{Name: &f.query.Topic}}, false
	resp, err := f.Client.Request(ctx, client.AnyBroker(), req)
	if err != nil {
		return
	}
	for _, t := range resp.(*message.MetadataResponse).Topics {
		for _, p := range t.Partitions {
			if l := f.all[p.PartitionIndex]; slices.Contains(f.own, l) {
				l.leader = p.LeaderId
			}
		}
	}
}

// readSteps reads the steps that have arrived. The partitions take turns, because time may end before all is decoded.
func (f *fetcher) readSteps(ctx context.Context, asked []*partitionScan) (failed error) {
	var readers []*stepReader
	for _, l := range asked {
		if l.inStep() && (f.query.Forward || l.step.to >= l.unread.to) {
			readers = append(readers, l.finish(f.query.Forward))
		}
	}
	for len(readers) > 0 && ctx.Err() == nil {
		readers = slices.DeleteFunc(readers, func(r *stepReader) bool {
			raw, ok, err := r.next(&f.query, f.codecs)
			switch {
			case err != nil:
				failed = f.errorOf(r.scan, err)
			case ok:
				return !f.take(r.scan, raw, r.transactional)
			default: // the rest has only transaction markers or gaps
				f.mu.Lock()
				defer f.mu.Unlock()
				r.scan.pass(f.query.Forward, r.offsets)
			}
			return true
		})
		f.rank()
	}
	return failed
}

func (f *fetcher) errorOf(l *partitionScan, err error) error {
	return fmt.Errorf("reading partition %d of %s: %w", l.partition, f.query.Topic, err)
}
