package driver

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	limits "github.com/ottla-kafka/ottla/fakebroker/internal/quota"
	"github.com/ottla-kafka/ottla/fakebroker/internal/raft"
	"github.com/ottla-kafka/ottla/fakebroker/internal/raft/invariants"
	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// drivers are three controllers over the pipes of a trio.
type drivers struct {
	*trio
	drivers [3]*Driver
}

func newDrivers(t *testing.T, properties map[string]string) *drivers {
	c := &drivers{trio: &trio{t: t}}
	c.checker = invariants.New(func(p invariants.Invariant, text string) { t.Errorf("%s: %s", p, text) })
	for i := range c.drivers {
		c.disks[i] = vfs.NewMem()
	}
	for _, i := range []int{1, 2, 0} { // the first one finds the others when it stands for election
		c.open(i, properties)
	}
	return c
}

func (c *drivers) open(i int, properties map[string]string) {
	o := options(c.t, c.disks[i], properties)
	o.NodeID, o.DirectoryID, o.ClusterID = int32(i+1), c.voter(i).DirectoryID, "trio"
	o.Controller = &Endpoint{Name: "CONTROLLER", Host: "node", Port: uint16(i)}
	o.Quorum = &Quorum{Transport: pipes{c.trio, i}, Voters: raft.Voters{c.voter(0), c.voter(1), c.voter(2)}, Observer: c.checker}
	d, err := Open(o)
	require.NoError(c.t, err)
	c.mu.Lock()
	c.drivers[i], c.nodes[i] = d, d.Quorum()
	c.mu.Unlock()
	require.NoError(c.t, d.Follow(func(img *image.Image, delta *image.Delta) {
		if delta.Base() == img {
			c.t.Error("an image that is no news was published")
		}
	}))
}

func (c *drivers) close() {
	for i, d := range c.drivers {
		require.NoError(c.t, d.Close(), "node %d", i+1)
	}
}

// controller waits until a node other than but responds as the active controller.
func (c *drivers) controller(but int) int {
	for range 10_000 {
		for i, d := range c.drivers {
			if _, err := send(d, &message.DeleteTopicsRequest{}); i != but && err == nil {
				return i
			}
		}
		time.Sleep(time.Millisecond)
	}
	c.t.Fatal("there is no active controller within ten seconds")
	return 0
}

func send(d *Driver, req message.Request) (resp message.Response, err error) {
	responded := make(chan struct{})
	d.Submit(req, func(r message.Response, e error) { resp, err = r, e; close(responded) })
	<-responded
	return resp, err
}

func quota(user string) *message.AlterClientQuotasRequest {
	return &message.AlterClientQuotasRequest{Entries: []message.AlterClientQuotasRequestEntryData{{
		Entity: []message.AlterClientQuotasRequestEntityData{{EntityType: "user", EntityName: &user}},
		Ops:    []message.OpData{{Key: "producer_byte_rate", Value: 1}}}}}
}

// The active controller is partitioned while proposals are in flight. The next one has every change that was
// acknowledged. Each other request fails once with ErrNotController.
func TestTheNextControllerHasAllThatWasAnswered(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		c := newDrivers(t, nil)
		first := c.controller(-1)
		require.Zero(t, first)
		require.Less(t, time.Since(began), 100*time.Millisecond)

		const all = 400
		responses, responded := make([][]error, all), make([]bool, all)
		for i := range all {
			c.drivers[first].Submit(quota(fmt.Sprint("user-", i)), func(resp message.Response, err error) {
				if err == nil {
					err = errcode.Code(resp.(*message.AlterClientQuotasResponse).Entries[0].ErrorCode).Err()
				}
				responses[i] = append(responses[i], err)
				responded[i] = err == nil
			})
			if i%20 == 0 {
				time.Sleep(time.Millisecond)
			}
			if i == all/2 {
				c.cutOff(first, true)
			}
		}
		second := c.controller(first)
		time.Sleep(5 * time.Second) // until the first one has noticed
		img, good := c.drivers[second].Image(), 0
		for i := range all {
			require.Len(t, responses[i], 1, "request %d", i)
			if responded[i] {
				good++
				require.NotNil(t, quotasOf(img, fmt.Sprint("user-", i)), "request %d", i)
			} else {
				require.ErrorIs(t, responses[i][0], errcode.NotController)
			}
		}
		require.Greater(t, good, 0)
		require.Less(t, good, all)

		_, err := send(c.drivers[second], quota("late"))
		require.NoError(t, err)
		c.cutOff(first, false)
		time.Sleep(5 * time.Second)
		want, err := c.drivers[second].Image().Hash()
		require.NoError(t, err)
		for i, d := range c.drivers {
			got, err := d.Image().Hash()
			require.NoError(t, err)
			require.Equal(t, want, got, "node %d", i+1)
		}
		c.close()
	})
}

func quotasOf(img *image.Image, user string) map[string]float64 {
	return img.Quotas(limits.Entity{User: limits.Named(user)})
}

// TestAFollowerGoesOnFromTheLeadersCheckpoint: the leader's log does not go back to where the follower's metadata ended. The
// follower publishes the difference, deletions included.
func TestAFollowerGoesOnFromTheLeadersCheckpoint(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		properties := map[string]string{"internal.metadata.log.segment.bytes": "2000", "metadata.log.max.record.bytes.between.snapshots": "1000",
			"metadata.max.retention.bytes": "4000"}
		c := newDrivers(t, properties)
		first := c.controller(-1)
		far := 2
		_, err := send(c.drivers[first], quota("old"))
		require.NoError(t, err)
		time.Sleep(time.Second)
		require.NotNil(t, quotasOf(c.drivers[far].Image(), "old"))
		c.cutOff(far, true)
		remove := quota("old")
		remove.Entries[0].Ops[0].Remove = true
		_, err = send(c.drivers[first], remove)
		require.NoError(t, err)
		for i := range 300 {
			req := quota(fmt.Sprint("user-", i%3))
			req.Entries[0].Ops[0].Value = float64(i + 1)
			_, err := send(c.drivers[first], req)
			require.NoError(t, err)
		}
		_, err = c.disks[first].Stat("/data/__cluster_metadata-0/00000000000000000000.log")
		require.ErrorIs(t, err, vfs.ErrNotExist, "the leader still has what the follower needs")
		c.cutOff(far, false)
		time.Sleep(10 * time.Second)
		img := c.drivers[far].Image()
		require.Nil(t, quotasOf(img, "old"))
		want, err := c.drivers[c.controller(-1)].Image().Hash()
		require.NoError(t, err)
		got, err := img.Hash()
		require.NoError(t, err)
		require.Equal(t, want, got)
		c.close()
	})
}

func TestWhoWaitsForTheMetadataIsToldOfTheEnd(t *testing.T) {
	d, err := Open(options(t, vfs.NewMem(), nil))
	require.NoError(t, err)
	ended := make(chan error)
	go func() { ended <- d.Await(t.Context(), func() bool { return false }) }() // until Close
	require.NoError(t, d.Close())
	require.ErrorIs(t, <-ended, ErrClosed)
}
