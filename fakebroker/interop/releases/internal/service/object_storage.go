//go:build !before_v0.5.0

package service

import "github.com/ottla-kafka/ottla/producer"

func init() { objectStorage = producer.ObjectStorage() }
