package disk

import (
	"context"
	"strings"
	"testing"
)

func TestNoSpace(t *testing.T) {
	t.Parallel()
	err := WithSpace(t.Context(), t.TempDir(), 1<<60, func(context.Context) error { t.Error("the function was called without enough free space"); return nil })
	if err == nil || !strings.Contains(err.Error(), "are needed; make room") {
		t.Errorf("%v", err)
	}
}
