package keytime_test

import (
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/onceberg/onceberg/internal/wire/keytime"
)

func TestOf(t *testing.T) {
	t.Parallel()
	const key = "017f22e2-79b0-7cc3-98c4-dc0c0c07398f" // RFC 9562, appendix A.6
	if got, ok := keytime.Of(key); !ok || !got.Equal(time.Date(2022, 2, 22, 19, 22, 22, 0, time.UTC)) {
		t.Errorf("Of(%q) = %v, %t", key, got.UTC(), ok)
	}
	for _, key := range []string{uuid.NewString(), "order-1234", ""} {
		if got, ok := keytime.Of(key); ok {
			t.Errorf("Of(%q) = %v, want no time", key, got)
		}
	}
}
