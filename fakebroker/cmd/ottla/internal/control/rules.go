package control

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/request"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

const maxRules = 1000

// ruleRequest has the methods of fault.Rule that take no function. A rule without an effect only counts.
type ruleRequest struct {
	APIs             []string `json:"apis" enum:"api" doc:"Select these kinds of requests. Default: all."`
	Except           []string `json:"except" enum:"api" doc:"Leave out these kinds of requests."`
	Topics           []string `json:"topics" doc:"Select requests that name one of these topics."`
	Partitions       []int32  `json:"partitions" doc:"Select requests that name one of these partitions."`
	Groups           []string `json:"groups" doc:"Select requests that name one of these groups."`
	TransactionalIDs []string `json:"transactional_ids" doc:"Select requests that name one of these ids."`
	ClientID         string   `json:"client_id" doc:"Select requests with this client.id."`
	Broker           *int32   `json:"broker" doc:"Select requests to this broker."`
	After            int      `json:"after" doc:"Let this many selected requests pass first."`
	Times            int      `json:"times" min:"1" doc:"Apply to this many requests. Default: until it is removed."`
	Delay            millis   `json:"delay_ms" doc:"Wait first."`

	Error     string `json:"error" enum:"error" rival:"" doc:"Respond with this error, and apply nothing."`
	Action    string `json:"action" enum:"action" rival:"" doc:"Only lose_response applies the request."`
	Late      millis `json:"late_ms" min:"1" rival:"" doc:"Close the connection, and apply the request later."`
	LateAfter int    `json:"late_after" min:"1" rival:"" doc:"Like late_ms, but after so many requests of the client."`
}

var actions = map[string]func(fault.Rule) fault.Rule{
	"drop_connection": fault.Rule.DropConnection,
	"lose_response":   fault.Rule.LoseResponse,
	"hang":            fault.Rule.Hang,
}

// highestNumber is above all API keys and error codes.
const highestNumber = 1000

func apiKeys() map[string]wire.Key {
	all := map[string]wire.Key{}
	for key := range wire.Key(highestNumber) {
		if key.Valid() {
			all[key.String()] = key
		}
	}
	return all
}

func errorCodes() map[string]errcode.Code {
	all := map[string]errcode.Code{}
	for code := errcode.UnknownServerError; code < highestNumber; code++ {
		if code.Known() && code != errcode.None {
			all[code.Name()] = code
		}
	}
	return all
}

func keysOf(names []string) (keys []wire.Key) {
	all := apiKeys()
	for _, name := range names {
		keys = append(keys, all[name])
	}
	return keys
}

func (in *ruleRequest) rule() fault.Rule {
	r := fault.On(keysOf(in.APIs)...).Except(keysOf(in.Except)...).
		Topic(in.Topics...).Partition(in.Partitions...).Group(in.Groups...).TransactionalID(in.TransactionalIDs...).
		Client(in.ClientID).After(in.After).Times(in.Times).Delay(in.Delay.duration())
	if in.Broker != nil {
		r = r.Broker(*in.Broker)
	}
	switch {
	case in.Error != "":
		return r.Error(errorCodes()[in.Error])
	case in.Action != "":
		return actions[in.Action](r)
	case in.Late > 0:
		return r.Late(in.Late.duration())
	case in.LateAfter > 0:
		return r.LateAfter(in.LateAfter)
	}
	return r
}

// canMatch reports whether the rule selects any request that a client can send to a broker.
func (in *ruleRequest) canMatch() bool {
	wanted := request.Naming{Topics: in.Topics != nil, Partitions: in.Partitions != nil, Groups: in.Groups != nil,
		TransactionalIDs: in.TransactionalIDs != nil}
	for name, key := range apiKeys() {
		selected := (in.APIs == nil || slices.Contains(in.APIs, name)) && !slices.Contains(in.Except, name)
		if _, _, served := wire.BrokerVersions(key); selected && served && request.CanName(key, wanted) {
			return true
		}
	}
	return false
}

type addedRule struct {
	Rule int64 `json:"rule" need:"" doc:"The id of the rule."`
}

func (s *session) addRule(_ context.Context, in ruleRequest) (addedRule, error) {
	if in.Broker != nil {
		if err := s.known("broker", *in.Broker); err != nil {
			return addedRule{}, err
		}
	}
	if !in.canMatch() {
		return addedRule{}, errors.New("the rule can match nothing: no request that apis and except select reaches a " +
			"broker with all that the rule names. For example, a Fetch names no group: use client_id or topics")
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.rules) >= maxRules {
		return addedRule{}, fmt.Errorf("there are %d rules already: see /rules/remove", maxRules)
	}
	s.lastRule++
	s.rules[s.lastRule] = s.Cluster.Inject(in.rule())
	return addedRule{s.lastRule}, nil
}

func (s *session) injection(id int64) (*fault.Injection, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.rules[id] == nil {
		return nil, blame(http.StatusNotFound, "rule", "there is none with the id %d: /clean and /reset remove all", id)
	}
	return s.rules[id], nil
}

type removeRuleRequest struct {
	Rule int64 `json:"rule" min:"1" doc:"The id of the rule. Default: all rules."`
}

func (s *session) removeRule(_ context.Context, in removeRuleRequest) error {
	if in.Rule == 0 {
		s.removeAllRules()
		return nil
	}
	injection, err := s.injection(in.Rule)
	if err != nil {
		return err
	}
	injection.Remove()
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.rules, in.Rule)
	return nil
}

func (s *session) removeAllRules() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, injection := range s.rules {
		injection.Remove()
	}
	clear(s.rules)
}

type hitsRequest struct {
	Rule int64 `json:"rule" need:"" min:"1" doc:"The id of the rule."`
	Hits int   `json:"hits" need:"" doc:"The least number of requests. With 0 the call only reads the number."`
}

type hitCount struct {
	Hits int `json:"hits" need:"" doc:"The number of requests that the rule has applied to."`
}

func (s *session) awaitRule(ctx context.Context, in hitsRequest) (hitCount, error) {
	injection, err := s.injection(in.Rule)
	if err != nil {
		return hitCount{}, err
	}
	err = injection.Await(ctx, in.Hits)
	return hitCount{injection.Hits()}, err
}
