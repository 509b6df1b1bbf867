package auth

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"errors"
	"fmt"
	"time"
	"unicode/utf8"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"

	"github.com/onceberg/onceberg/internal/config/textfile"
)

// tokenIssuer signs and verifies the tokens that the token endpoint issues.
type tokenIssuer struct {
	// keys holds the signing keys. The first signs new tokens, and tokens signed with the others
	// remain valid, which allows key rotation.
	keys     *file[[][]byte]
	clients  *file[clients]
	lifetime time.Duration
	now      func() time.Time
}

// minKeyLength is the minimum HS256 key length in bytes.
const minKeyLength = 32

// parseSigningKeys parses a file with one signing key per line.
func parseSigningKeys(content []byte) ([][]byte, error) {
	// Strip any byte order mark, which would turn a comment on the first line into the key. Files
	// of random bytes are used as they are.
	if text, err := textfile.Decode(content); err == nil && utf8.ValidString(text) {
		content = []byte(text)
	}
	var keys [][]byte
	err := parseLines(content, func(line string) error {
		if len(line) < minKeyLength {
			return fmt.Errorf("the key is shorter than %d characters", minKeyLength)
		}
		keys = append(keys, []byte(line))
		return nil
	})
	if err == nil && len(keys) == 0 {
		err = errors.New("the file contains no key")
	}
	return keys, err
}

// tokenType is the JWT type of issued tokens. Checking it rules out other JWTs that were signed
// with the same key.
const tokenType = "onceberg+jwt"

// tokenClaims are the claims of an issued token.
type tokenClaims struct {
	jwt.Claims
	ClientID string `json:"client_id"`
	// Secret is the result of secretMAC. It invalidates the token when the client secret changes.
	Secret []byte `json:"secret_mac"`
}

// secretMAC returns a MAC of the client secret's digest. Computing it requires the signing key, so
// someone who reads a token cannot use it to test guesses of the secret.
func secretMAC(key []byte, client hashedSecret) []byte {
	mac := hmac.New(sha256.New, key)
	mac.Write(client.secret[:])
	return mac.Sum(nil)
}

// newToken returns a signed token for a client.
func (i *tokenIssuer) newToken(clientID string, client hashedSecret) (string, error) {
	key, now := i.keys.get()[0], i.now()
	signer, err := jose.NewSigner(jose.SigningKey{Algorithm: jose.HS256, Key: key}, (&jose.SignerOptions{}).WithType(tokenType))
	if err != nil {
		return "", fmt.Errorf("sign token: %w", err)
	}
	token, err := jwt.Signed(signer).Claims(tokenClaims{
		ClientID: clientID, Secret: secretMAC(key, client), Subject: client.principal,
		IssuedAt: jwt.NewNumericDate(now), Expiry: jwt.NewNumericDate(now.Add(i.lifetime)),
	}).Serialize()
	if err != nil {
		return "", fmt.Errorf("sign token: %w", err)
	}
	return token, nil
}

// principal implements verifier. A token becomes invalid when its client is removed from the client
// file or is given a different secret or principal.
func (i *tokenIssuer) principal(_ context.Context, token string) (name string, groups []string, err error) {
	claims, key, err := i.verifySignature(token)
	if err != nil {
		return "", nil, err
	}
	if claims.Expiry == nil || !i.now().Before(claims.Expiry.Time()) {
		return "", nil, errExpiredToken
	}
	client, known := i.clients.get()[claims.ClientID]
	if !known || client.principal != claims.Subject || !hmac.Equal(claims.Secret, secretMAC(key, client)) {
		return "", nil, fmt.Errorf("%w: its client was removed or changed", errInvalidToken)
	}
	return claims.Subject, nil, nil
}

// verifySignature returns a token's claims and the key that signed it. It doesn't check expiry.
func (i *tokenIssuer) verifySignature(token string) (claims *tokenClaims, key []byte, err error) {
	parsed, err := jwt.ParseSigned(token, []jose.SignatureAlgorithm{jose.HS256})
	if err != nil || len(parsed.Headers) != 1 || parsed.Headers[0].ExtraHeaders[jose.HeaderType] != tokenType {
		return nil, nil, errInvalidToken
	}
	for _, key := range i.keys.get() {
		claims := new(tokenClaims)
		if err = parsed.Claims(key, claims); err == nil {
			return claims, key, nil
		}
	}
	return nil, nil, fmt.Errorf("%w: it is signed with an unknown key, so give every node the same auth.token-key-file: %w", errInvalidToken, err)
}

// unverifiedSubject returns the subject of an issued token, or "", without checking the signature.
func unverifiedSubject(token string) string {
	var claims jwt.Claims
	parsed, err := jwt.ParseSigned(token, []jose.SignatureAlgorithm{jose.HS256})
	if err != nil || parsed.UnsafeClaimsWithoutVerification(&claims) != nil {
		return ""
	}
	return claims.Subject
}
