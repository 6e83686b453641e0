package server

import (
	"testing"

	"holdfast/backup/catalog"
)

func TestLocateKeyService(t *testing.T) {
	t.Parallel()
	const nodes = "gcomm://198.51.100.71,198.51.100.72:4567,[2001:db8::3]?pc.wait_prim=no"
	for service, want := range map[string]catalog.KeyService{
		"http://127.0.0.1:8200/v1/mariadb":      catalog.NodeService,
		"https://198.51.100.72:8200/v1/mariadb": catalog.NodeService,
		"https://[2001:db8::3]/v1/mariadb":      catalog.NodeService,
		"https://198.51.100.9:8200/v1/mariadb":  catalog.OutsideService,
		"":                                      catalog.OutsideService,
	} {
		if got := locateKeyService(t.Context(), service, nodes); got != want {
			t.Errorf("%q: %s, want %s", service, got, want)
		}
	}
}
