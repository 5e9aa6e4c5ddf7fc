//go:build !released

package service

// upgraded says whether the SDK is newer than the last release.
const upgraded = true
