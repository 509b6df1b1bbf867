// Package secretname recognises the names of settings and headers that contain secrets.
package secretname

import "strings"

// secretWords are parts of names of settings with secrets. Removing too much loses a setting
// in the replay. Removing too little stores a credential in the database.
var secretWords = []string{
	"token", "secret", "password", "passwd", "passphrase", "credential", "private", "session", "signature", "bearer",
	"authorization", "accesskey", "accountkey", "sharedkey", "apikey", "encryptionkey", "decryptionkey", "signingkey",
	"ssekey", "connectionstring", "cookie",
}

// Matches reports whether a setting contains a secret, judging by the names that the
// clients of object stores use: s3.secret-access-key, gcs.oauth2.token, adls.sas-token.account.
func Matches(name string) bool {
	words := strings.FieldsFunc(strings.ToLower(name), func(r rune) bool {
		return (r < 'a' || r > 'z') && (r < '0' || r > '9')
	})
	for _, word := range words {
		switch word {
		case "sas", "sig", "jwt", "pat":
			return true
		}
	}
	joined := strings.Join(words, "")
	for _, word := range secretWords {
		if strings.Contains(joined, word) {
			return true
		}
	}
	return false
}
