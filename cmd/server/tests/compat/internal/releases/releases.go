// Package releases lists the releases with which onceberg must stay compatible.
package releases

// Commits lists the commit of each release since 0.2, oldest first.
var Commits = []string{"a6b550e", "865bd0a", "86d6441", "53398fde", "b254ba2e", "01f9ed2d", "f85a20b0", "f070de08", "30f1069c", "a9880cc9", "9c27eaf5", "571d1826", "12813070", "44b29bb4", "de0778a3", "c1c7ddc2", "7bd85559", "533a0ad5", "b834d15c", "e86f1780"}

// Latest returns the commit of the latest release.
func Latest() string { return Commits[len(Commits)-1] }
