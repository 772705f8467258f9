module devflow/e2e/sdk

go 1.27

require code.gitea.io/sdk/gitea v0.25.1

require (
	github.com/42wim/httpsig v1.3.0 // indirect
	github.com/davidmz/go-pageant v1.1.0 // indirect
	github.com/go-fed/httpsig v1.1.0 // indirect
	github.com/hashicorp/go-version v1.9.0 // indirect
	golang.org/x/crypto v0.62.0 // indirect
	golang.org/x/sys v0.51.0 // indirect
)
