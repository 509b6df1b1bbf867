// Package starter tests the servers that "gen init" creates or extends, and the examples. It follows the
// README as a new user would, and checks the guarantees of the manual on the resulting servers.
package starter
