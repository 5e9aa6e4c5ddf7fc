package controller

import (
	"fmt"
	"slices"

	"github.com/ottla-kafka/ottla/fakebroker/internal/config"
	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	"github.com/ottla-kafka/ottla/fakebroker/internal/logrecord"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// Upgrade types of UpdateFeatures.
const (
	upgradeOnly     int8 = 1
	safeDowngrade   int8 = 2
	unsafeDowngrade int8 = 3
)

// updateFeatures changes finalized feature levels, all or none. Since version 2 there is only a top-level error, with
// the message of the first feature that failed.
func (c *Controller) updateFeatures(v View, r *message.UpdateFeaturesRequest) Result {
	resp := &message.UpdateFeaturesResponse{}
	var records []image.Record
	raise := false
	for i := range r.FeatureUpdates {
		u := &r.FeatureUpdates[i]
		if err := c.checkFeature(v, r.FeatureUpdates, u); err.failed() {
			return Result{Response: featuresRefused(err)}
		}
		if v.level(u.Feature) == u.MaxVersionLevel {
			continue
		}
		if u.Feature == image.KRaftFeature {
			raise = true
			continue
		}
		if u.Feature == image.ELRFeature && u.MaxVersionLevel > 0 {
			records = append(records, c.fixMinISR(v.Image)...)
		}
		records = append(records, image.Record{Record: &logrecord.FeatureLevelRecord{Name: u.Feature, FeatureLevel: u.MaxVersionLevel}})
	}
	if r.ValidateOnly {
		records = nil
	}
	for i := range r.FeatureUpdates { // versions before 2 list each success, with the message "NONE"
		resp.Results = append(resp.Results, message.UpdatableFeatureResult{Feature: r.FeatureUpdates[i].Feature, ErrorMessage: new("NONE")})
	}
	return Result{Records: records, Response: resp, RaiseKRaft: raise}
}

func featuresRefused(err apiError) message.Response {
	return &message.UpdateFeaturesResponse{ErrorCode: int16(err.code),
		ErrorMessage: new("The update failed for all features since the following feature had an error: " + *err.message)}
}

// KRaftNotRaised returns the response for when the quorum rejects Result.RaiseKRaft.
func KRaftNotRaised(why error) message.Response {
	return featuresRefused(refuse(errcode.InvalidUpdateVersion, "Invalid update version 1 for feature %s. %v", image.KRaftFeature, why))
}

// level is the finalised level of a feature.
func (v View) level(feature string) int16 {
	if feature == image.KRaftFeature {
		return v.KRaftVersion
	}
	return v.Image.Feature(feature)
}

// fixMinISR sets a cluster-wide min.insync.replicas and removes those of single brokers. Eligible leader replicas need
// the same value everywhere.
func (c *Controller) fixMinISR(i *image.Image) (records []image.Record) {
	all := config.Resource{Type: config.BrokerResource}
	if _, ok := i.Configs(all)[minISR]; !ok {
		records = append(records, configRecord(all, minISR, c.opts.Config.Value(minISR).Format(config.Int)))
	}
	for _, r := range i.ConfigResources() {
		if _, ok := i.Configs(r)[minISR]; ok && r.Type == config.BrokerResource && r.Name != "" {
			records = append(records, configRecord(r, minISR, nil))
		}
	}
	return records
}

func (c *Controller) checkFeature(v View, all []message.FeatureUpdateKey, u *message.FeatureUpdateKey) apiError {
	i := v.Image
	bad := func(why string) apiError {
		return refuse(errcode.InvalidUpdateVersion, "Invalid update version %d for feature %s. %s", u.MaxVersionLevel, u.Feature, why)
	}
	kind := u.UpgradeType
	if kind == 0 && u.AllowDowngrade {
		kind = safeDowngrade
	} else if kind == 0 {
		kind = upgradeOnly
	}
	if kind < upgradeOnly || kind > unsafeDowngrade {
		return bad("The controller does not support the given upgrade type.")
	}
	if u.MaxVersionLevel < 0 {
		return bad("A feature version cannot be less than 0.")
	}
	if why := c.unsupported(i, u.Feature, u.MaxVersionLevel); why != "" {
		return bad(why)
	}
	known := func(f image.FeatureRange) bool { return f.Name == u.Feature }
	if !slices.ContainsFunc(image.SupportedFeatures(), known) { // level 0 of anything is supported
		return bad(fmt.Sprintf("Feature %s not found.", u.Feature))
	}
	switch now := v.level(u.Feature); {
	case u.MaxVersionLevel < now && kind == upgradeOnly:
		return bad("Can't downgrade the version of this feature without setting the upgrade type to either safe or unsafe downgrade.")
	case u.MaxVersionLevel > now && kind != upgradeOnly:
		return bad("Can't downgrade to a newer version.")
	case u.Feature == image.KRaftFeature && u.MaxVersionLevel < now:
		return bad("Can't downgrade the version of this feature.")
	case u.Feature == image.MetadataFeature:
		return checkMetadataVersion(image.MetadataVersion(now), image.MetadataVersion(u.MaxVersionLevel), kind)
	case u.Feature == image.ELRFeature && u.MaxVersionLevel > 0 && metadataVersionAfter(i, all) < image.MetadataVersion40IV1:
		return bad(fmt.Sprintf("%s could not be set to %d because it depends on %s level %d",
			u.Feature, u.MaxVersionLevel, image.MetadataFeature, image.MetadataVersion40IV1))
	}
	return apiError{}
}

// metadataVersionAfter is the level that metadata.version has after all updates of a request.
func metadataVersionAfter(i *image.Image, all []message.FeatureUpdateKey) image.MetadataVersion {
	for _, u := range all {
		if u.Feature == image.MetadataFeature {
			return image.MetadataVersion(u.MaxVersionLevel)
		}
	}
	return i.MetadataVersion()
}

// checkMetadataVersion rejects a downgrade to a level that cannot represent everything that the log may contain.
func checkMetadataVersion(now, next image.MetadataVersion, kind int8) apiError {
	if next >= now || !next.Lacks(now) {
		return apiError{}
	}
	why := "Refusing to perform the requested downgrade because it might delete metadata information."
	if kind == unsafeDowngrade {
		why = "Unsafe metadata downgrade is not supported in this version."
	}
	return refuse(errcode.InvalidUpdateVersion, "Unsupported metadata.version downgrade from %d to %d. %s", now, next, why)
}

// unsupported describes the first node that does not support a feature level, or returns "". It checks this controller,
// the brokers, then the other controllers.
func (c *Controller) unsupported(i *image.Image, feature string, level int16) string {
	check := func(who string, features []image.FeatureRange) string {
		at := slices.IndexFunc(features, func(f image.FeatureRange) bool { return f.Name == feature })
		switch {
		case level == 0 && at < 0, at >= 0 && features[at].Min <= level && level <= features[at].Max:
			return ""
		case at < 0 || features[at].Max == 0:
			return who + " does not support this feature."
		}
		return fmt.Sprintf("%s only supports versions %d-%d", who, features[at].Min, features[at].Max)
	}
	if why := check(fmt.Sprintf("Local controller %d", c.opts.NodeID), image.SupportedFeatures()); why != "" {
		return why
	}
	for _, b := range i.Brokers() {
		if why := check(fmt.Sprintf("Broker %d", b.ID), b.Features); why != "" {
			return why
		}
	}
	for _, n := range i.Controllers() {
		if why := check(fmt.Sprintf("Controller %d", n.ID), n.Features); why != "" && n.ID != c.opts.NodeID {
			return why
		}
	}
	return ""
}
