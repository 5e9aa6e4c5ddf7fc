package request

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/ottla-kafka/ottla/fakebroker/internal/network"
	"github.com/ottla-kafka/ottla/fakebroker/internal/report"
	"github.com/ottla-kafka/ottla/fakebroker/internal/scram"
	"github.com/ottla-kafka/ottla/fakebroker/internal/security"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// This file collects the errors that clients get, for the report of a failed test. It reads them from the responses, so
// no handler can forget one.

// isRoutine reports whether healthy clients get a code, too: in a rebalance, or while a leader or coordinator changes.
func isRoutine(code errcode.Code) bool {
	switch code {
	case errcode.None, errcode.MemberIdRequired, errcode.RebalanceInProgress, errcode.ConcurrentTransactions,
		errcode.UnstableOffsetCommit, errcode.CoordinatorLoadInProgress, errcode.CoordinatorNotAvailable, errcode.NotCoordinator,
		errcode.LeaderNotAvailable, errcode.NotLeaderOrFollower, errcode.FencedLeaderEpoch, errcode.UnknownLeaderEpoch,
		errcode.OffsetNotAvailable, errcode.OperationNotAttempted:
		return true
	}
	return false
}

// isDenial reports whether a code stands for a missing ACL. The authorizer's audit has more to say about those.
func isDenial(code errcode.Code) bool {
	switch code {
	case errcode.TopicAuthorizationFailed, errcode.GroupAuthorizationFailed, errcode.ClusterAuthorizationFailed,
		errcode.TransactionalIdAuthorizationFailed:
		return true
	}
	return false
}

// NoteRefusal collects an error that is in no message.Response. subject is as in report.Refusal.
func (r *Request) NoteRefusal(subject string, code errcode.Code, why string) {
	elsewhere := code == r.injected || (isDenial(code) && r.Restricted())
	if r.collector != nil && !isRoutine(code) && !elsewhere {
		r.collector.opts.Refusals.Add(report.Refusal{What: r.Key.String(), Subject: subject, Client: r.Client(), Code: code, Why: why})
	}
}

// Explain gives the reason for the error of a topic, where Kafka's response has none or a vague one.
func (r *Request) Explain(topic, why string) {
	if r.collector == nil {
		return
	}
	if r.reasons == nil {
		r.reasons = map[string]string{}
	}
	r.reasons[topic] = why
}

// NoteRefusals collects the errors of a response. Respond calls it.
func (r *Request) NoteRefusals(resp message.Response) {
	if r.collector == nil {
		return
	}
	switch resp := resp.(type) {
	case *message.ApiVersionsResponse: // a client may begin with a version that is too new
	case *message.DescribeGroupsResponse, *message.ConsumerGroupDescribeResponse: // "not found" is a normal result
	case *message.SaslHandshakeResponse:
		if r.Body.(*message.SaslHandshakeRequest).Mechanism != "none" { // with that, our client only asks what the listener needs
			r.noteErrors(reflect.ValueOf(resp).Elem(), nil)
		}
	case *message.ProduceResponse:
		r.noteBatches(resp)
	default:
		r.noteErrors(reflect.ValueOf(resp).Elem(), nil)
	}
}

// noteBatches does without reflection, which would slow down a small request.
func (r *Request) noteBatches(resp *message.ProduceResponse) {
	for i := range resp.Responses {
		t := &resp.Responses[i]
		for j := range t.PartitionResponses {
			p := &t.PartitionResponses[j]
			if p.ErrorCode == 0 {
				continue
			}
			topic := r.topicName(t.Name, t.TopicId)
			why, explained := r.reasons[topic]
			if !explained {
				why = OrEmpty(p.ErrorMessage)
			}
			r.NoteRefusal("topic "+topic, errcode.Code(p.ErrorCode), why)
		}
	}
}

func (r *Request) topicName(name string, id wire.UUID) string {
	if name != "" {
		return name
	}
	if t := r.collector.meta.Image().TopicByID(id); t != nil {
		return t.Name
	}
	return id.String()
}

// noteErrors collects the error codes of a struct of a response, and of its lists. outer are the structs around it.
func (r *Request) noteErrors(v reflect.Value, outer []reflect.Value) {
	path := append(outer, v)
	for i := range v.NumField() {
		switch f := v.Field(i); {
		case f.Kind() == reflect.Int16 && f.Int() != 0:
			if code := errcode.Code(f.Int()); !isRoutine(code) && strings.HasSuffix(v.Type().Field(i).Name, "ErrorCode") {
				r.NoteRefusal(r.subjectOf(path), code, r.reasonOf(v, code))
			}
		case f.Kind() == reflect.Slice && f.Type().Elem().Kind() == reflect.Struct:
			for j := range f.Len() {
				r.noteErrors(f.Index(j), path)
			}
		}
	}
}

// subjectOf names the topic of the innermost struct that has one, or else the transactional id or group of the request.
func (r *Request) subjectOf(path []reflect.Value) string {
	for i := len(path) - 1; i > 0; i-- {
		v := path[i]
		if !strings.Contains(v.Type().Name(), "Topic") {
			continue
		}
		var id wire.UUID
		if f := v.FieldByName("TopicId"); f.IsValid() {
			id = f.Interface().(wire.UUID)
		}
		if name := textOf(v, "Name", "TopicName", "Topic"); name != "" || !id.IsZero() {
			return "topic " + r.topicName(name, id)
		}
	}

	if r.Body == nil {
		return ""
	}
	req := reflect.ValueOf(r.Body).Elem()
	if id := textOf(req, "TransactionalId"); id != "" {
		return "transactional id " + id
	}
	if id := textOf(req, "GroupId"); id != "" {
		return "group " + id
	}
	return textOf(path[len(path)-1], "ResourceName", "GroupId", "TransactionalId", "Key")
}

func (r *Request) reasonOf(v reflect.Value, code errcode.Code) string {
	switch {
	case r.Key == wire.KeyAlterConfigs, r.Key == wire.KeyIncrementalAlterConfigs:
		return "" // the message may quote a password
	case code == errcode.IllegalSaslState && !r.x.Conn.Auth:
		return "the client logs in, but listener " + r.Listener + " has no SASL"
	}
	return textOf(v, "ErrorMessage")
}

// textOf returns the first text that one of the named fields of a struct has.
func textOf(v reflect.Value, fields ...string) string {
	for _, name := range fields {
		if f := reflect.Indirect(v.FieldByName(name)); f.Kind() == reflect.String && f.String() != "" {
			return f.String()
		}
	}
	return ""
}

// errByRule ends a connection that a fault rule closes on purpose. The report has a line for the rule.
type errByRule struct{ error }

func byRule(format string, args ...any) error { return errByRule{fmt.Errorf(format, args...)} }

// noteClosed collects why the broker has closed a connection.
func (srv *Server) noteClosed(listener string, reason error) {
	_, injected := errors.AsType[errByRule](reason)
	_, isProbe := errors.AsType[network.ProbeError](reason)
	if injected || isProbe || slices.Contains(srv.peers, listener) {
		return
	}
	what, why := "connection", reason.Error()
	if refusal, ok := errors.AsType[security.Refusal](reason); ok {
		what = "login"
		if errors.Is(reason, scram.ErrCredentials) {
			why = refusal.Text // the cause names the user, which is the password if the client has swapped the two
		}
	}
	srv.opts.Refusals.Add(report.Refusal{What: what + " at listener " + listener, Why: why})
}
