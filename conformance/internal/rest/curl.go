package rest

import (
	"bytes"
	"fmt"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/generated"
)

// ConcurrentNote begins the note of requests that are sent at the same time.
const ConcurrentNote = "concurrent request"

// Values of SendOptions.Note that change the command for a request.
const (
	// NewTokenNote marks a request with a token from WithNewToken.
	NewTokenNote = "new token"
	// LateNote begins the note of a late retry. A number follows.
	LateNote = "seconds after the first attempt: "
)

// Definitions of the variables in commands. Servers refuse snapshots and keys with an old time.
const (
	defineNow     = `NOW=$(date +%s)000`
	defineKeyTime = `KEY_TIME=$(printf %012x "$NOW" | sed 's/./&-/8')`
)

var (
	timestampMember = regexp.MustCompile(`"timestamp-ms":\d+`)
	timeOfKey       = regexp.MustCompile(`^'` + generated.KeyHeader + `: [[:xdigit:]]{8}-[[:xdigit:]]{4}-7`)
	// chosenValues are members of responses that differ in each run, and that later requests contain.
	chosenValues = [][]string{{"metadata-location"}, {"metadata", "location"}, {"metadata", "table-uuid"}, {"metadata", "view-uuid"}, {"plan-id"}}
)

// Commands returns lines for a POSIX shell that repeat the calls with curl. They take credentials from variables such as
// TOKEN. If a request contains a value that the server has chosen, jq reads it from the earlier response.
func Commands(calls []Call, wrong Mark) []string {
	calls = essentialCalls(calls, wrong)
	lines := make([]string, len(calls))
	for i, c := range calls {
		lines[i] = c.curl()
	}
	linkETags(calls, lines)
	for _, path := range chosenValues {
		linkValues(calls, lines, path)
	}
	var commands []string
	if all := strings.Join(lines, "\n"); strings.Contains(all, `"$KEY_TIME"`) {
		commands = []string{defineNow, defineKeyTime}
	} else if strings.Contains(all, `"$NOW"`) {
		commands = []string{defineNow}
	}
	for i, c := range calls {
		if seconds, isLate := strings.CutPrefix(c.Options.Note, LateNote); isLate {
			commands = append(commands, "sleep "+seconds)
		}
		if !c.isConcurrent() {
			commands = append(commands, lines[i]+" "+wrong.comment(c))
			continue
		}
		commands = append(commands, lines[i]+" & "+wrong.comment(c))
		if i+1 == len(calls) || !calls[i+1].isConcurrent() {
			commands = append(commands, "wait")
		}
	}
	return commands
}

func (c Call) isConcurrent() bool { return c.Options.IsConcurrent() }

// essentialCalls returns the mutations, the marked call, and the last reads of the resource that was read last.
func essentialCalls(calls []Call, wrong Mark) (kept []Call) {
	const maxReads = 2 // before and after the last change
	var reads []Call
	for _, c := range slices.Backward(calls) {
		if c.Request.IsRead() {
			isOther := len(reads) > 0 && (c.Request.Path != reads[0].Request.Path || c.Request.Method != reads[0].Request.Method)
			if (len(reads) >= maxReads || isOther) && !wrong.isOn(c) {
				continue
			}
			reads = append(reads, c)
		}
		kept = append(kept, c)
	}
	slices.Reverse(kept)
	return kept
}

// linkETags makes each conditional read send the ETag of the earlier response that had its value.
func linkETags(calls []Call, lines []string) {
	for i, c := range calls {
		etag := c.Request.IfNoneMatch
		if etag == "" {
			continue
		}
		source := slices.IndexFunc(calls[:i], func(earlier Call) bool { return earlier.Response.Header.Get("ETag") == etag })
		if source < 0 {
			lines[i] += " -H " + quote("If-None-Match: "+etag)
			continue
		}
		file := fmt.Sprintf("etag%d.txt", source+1)
		lines[source] = strings.TrimSuffix(lines[source], " --etag-save "+file) + " --etag-save " + file
		lines[i] += " --etag-compare " + file
	}
}

// linkValues replaces each value that a response has at a path by a command that reads it from the saved response.
func linkValues(calls []Call, lines []string, path []string) {
	name := []byte(`"` + path[len(path)-1] + `"`)
	for i, c := range calls {
		if !bytes.Contains(c.Response.Body, name) { // much faster than decoding
			continue
		}
		value := c.Response.Field(path...)
		if !linkable.MatchString(value) || bytes.Contains(c.Request.EncodedBody(), []byte(value)) {
			continue
		}
		file := fmt.Sprintf("response%d.json", i+1)
		read := fmt.Sprintf(`'"$(jq -r '."%s"' %s)"'`, strings.Join(path, `"."`), file)
		for j := i + 1; j < len(lines); j++ {
			if linked := replaceQuoted(lines[j], value, read); linked != lines[j] {
				lines[i], lines[j] = strings.TrimSuffix(lines[i], " | tee "+file)+" | tee "+file, linked
			}
		}
	}
}

var (
	// linkable matches values that need no escapes, and that are too long to occur by chance.
	linkable = regexp.MustCompile(`^[\w/:.%@=-]{20,}$`)
	// shellWord matches the quoted parts of a command.
	shellWord = regexp.MustCompile(`\\'|'[^']*'|"\$\([^)]*\)"|"[^"]*"`)
)

// replaceQuoted replaces a value only within single quotes, so that a server cannot change the structure of a command.
func replaceQuoted(line, value, replacement string) string {
	if !strings.Contains(line, value) { // much faster than the pattern
		return line
	}
	return shellWord.ReplaceAllStringFunc(line, func(word string) string {
		if word[0] != '\'' {
			return word
		}
		return strings.ReplaceAll(word, value, replacement)
	})
}

func quote(text string) string { return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'" }

func (c Call) curl() string {
	s, q := c.Options.Via, c.Request
	method := "-X " + q.Method
	if q.Method == http.MethodHead {
		method = "-I"
	}
	words := append([]string{`curl -sSg -w '%{stderr} %{http_code}\n'`, method, quote(s.requestURL(q))}, s.Target.curlCredentials(c.Options)...)
	for _, key := range c.Options.Keys {
		words = append(words, "-H", timeOfKey.ReplaceAllLiteralString(quote(generated.KeyHeader+": "+key), `'`+generated.KeyHeader+`: '"$KEY_TIME"'-7`))
	}
	for _, name := range slices.Sorted(maps.Keys(q.Header)) {
		words = append(words, "-H", quote(name+": "+q.Header.Get(name)))
	}
	if q.Body != nil {
		body := quote(s.MaskCredentials(MaskSettings(string(q.EncodedBody()))))
		words = append(words, "-H 'Content-Type: application/json' -d", timestampMember.ReplaceAllLiteralString(body, `"timestamp-ms":'"$NOW"'`))
	}
	return strings.Join(words, " ")
}

var nonWord = regexp.MustCompile(`\W`)

// curlCredentials returns the arguments for the credentials and headers, with a variable for each value.
func (t Target) curlCredentials(o SendOptions) (words []string) {
	header := "Authorization"
	if v := t.SigV4; v != nil {
		header = movedAuthorization
		words = append(words, "--aws-sigv4", quote("aws:amz:"+v.Region+":"+v.Service), `-u "$AWS_ACCESS_KEY_ID:$AWS_SECRET_ACCESS_KEY"`)
		if v.SessionToken != "" {
			words = append(words, `-H "X-Amz-Security-Token: $AWS_SESSION_TOKEN"`)
		}
	}
	switch {
	case o.InvalidCredentials:
		words = []string{`-H "Authorization: Bearer ` + invalidSecret + `"`}
	case o.Note == NewTokenNote:
		words = append(words, `-H "`+header+`: Bearer $NEW_TOKEN"`)
	case o.SecondPrincipal:
		words = append(words, `-H "`+header+`: Bearer $SECOND_TOKEN"`)
	case t.Token != "" || t.OAuth != nil:
		words = append(words, `-H "`+header+`: Bearer $TOKEN"`)
	}
	if t.TLS != nil && t.TLS.RootCAs != nil {
		words = append(words, `--cacert "$CA_CERT"`)
	}
	if t.TLS != nil && len(t.TLS.Certificates) > 0 {
		words = append(words, `--cert "$CLIENT_CERT" --key "$CLIENT_KEY"`)
	}
	for _, name := range slices.Sorted(maps.Keys(t.Header)) {
		words = append(words, "-H", quote(name+": ")+`"$`+strings.ToUpper(nonWord.ReplaceAllString(name, "_"))+`"`)
	}
	return words
}
