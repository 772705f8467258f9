// Package sdk drives a running server with Gitea's Go SDK. `./dev clients web sdk` starts one.
package sdk

import (
	"encoding/base64"
	"os"
	"reflect"
	"runtime/debug"
	"testing"

	"code.gitea.io/sdk/gitea"
)

const password = "a long test password"

// A PNG image of one pixel.
const pixel = "iVBORw0KGgoAAAANSUhEUgAAAAEAAAABCAYAAAAfFcSJAAAADUlEQVR42mNk+M9QDwADhgGAWjR9awAAAABJRU5ErkJggg=="

// must returns the value of an SDK call, and fails the running test on an error.
func must[T any](value T, response *gitea.Response, err error) T {
	do(response, err)
	return value
}

// do fails the running test on an error or a status other than success.
func do(response *gitea.Response, err error) {
	if err != nil {
		panic(err)
	}
	if response != nil && response.StatusCode >= 400 {
		panic(response.Status)
	}
}

// check returns the result of a yes-or-no call, for which 404 means no.
func check(yes bool, _ *gitea.Response, err error) bool {
	return must(yes, nil, err)
}

// status returns the HTTP status of an SDK call that is expected to fail.
func status[T any](_ T, response *gitea.Response, err error) int {
	if response == nil {
		panic(err)
	}
	return response.StatusCode
}

func equal[T any](t *testing.T, got, want T) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

// step runs a subtest in which must and do may be used.
func step(t *testing.T, name string, body func(t *testing.T)) {
	t.Run(name, func(t *testing.T) {
		defer func() {
			if recovered := recover(); recovered != nil {
				t.Fatalf("%v\n%s", recovered, debug.Stack())
			}
		}()
		body(t)
	})
}

func connect(t *testing.T, options ...gitea.ClientOption) *gitea.Client {
	t.Helper()
	url := os.Getenv("E2E_URL")
	if url == "" {
		t.Skip("E2E_URL is not set")
	}
	client, err := gitea.NewClient(url, options...)
	if err != nil {
		t.Fatal(err)
	}
	return client
}

func admin(t *testing.T) *gitea.Client {
	return connect(t, gitea.SetBasicAuth("admin", os.Getenv("E2E_PASSWORD")))
}

// user creates an account and returns a client with a token of it.
func user(t *testing.T, name string) *gitea.Client {
	must(admin(t).AdminCreateUser(gitea.CreateUserOption{
		Username: name, Email: name + "@example.org", Password: password, MustChangePassword: new(false),
	}))
	token := must(connect(t, gitea.SetBasicAuth(name, password)).CreateAccessToken(gitea.CreateAccessTokenOption{
		Name: "sdk", Scopes: []gitea.AccessTokenScope{gitea.AccessTokenScopeAll},
	}))
	return connect(t, gitea.SetToken(token.Token))
}

func names(users []*gitea.User) []string {
	result := []string{}
	for _, user := range users {
		result = append(result, user.UserName)
	}
	return result
}

func fullNames(repositories []*gitea.Repository) []string {
	result := []string{}
	for _, repository := range repositories {
		result = append(result, repository.FullName)
	}
	return result
}

func encode(text string) string {
	return base64.StdEncoding.EncodeToString([]byte(text))
}
