# Short names for common commands. CONTRIBUTING.md says when to use which.

.PHONY: build test check ci full lint generate vuln

build: # ./edgeraft, for this machine
	CGO_ENABLED=0 go build -trimpath -o edgeraft ./cmd/edgeraft

test: # the quick tests; they need neither root nor other programs
	go test -short ./...

check: # all that a change needs; needs root
	scripts/test.sh

ci: # the same, but a test that cannot run here fails
	.ci/run

full: # every test, for a release; needs root
	scripts/test.sh full

lint:
	scripts/test.sh format vet lint

generate: # the generated pages of docs/reference, the man page and the packaged configuration
	go test ./cmd/edgeraft ./app ./internal/monitor/health -run '^TestGenerated' -update

vuln: # known vulnerabilities in the code that edgeraft calls; needs the internet
	go run golang.org/x/vuln/cmd/govulncheck@latest ./...
