package pgconnect

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/onceberg/onceberg/internal/database/sqldialect"
)

// A transaction-mode pooler hands a session to other clients along with its settings, so our next
// statement could run with another catalog's search_path. Behind a pooler, timeouts are therefore
// set per transaction, and other settings must match the user's defaults.

// trackedSettings are the settings that poolers restore for each client.
var trackedSettings = []string{"timezone", "datestyle"}

// corrections override server defaults that would keep the drivers from reading values, or leave a
// commit unconfirmed. A value in the DSN takes precedence.
var corrections = []struct {
	name    string
	isWrong func(value string) bool
	value   string
}{
	{"bytea_output", func(v string) bool { return v == "escape" }, "hex"},
	{"datestyle", func(v string) bool { return v != "" && !strings.HasPrefix(v, "ISO") }, "ISO"},
	{"client_min_messages", func(v string) bool { return v == "error" }, "warning"},
	{"synchronous_commit", func(v string) bool { return v == "off" }, "on"},
}

// configure checks a new session and applies the settings.
func (c *conn) configure(ctx context.Context, session *pgconn.PgConn) error {
	results, err := session.Exec(ctx, "SELECT pg_backend_pid(), current_setting('transaction_read_only'), current_schemas(false), version();"+
		"SELECT lower(name), reset_val FROM pg_settings WHERE context <> 'postmaster'").ReadAll()
	if err != nil {
		return err
	}
	state, defaults := results[0].Rows[0], map[string]string{}
	for _, row := range results[1].Rows {
		defaults[string(row[0])] = string(row[1])
	}
	if defaults["search_path"] == `"$user", public` && string(state[2]) == "{public}" {
		defaults["search_path"] = "public"
	}
	c.readOnly = string(state[1]) == "on"
	if c.host.readOnly.Store(c.readOnly); c.readOnly && len(c.connector.hosts) > 1 {
		return sqldialect.ErrReadOnly
	}
	// A pooler makes up the process ID that it reports at login.
	c.pooled = !c.connector.keepsSessions && string(state[0]) != fmt.Sprint(session.PID())
	settings, script := c.connector.settingsWithLimits(defaults), ""
	// A statement whose client has given up would keep waiting for its lock, and count against the pool.
	// The check never interrupts a commit. A pooler hides the closed connection, and Windows lacks it.
	const checkInterval = "client_connection_check_interval"
	canCheck := !c.pooled && strings.Contains(string(state[3]), "linux")
	if canCheck && defaults[checkInterval] == "0" && settings[checkInterval] == "" {
		settings[checkInterval] = "100"
	}
	var local []string
	for _, correction := range corrections {
		if name := correction.name; settings[name] == "" && correction.isWrong(defaults[name]) {
			settings[name], local = correction.value, append(local, name)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(settings)) {
		switch value := settings[name]; {
		case !c.pooled || slices.Contains(trackedSettings, name):
			script += fmt.Sprintf("SELECT set_config(%s, %s, false);", quote(name), quote(value))
		// SET LOCAL isn't enough, because reads outside transactions need this setting too.
		case name == "bytea_output" && slices.Contains(local, name):
			return errors.New("bytea_output must be hex behind a pooler; set it with ALTER ROLE")
		case strings.HasSuffix(name, "_timeout") || slices.Contains(local, name):
			c.localSettings += fmt.Sprintf("SET LOCAL %s = %s;", pgx.Identifier{name}.Sanitize(), quote(value))
		case !isDefault(value, defaults[name]):
			return invalid(name, "would leak to the pooler's other clients; "+
				"set it with ALTER ROLE, or add pool_mode=session if each client keeps its session")
		}
	}
	return session.Exec(ctx, script).Close()
}

// settingsWithLimits returns the DSN's settings, plus any limits that are stricter than the
// server's defaults.
func (c *config) settingsWithLimits(defaults map[string]string) map[string]string {
	settings := maps.Clone(c.settings)
	for name, limit := range c.Limits {
		millis, _ := strconv.ParseInt(defaults[name], 10, 64)
		isGiven := settings[name] != "" || strings.Contains(c.parsed.RuntimeParams["options"], name)
		if !isGiven && (millis == 0 || millis > limit.Milliseconds()) {
			settings[name] = strconv.FormatInt(limit.Milliseconds(), 10)
		}
	}
	return settings
}

var redundantPunctuation = regexp.MustCompile(`"([a-z_0-9]+)"|(,) +`)

// isDefault reports whether value equals preset, ignoring redundant quotes and spaces after commas.
func isDefault(value, preset string) bool {
	return redundantPunctuation.ReplaceAllString(value, "$1$2") == redundantPunctuation.ReplaceAllString(preset, "$1$2")
}

func quote(text string) string { return "'" + strings.ReplaceAll(text, "'", "''") + "'" }
