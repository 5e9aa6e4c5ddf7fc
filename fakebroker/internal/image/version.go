package image

// MetadataVersion is the level of the feature metadata.version: which records and record versions the whole cluster
// understands. This broker writes what Apache Kafka 4.4 writes at the same level.
type MetadataVersion int16

// The levels at which something that we write changes.
const (
	MetadataVersionMin    MetadataVersion = 7  // 3.3-IV3, the oldest that Apache Kafka 4 starts on
	MetadataVersion34IV0  MetadataVersion = 8  // broker registration says whether the broker migrates
	MetadataVersion35IV2  MetadataVersion = 11 // SCRAM credentials
	MetadataVersion36IV0  MetadataVersion = 12 // an ISR may shrink within a leader epoch
	MetadataVersion37IV0  MetadataVersion = 15 // controllers register
	MetadataVersion37IV2  MetadataVersion = 17 // directories of replicas
	MetadataVersion40IV1  MetadataVersion = 23 // eligible leader replicas
	MetadataVersion43IV0  MetadataVersion = 30 // cordoned log dirs
	MetadataVersion44IV1  MetadataVersion = 32 // ranges of addresses as hosts of ACLs
	MetadataVersion44IV2  MetadataVersion = 33 // controllers can be unregistered
	MetadataVersionLatest MetadataVersion = 33
)

// MetadataFeature is the name of the feature whose level is the MetadataVersion.
const MetadataFeature = "metadata.version"

// MetadataVersion returns the finalised level; the oldest one while nothing is finalised.
func (i *Image) MetadataVersion() MetadataVersion {
	return max(MetadataVersion(i.Feature(MetadataFeature)), MetadataVersionMin)
}

// Lacks reports whether there are records or fields at a newer level that this one does not know.
func (v MetadataVersion) Lacks(newer MetadataVersion) bool {
	for _, changed := range []MetadataVersion{7, 8, 11, 13, 14, 15, 17, 23, 30, 32, 33} {
		if v < changed && changed <= newer {
			return true
		}
	}
	return false
}

// PartitionRecord is the version of PartitionRecord and PartitionChangeRecord.
func (v MetadataVersion) PartitionRecord() int16 {
	switch {
	case v >= MetadataVersion40IV1:
		return 2
	case v >= MetadataVersion37IV2:
		return 1
	}
	return 0
}

// RegisterBroker is the version of RegisterBrokerRecord.
func (v MetadataVersion) RegisterBroker() int16 {
	switch {
	case v >= MetadataVersion43IV0:
		return 4
	case v >= MetadataVersion37IV2:
		return 3
	case v >= MetadataVersion34IV0:
		return 2
	}
	return 1
}

// Scram reports whether the cluster keeps SCRAM credentials.
func (v MetadataVersion) Scram() bool { return v >= MetadataVersion35IV2 }

// HostRanges reports whether the host of an ACL may be a range of addresses, such as 10.0.0.0/8.
func (v MetadataVersion) HostRanges() bool { return v >= MetadataVersion44IV1 }

// Controllers reports whether controllers register themselves.
func (v MetadataVersion) Controllers() bool { return v >= MetadataVersion37IV0 }

// ControllersLeave reports whether the registration of a controller can be removed.
func (v MetadataVersion) ControllersLeave() bool { return v >= MetadataVersion44IV2 }

// ShrinkBumpsEpoch reports whether a smaller ISR begins a new leader epoch.
func (v MetadataVersion) ShrinkBumpsEpoch() bool { return v < MetadataVersion36IV0 }

// AssignedDirs reports whether the log dir of each replica is known.
func (v MetadataVersion) AssignedDirs() bool { return v >= MetadataVersion37IV2 }

// CordonedDirs reports whether brokers report cordoned log dirs.
func (v MetadataVersion) CordonedDirs() bool { return v >= MetadataVersion43IV0 }
