package catalog_test

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog"
	"github.com/onceberg/onceberg/cmd/server/internal/testkit/testtable"
	"github.com/onceberg/onceberg/generated"
)

// A purge has seven steps. During each of them, a registration either keeps all files or fails, also with a copy of the metadata.
func TestRegistrationDuringPurge(t *testing.T) {
	t.Parallel()
	for step := range 7 {
		t.Run(fmt.Sprint(step), func(t *testing.T) {
			onFakeClock(t, func(t *testing.T, c tenants) {
				c = c.withoutCredentials()
				dir, metadata, files := c.withAppends(testtable.Appends{Count: 3})
				copied := dir + "/metadata/copy.metadata.json"
				c.check(c.bucket.WriteFile(copied, []byte(toJSON(c.expect(200, "", "owner", "/owner/tables/t", "").body["metadata"]))))
				c.drop("owner", "/owner/tables/t?purgeRequested=true")
				c.setLatency(roundTrip)
				stop := c.start().startDeletions()
				defer stop()
				<-time.After(time.Duration(step)*roundTrip + roundTrip/2)
				c.bucket.onOpen.Store(nil)

				var requests sync.WaitGroup
				defer requests.Wait()
				for name, file := range map[string]string{"same": metadata, "copy": copied} {
					requests.Go(func() {
						r := send(c.handler, "owner", "POST", "/v1/namespaces/owner/register", registration(name, file))
						<-time.After(time.Second)
						count := c.countExisting(files...)
						isWhole := r.status == 200 && count == len(files)
						if !isWhole && r.status != 404 {
							t.Errorf("%s: register returned %d with %d of %d files remaining, want 404 unless all remain",
								name, r.status, count, len(files))
						}
					})
				}
			})
		})
	}
}

// beforeVend calls a function between the checks of a registration and its transaction.
type beforeVend func()

func (f beforeVend) Vend(context.Context, catalog.Storage) ([]generated.StorageCredential, error) {
	f()
	return nil, nil
}

func TestPurgeDuringRegistration(t *testing.T) {
	onAllTenants(t, func(_ *testing.T, c tenants) {
		for _, isDropped := range []bool{true, false} {
			_, metadata, _ := c.withAppends(testtable.Appends{Count: 1})
			drop := sync.OnceFunc(func() { c.drop("owner", "/owner/tables/t?purgeRequested=true") })
			if isDropped {
				drop()
			}
			other := c
			other.config.Credentials = beforeVend(func() {
				drop()
				c.finishPurges()
			})
			other.start().expect(404, "", "owner", "/owner/register", registration("again", metadata))
		}
	})
}

func TestRegistrationBeforePurge(t *testing.T) {
	onAllTenants(t, func(t *testing.T, c tenants) {
		_, metadata, files := c.withAppends(testtable.Appends{Count: 1})
		c.drop("owner", "/owner/tables/t?purgeRequested=true")
		c.expectWithoutCredentials(200, "/owner/register", registration("again", metadata))
		c.finishPurges()
		if count := c.countExisting(files...); count != len(files) {
			t.Errorf("%d of %d files remain, want all", count, len(files))
		}
	})
}

func TestRegistrationDuringOldFileDeletion(t *testing.T) {
	onFakeClock(t, func(_ *testing.T, c tenants) {
		old := c.expectWithoutCredentials(200, "/owner/tables", newTable("t", keepsOneVersion)).metadataLocation()
		for value := range strings.FieldsSeq("a b") {
			c.expectWithoutCredentials(200, "/owner/tables/t", setProperty("n", value))
		}
		c.setLatency(roundTrip)
		c.bucket.onOpen.Store(nil)
		stop := c.startDeletions()
		defer stop()
		<-time.After(roundTrip / 2)
		c.expectWithoutCredentials(404, "/owner/register", registration("again", old))
	})
}
