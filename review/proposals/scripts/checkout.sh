#!/bin/sh
# Checks out the run's commit without leaving the token in the repository, and fetches the run's input.
set -eu
git -c "http.extraHeader=Authorization: Bearer $TOKEN" clone --quiet --no-checkout --single-branch \
  --branch "$GITHUB_REF_NAME" "$GITHUB_SERVER_URL/$GITHUB_REPOSITORY.git" .
GIT_LFS_SKIP_SMUDGE=1 git reset --quiet --hard "$GITHUB_SHA"
curl -fsS --retry 5 -H "Authorization: Bearer $TOKEN" -o "$RUNNER_TEMP/input" "$PROPOSALS"
