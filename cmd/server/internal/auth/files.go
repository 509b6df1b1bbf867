package auth

import (
	"bufio"
	"bytes"
	"context"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/hex"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/encoding/charmap"

	"github.com/onceberg/onceberg/internal/config/textfile"
)

// parseLines calls parse for each line that isn't blank or a # comment. Errors from parse must not
// quote the line, which may contain a secret.
func parseLines(content []byte, parse func(line string) error) error {
	lines := bufio.NewScanner(bytes.NewReader(content))
	for number := 1; lines.Scan(); number++ {
		// In concatenated files, a byte order mark would turn a comment into a signing key.
		line := strings.TrimSpace(strings.TrimPrefix(lines.Text(), "\ufeff"))
		if line == "" || strings.HasPrefix(line, "#") {
			continue
		}
		if err := parse(line); err != nil {
			return fmt.Errorf("line %d: %w", number, err)
		}
	}
	return lines.Err()
}

// trailingComment matches a comment at the end of a line. A # followed by a digit, as in "worker
// #2", is part of the principal.
var trailingComment = regexp.MustCompile(`[\s\pZ]+#(\D.*)?$`)

// parseCredentialLines is parseLines for token and client files. It also accepts trailing comments
// and the encodings that common editors produce.
func parseCredentialLines(content []byte, parse func(line string) error) error {
	text, err := textfile.Decode(content)
	if err != nil {
		return err
	}
	return parseLines([]byte(text), func(line string) (err error) {
		if !utf8.ValidString(line) { // what Windows calls ANSI
			if line, err = charmap.Windows1252.NewDecoder().String(line); err != nil {
				return fmt.Errorf("decode as Windows-1252: %w", err)
			}
		}
		return parse(trailingComment.ReplaceAllString(line, ""))
	})
}

// cutWord splits a line at the first whitespace.
func cutWord(line string) (word, rest string) {
	i := strings.IndexFunc(line, unicode.IsSpace)
	if i < 0 {
		return line, ""
	}
	return line[:i], strings.TrimSpace(line[i:])
}

// digest is the SHA-256 of a token or client secret.
type digest [sha256.Size]byte

func digestOf(secret string) digest { return sha256.Sum256([]byte(secret)) }

// hashedSecret pairs the digest of a token or client secret with its principal.
type hashedSecret struct {
	secret    digest
	principal string
}

// parseHashedSecret parses "SHA256-OF-SECRET PRINCIPAL". The principal may contain spaces.
func parseHashedSecret(text string) (hashedSecret, error) {
	word, principal := cutWord(text)
	sum, err := hex.DecodeString(word)
	switch {
	case err != nil || len(sum) != sha256.Size:
		return hashedSecret{}, errors.New("expected a SHA-256 digest (64 hexadecimal digits)")
	case principal == "":
		return hashedSecret{}, errors.New("missing principal after the SHA-256 digest")
	}
	return hashedSecret{digest(sum), principal}, nil
}

// parseTokens parses a static token file into a map from token digest to principal. Lookup time
// depends only on the digests, so it leaks nothing about the tokens.
func parseTokens(content []byte) (map[digest]string, error) {
	tokens := map[digest]string{}
	err := parseCredentialLines(content, func(line string) error {
		token, err := parseHashedSecret(line)
		if err == nil && tokens[token.secret] != "" {
			err = errors.New("duplicate token")
		}
		tokens[token.secret] = token.principal
		return err
	})
	return tokens, err
}

// staticTokens verifies tokens against the token file.
type staticTokens struct{ *file[map[digest]string] }

func (s staticTokens) principal(_ context.Context, token string) (name string, groups []string, err error) {
	if principal, ok := s.get()[digestOf(token)]; ok {
		return principal, nil, nil
	}
	return "", nil, errInvalidToken
}

// clients maps client IDs to their credentials for the token endpoint.
type clients map[string]hashedSecret

// parseClients parses lines of the form "CLIENT-ID SHA256-OF-SECRET PRINCIPAL".
func parseClients(content []byte) (clients, error) {
	all := clients{}
	err := parseCredentialLines(content, func(line string) error {
		id, rest := cutWord(line)
		client, err := parseHashedSecret(rest)
		if _, duplicate := all[id]; err == nil && duplicate {
			err = errors.New("duplicate client ID")
		}
		all[id] = client
		return err
	})
	return all, err
}

// authenticate checks a client's secret and returns the client's entry. An unknown client and a
// wrong secret both report false, and take the same time.
func (c clients) authenticate(id, secret string) (client hashedSecret, ok bool) {
	client, known := c[id]
	sent := digestOf(secret)
	equal := subtle.ConstantTimeCompare(client.secret[:], sent[:]) == 1
	return client, known && equal
}
