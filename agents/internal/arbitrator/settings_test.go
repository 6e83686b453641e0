package arbitrator

import (
	"os"
	"path/filepath"
	"testing"
)

func TestSettings(t *testing.T) {
	good := Settings{Resource: "galera", Node: "db1", Address: "gcomm://db1,db2,db3", User: "mysql"}
	text, err := good.Encode()
	if err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(t.TempDir(), "arbitrator.json")
	if err := os.WriteFile(path, text, 0o600); err != nil {
		t.Fatal(err)
	}
	if got, err := Read(path); err != nil || got != good {
		t.Errorf("Read: %+v, %v; want %+v", got, err, good)
	}
	for _, address := range []string{"", "gcomm://", "gcomm:// ,", "gcomm://?pc.wait_prim=no", "db1,db2"} {
		bad := good
		bad.Address = address
		if _, err := bad.Encode(); err == nil {
			t.Errorf("Encode accepts the address %q, with which garbd would create its own cluster", address)
		}
	}
}
