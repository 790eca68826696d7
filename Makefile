# Compiles as `go run` does, so that what one has compiled the other need not. scripts/release makes what goes to other machines.
PREFIX ?= /usr/local
BIN ?= bin
to = $(DESTDIR)$(PREFIX)

# Without a VERSION, the program reports the next release with -dev, or the tag that is checked out.
LDFLAGS = -s -w $(if $(VERSION),-X main.version=$(VERSION))

.PHONY: build install test bench clean

build:
	go build -ldflags='$(LDFLAGS)' -o $(BIN)/turnout .

# The program, man pages, documentation, completions, and a systemd unit, which wants settings in /etc/turnout/turnout.toml and a user.
install: build
	GOOS= GOARCH= go run ./scripts/package $(to)/share
	mkdir -p $(to)/bin $(to)/share/doc/turnout $(to)/lib/systemd/system
	install -m 755 $(BIN)/turnout $(to)/bin/
	install -m 644 README.md CHANGELOG.md LICENSE scripts/package/turnout.toml $(to)/share/doc/turnout/
	cp -R docs $(to)/share/doc/turnout/
	rm $(to)/share/doc/turnout/docs/docs.go $(to)/share/doc/turnout/docs/formats/formats.go
	sed 's|/usr/|$(PREFIX)/|' scripts/package/turnout.service >$(to)/lib/systemd/system/turnout.service

test:
	scripts/test

bench:
	scripts/bench

clean:
	rm -rf bin dist
