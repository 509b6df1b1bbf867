package sequence

import (
	"cmp"
	"strings"
)

// actionLabels describes each action in reports. The keys are IDs that users' baselines contain, as
// are the feature IDs built from them, so only the values may be reworded.
var actionLabels = map[string]string{
	"create-namespace":             "create namespace",
	"drop-namespace":               "drop namespace",
	"set-namespace-property":       "set a namespace property",
	"remove-namespace-property":    "remove a namespace property",
	"create-table":                 "create table",
	"create-view":                  "create view",
	"stage":                        "stage a table creation",
	"commit-staged":                "commit the staged table",
	"rename":                       "rename",
	"move":                         "rename across namespaces",
	"drop":                         "drop",
	"purge":                        "drop with purge",
	"register":                     "register the dropped table",
	"commit-missing":               "commit to a missing table",
	"set-property":                 "set a property",
	"remove-property":              "remove a property",
	"replace-view":                 "replace the schema and SQL",
	"replace-with-used-id":         "replace with a used version ID",
	"replace-with-high-id":         "replace with a high version ID",
	"replace-query":                "replace the SQL",
	"add-version":                  "add an unused version",
	"earlier-version":              "restore an earlier version",
	"limit-versions":               "limit the version history",
	"upgrade":                      "upgrade the format version",
	"limit-log":                    "limit the metadata log",
	"add-snapshot":                 "add a snapshot without a ref",
	"append-twice":                 "append twice in one commit",
	"late-append":                  "append with an old timestamp",
	"rollback-and-append":          "roll back and append",
	"append":                       "append",
	"append-to-branch":             "append to a branch",
	"stale-append":                 "append with a stale requirement",
	"append-and-expire":            "append and expire the parent",
	"expire":                       "expire a snapshot",
	"tag":                          "set a tag",
	"rollback":                     "move main to another snapshot",
	"remove-ref":                   "remove a ref",
	"set-statistics":               "set statistics",
	"set-partition-statistics":     "set partition statistics",
	"replace-statistics":           "replace statistics",
	"replace-partition-statistics": "replace partition statistics",
	"remove-statistics":            "remove statistics",
	"remove-partition-statistics":  "remove partition statistics",
	"add-column":                   "add a column",
	"rename-column":                "rename a column",
	"drop-column":                  "drop columns",
	"earlier-schema":               "restore an earlier schema",
	"repeat-schema":                "add an existing schema again",
	"remove-schema":                "remove a schema",
	"partition":                    "add a partition spec",
	"earlier-spec":                 "restore an earlier partition spec",
	"repeat-spec":                  "add an existing partition spec again",
	"remove-spec":                  "remove a partition spec",
	"sort":                         "add a sort order",
	"earlier-order":                "restore an earlier sort order",
	"transaction":                  "commit a transaction",
	"failing-transaction":          "commit a transaction with an unmet requirement",
	"double-change":                "change one table twice in a transaction",
}

// featureLabel describes a feature ID for a report. Most feature IDs are an action ID, optionally
// followed by a qualifier such as "in a nested namespace".
func featureLabel(id string) string {
	action, qualifier, _ := strings.Cut(id, " ")
	return strings.TrimSpace(cmp.Or(actionLabels[action], action) + " " + qualifier)
}
