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
retry request "$RUNNER_TEMP/response" --data-binary "@$RUNNER_TEMP/proposal" "$PROPOSALS"
cat "$RUNNER_TEMP/response"
