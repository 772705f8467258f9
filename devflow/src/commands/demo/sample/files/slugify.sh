#!/bin/sh
# Prints its arguments as a slug: lower-case letters and digits, joined by hyphens.
set -eu

slugify() {
    printf '%s\n' "$*" | tr '[:upper:]' '[:lower:]' | sed -E 's/[^a-z0-9]+/-/g; s/^-//; s/-$//'
}

slugify "$@"
