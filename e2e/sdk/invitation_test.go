package sdk

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"testing"
)

// acceptInvitation accepts a user's only invitation to an organisation. The SDK has no such call.
func acceptInvitation(t *testing.T, name string) {
	send := func(method, path string) *http.Response {
		request, err := http.NewRequest(method, os.Getenv("E2E_URL")+"/api/v1/user/invitations"+path, nil)
		equal(t, err, nil)
		request.SetBasicAuth(name, password)
		response, err := http.DefaultClient.Do(request)
		equal(t, err, nil)
		t.Cleanup(func() { response.Body.Close() })
		return response
	}
	var invitations []struct{ ID int64 }
	equal(t, json.NewDecoder(send("GET", "").Body).Decode(&invitations), nil)
	equal(t, len(invitations), 1)
	equal(t, send("POST", fmt.Sprintf("/%d/accept", invitations[0].ID)).StatusCode, 204)
}
