// Package version reports the version of onceberg's programs.
package version

import (
	"cmp"
	"path/filepath"
	"runtime"
	"runtime/debug"
)

// release is the module version of a program in a release archive. scripts/dist sets it with the linker's flag -X.
var release string

// checkout is the folder in which "make install" has run. It sets this variable because -trimpath hides the folder.
var checkout string

// Checkout returns the folder of the source from which this program was built, or "" if it is unknown.
func Checkout() string {
	if _, file, _, _ := runtime.Caller(0); checkout == "" && filepath.IsAbs(file) {
		return filepath.Join(filepath.Dir(file), "..", "..")
	}
	return checkout
}

// Module returns the version under which the go command can download the source of this program, such as
// v0.2.0 or a pseudo-version. It returns "" for a program that was built in a checkout, because that source may
// not be published.
func Module() string {
	if info, ok := debug.ReadBuildInfo(); ok && release == "" && info.Main.Sum != "" { // only a downloaded module has a checksum
		return info.Main.Version
	}
	return release
}

// String returns the version for the flag --version. It is "(devel)" if the build has recorded no version.
func String() string {
	var recorded string
	if info, ok := debug.ReadBuildInfo(); ok {
		recorded = info.Main.Version
	}
	return cmp.Or(release, recorded, "(devel)")
}
