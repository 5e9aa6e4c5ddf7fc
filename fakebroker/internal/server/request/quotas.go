package request

import (
	"reflect"
	"strings"
	"sync"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/config"
	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	"github.com/ottla-kafka/ottla/fakebroker/internal/network"
	"github.com/ottla-kafka/ottla/fakebroker/internal/prometheus"
	"github.com/ottla-kafka/ottla/fakebroker/internal/quota"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/message"
)

// quotaMeters measure what clients use. A node without quotas has none.
//
// A client that is over its quota gets its response at once, with a throttle time. The broker does not read from that
// connection for so long (KIP-219).
type quotaMeters struct {
	mu     sync.Mutex
	meters quota.Meters
	waits  map[string]time.Duration // total throttle time, by quota name
}

// ApplyQuotas switches to the quotas of an image. The measured usage is kept.
func (srv *Server) ApplyQuotas(img *image.Image) {
	limits := make(quota.Limits)
	for _, e := range img.QuotaEntities() {
		if !e.IP.Set {
			limits[e] = img.Quotas(e)
		}
	}
	if len(limits) == 0 {
		srv.quotas.Store(nil)
		return
	}
	q := srv.quotas.Load()
	if q == nil {
		q = &quotaMeters{meters: quota.Meters{Windows: windows(srv.meta.Config(), "quota"),
			Mutations: windows(srv.meta.Config(), "controller.quota")}}
		q.waits = map[string]time.Duration{}
	}
	q.mu.Lock()
	q.meters.Limits = limits
	q.mu.Unlock()
	srv.quotas.Store(q)
}

// ReportQuotas adds the total throttle time of each kind of quota to a page.
func (srv *Server) ReportQuotas(p *prometheus.Page) {
	q := srv.quotas.Load()
	if q == nil {
		return
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, name := range []string{quota.ProducerByteRate, quota.ConsumerByteRate, quota.RequestTime,
		quota.MutationRate} {
		p.Counter("kafka_server_quota_throttle_seconds_total", "Time for which clients over a quota were asked to wait.", q.waits[name].Seconds(),
			"quota", name, "broker", srv.meta.NodeName())
	}
}

func windows(c *config.Layers, prefix string) quota.Windows {
	return quota.Windows{Samples: int(c.Int(prefix + ".window.num")),
		Size: time.Duration(c.Int(prefix+".window.size.seconds")) * time.Second}
}

// quotaOwner returns the user and client id whose quotas a request counts against.
func (r *Request) quotaOwner() (user, clientID string) {
	_, user, _ = strings.Cut(r.Principal, ":")
	return user, r.Client()
}

// Consume counts an amount against a quota, and returns the throttle time that this causes. The response carries the
// longest throttle time.
func (r *Request) Consume(key string, amount float64) time.Duration {
	if r.quotas == nil {
		return 0
	}
	user, id := r.quotaOwner()
	r.quotas.mu.Lock()
	wait := r.quotas.meters.Consume(key, user, id, amount, time.Now())
	if wait > 0 {
		r.quotas.waits[key] += wait
	}
	r.quotas.mu.Unlock()
	r.throttle = max(r.throttle, wait)
	return wait
}

// consumeTime counts the handler's time against request_percentage, in percent of a second. SASL requests are exempt.
func (r *Request) consumeTime() {
	if r.Key != wire.KeySaslHandshake && r.Key != wire.KeySaslAuthenticate {
		r.Consume(quota.RequestTime, r.x.Timing.Local.Seconds()*100)
	}
}

// A meteredResponse adds the throttle time to a response. That is computed when the connection writes it, because only
// then is the handler's time known.
type meteredResponse struct {
	network.Response
	request *Request
}

// AppendTo implements network.Response.
func (a *meteredResponse) AppendTo(dst []byte) ([]byte, []network.Splice, error) {
	r := a.request
	r.consumeTime()
	if r.throttle > 0 {
		r.x.Throttle = r.throttle
		ms := int32(r.throttle.Milliseconds())
		switch resp := a.Response.(type) {
		case throttledResponse:
			resp.SetThrottle(ms)
		case *messageResponse:
			setThrottle(resp.body, ms)
		}
	}
	return a.Response.AppendTo(dst)
}

// Release implements network.Releaser.
func (a *meteredResponse) Release() {
	if held, ok := a.Response.(network.Releaser); ok {
		held.Release()
	}
}

// setThrottle sets ThrottleTimeMs, if the response has that field. Without it, the client only notices the pause.
func setThrottle(resp message.Response, ms int32) {
	if f := reflect.ValueOf(resp).Elem().FieldByName("ThrottleTimeMs"); f.IsValid() {
		f.SetInt(int64(ms))
	}
}

// MaxFetchBytes limits most to what the client's quota allows over all its windows. A larger response would always be
// throttled.
func (r *Request) MaxFetchBytes(most int) int {
	if r.quotas == nil {
		return most
	}
	user, id := r.quotaOwner()
	r.quotas.mu.Lock()
	defer r.quotas.mu.Unlock()
	limit, _, ok := r.quotas.meters.Limits.Of(quota.ConsumerByteRate, user, id)
	if w := r.quotas.meters.Windows; ok {
		most = min(most, int(min(limit*float64(w.Samples-1)*w.Size.Seconds(), 1<<30)))
	}
	return most
}

// Refund takes back an amount that Consume has counted. The throttle time stays.
func (r *Request) Refund(key string, amount float64) {
	throttle := r.throttle
	r.Consume(key, -amount)
	r.throttle = throttle
}

// Metered reports whether the request counts against quotas.
func (r *Request) Metered() bool { return r.quotas != nil }

// MayMutate counts partitions that a Metered request creates or deletes against controller_mutation_rate (KIP-599).
// Over the quota the client is throttled, and with strict the result is false.
func (r *Request) MayMutate(partitions int, strict bool) bool {
	user, id := r.quotaOwner()
	r.quotas.mu.Lock()
	wait, refused := r.quotas.meters.Mutate(user, id, partitions, strict, time.Now())
	r.quotas.waits[quota.MutationRate] += wait
	r.quotas.mu.Unlock()
	r.throttle = max(r.throttle, wait)
	return !refused
}
