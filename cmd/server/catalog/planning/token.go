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
	// Manifests is the section of the task: the index of its first data manifest, and the index after its last. It is zero
	// for all manifests.
	Manifests [2]int `json:"g,omitzero"`
	// From is the index of the part's first file in the section.
	From int `json:"b"`
	// To is the index after the part's last file. It is zero for a section that has not been read yet.
	To int `json:"e"`
	// Digest is the hash of the paths of all files in the section or, if To is zero, of all data manifests.
	Digest uint64 `json:"d"`
}

// Kinds of tokens.
const (
	planToken byte = iota + 1
	taskToken
)

const (
	checksumSize = 4
	// maxTokenSize limits the size of a decompressed token, which is the filter and at most 64 KiB of other fields.
	maxTokenSize = maxFilterSize + 64<<10
	// maxPlanID limits the length of a plan ID, because it is a part of URLs.
	maxPlanID = 4 << 10
)

// Token encodes the task as text, which the client sends to fetch the part. The text is not encrypted.
func (t *Task) Token() string { return encodeToken(taskToken, t) }

// ParseTask decodes the text of [Task.Token]. It returns false if the text is invalid.
func ParseTask(token string) (*Task, bool) {
	t := new(Task)
	return t, decodeToken(taskToken, token, t) && t.From >= 0 && t.From <= t.To
}

// PlanID encodes the scan as text for URLs. If the text would be too long, the ID lacks the filter, and [Scan.Plan]
// returns [ErrExpired] for it.
func (s *Scan) PlanID() string {
	id := encodeToken(planToken, s)
	if len(id) > maxPlanID {
		id = encodeToken(planToken, &Scan{Table: s.Table, Snapshot: s.Snapshot, Schema: s.Schema, FilterRemoved: true})
	}
	return id
}

// ParsePlanID decodes the text of [Scan.PlanID]. It returns false if the text is invalid.
func ParsePlanID(id string) (*Scan, bool) {
	s := new(Scan)
	return s, decodeToken(planToken, id, s)
}

// encodeToken encodes a checksum, the kind and the compressed JSON of the value in Base64.
func encodeToken(kind byte, value any) string {
	text, err := json.Marshal(value)
	if err != nil {
		panic(err) // impossible: the filter was parsed before
	}
	var token bytes.Buffer
	token.Write(make([]byte, checksumSize))
	token.WriteByte(kind)
	level := flate.DefaultCompression
	if len(text) > 16*maxPlanID { // each plan task repeats a long filter
		level = flate.BestSpeed
	}
	w, _ := flate.NewWriter(&token, level)
	_, _ = w.Write(text)
	_ = w.Close()
	binary.BigEndian.PutUint32(token.Bytes(), crc32.ChecksumIEEE(token.Bytes()[checksumSize:]))
	return base64.RawURLEncoding.EncodeToString(token.Bytes())
}

// decodeToken decodes a token into value. It returns false if the token is damaged or has another kind.
func decodeToken(kind byte, text string, value any) bool {
	actual, content := openToken(text)
	if actual != kind {
		return false
	}
	decoded, err := io.ReadAll(content)
	return err == nil && len(decoded) <= maxTokenSize && json.Unmarshal(decoded, value) == nil
}

// openToken returns the kind and the JSON of a token, or zero values if the token is damaged.
func openToken(text string) (kind byte, _ io.Reader) {
	token, err := base64.RawURLEncoding.Strict().DecodeString(text)
	if err != nil || len(token) <= checksumSize || binary.BigEndian.Uint32(token) != crc32.ChecksumIEEE(token[checksumSize:]) {
		return 0, nil
	}
	return token[checksumSize], io.LimitReader(flate.NewReader(bytes.NewReader(token[checksumSize+1:])), maxTokenSize+1)
}
