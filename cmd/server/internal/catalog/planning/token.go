package planning

import (
	"bytes"
	"compress/flate"
	"encoding/base64"
	"encoding/binary"
	"encoding/json"
	"hash/crc32"
	"io"
)

// Task is a plan task: it identifies one part of a plan.
type Task struct {
	Scan
	// Manifests is the task's section, as a half-open range of data manifest indexes. The zero
	// value means all manifests.
	Manifests [2]int `json:"g,omitzero"`
	// From is the index of the part's first file in the section.
	From int `json:"b"`
	// To is the index after the part's last file, or zero if the section hasn't been read yet.
	To int `json:"e"`
	// Digest is a hash of the paths of the section's files or, if To is zero, of all data
	// manifests.
	Digest uint64 `json:"d"`
}

// Kinds of tokens.
const (
	planToken byte = iota + 1
	taskToken
)

const (
	checksumSize = 4
	// maxTokenSize limits the size of a decompressed token: the filter, plus at most 64 KiB of
	// other fields.
	maxTokenSize = maxFilterSize + 64<<10
	// maxPlanID limits the length of a plan ID, because it appears in URLs.
	maxPlanID = 4 << 10
)

// Token encodes the task as the string that the client sends to fetch the part. It is not
// encrypted.
func (t *Task) Token() string { return encodeToken(taskToken, t) }

// ParseTask decodes the result of [Task.Token]. It returns false if the token is invalid.
func ParseTask(token string) (*Task, bool) {
	t := new(Task)
	return t, decodeToken(taskToken, token, t) && t.From >= 0 && t.From <= t.To
}

// PlanID encodes the scan as a URL-safe string. If that would be too long, the filter is omitted,
// and planning the resulting ID fails with [ErrExpired].
func (s *Scan) PlanID() string {
	id := encodeToken(planToken, s)
	if len(id) > maxPlanID {
		id = encodeToken(planToken, &Scan{Table: s.Table, Snapshot: s.Snapshot, Schema: s.Schema, FilterRemoved: true})
	}
	return id
}

// ParsePlanID decodes the result of [Scan.PlanID]. It returns false if the ID is invalid.
func ParsePlanID(id string) (*Scan, bool) {
	s := new(Scan)
	return s, decodeToken(planToken, id, s)
}

// encodeToken returns the base64 encoding of a checksum, kind, and value's compressed JSON.
func encodeToken(kind byte, value any) string {
	text, err := json.Marshal(value)
	if err != nil {
		panic(err) // unreachable: the filter was already parsed
	}
	var token bytes.Buffer
	token.Write(make([]byte, checksumSize))
	token.WriteByte(kind)
	level := flate.DefaultCompression
	if len(text) > 16*maxPlanID { // every plan task repeats the long filter
		level = flate.BestSpeed
	}
	w, _ := flate.NewWriter(&token, level)
	_, _ = w.Write(text)
	_ = w.Close()
	binary.BigEndian.PutUint32(token.Bytes(), crc32.ChecksumIEEE(token.Bytes()[checksumSize:]))
	return base64.RawURLEncoding.EncodeToString(token.Bytes())
}

// decodeToken decodes a token into value. It returns false if the token is corrupt or of another
// kind.
func decodeToken(kind byte, text string, value any) bool {
	actual, content := openToken(text)
	if actual != kind {
		return false
	}
	decoded, err := io.ReadAll(content)
	return err == nil && len(decoded) <= maxTokenSize && json.Unmarshal(decoded, value) == nil
}

// openToken returns a token's kind and JSON, or zero values if it is corrupt.
func openToken(text string) (kind byte, _ io.Reader) {
	token, err := base64.RawURLEncoding.Strict().DecodeString(text)
	if err != nil || len(token) <= checksumSize || binary.BigEndian.Uint32(token) != crc32.ChecksumIEEE(token[checksumSize:]) {
		return 0, nil
	}
	return token[checksumSize], io.LimitReader(flate.NewReader(bytes.NewReader(token[checksumSize+1:])), maxTokenSize+1)
}
