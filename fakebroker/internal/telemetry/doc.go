// Package telemetry is the broker's side of client metrics (KIP-714).
//
// An administrator subscribes to metrics through the configs of a client-metrics resource. Clients fetch their
// subscription with GetTelemetrySubscriptions, and send the metrics with PushTelemetry in OpenTelemetry's format, OTLP.
// This package matches subscriptions, enforces push intervals, decodes OTLP and keeps the latest values within a memory
// limit.
//
// Time is an argument, and the caller does the locking.
package telemetry
