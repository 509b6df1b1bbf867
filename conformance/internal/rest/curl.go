package rest

import (
	"bytes"
	"fmt"
	"maps"
	"net/http"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// ConcurrentNote is the prefix of the note on requests that are sent concurrently.
const ConcurrentNote = "concurrent request"

// Values of SendOptions.Note that affect a request's curl command.
const (
	// NewTokenNote marks a request with a token from WithNewToken.
	NewTokenNote = "new token"
	// LateNote prefixes the note on a late retry, and is followed by a number of seconds.
	LateNote = "seconds after the first attempt: "
	// ManyKeysNote marks requests that differ only in their keys and in CounterProperty. They
	// become a loop.
	ManyKeysNote = "one of many keys"
)

// CounterProperty numbers the requests with ManyKeysNote from 0, if they set it.
const CounterProperty = "conform.rival"

// serverAssignedFields are response fields that differ between runs and reappear in later requests.
var serverAssignedFields = [][]string{{"metadata-location"}, {"metadata", "location"}, {"metadata", "table-uuid"}, {"metadata", "view-uuid"}, {"plan-id"}}

// Commands returns POSIX shell lines that reproduce the calls with curl. Credentials come from
// variables such as TOKEN, and server-assigned values are extracted from earlier responses with jq.
func Commands(calls []Call, wrong Mark) []string {
	calls, loopLength := collapseManyKeys(essentialCalls(dropWaits(calls, wrong), wrong))
	shell := &variables{clockOffsets: map[string]time.Duration{}}
	lines := make([]string, len(calls))
	for i, c := range calls {
		lines[i] = c.curl(shell)
	}
	linkETags(calls, lines)
	comparison := compareHeaders(calls, lines, wrong)
	for _, path := range serverAssignedFields {
		linkValues(calls, lines, path)
	}
	commands := shell.definitions
	var slept float64
	for i, c := range calls {
		if age := c.Options.age(); age > slept {
			commands = append(commands, "sleep "+strconv.FormatFloat(age-slept, 'f', -1, 32))
			slept = age
		}
		if c.hasOneOfManyKeys() {
			lines[i] = loopOverKeys(lines[i], c.Options.Keys[0], loopLength)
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
	return append(loopOverNames(commands), comparison...)
}

// age returns the seconds between a late retry and its first attempt, or 0 for other requests.
func (o SendOptions) age() float64 {
	seconds, _ := strconv.ParseFloat(strings.TrimPrefix(o.Note, LateNote), 64)
	return seconds
}

func (c Call) isConcurrent() bool { return c.Options.IsConcurrent() }

func (c Call) hasOneOfManyKeys() bool { return c.Options.Note == ManyKeysNote }

// collapseManyKeys keeps only the first call with ManyKeysNote, and returns how many there were.
func collapseManyKeys(calls []Call) (kept []Call, n int) {
	for _, c := range calls {
		if c.hasOneOfManyKeys() {
			n++
		}
		if !c.hasOneOfManyKeys() || n == 1 {
			kept = append(kept, c)
		}
	}
	return kept, n
}

// loopOverKeys repeats a command n times, with a four-digit counter at the end of its key.
func loopOverKeys(command, key string, n int) string {
	const first = 1000
	node := key[strings.LastIndex(key, "-"):]
	command = strings.Replace(command, node+"'", node[:len(node)-4]+`'"$i"`, 1)
	command = strings.Replace(command, `"`+CounterProperty+`":"0"`, `"`+CounterProperty+`":"'"$i"'"`, 1)
	return fmt.Sprintf("for i in $(seq %d %d); do %s >/dev/null; done", first, first+n-1, command)
}

// dropWaits omits the retries that only waited for a busy key, so that a slow server doesn't make
// the script longer. It keeps one call per concurrent client, and otherwise the first and last.
func dropWaits(calls []Call, wrong Mark) (kept []Call) {
	for i, c := range calls {
		if c.isConcurrent() {
			earlier := slices.IndexFunc(kept, c.retries)
			if earlier < 0 {
				kept = append(kept, c)
			} else if wrong.isOn(c) {
				kept[earlier] = c
			}
			continue
		}
		isInMiddle := i > 0 && i+1 < len(calls) && c.retries(calls[i-1]) && calls[i+1].retries(c)
		if !isInMiddle || wrong.isOn(c) {
			kept = append(kept, c)
		}
	}
	return kept
}

// retries reports whether c is a retry of a keyed call whose response asked for one.
func (c Call) retries(earlier Call) bool {
	_, hasRetryAfter := earlier.Response.RetryAfter(time.Now())
	return (hasRetryAfter || earlier.Response.IsThrottled()) && c.Options.Keys != nil &&
		reflect.DeepEqual(c.Request, earlier.Request) &&
		slices.Equal(c.Options.Keys, earlier.Options.Keys) && c.Options.Note == earlier.Options.Note
}

// essentialCalls keeps the mutations, the marked call, and the final reads of the most recently
// read resource.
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

// linkETags makes each conditional read take its ETag from the earlier response that returned it.
func linkETags(calls []Call, lines []string) {
	for i, c := range calls {
		etag := c.Request.IfNoneMatch
		if etag == "" {
			continue
		}
		source := slices.IndexFunc(calls[:i], func(earlier Call) bool { return earlier.Response.Header.Get("ETag") == etag })
		if source < 0 {
			lines[i] += " -H " + Quote("If-None-Match: "+etag)
			continue
		}
		file := fmt.Sprintf("etag%d.txt", source+1)
		lines[source] = strings.TrimSuffix(lines[source], " --etag-save "+file) + " --etag-save " + file
		lines[i] += " --etag-compare " + file
	}
}

// compareHeaders makes a first attempt and its marked replay save their headers if those differ, and
// returns the commands that show the difference. Otherwise the two responses could look identical.
func compareHeaders(calls []Call, lines []string, wrong Mark) []string {
	replay := slices.IndexFunc(calls, wrong.isOn)
	if replay < 0 || calls[replay].Options.Keys == nil {
		return nil
	}
	first := slices.IndexFunc(calls, func(c Call) bool {
		return slices.Equal(c.Options.Keys, calls[replay].Options.Keys) && c.Response.Status == wrong.Response.Status
	})
	a, b := calls[first].Response, wrong.Response
	var name string
	switch {
	case a.MediaType() != b.MediaType():
		name = "Content-Type"
	case a.Header.Get("ETag") != b.Header.Get("ETag") && Difference(a, b) == "":
		name = "ETag"
	default:
		return nil
	}
	lines[first] += " -D first.headers"
	lines[replay] += " -D replay.headers"
	return []string{"grep -i '^" + name + ":' first.headers replay.headers"}
}

// linkValues finds the value at path in each response, and replaces its uses in later commands with
// a jq call that reads it from the saved response.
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
	// linkable matches values that need no escaping and are too long to occur by chance.
	linkable = regexp.MustCompile(`^[\w\pL\pM /:.%@=+,()~-]{20,}$`)
	// shellWord matches the quoted parts of a command.
	shellWord = regexp.MustCompile(`\\'|'[^']*'|"\$\([^)]*\)"|"[^"]*"`)
)

// replaceQuoted replaces value only inside single quotes, so that a server can't alter the
// structure of a command.
func replaceQuoted(line, value, replacement string) string {
	if !strings.Contains(line, value) { // much faster than the regexp
		return line
	}
	return shellWord.ReplaceAllStringFunc(line, func(word string) string {
		if word[0] != '\'' {
			return word
		}
		return strings.ReplaceAll(word, value, replacement)
	})
}

// Quote returns text as a single shell word.
func Quote(text string) string { return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'" }

// curlCommand prints the status and negotiates content like Client.Send, whose transport asks for
// gzip. On its own, --compressed would also offer encodings that the server may prefer.
const curlCommand = `curl -sSg --compressed -w '%{stderr} %{http_code}\n' -H 'Accept: application/json' -H 'Accept-Encoding: gzip'`

func (c Call) curl(shell *variables) string {
	s, q := c.Options.Via, c.Request
	method := "-X " + q.Method
	if q.Method == http.MethodHead {
		method = "-I"
	}
	words := append([]string{curlCommand, method, Quote(s.requestURL(q))}, s.Target.curlCredentials(c.Options)...)
	for _, key := range c.Options.Keys {
		words = append(words, "-H", shell.keyHeader(key, c.Options.ClockOffset))
	}
	for _, name := range slices.Sorted(maps.Keys(q.Header)) {
		words = append(words, "-H", Quote(name+": "+q.Header.Get(name)))
	}
	if q.Body != nil {
		body := shell.body(s.MaskCredentials(MaskSettings(string(q.EncodedBody()))))
		words = append(words, "-H 'Content-Type: application/json' -d", body)
	}
	return strings.Join(words, " ")
}

var nonWord = regexp.MustCompile(`\W`)

// curlCredentials returns the curl arguments for credentials and custom headers, with shell
// variables in place of their values.
func (t Target) curlCredentials(o SendOptions) (words []string) {
	header := "Authorization"
	if v := t.SigV4; v != nil {
		header = movedAuthorization
		words = append(words, "--aws-sigv4", Quote("aws:amz:"+v.Region+":"+v.Service), `-u "$AWS_ACCESS_KEY_ID:$AWS_SECRET_ACCESS_KEY"`)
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
		words = append(words, "-H", Quote(name+": ")+`"$`+strings.ToUpper(nonWord.ReplaceAllString(name, "_"))+`"`)
	}
	return words
}
