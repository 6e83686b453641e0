package labd

import (
	"net/http"
	"net/http/httptest"
	"testing"
)

// The end of the lab closes the control socket. A client that has no answer by then kills the daemon.
func TestDownIsAnsweredBeforeTheLabEnds(t *testing.T) {
	server := httptest.NewUnstartedServer(nil)
	server.Config.Handler = controlHandler(&daemon{}, nil, server.CloseClientConnections)
	server.Start()
	defer server.Close()
	req, err := http.NewRequestWithContext(t.Context(), http.MethodPost, server.URL+DownPath, nil)
	if err != nil {
		t.Fatal(err)
	}
	answer, err := server.Client().Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Body.Close()
	if answer.StatusCode != http.StatusNoContent {
		t.Errorf("the status is %s, want 204", answer.Status)
	}
}
