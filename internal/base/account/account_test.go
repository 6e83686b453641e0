package account

import "testing"

// getent also finds accounts that are not in local files, but in a name service.
func TestGetent(t *testing.T) {
	if uid, err := getent("passwd", "root"); err != nil || uid != 0 {
		t.Errorf("root is %d, %v", uid, err)
	}
	if gid, err := getent("group", "daemon"); err != nil || gid != 1 {
		t.Errorf("the group daemon is %d, %v", gid, err)
	}
	if id, err := getent("passwd", "nobody-of-that-name"); err == nil {
		t.Errorf("an unknown user is %d", id)
	}
	if _, err := UserID("--help"); err == nil {
		t.Error("the user name --help is passed to getent as an option")
	}
}
