package fakebroker

import (
	"context"
	"errors"
	"fmt"

	"github.com/ottla-kafka/ottla/fakebroker/internal/quota"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// QuotaSpec is a client quota, as rates per second. A rate of zero means no limit.
//
// A client above its quota is throttled: the broker responds with a throttle time, and reads nothing from the
// connection for that long. Only topic changes above ControllerMutationRate are rejected, with
// THROTTLING_QUOTA_EXCEEDED.
type QuotaSpec struct {
	User     string // the user that it applies to; needs authentication
	ClientID string // the client.id that it applies to. If both are empty, it is the default client.id quota.

	ProducerByteRate       float64 // bytes written
	ConsumerByteRate       float64 // bytes read
	RequestPercentage      float64 // time of the broker's threads, where 100 is one thread
	ControllerMutationRate float64 // partitions created and deleted
}

// Quota sets a client quota at the start. Admin clients can change it later. Rates are measured over the last eleven
// seconds, which allows short bursts (quota.window.num and quota.window.size.seconds).
//
//	fakebroker.Quota(fakebroker.QuotaSpec{ClientID: "billing", ProducerByteRate: 10_000})
func Quota(q QuotaSpec) Option {
	return func(s *Settings) { s.Quotas = append(s.Quotas, q) }
}

// String returns the user and client id that the quota applies to.
func (q QuotaSpec) String() string {
	switch {
	case q.User != "" && q.ClientID != "":
		return fmt.Sprintf("user %s with client.id %s", q.User, q.ClientID)
	case q.User != "":
		return "user " + q.User
	case q.ClientID != "":
		return "client.id " + q.ClientID
	}
	return "all clients"
}

// request returns the request that sets the quota.
func (q QuotaSpec) request() *message.AlterClientQuotasRequest {
	var e message.AlterClientQuotasRequestEntryData
	if q.User != "" {
		e.Entity = append(e.Entity, message.AlterClientQuotasRequestEntityData{EntityType: quota.UserPart, EntityName: &q.User})
	}
	if q.ClientID != "" || q.User == "" {
		part := message.AlterClientQuotasRequestEntityData{EntityType: quota.ClientIDPart}
		if q.ClientID != "" { // null is the default
			part.EntityName = &q.ClientID
		}
		e.Entity = append(e.Entity, part)
	}
	for _, rate := range []message.OpData{{Key: quota.ProducerByteRate, Value: q.ProducerByteRate}, {Key: quota.ConsumerByteRate, Value: q.ConsumerByteRate},
		{Key: quota.RequestTime, Value: q.RequestPercentage}, {Key: quota.MutationRate, Value: q.ControllerMutationRate}} {
		if rate.Value != 0 {
			e.Ops = append(e.Ops, rate)
		}
	}
	return &message.AlterClientQuotasRequest{Entries: []message.AlterClientQuotasRequestEntryData{e}}
}

// createQuotas sets the quotas of the settings.
func (k *Cluster) createQuotas(ctx context.Context) error {
	var errs []error
	for _, q := range k.settings.Quotas {
		errs = append(errs, atAny(ctx, k, func(ctx context.Context, b *server.Broker) error {
			resp, err := b.Propose(ctx, q.request())
			if err != nil {
				return fmt.Errorf("quota of %s: %w", q, err)
			}
			if row := resp.(*message.AlterClientQuotasResponse).Entries[0]; row.ErrorCode != 0 {
				return fmt.Errorf("quota of %s: %w: %s", q, errcode.Code(row.ErrorCode), *row.ErrorMessage)
			}
			return nil
		}))
	}
	return errors.Join(errs...)
}
