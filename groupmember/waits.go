package groupmember

import (
	"errors"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/groupmember/internal/machine"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// place follows a member's place in its group, for the client's table of waits. Member.mu protects it.
type place struct {
	failing     *seam.Work // the coordinator is unknown, or requests to it fail
	rebalancing *seam.Work
	err         error // of the last request
}

func memberWait(group string) client.Wait {
	return client.Wait{Role: "member", Group: group, Partition: -1}
}

func newPlace(cl *client.Client, group string) place {
	rebalance := memberWait(group)
	rebalance.Cause = "rebalance"
	return place{failing: seam.Track(cl, memberWait(group)), rebalancing: seam.Track(cl, rebalance)}
}

var (
	errAwaitsGroup = errors.New("the member waits for its group to rebalance; another member may be slow or dead")
	errAwaitsOwner = errors.New("the member waits for its program to give up partitions, or for the names of topics")
)

// update reports the state after an event.
func (p *place) update(ev machine.Event, state machine.State) {
	switch ev := ev.(type) {
	case machine.CoordinatorFailed:
		p.err = ev.Err
	case machine.Failed:
		p.err = ev.Err
	case machine.Answered:
		p.err = responseError(ev.Response)
	}

	wantsIn := state < machine.Stalled
	if wantsIn && (p.err != nil || state == machine.FindingCoordinator) {
		p.failing.Waiting(p.err)
		p.rebalancing.Moved()
		return
	}

	p.failing.Moved()
	switch state {
	case machine.Joining, machine.Syncing:
		p.rebalancing.Waiting(errAwaitsGroup)
	case machine.Revoking, machine.Reconciling:
		p.rebalancing.Waiting(errAwaitsOwner)
	default:
		p.rebalancing.Moved()
	}
}

// responseError returns the error code of a response, unless that is a normal step of a rebalance.
func responseError(resp message.Response) error {
	var number int16
	switch r := resp.(type) {
	case *message.JoinGroupResponse:
		number = r.ErrorCode
	case *message.SyncGroupResponse:
		number = r.ErrorCode
	case *message.HeartbeatResponse:
		number = r.ErrorCode
	case *message.ConsumerGroupHeartbeatResponse:
		number = r.ErrorCode
	}

	code := errcode.Code(number)
	if code == errcode.None || code == errcode.RebalanceInProgress || code == errcode.MemberIdRequired {
		return nil
	}
	return &client.OpError{Op: resp.Key().String(), Partition: -1, Err: code}
}

// explain adds the member's last error to the cause for which a call gives up.
func (m *Member) explain(cause error) error {
	w := memberWait(m.cfg.GroupID)
	m.mu.Lock()
	w.Err = m.place.err
	m.mu.Unlock()
	return seam.Explain(m.cl, cause, w)
}
