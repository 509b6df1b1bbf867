package secretname

import (
	"bytes"
	"regexp"
	"slices"
	"strings"
	"unicode"
)

// propertyWords end the names of properties that hold a secret, unless one of cursorWords does.
var (
	propertyWords = []string{
		"token", "secret", "password", "passwd", "passphrase", "passcode", "jwt", "cvc", "cvv", "accesskey", "accountkey",
		"apikey", "privatekey", "secretkey", "sessionkey", "sharedkey", "signingkey", "authcode", "authorizationcode",
		"recoverycode", "backupcode", "connectionstring",
	}
	cursorWords = []string{
		"pagetoken", "nexttoken", "continuationtoken", "synctoken", "paginationtoken", "pagingtoken", "cursortoken", "consistencytoken",
	}
)

// IsProperty reports whether a property is named like a secret, or like a list of them. It is stricter
// than Matches, and ignores case, digits and punctuation.
func IsProperty(name []byte) bool {
	letters := make([]byte, 0, 64)
	for _, c := range name {
		if lower := c | 0x20; 'a' <= lower && lower <= 'z' || isNonASCII(c) {
			letters = append(letters, lower)
		}
	}
	hasSuffix := func(word string) bool { return bytes.HasSuffix(letters, []byte(word)) }
	if slices.ContainsFunc(cursorWords, hasSuffix) {
		return false
	}
	if hasSuffix("encryptionkey") { // Iceberg's encryption-keys holds no secrets
		return true
	}
	letters = bytes.TrimSuffix(letters, []byte("s"))
	return slices.ContainsFunc(propertyWords, hasSuffix)
}

func isCursor(name string) bool {
	letters := lettersOf(name)
	return slices.ContainsFunc(cursorWords, func(word string) bool { return strings.HasSuffix(letters, word) })
}

// passwordName matches the names of secrets that people choose.
var passwordName = regexp.MustCompile(`(?i)(pass[-_ ]?(word|wd|phrase|code)s?|pwd|^pass|(user|new|old)[-_]?pass)[^a-z]*$`)

// IsPassword reports whether a parameter or property is named like a password, or a list of them.
func IsPassword(name string) bool { return passwordName.MatchString(name) }

// IsAmbiguousPassword reports whether IsPassword accepts name although it may mean a ticket or a
// directory.
func IsAmbiguousPassword(name string) bool {
	return strings.EqualFold(name, "pass") || strings.EqualFold(name, "pwd")
}

// These match the result of lettersOf.
var (
	credentialName = regexp.MustCompile(`(credential|(signed|sas)(url|uri|link))s?$`)
	unsignedName   = regexp.MustCompile(`(un|as)signed(url|uri|link)s?$`)
	configName     = regexp.MustCompile(`^(remotesigning)?configs?$`)
	codeName       = regexp.MustCompile(`(cvc|cvv|code)s?$`)
)

// IsCredential reports whether a property or schema, such as StorageCredential, is named like a
// credential or a signed URL.
func IsCredential(name string) bool {
	letters := lettersOf(name)
	return credentialName.MatchString(letters) && !unsignedName.MatchString(letters)
}

// IsCredentialsField reports whether a field of an Iceberg response has a name like
// storage-credentials.
func IsCredentialsField(name string) bool { return strings.HasSuffix(name, "-credentials") }

// IsConfig reports whether a property of Iceberg's spec holds settings that include credentials.
func IsConfig(name string) bool { return configName.MatchString(lettersOf(name)) }

// IsNonIcebergConfig reports whether a field of a non-Iceberg API is likely to hold settings that its
// spec doesn't list.
func IsNonIcebergConfig(name []byte) bool {
	return bytes.EqualFold(name, []byte("config")) || bytes.EqualFold(name, []byte("configs"))
}

var plainSetting = regexp.MustCompile(`(?i)(timeout|ttl|policy|type|mode|name|length|limit|count|enabled|` +
	`tokeni[sz]er|max\w*tokens|(bos|eos|pad)_token)$`)

// IsPlainSetting reports whether a setting only concerns a secret, or a language model's tokens.
func IsPlainSetting(name []byte) bool { return plainSetting.Match(name) }

// IsSettingsMap reports whether a field of an Iceberg response holds settings, to which users may
// add credentials.
func IsSettingsMap(name string) bool {
	return name == "config" || name == "properties" || name == "headers"
}

// IsCode reports whether a secret with this name may be a number.
func IsCode(name string) bool { return codeName.MatchString(lettersOf(name)) }

// IsPlural reports whether a number with this name is a count, such as that of passwords.
func IsPlural(name string) bool { return strings.HasSuffix(lettersOf(name), "s") }

// lettersOf returns the letters of a name, in lower case.
func lettersOf(name string) string {
	return strings.Map(func(r rune) rune {
		if !unicode.IsLetter(r) {
			return -1
		}
		return unicode.ToLower(r)
	}, name)
}
