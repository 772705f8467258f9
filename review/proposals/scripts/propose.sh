#!/bin/sh
# Sends an agent's description and all that it changed, committed or not.
set -eu
# The job cannot upload to LFS, so a new pointer would lack its content.
git -c filter.lfs.process= -c filter.lfs.clean= -c filter.lfs.required=false add --all
touch "$RUNNER_TEMP/description"
{
  cat "$RUNNER_TEMP/description"
  printf '\000'
  git diff-index --cached --patch --text "$GITHUB_SHA"
} >"$RUNNER_TEMP/proposal"
status=$(curl -sS --retry 5 -H "Authorization: Bearer $TOKEN" --data-binary "@$RUNNER_TEMP/proposal" \
  -o "$RUNNER_TEMP/response" -w '%{http_code}' "$PROPOSALS")
cat "$RUNNER_TEMP/response"
test "$status" = 200
