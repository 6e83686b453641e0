package testbed

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"

	"holdfast/internal/base/atomicfile"
)

// WriteJSON writes results to a file, and creates its directory.
func WriteJSON(file string, value any) error {
	content, err := json.MarshalIndent(value, "", "  ")
	if err == nil {
		err = os.MkdirAll(filepath.Dir(file), 0o755)
	}
	if err == nil {
		err = atomicfile.Replace(file, append(content, '\n'), 0o644, nil)
	}
	if err != nil {
		return fmt.Errorf("write the results: %w", err)
	}
	return nil
}
