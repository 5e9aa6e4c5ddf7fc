package control

import (
	"context"
	"net/http"
	"reflect"
	"sync"

	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/switchboard"
)

// route is one path of the API. Paths and fields are public: they stay for good.
type route struct {
	method, path, summary string
	in, out               reflect.Type // in is nil for GET
	open                  bool         // it reveals nothing, and has no guard
	alone                 bool         // no other call runs meanwhile

	get  func(*session) (any, error) // the session is nil while the cluster starts
	post func(*session, context.Context, any) (any, error)
}

// none is an object without fields.
type none struct{}

// routes returns all routes, in the order of the OpenAPI document.
var routes func() []route

func init() { routes = sync.OnceValue(listRoutes) } // not in its declaration, because one route lists all

func listRoutes() []route {
	return []route{
		open(get("/health", "The process runs. This stays true while a test has stopped the brokers.", health)),
		open(get("/ready", "The cluster has started, and has an active controller.", ready)),
		get("/openapi.json", "This document.", func(*session) (object, error) { return document(), nil }),
		get("/brokers", "List the brokers.", (*session).listBrokers),

		alone(post("/clean", "End all faults, run all brokers, abort open transactions and delete all records. "+
			"Topics, groups and schemas stay, and offsets only rise.", (*session).clean)),
		alone(post("/reset", "Replace all data, end all faults and run all brokers, on the same ports.",
			(*session).reset)),
		post("/snapshots/save", "Keep a copy of all data, in memory. It replaces one with the same name.",
			(*session).saveSnapshot),
		post("/snapshots/remove", "Free a snapshot.", (*session).removeSnapshot),

		ask("/rules/add", "Add a fault rule. The first rule that selects a request decides.", (*session).addRule),
		post("/rules/remove", "Remove a fault rule, or all.", (*session).removeRule),

		post("/brokers/stop", "Shut brokers down, as SIGTERM does.", press(switchboard.Stop)),
		post("/brokers/kill", "End brokers, as kill -9 does.", press(switchboard.Kill)),
		post("/brokers/start", "Start stopped brokers. They wait for a majority of the controllers.",
			(*session).startBrokers),
		post("/brokers/pause", "Freeze brokers, as SIGSTOP does.", press(switchboard.Pause)),
		post("/brokers/resume", "End a pause.", press(switchboard.Resume)),
		post("/brokers/disconnect", "Close the connections of clients.", (*session).disconnect),
		post("/leaders/move", "Make an in-sync replica the leader of a partition.", (*session).moveLeader),

		post("/network/split", "Cut some nodes off from the others.", (*session).split),
		post("/network/drop", "Block the traffic between two nodes.", (*session).drop),
		post("/network/delay", "Add latency in each direction.", (*session).delay),
		post("/network/bandwidth", "Limit the link of nodes in each direction.", (*session).bandwidth),
		post("/network/heal", "End all faults of the network.", (*session).heal),

		post("/groups/rebalance", "Start a rebalance of a group with members.", (*session).rebalance),
		post("/transactions/expire", "Abort an open transaction as its timeout would.", (*session).expire),

		post("/topics/compact", "Compact a topic now.", maintain((*fakebroker.Cluster).Compact)),
		post("/topics/apply-retention", "Delete the segments of a topic that its retention allows, now.",
			maintain((*fakebroker.Cluster).ApplyRetention)),
		post("/topics/roll", "Start a new segment in each partition.", maintain((*fakebroker.Cluster).Roll)),
		post("/clock/skew", "Set the clock of brokers ahead or back.", (*session).skew),

		ask("/wait/records", "Wait until a topic has a number of records.", (*session).awaitRecords),
		post("/wait/commits", "Wait until a group exists, and has committed or acknowledged all records of a topic.",
			(*session).awaitCommits),
		ask("/wait/group", "Wait until a group is stable, and its members fetch or have had their partitions for 5 s.",
			(*session).awaitGroup),
		ask("/wait/leader", "Wait until a partition has a leader that runs.", (*session).awaitLeader),
		post("/wait/replicas", "Wait until all replicas of a partition are in sync.", (*session).awaitReplicas),
		ask("/wait/rule", "Wait until a fault rule has applied to a number of requests.", (*session).awaitRule),
	}
}

func get[Out any](path, summary string, do func(*session) (Out, error)) route {
	return route{method: http.MethodGet, path: path, summary: summary, out: reflect.TypeFor[Out](),
		get: func(s *session) (any, error) { return do(s) }}
}

// action does the work of a POST route whose response has no fields.
type action[In any] = func(*session, context.Context, In) error

func post[In any](path, summary string, do action[In]) route {
	return ask(path, summary, func(s *session, ctx context.Context, in In) (none, error) {
		return none{}, do(s, ctx, in)
	})
}

// ask returns a POST route with a result.
func ask[In, Out any](path, summary string, do func(*session, context.Context, In) (Out, error)) route {
	return route{method: http.MethodPost, path: path, summary: summary,
		in: reflect.TypeFor[In](), out: reflect.TypeFor[Out](),
		post: func(s *session, ctx context.Context, in any) (any, error) { return do(s, ctx, *in.(*In)) }}
}

func open(r route) route {
	r.open = true
	return r
}

func alone(r route) route {
	r.alone = true
	return r
}
