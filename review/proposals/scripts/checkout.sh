#!/bin/sh
# Fetches the run's input, and checks out the run's commit without leaving the token in the repository.
set -eu
clone() {
  errors=$(LC_ALL=C git -c "http.extraHeader=Authorization: Bearer $TOKEN" clone --quiet --no-checkout --single-branch \
    --branch "$GITHUB_REF_NAME" "$GITHUB_SERVER_URL/$GITHUB_REPOSITORY.git" . 2>&1) && return
  echo "$errors" >&2
  case $errors in *"not found"* | *Authentication* | *Username* | *"error: 40"[0-7]*) return 1 ;; *) return 75 ;; esac
}
retry request "$RUNNER_TEMP/input" "$PROPOSALS"
retry clone
GIT_LFS_SKIP_SMUDGE=1 git reset --quiet --hard "$GITHUB_SHA"
