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

// quotaMeters measures what clients use. A broker without quotas has none, and measures nothing.
//
// A client that has used too much gets its answer at once, with the time for which it has to be silent; the connection does not
// read for as long, whatever the client does (KIP-219).
type quotaMeters struct {
	mu     sync.Mutex
	meters quota.Meters
	waits  map[string]time.Duration // asked of clients, by the name of the quota
}

// ApplyQuotas takes over the quotas of an image. What clients have used up stays.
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
		q = &quotaMeters{meters: quota.Meters{Windows: windows(srv.meta.Config(), "quota"), Mutations: windows(srv.meta.Config(), "controller.quota")}}
		q.waits = map[string]time.Duration{}
	}
	q.mu.Lock()
	q.meters.Limits = limits
	q.mu.Unlock()
	srv.quotas.Store(q)
}

// ReportQuotas says which quotas have slowed clients down.
func (srv *Server) ReportQuotas(p *prometheus.Page) {
	q := srv.quotas.Load()
	if q == nil {
		return
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, name := range []string{quota.ProducerByteRate, quota.ConsumerByteRate, quota.RequestTime, quota.MutationRate} {
		p.Counter("kafka_server_quota_throttle_seconds_total", "Time for which clients over a quota were asked to wait.", q.waits[name].Seconds(),
			"quota", name, "broker", srv.meta.NodeName())
	}
}

func windows(c *config.Layers, prefix string) quota.Windows {
	return quota.Windows{Samples: int(c.Int(prefix + ".window.num")), Size: time.Duration(c.Int(prefix+".window.size.seconds")) * time.Second}
}

// consumer is whose quotas a request counts for.
func (r *Request) quotaOwner() (user, clientID string) {
	_, user, _ = strings.Cut(r.Principal, ":")
	return user, OrEmpty(r.ClientID)
}

// consume counts what a request has used, and makes the client silent if it was too much.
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

// consumeTime counts the time that the request has taken, without waits, as percent of a second.
func (r *Request) consumeTime() {
	if r.Key != wire.KeySaslHandshake && r.Key != wire.KeySaslAuthenticate {
		r.Consume(quota.RequestTime, r.x.Timing.Local.Seconds()*100)
	}
}

// meteredResponse is an answer that says for how long its client has to be silent. It is decided when the connection writes it:
// only then it is known how long the request took.
type meteredResponse struct {
	network.Answer
	request *Request
}

// AppendTo implements network.Answer.
func (a *meteredResponse) AppendTo(dst []byte) ([]byte, []network.Splice, error) {
	r := a.request
	r.consumeTime()
	if r.throttle > 0 {
		r.x.Silence = r.throttle
		ms := int32(r.throttle.Milliseconds())
		switch resp := a.Answer.(type) {
		case throttledResponse:
			resp.SetThrottle(ms)
		case *messageResponse:
			setThrottle(resp.body, ms)
		}
	}
	return a.Answer.AppendTo(dst)
}

// Release implements network.Releaser.
func (a *meteredResponse) Release() {
	if held, ok := a.Answer.(network.Releaser); ok {
		held.Release()
	}
}

// setThrottle sets the field that nearly all responses have. Versions without it leave it out, and the client notices nothing but
// the silence.
func setThrottle(resp message.Response, ms int32) {
	if f := reflect.ValueOf(resp).Elem().FieldByName("ThrottleTimeMs"); f.IsValid() {
		f.SetInt(int64(ms))
	}
}

// MaxFetchBytes is the most that one fetch may return: what a client may read in all windows. More would never come through.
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
