package catalog_test

import (
	"slices"
	"strings"
	"testing"
)

// A write.data.path of an earlier release is claimed only if nothing shows another owner. The other tables keep their credentials.
func TestUncheckedFolders(t *testing.T) {
	onAllTenants(t, func(t *testing.T, c tenants) {
		w, before := c.config.Warehouse, c.withoutCredentials()
		create := func(who, name, folder string, files ...string) {
			before.expect(200, "", who, "/"+who+"/tables", newTable(name, withProperty("write.data.path", w+folder)))
			for _, file := range files {
				c.put(w + folder + file)
				before.expect(200, "", who, "/"+who+"/tables/"+name, update(setStatistics("statistics", w+folder+file)))
			}
		}
		before.expect(200, "", "owner", "/owner/tables", newTable("pay", inFolder(w+"/gold/pay")))
		for _, name := range []string{"archive/leavers", "gone"} {
			before.expect(200, "", "owner", "/owner/tables", newTable("dropped", inFolder(w+"/"+name)))
			before.drop("owner", "/owner/tables/dropped")
		}
		c.put(w + "/raw/1")
		create("owner", "common", "/common", "/1")
		refused := map[string]string{
			"above_live": "/gold", "inside_live": "/gold/pay/data", "above_dropped": "/archive", "inside_dropped": "/gone/data",
			"common": "/common", "namespace": "/reader", "warehouse": "",
		}
		for name, folder := range refused {
			create("stranger", name, folder, "/"+name)
		}
		create("stranger", "raw", "/raw")
		refused["raw"] = "/raw"
		create("stranger", "empty", "/empty")
		create("stranger", "without_files", "/used")
		create("stranger", "with_files", "/used", "/1")
		c.forget("iceberg_claims")

		for round := range 3 { // a commit, a second start and the manual's statement for a new check must change nothing
			if round == 2 {
				_, err := c.config.DB.ExecContext(t.Context(),
					"UPDATE iceberg_claims SET state = 'unchecked' WHERE purpose IN ('data', 'metadata') AND state IN ('current', 'earlier')")
				c.check(err)
			}
			c.check(c.catalog.RecordFolders(t.Context()))
			c.expect(200, "write", "owner", "/owner/tables/pay", "")
			for name := range refused {
				c.expect(200, "", "stranger", "/stranger/tables/"+name, "")
				if got := c.expect(200, "write", "stranger", "/stranger/tables/"+name+"/credentials", "").prefixes(w); !strings.HasPrefix(got, "/stranger/"+name) {
					t.Errorf("%s has credentials for %s", name, got)
				}
				c.expect(200, "", "stranger", "/stranger/tables/"+name, setProperty("a", newKey()[1]))
			}
			for name, folder := range map[string]string{"empty": "/empty", "without_files": "/used", "with_files": "/used"} {
				if got := c.expect(200, "write", "stranger", "/stranger/tables/"+name, "").prefixes(w); !slices.Contains(strings.Fields(got), folder) {
					t.Errorf("%s has credentials for %s", name, got)
				}
			}
			listed, err := c.catalog.CheckFolders(t.Context())
			c.check(err)
			for _, folder := range listed {
				_, name, _ := strings.Cut(folder.Owner, ".")
				if want, ok := refused[name]; !ok || folder.Location != w+want || len(listed) != len(refused)+1 {
					t.Errorf("%d folders are listed, among them %+v", len(listed), folder)
				}
			}
			if len(listed) == 0 {
				t.Error("no folder is listed")
			}
		}

		// A refused folder keeps nobody out, and an administrator can grant it.
		c.expect(200, "write", "owner", "/owner/tables", newTable("new", inFolder(w+"/gold/new")))
		c.expect(200, "", "stranger", "/stranger/tables/raw", update(`{"action":"remove-properties","removals":["write.data.path"]}`))
		c.expect(403, "", "stranger", "/stranger/tables/raw", setProperty("write.data.path", w+"/raw"))
		c.expect(200, "", "admin", "/stranger/tables/raw", setProperty("write.data.path", w+"/raw"))
		c.expect(200, "write", "stranger", "/stranger/tables/raw", "")
		c.drop("stranger", "/stranger/tables/above_live")
		c.expect(200, "write", "owner", "/owner/tables/pay", "")
	})
}
