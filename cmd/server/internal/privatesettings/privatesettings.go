// Package privatesettings gives the server the settings that have no exported field in package settings.
// That package is public, so each of its exported names would have to stay for good.
package privatesettings

// Advertise returns idempotency.advertise of a *settings.Settings. Package settings sets this variable.
var Advertise func(settings any) bool
