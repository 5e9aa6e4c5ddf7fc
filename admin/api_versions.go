package admin

import (
	"context"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/message"
)

// APIVersion is a row of APIVersions: the versions of one kind of request that a broker supports.
type APIVersion struct {
	Key      wire.Key
	Min, Max int16
}

// APIVersions returns the requests that a broker supports, sorted by key.
func (a *Admin) APIVersions(ctx context.Context, broker int32) ([]APIVersion, error) {
	resp, err := a.apiVersions(ctx, client.Broker(broker))
	if err != nil {
		return nil, err
	}
	rows := make([]APIVersion, 0, len(resp.ApiKeys))
	for _, k := range resp.ApiKeys {
		rows = append(rows, APIVersion{wire.Key(k.ApiKey), k.MinVersion, k.MaxVersion})
	}
	sortBy(rows, func(v APIVersion) wire.Key { return v.Key })
	return rows, nil
}

func (a *Admin) apiVersions(ctx context.Context, to client.Target) (*message.ApiVersionsResponse, error) {
	req := message.NewApiVersionsRequest()
	req.ClientSoftwareName, req.ClientSoftwareVersion = client.SoftwareName, client.SoftwareVersion // brokers refuse an empty name
	return request[*message.ApiVersionsResponse](ctx, a, to, req)
}
