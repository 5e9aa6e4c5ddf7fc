package controller

import (
	"fmt"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	"github.com/ottla-kafka/ottla/fakebroker/internal/logrecord"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// Values of the tri-state fields of BrokerRegistrationChangeRecord.
const (
	changeUnfence int8 = -1
	changeFence   int8 = 1
	changeBegin   int8 = 1 // of controlled shutdown
)

// staleEpoch reports whether a broker is not registered, or has been replaced by a newer incarnation.
func staleEpoch(i *image.Image, id int32, epoch int64) bool {
	b := i.Broker(id)
	return b == nil || b.Epoch != epoch
}

// registerBroker registers a new incarnation of a broker as fenced, and removes the previous one from its ISRs and
// leaderships. If the request has the previous broker epoch, the shutdown was clean. Otherwise the broker may have lost
// data, and also stops being an eligible leader. Registering the same incarnation again, as a retry or with other
// listeners, keeps its epoch and state.
func (c *Controller) registerBroker(now time.Time, v View, r *message.BrokerRegistrationRequest) Result {
	old := v.Image.Broker(r.BrokerId)
	if code := c.checkRegistration(now, v.Image, old, r); code != errcode.None {
		return Result{Response: &message.BrokerRegistrationResponse{ErrorCode: int16(code), BrokerEpoch: -1}}
	}
	b := &image.Broker{ID: r.BrokerId, Epoch: v.NextOffset, IncarnationID: r.IncarnationId, Rack: r.Rack, Fenced: true, Directories: r.LogDirs}
	for _, l := range r.Listeners {
		b.Endpoints = append(b.Endpoints, image.Endpoint{Listener: l.Name, Host: l.Host, Port: l.Port, Security: image.SecurityProtocol(l.SecurityProtocol)})
	}
	for _, f := range r.Features {
		b.Features = append(b.Features, image.FeatureRange{Name: f.Name, Min: f.MinSupportedVersion, Max: f.MaxSupportedVersion})
	}
	s := c.changes(v.Image)
	if old != nil && old.IncarnationID == r.IncarnationId {
		b.Epoch = old.Epoch
		b.Fenced = old.Fenced
		b.InControlledShutdown = old.InControlledShutdown
		c.sessions.restart(old)
	} else {
		s.restart(r.BrokerId, old != nil && r.PreviousBrokerEpoch == old.Epoch)
	}
	records := append(s.records, b.Record(v.Image.MetadataVersion()))
	return Result{Records: records, Response: &message.BrokerRegistrationResponse{BrokerEpoch: b.Epoch}, MaySplit: true}
}

// checkRegistration rejects an incompatible broker, and a broker id whose current incarnation still has a session.
func (c *Controller) checkRegistration(now time.Time, i *image.Image, old *image.Broker, r *message.BrokerRegistrationRequest) errcode.Code {
	switch {
	case c.opts.ClusterID != "" && r.ClusterId != c.opts.ClusterID:
		return errcode.InconsistentClusterId
	case old != nil && old.IncarnationID != r.IncarnationId && c.sessions.alive(now, old):
		return errcode.DuplicateBrokerRegistration
	case r.IsMigratingZkBroker:
		return errcode.BrokerIdNotRegistered
	case i.MetadataVersion().AssignedDirs() && !validDirs(i, r):
		return errcode.InvalidRegistration
	}
	return checkFeatures(i, r.Features)
}

// validDirs reports whether a broker names its log dirs, each once, and none that another broker has.
func validDirs(i *image.Image, r *message.BrokerRegistrationRequest) bool {
	if slices.ContainsFunc(r.LogDirs, image.ReservedDir) || hasDuplicates(r.LogDirs) {
		return false
	}
	taken := func(b *image.Broker) bool {
		return b.ID != r.BrokerId && slices.ContainsFunc(b.Directories, func(dir wire.UUID) bool { return slices.Contains(r.LogDirs, dir) })
	}
	return len(r.LogDirs) > 0 && !slices.ContainsFunc(i.Brokers(), taken)
}

// checkFeatures refuses a broker that does not understand a finalised level; a feature that is not finalised has level 0.
func checkFeatures(i *image.Image, supported []message.BrokerRegistrationRequestFeature) errcode.Code {
	named := make(map[string]bool, len(supported))
	for _, f := range supported {
		named[f.Name] = true
		level := i.Feature(f.Name)
		if f.Name != image.KRaftFeature && (level < f.MinSupportedVersion || level > f.MaxSupportedVersion) { // the quorum keeps the level of kraft.version
			return errcode.UnsupportedVersion
		}
	}
	if !named[image.MetadataFeature] {
		return errcode.InvalidRegistration
	}
	levels, _ := i.Features()
	for name, level := range levels {
		if level != 0 && !named[name] {
			return errcode.UnsupportedVersion
		}
	}
	return errcode.None
}

// unregisterBroker removes a broker's registration, and removes it from all ISRs and ELRs.
func (c *Controller) unregisterBroker(v View, r *message.UnregisterBrokerRequest) Result {
	resp := message.NewUnregisterBrokerResponse()
	b := v.Image.Broker(r.BrokerId)
	if b == nil {
		resp.ErrorCode = int16(errcode.BrokerIdNotRegistered)
		resp.ErrorMessage = new(fmt.Sprintf("Broker ID %d is not currently registered", r.BrokerId))
		return Result{Response: resp}
	}
	s := c.changes(v.Image)
	s.forget(b.ID)
	gone := image.Record{Record: &logrecord.UnregisterBrokerRecord{BrokerId: b.ID, BrokerEpoch: b.Epoch}}
	return Result{Records: append(s.records, gone), Response: resp, MaySplit: true}
}

// registerController notes the endpoints and features of a controller.
func (c *Controller) registerController(v View, r *message.ControllerRegistrationRequest) Result {
	resp := &message.ControllerRegistrationResponse{}
	if !v.Image.MetadataVersion().Controllers() {
		resp.ErrorCode = int16(errcode.UnsupportedVersion)
		return Result{Response: resp}
	}
	n := &image.Controller{ID: r.ControllerId, IncarnationID: r.IncarnationId, ZkMigrationReady: r.ZkMigrationReady}
	for _, l := range r.Listeners {
		n.Endpoints = append(n.Endpoints, image.Endpoint{Listener: l.Name, Host: l.Host, Port: l.Port, Security: image.SecurityProtocol(l.SecurityProtocol)})
	}
	for _, f := range r.Features {
		n.Features = append(n.Features, image.FeatureRange{Name: f.Name, Min: f.MinSupportedVersion, Max: f.MaxSupportedVersion})
	}
	return Result{Records: []image.Record{n.Record()}, Response: resp}
}

// unregisterController forgets a controller.
func (c *Controller) unregisterController(v View, r *message.UnregisterControllerRequest) Result {
	resp := message.NewUnregisterControllerResponse()
	switch {
	case !v.Image.MetadataVersion().ControllersLeave():
		resp.ErrorCode = int16(errcode.UnsupportedVersion)
	case v.Image.Controller(r.ControllerId) == nil:
		resp.ErrorCode = int16(errcode.ControllerIdNotRegistered)
		resp.ErrorMessage = new(fmt.Sprintf("Controller ID %d is not currently registered.", r.ControllerId))
	default:
		return Result{Records: []image.Record{{Record: &logrecord.UnregisterControllerRecord{ControllerId: r.ControllerId}}}, Response: resp}
	}
	return Result{Response: resp}
}
