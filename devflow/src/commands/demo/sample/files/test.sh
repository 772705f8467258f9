#!/bin/sh
# Runs slugify.sh on each example, and stops at the first wrong result.
set -eu

expect() {
    expected=$1
    shift
    actual=$(sh slugify.sh "$@")
    if [ "$actual" != "$expected" ]; then
        echo "FAILED  $* gave $actual, expected $expected"
        exit 1
    fi
    echo "ok      $* -> $actual"
}

expect hello-world 'Hello, World!'
expect release-notes-1-0 Release notes 1.0
expect no-outer-hyphens '  (no outer hyphens)  '
