package producer_test

import (
	"cmp"
	"context"
	"io"
	"net"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// A scenario submits a backlog to one topic of three brokers, and sends four small records a second to another.
type scenario struct {
	name    string
	records int // of 1 kB
	quota   float64
	proxy   bool // a local proxy takes 1 MiB of each connection at once
	warm    bool // a first backlog has crossed the link before the trouble
	late    bool // the backlog begins 5 s after the live records
	trouble func(*fakebroker.Cluster)
	quick   bool // is in the quick sample

	arrive int     // at least so many of the backlog; zero for all
	median float64 // of the live records in seconds, at most
}

func thin(bytesPerSecond int) func(*fakebroker.Cluster) {
	return func(k *fakebroker.Cluster) { k.Net().Bandwidth(bytesPerSecond, fakebroker.Clients) }
}

func slow(d time.Duration) func(*fakebroker.Cluster) {
	return func(k *fakebroker.Cluster) { k.Inject(fault.Produce().Delay(d)) }
}

// interrupted makes a link thin, and adds another fault from 10 s to 30 s.
func interrupted(bytesPerSecond int, by func(*fakebroker.Net) *fakebroker.NetFault) func(*fakebroker.Cluster) {
	return func(k *fakebroker.Cluster) {
		thin(bytesPerSecond)(k)
		time.AfterFunc(10*time.Second, func() { time.AfterFunc(20*time.Second, by(k.Net()).Heal) })
	}
}

func outage(n *fakebroker.Net) *fakebroker.NetFault { return n.Split(fakebroker.Clients) }
func dip(n *fakebroker.Net) *fakebroker.NetFault    { return n.Bandwidth(8000, fakebroker.Clients) }

// Each median is that of an earlier release, except for the link that suddenly has 20 kB/s. There, the whole backlog is
// in flight before a response shows that. At 8 kB/s and at a sudden 100 kB/s the producer only equals the release, at
// 18.5 s and 46 s, so those limits add the tenth by which the order of the goroutines moves a run.
var scenarios = []scenario{
	{name: "8 kB/s", records: 480, trouble: thin(8000), median: 20.5},
	{name: "30 kB/s", records: 1800, trouble: thin(30_000), median: 14, quick: true},
	{name: "100 kB/s", records: 6000, trouble: thin(100_000), median: 14},
	{name: "30 kB/s, late", records: 1800, late: true, trouble: thin(30_000), median: 14},
	{name: "100 kB/s, late", records: 6000, late: true, trouble: thin(100_000), median: 14},
	{name: "1 MB/s", records: 60_000, trouble: thin(1_000_000), median: 8},
	{name: "10 MB/s", records: 100_000, trouble: thin(10_000_000), median: 0.94},
	{name: "quota", records: 75_000, quota: 250_000, median: 11.8},
	{name: "outage at 30 kB/s", records: 1800, trouble: interrupted(30_000, outage), median: 15},
	{name: "dip at 100 kB/s", records: 6000, trouble: interrupted(100_000, dip), median: 3.5, quick: true},
	{name: "suddenly 20 kB/s", records: 1200, warm: true, trouble: thin(20_000), median: 35},
	{name: "suddenly 100 kB/s", records: 9000, warm: true, trouble: thin(100_000), median: 51},
	{name: "proxy at 8 kB/s", records: 480, proxy: true, trouble: thin(8000), median: 20.5},
	{name: "proxy at 60 kB/s", records: 3600, proxy: true, trouble: thin(60_000), median: 14},
	{name: "200 s at 100 kB/s", records: 20_000, trouble: thin(100_000), arrive: 11_300, median: 14},
	{name: "brokers take 1.5 s", records: 30_000, trouble: slow(1500 * time.Millisecond), median: 8},
	{name: "brokers take 5 s", records: 30_000, trouble: slow(5 * time.Second), median: 29},
	{name: "brokers take 5 s, late", records: 30_000, late: true, trouble: slow(5 * time.Second), median: 27},
	{name: "brokers take 12 s", records: 9000, trouble: slow(12 * time.Second), median: 63, quick: true},
	{name: "brokers suddenly take 12 s", records: 15_000, warm: true, trouble: slow(12 * time.Second), median: 76},
	{name: "brokers take 1.5 to 12 s", records: 20_000, median: 38, trouble: func(k *fakebroker.Cluster) {
		uneven(k, 1, 1500*time.Millisecond, 12*time.Second)
	}},
}

// throughProxy returns a connection whose writes block only when 1 MiB is waiting.
func throughProxy(far net.Conn) net.Conn {
	near, proxy := net.Pipe()
	held := make(chan []byte, 256)
	go func() {
		defer close(held)
		for {
			chunk := make([]byte, 4<<10)
			n, err := proxy.Read(chunk)
			if err != nil {
				far.Close()
				return
			}
			held <- chunk[:n]
		}
	}()
	go func() {
		for chunk := range held {
			far.Write(chunk) // after an error, the copy below ends the connection
		}
	}()
	go func() {
		io.Copy(proxy, far)
		proxy.Close()
	}()
	return near
}

func (x scenario) start(t *testing.T) (*fakebroker.Cluster, *producer.Producer) {
	k := fakebroker.Start(t, fakebroker.Brokers(3), fakebroker.Topic("orders", 12), fakebroker.Topic("live", 3),
		fakebroker.Quota(fakebroker.QuotaSpec{ProducerByteRate: cmp.Or(x.quota, 1e12)}))
	k.Net().Delay(10*time.Millisecond, fakebroker.Clients)
	dial := func(ctx context.Context, network, addr string) (net.Conn, error) {
		conn, err := k.DialContext(ctx, network, addr)
		if err == nil && x.proxy {
			conn = throughProxy(conn)
		}
		return conn, err
	}
	cl, err := client.New(client.Seeds(k.Addrs()...), client.Dialer(dial), client.Logger(nil))
	require.NoError(t, err)
	t.Cleanup(func() { cl.Close() })
	p, err := producer.New(cl)
	require.NoError(t, err)
	require.NoError(t, p.Warm(t.Context(), "orders", "live"))
	return k, p
}

// submitBacklog returns how many of n records have arrived.
func submitBacklog(t *testing.T, p *producer.Producer, n int) (arrived int) {
	var results sync.WaitGroup
	done := func(_ producer.Ack, err error) {
		if err == nil {
			arrived++
		}
		results.Done()
	}
	value := make([]byte, 1000)
	for i := range int32(n) {
		results.Add(1)
		if p.Submit(t.Context(), producer.Record{Topic: "orders", Value: value}.To(i%12), done) != nil {
			results.Done()
		}
	}
	results.Wait()
	return arrived
}

// sendLive sends records until stop is called. stop returns their times in order, and how many have failed.
func sendLive(t *testing.T, p *producer.Producer) (stop func() ([]time.Duration, int)) {
	var mu sync.Mutex
	var took []time.Duration
	var failed int
	var calls sync.WaitGroup
	ctx, cancel := context.WithCancel(t.Context())
	calls.Go(func() {
		for i := int32(0); ctx.Err() == nil; i++ {
			calls.Go(func() {
				began := time.Now()
				_, err := p.Send(t.Context(), producer.Record{Topic: "live", Value: make([]byte, 100)}.To(i%3))
				mu.Lock()
				defer mu.Unlock()
				took = append(took, time.Since(began))
				if err != nil {
					failed++
				}
			})
			time.Sleep(250 * time.Millisecond)
		}
	})
	return func() ([]time.Duration, int) {
		cancel()
		calls.Wait()
		slices.Sort(took)
		return took, failed
	}
}

func (x scenario) run(t *testing.T) {
	k, p := x.start(t)
	if x.warm {
		submitBacklog(t, p, 5000)
	}
	if x.trouble != nil {
		x.trouble(k)
	}

	stop := sendLive(t, p)
	if x.late {
		time.Sleep(5 * time.Second)
	}
	began := time.Now()
	arrived := submitBacklog(t, p, x.records)
	took := time.Since(began)
	live, failed := stop()
	median := live[len(live)/2]
	t.Logf("%d of %d in %.1f s; live: median %.2f s, longest %.1f s, %d of %d failed",
		arrived, x.records, took.Seconds(), median.Seconds(), live[len(live)-1].Seconds(), failed, len(live))
	require.Zero(t, failed)
	require.GreaterOrEqual(t, arrived, cmp.Or(x.arrive, x.records))
	require.LessOrEqual(t, median.Seconds(), x.median)
}

func TestLiveRecordsBesideABacklog(t *testing.T) {
	wiretest.LongTest(t)
	for _, x := range scenarios {
		if wiretest.Effort(t, x.quick, true) {
			t.Run(x.name, func(t *testing.T) { synctest.Test(t, x.run) })
		}
	}
}

func TestANewProducerClosesAfterOneRequestToASlowBroker(t *testing.T) {
	for _, delay := range []time.Duration{time.Second, 5 * time.Second, 20 * time.Second} {
		synctest.Test(t, func(t *testing.T) {
			k, p := scenario{}.start(t)
			slow(delay)(k)
			began := time.Now()
			for i := range int32(2500) {
				require.NoError(t, p.Submit(t.Context(), kilobyte(int(i)).To(i%12), nil))
			}
			require.NoError(t, p.Close())
			require.Less(t, time.Since(began), delay+100*time.Millisecond)
		})
	}
}

// The system's buffers and writev take part here. The large record takes three times request.timeout.ms.
func TestAThinLinkOverRealSockets(t *testing.T) {
	if wiretest.Effort(t, true, false) {
		t.Skip("it takes 10 s of real time")
	}
	const bytesPerSecond, buffer = 150_000, 32 << 10
	k := fakebroker.Start(t, fakebroker.Topic("orders", 12))
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer listener.Close()
	pass := func(near net.Conn) {
		defer near.Close()
		near.(*net.TCPConn).SetReadBuffer(buffer)
		far, err := k.DialContext(t.Context(), "tcp", k.Addrs()[0])
		if err != nil {
			return
		}
		defer far.Close()
		go io.Copy(near, far)
		for chunk := make([]byte, 4<<10); err == nil; {
			var n int
			n, err = near.Read(chunk)
			time.Sleep(time.Duration(n) * time.Second / bytesPerSecond)
			far.Write(chunk[:n])
		}
	}
	go func() {
		for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
			go pass(conn)
		}
	}()

	cl, err := client.New(client.Seeds(k.Addrs()...), client.RequestTimeout(2*time.Second),
		client.Dialer(func(ctx context.Context, network, _ string) (net.Conn, error) {
			conn, err := new(net.Dialer).DialContext(ctx, network, listener.Addr().String())
			if err == nil {
				conn.(*net.TCPConn).SetWriteBuffer(buffer)
			}
			return conn, err
		}))
	require.NoError(t, err)
	defer cl.Close()
	p, err := producer.New(cl)
	require.NoError(t, err)
	_, err = p.Send(t.Context(), producer.Record{Topic: "orders", Value: make([]byte, 6*bytesPerSecond)})
	require.NoError(t, err)
	require.Equal(t, 500, submitBacklog(t, p, 500))
	t.Logf("%d retries", cl.Metrics().SendRetries)
}

func TestLaterRecordsDoNotKeepADeadConnectionAlive(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k, p := scenario{}.start(t)
		large := producer.Record{Topic: "live", Value: make([]byte, 20_000)}.To(0)
		for range 5 {
			_, err := p.Send(t.Context(), large)
			require.NoError(t, err)
		}

		require.NoError(t, k.Pause(t.Context(), k.Leader("live", 0)))
		began := time.Now()
		for range 4 {
			require.NoError(t, p.Submit(t.Context(), large, nil))
			time.Sleep(8 * time.Second)
		}
		require.NoError(t, p.Flush(t.Context()))
		require.Less(t, time.Since(began), 35*time.Second)
	})
}
