package fetch

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/quota"
	"github.com/ottla-kafka/ottla/fakebroker/internal/replica/machine"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/cluster"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/replicas"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/request"
	"github.com/ottla-kafka/ottla/fakebroker/internal/storage"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/acl"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// A Handler serves the Fetch requests of consumers and followers, and owns their sessions.
type Handler struct {
	meta     *cluster.Metadata
	replicas *replicas.Manager
	sessions *sessionCache
	reads    atomic.Int64
}

// NewHandler returns a handler without sessions. random draws from [0, n), for session ids.
func NewHandler(meta *cluster.Metadata, m *replicas.Manager, random func(n int64) int64) *Handler {
	slots := int(meta.Config().Int("max.incremental.fetch.session.cache.slots"))
	return &Handler{meta: meta, replicas: m, sessions: newFetchSessions(slots, random, m.Wake)}
}

// Invalidate makes the next fetch of every session read all its partitions. Call it when ACLs or brokers have changed:
// a read may then give another result although the log is the same.
func (h *Handler) Invalidate() { h.sessions.generation.Add(1) }

// Reads returns how many partition reads all fetches have done. Tests check the cost of idle sessions with it.
func (h *Handler) Reads() int64 { return h.reads.Load() }

// Handle serves a Fetch request. It reads, and responds at once if there is enough. Otherwise it waits in the purgatory
// until min.bytes are available, a partition has an error, or max.wait has passed since the request arrived. Then it
// reads again, so a response always comes from a fresh read.
//
//	session -> partitions -> read ──enough──> response
//	                           └──not yet──> purgatory ──change, deadline──> read -> response
//
// An incremental fetch reads only the partitions that have changed; see watch.go. Waiting and waking cost nothing per
// record. The second read runs on the connection's goroutine.
func (h *Handler) Handle(r *request.Request) {
	req := r.Body.(*message.FetchRequest)
	if req.IsolationLevel < 0 || req.IsolationLevel > 1 {
		reject(r, req, errcode.UnknownServerError)
		return
	}
	f := &fetch{
		handler:   h,
		request:   r,
		replica:   req.ReplicaId,
		minBytes:  int(req.MinBytes),
		maxBytes:  int(min(req.MaxBytes, h.fetchMaxBytes())),
		bound:     storage.BoundHighWatermark,
		committed: req.IsolationLevel == 1,
	}
	f.brokerEpoch = machine.AnyEpoch
	if r.Version >= 15 {
		f.replica, f.brokerEpoch = req.ReplicaState.ReplicaId, req.ReplicaState.ReplicaEpoch
	}
	switch {
	case f.replica >= 0:
		f.bound = storage.BoundLogEnd
		f.signal = h.replicas.FollowerSignal(f.replica)
		f.signalCount = f.signal.Count()
	case f.committed:
		f.bound = storage.BoundStable
	}
	if f.replica < 0 {
		f.maxBytes = r.MaxFetchBytes(f.maxBytes)
		if h.replicas.RackAware() {
			f.rack = req.RackId
		}
	}
	f.maxWait = time.Duration(req.MaxWaitMs) * time.Millisecond
	if f.signal != nil {
		f.maxWait = f.signal.MaxWait(r.Received, f.maxWait)
	}
	var code errcode.Code
	f.ctx, code = h.sessions.context(req, r.Version, f.reader(), r.Received)
	if code != errcode.None {
		r.RespondRaw(&response{request: r, code: code})
		return
	}
	f.authorize(f.ctx.parts)
	f.readAndRespond()
}

func (f *fetch) reader() fetchReader {
	r := f.request
	who := fetchReader{replica: f.replica, brokerEpoch: f.brokerEpoch, committed: f.committed, leaderOnly: f.leaderOnly(), rack: f.rack,
		faulted: r.Faulted()}
	if r.Restricted() {
		who.principal, who.host = r.Principal, r.Host()
	}
	return who
}

// authorize marks the partitions that the client may not read. A follower needs CLUSTER_ACTION instead of READ.
func (f *fetch) authorize(parts []partition) {
	r := f.request
	if !r.Restricted() || len(parts) == 0 {
		return
	}
	if f.replica >= 0 {
		if !r.MayCluster(acl.ClusterAction) {
			for i := range parts {
				parts[i].denied = true
			}
		}
		return
	}
	var topics topicPermissions
	for i := range parts {
		fp := &parts[i]
		if i > 0 && sameTopic(r.Version, fp, &parts[i-1]) {
			fp.denied = parts[i-1].denied
			continue
		}
		name, known := f.handler.meta.TopicName(r.Version >= 13, fp.name, fp.id)
		fp.denied = known && !topics.may(r, acl.Read, name)
	}
}

// reject responds with one error code for the request and for each partition, as Kafka does for an unknown isolation
// level.
func reject(r *request.Request, req *message.FetchRequest, code errcode.Code) {
	ctx := &fetchContext{parts: requested(req)}
	for i := range ctx.parts {
		ctx.parts[i].result = failedFetch(code)
		ctx.parts[i].result.abortedSet = true
	}
	r.RespondRaw(&response{request: r, code: code, ctx: ctx})
}

// A fetch is the state of one Fetch request.
type fetch struct {
	handler     *Handler
	request     *request.Request
	ctx         *fetchContext
	replica     int32            // broker id of the follower; negative for a consumer
	brokerEpoch int64            // of the follower
	registered  bool             // the first read is done, and has recorded a follower's offsets
	signal      *replicas.Signal // ends a follower's wait early; nil for a consumer
	signalCount int64            // signal.Count() when the request arrived
	maxWait     time.Duration    // since arrival
	minBytes    int
	maxBytes    int
	rack        string // of a consumer that may get a preferred read replica; else empty
	bound       storage.Bound
	committed   bool // read_committed: the response lists aborted transactions

	bytes   int  // read, over all partitions
	urgent  bool // an error, a divergence or more data: respond without waiting
	lost    bool // stop waiting: a partition was deleted or moved, or the follower was signalled
	readers int  // partitions that exist and that the client may read, idle ones included
}

// A partition is one partition of a fetch: the request's parameters and the result of the read.
type partition struct {
	cached *cachedPartition // its entry in the session; nil without a session
	params

	p        *replicas.Partition // nil when it is unknown
	watched  *replicas.Partition // copy of cachedPartition.watched
	readable int64               // storage.Log.Readable at the time of the read
	denied   bool                // the client may not read it
	withheld bool                // a throttled follower gets no records now
	omitted  bool                // unchanged, so an incremental response leaves it out
	result   readResult
}

// params are the fields of a Fetch request for one partition. A session keeps them between requests.
type params struct {
	name         string // topic, up to version 12
	id           wire.UUID
	index        int32
	maxBytes     int32
	offset       int64
	currentEpoch int32 // the current leader epoch that the client knows, or -1
	fetchedEpoch int32 // the epoch of the last record that the client has, or -1
	logStart     int64 // a follower's log start offset
}

// readResult is the part of a response for one partition.
type readResult struct {
	code          errcode.Code
	highWatermark int64
	stable        int64
	logStart      int64
	diverging     storage.EpochEnd // Epoch is -1 if the logs do not diverge
	leader, epoch int32            // the current leader, for errors that name it; else -1
	preferred     int32            // the preferred read replica, in which case nothing was read; else -1
	aborted       []storage.AbortedTxn
	abortedSet    bool // encode aborted as a list, even if it is empty, and not as null
	records       storage.Records
	size          int
	unchanged     bool // another read gives the same, and changes no ISR state, until the partition changes
}

func (h *Handler) fetchMaxBytes() int32 { return int32(h.meta.Config().Int("fetch.max.bytes")) }

// read reads every partition in order, within the size limits of the request. The first batch found is returned whole
// even if it exceeds them, so that a consumer cannot get stuck.
func (f *fetch) read() {
	left, oversize := f.maxBytes, true
	f.bytes = 0
	f.urgent = false
	f.readers = f.ctx.idle
	f.handler.reads.Add(int64(len(f.ctx.parts)))
	for i := range f.ctx.parts {
		fp := &f.ctx.parts[i]
		f.readPartition(fp, left, oversize)
		if fp.result.size > 0 {
			oversize = false
			left = max(0, left-fp.result.size)
			f.bytes += fp.result.size
		}
	}
}

func failedFetch(code errcode.Code) readResult {
	return readResult{code: code, highWatermark: -1, stable: -1, logStart: -1,
		diverging: noDivergence, leader: -1, epoch: -1, preferred: machine.NoBroker}
}

func (f *fetch) readPartition(fp *partition, left int, oversize bool) {
	h := f.handler
	t, code := h.fetchTopic(f.request.Version, fp)
	fp.p = t.Partition(fp.index)
	if code == errcode.None && fp.p == nil {
		code = errcode.UnknownTopicOrPartition
	}
	if code == errcode.None {
		code = f.request.InjectedError(t.Name, fp.index)
		f.urgent = f.urgent || code != errcode.None
	}
	if code != errcode.None {
		fp.result = failedFetch(code)
		fp.result.abortedSet = true // as in Kafka: an empty list for these errors, null for others
		return
	}
	f.readers++
	fp.p, code = h.replicas.Hosted(t, fp.index)
	if code == errcode.None {
		f.ctx.watch(fp)
		code = f.readReplica(fp, left, oversize)
	}
	if code != errcode.None {
		fp.result = failedFetch(code)
		f.urgent = true
		if f.request.Version >= 16 && (code == errcode.NotLeaderOrFollower || code == errcode.FencedLeaderEpoch) {
			fp.result.leader, fp.result.epoch, _ = h.replicas.CurrentLeader(f.request.Listener, t, fp.index)
		}
	}
}

// readReplica reads one partition. It checks for divergence first: a reader whose log differs from ours must truncate
// before it gets more. A follower's offsets are recorded only in the first read of a request.
func (f *fetch) readReplica(fp *partition, left int, oversize bool) (code errcode.Code) {
	diverging := noDivergence
	if f.replica >= 0 && !f.registered {
		a := fp.p.Replica.Fetched(f.request.Received, &machine.Fetch{Replica: f.replica, BrokerEpoch: f.brokerEpoch, LeaderEpoch: fp.currentEpoch,
			Offset: fp.offset, LastEpoch: fp.fetchedEpoch, LogStart: fp.logStart,
			Throttled: f.handler.replicas.LeaderThrottled(fp.p)})
		code = a.Code
		diverging = a.Diverging
		fp.withheld = a.Withheld
	} else {
		code = fp.p.MayRead(fp.currentEpoch, f.leaderOnly())
		if code == errcode.None && f.replica < 0 &&
			fp.fetchedEpoch >= 0 {
			diverging, code = divergence(fp.p.Log, fp)
		}
	}
	if code != errcode.None {
		return code
	}
	res := readResult{diverging: diverging, leader: -1, epoch: -1, preferred: machine.NoBroker}
	if f.rack != "" {
		res.preferred = fp.p.Replica.ReadReplica(f.rack, fp.offset)
	}
	if diverging.Epoch >= 0 || res.preferred != machine.NoBroker || fp.withheld {
		res.logStart, res.stable, res.highWatermark, _ = fp.p.Log.Offsets()
		fp.result = res
		f.urgent = f.urgent || !fp.withheld
		return errcode.None
	}
	return f.readLog(fp, res, left, oversize)
}

// leaderOnly reports whether only the leader may serve this fetch. Since KIP-392, followers may serve consumers.
func (f *fetch) leaderOnly() bool { return f.replica >= 0 || f.request.Version < 11 }

func (f *fetch) readLog(fp *partition, res readResult, left int, oversize bool) errcode.Code {
	log := fp.p.Log
	limit := min(int(fp.maxBytes), left)
	if limit < 0 {
		return errcode.UnknownServerError
	}
	data, err := log.Read(fp.offset, limit, f.bound, oversize)
	if err != nil {
		return storage.CodeOf(err)
	}
	if r := f.request; f.replica < 0 && !f.registered {
		fp.p.Readers.Add(replicas.Read{Conn: r.Peer(), ClientID: r.Client(), Offset: fp.offset, Arrived: r.Received})
	}
	fp.readable = data.Readable
	res.highWatermark = data.HighWatermark
	res.stable = data.LastStableOffset
	res.logStart = data.LogStartOffset
	res.records, res.size = data.Records, data.Records.Len
	res.aborted, res.abortedSet = data.Aborted, f.committed
	if m := f.request.Profile(); m != nil && m.UnsortedAborts {
		res.aborted = slices.Clone(res.aborted)
		slices.Reverse(res.aborted)
	}
	end := data.HighWatermark
	switch f.bound {
	case storage.BoundStable:
		end = data.LastStableOffset
	case storage.BoundLogEnd:
		end = data.LogEndOffset
	}
	// The read stopped at a segment end or a size limit, and more is available. Waiting would gain nothing.
	f.urgent = f.urgent || (res.size > 0 && data.NextOffset < end)
	res.unchanged = fp.cached != nil && fp.offset >= end &&
		(f.replica < 0 || (data.HighWatermark == end && fp.p.Replica.InSync(f.replica)))
	fp.result = res
	return errcode.None
}

var noDivergence = storage.EpochEnd{Epoch: -1, EndOffset: -1}

// divergence compares the epoch of a reader's last record with the log (KIP-320, KIP-595). A result with epoch -1 means
// that they agree. A follower that has no record of that epoch yet returns OFFSET_OUT_OF_RANGE, as in Kafka.
func divergence(log *storage.Log, fp *partition) (storage.EpochEnd, errcode.Code) {
	if fp.offset < log.LogStartOffset() {
		return noDivergence, errcode.OffsetOutOfRange
	}
	end := log.EndOffsetForEpoch(fp.fetchedEpoch)
	if end.Epoch < 0 || end.EndOffset < 0 {
		return noDivergence, errcode.OffsetOutOfRange
	}
	if end.Epoch < fp.fetchedEpoch || end.EndOffset < fp.offset {
		return end, errcode.None
	}
	return noDivergence, errcode.None
}

func (h *Handler) fetchTopic(version int16, fp *partition) (*replicas.Topic, errcode.Code) {
	if fp.denied {
		return nil, errcode.TopicAuthorizationFailed
	}
	return h.replicas.Find(version >= 13, fp.name, fp.id)
}

// enough reports whether the fetch can respond without waiting.
func (f *fetch) enough() bool {
	return f.readers == 0 || f.urgent || f.bytes >= f.minBytes
}

// readAndRespond reads, and then responds or waits. It runs again after each wait, because the purgatory only counts
// bytes. A partition that was deleted or moved ends the wait for the whole request.
func (f *fetch) readAndRespond() {
	if had := len(f.ctx.parts); f.registered {
		f.ctx.gather()
		f.authorize(f.ctx.parts[had:])
	}
	f.read()
	f.registered = true
	if f.maxWait > 0 && !f.lost && !f.enough() {
		if left := f.maxWait - time.Since(f.request.Received); left > 0 {
			f.wait(left)
			return
		}
	}
	f.respond()
}

// release releases the files that the last read holds open.
func (c *fetchContext) release() {
	for i := range c.parts {
		c.parts[i].result.records.Release()
	}
}

// respond sends the result of the last read. The session decides which partitions the response includes.
func (f *fetch) respond() {
	if f.replica < 0 && f.request.Consume(quota.ConsumerByteRate, float64(f.bytes)) > 0 {
		f.respondThrottled()
		return
	}
	f.count()
	if f.replica < 0 && f.urgent {
		f.noteRefusals()
	}
	for i := range f.ctx.parts {
		if fp := &f.ctx.parts[i]; f.replica >= 0 && fp.result.size > 0 {
			f.handler.replicas.CountReplicated(fp.p, fp.result.size)
		}
	}
	a := &response{request: f.request, ctx: f.ctx}
	f.ctx.finishRead(f.request.Received)
	if f.replica < 0 && f.request.Version >= 16 && f.urgent {
		a.hints = f.leaderHints()
	}
	f.request.RespondRaw(a)
}

// respondThrottled sends an empty response to a consumer that is over its quota. The session does not change, and the
// bytes that were read do not count against the quota.
func (f *fetch) respondThrottled() {
	r := f.request
	r.Refund(quota.ConsumerByteRate, float64(f.bytes))
	empty := &response{request: r, ctx: &fetchContext{sessionID: f.ctx.sessionID}}
	f.ctx.release()
	f.ctx.done()
	r.RespondRaw(empty)
}

// leaderHints returns the endpoints of the leaders that the response names (KIP-951).
func (f *fetch) leaderHints() []message.FetchResponseNodeEndpoint {
	var hints []message.FetchResponseNodeEndpoint
	seen := make(map[int32]bool)
	for i := range f.ctx.parts {
		fp := &f.ctx.parts[i]
		if fp.result.leader < 0 || seen[fp.result.leader] {
			continue
		}
		seen[fp.result.leader] = true
		t, _ := f.handler.fetchTopic(f.request.Version, fp)
		if id, _, node := f.handler.replicas.CurrentLeader(f.request.Listener, t, fp.index); node != nil {
			hints = append(hints, message.FetchResponseNodeEndpoint{NodeId: id,
				Host: f.request.AdvertisedHost(node.Host), Port: node.Port, Rack: node.Rack})
		}
	}
	return hints
}

// count adds the bytes of a consumer's response to the metrics of its topics.
func (f *fetch) count() {
	if f.replica >= 0 || f.bytes == 0 {
		return
	}
	for i := range f.ctx.parts {
		if fp := &f.ctx.parts[i]; fp.result.size > 0 {
			fp.p.Topic.CountFetched(int64(fp.result.size))
		}
	}
}

// topicPermissions caches authorization results by topic. The first topic needs no allocation, and most fetches have
// only one.
type topicPermissions struct {
	first   string
	allowed bool
	others  map[string]bool
}

func (a *topicPermissions) may(r *request.Request, o acl.Operation, name string) bool {
	if a.first == "" {
		a.first, a.allowed = name, r.May(o, acl.TopicType, name)
	}
	if a.first == name {
		return a.allowed
	}
	allowed, known := a.others[name]
	if !known {
		if a.others == nil {
			a.others = make(map[string]bool)
		}
		allowed = r.May(o, acl.TopicType, name)
		a.others[name] = allowed
	}
	return allowed
}
