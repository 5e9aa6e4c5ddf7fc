package admin

import (
	"context"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/wire/message"
)

// Feature is a row of DescribeFeatures: a cluster-wide feature flag with a level, such as metadata.version (KIP-584).
type Feature struct {
	Name     string
	Level    int16 // 0: off
	Min, Max int16 // the levels that the broker supports
}

// DescribeFeatures returns the features as one broker knows them, sorted by name. Brokers before 2.7 have none.
func (a *Admin) DescribeFeatures(ctx context.Context) ([]Feature, error) {
	resp, err := a.apiVersions(ctx, client.AnyBroker())
	if err != nil {
		return nil, err
	}
	levels := byName(resp.FinalizedFeatures, func(f message.FinalizedFeatureKey) string { return f.Name })
	var rows []Feature
	for _, f := range resp.SupportedFeatures {
		rows = append(rows, Feature{f.Name, levels[f.Name].MaxVersionLevel, f.MinVersion, f.MaxVersion})
	}
	sortBy(rows, func(f Feature) string { return f.Name })
	return rows, nil
}

// FeatureChange sets the level of a feature.
type FeatureChange struct {
	Name  string
	Level int16
	// Downgrade must be set for a lower level. The controller still refuses one that would lose metadata.
	Downgrade bool
}

// UpdateFeatures changes levels of features. Some levels cannot be lowered again. It needs brokers from 3.3 on.
func (a *Admin) UpdateFeatures(ctx context.Context, changes ...FeatureChange) error {
	return a.updateFeatures(ctx, changes, false)
}

// ValidateFeatures checks whether UpdateFeatures would succeed. It changes nothing. It needs brokers from 3.3 on.
func (a *Admin) ValidateFeatures(ctx context.Context, changes ...FeatureChange) error {
	return a.updateFeatures(ctx, changes, true)
}

func (a *Admin) updateFeatures(ctx context.Context, changes []FeatureChange, validateOnly bool) error {
	const upgrade, safeDowngrade = 1, 2
	req := &message.UpdateFeaturesRequest{TimeoutMs: a.brokerTimeoutMs(ctx), ValidateOnly: validateOnly}
	for _, c := range changes {
		u := message.FeatureUpdateKey{Feature: c.Name, MaxVersionLevel: c.Level, UpgradeType: upgrade}
		if c.Downgrade {
			u.UpgradeType = safeDowngrade
		}
		req.FeatureUpdates = append(req.FeatureUpdates, u)
	}
	resp, err := request[*message.UpdateFeaturesResponse](ctx, a, client.Controller(), req)
	if resp == nil {
		return err
	}
	errs := []error{topError(err, "update", "features", resp.ErrorCode, resp.ErrorMessage)}
	for _, r := range resp.Results { // only brokers before 4.0 return these
		errs = append(errs, rowError("update feature", r.Feature, r.ErrorCode, r.ErrorMessage))
	}
	return joinErrors(errs)
}
