#!/bin/sh
# Runs the installed gh, with the settings that depend on the variables and the directory of each call.
# The DEVFLOW_GH_* variables say what the runner has set, as opposed to the workflow.

own=${0%/*}
PATH=:$PATH:
while [ "${PATH#*:"$own":}" != "$PATH" ]; do
  PATH=${PATH%%:"$own":*}:${PATH#*:"$own":}
done
PATH=${PATH#:}
PATH=${PATH%:}

[ "${GH_ENTERPRISE_TOKEN-}" != "${DEVFLOW_GH_TOKEN-}" ] || unset GH_ENTERPRISE_TOKEN
if [ "${GH_HOST-}" != "${DEVFLOW_GH_HOST-unset}" ]; then
  [ "${GH_CONFIG_DIR-}" != "${own%/*}" ] || unset GH_CONFIG_DIR
  exec gh "$@"
fi

# gh takes these two for tokens of github.com, and `gh auth status` sends them there.
export GH_ENTERPRISE_TOKEN="${GH_ENTERPRISE_TOKEN:-${GITHUB_ENTERPRISE_TOKEN:-${GH_TOKEN:-${GITHUB_TOKEN-}}}}"
[ "${GH_TOKEN-}" != "$GH_ENTERPRISE_TOKEN" ] || unset GH_TOKEN
unset GITHUB_TOKEN

server=${GITHUB_SERVER_URL-}
if [ -z "${GH_REPO-}${GIT_DIR-}" ]; then
  checkout=$(pwd -P)
  while [ -n "$checkout" ] && [ ! -e "$checkout/.git" ]; do checkout=${checkout%/*}; done
  if [ -z "$checkout" ]; then
    export GH_REPO="${GITHUB_REPOSITORY-}"
  elif [ "${server#*://*/}" != "$server" ]; then
    # gh cannot parse a remote that has a sub-path.
    remote=$(git config remote.origin.url)
    name=${remote#"$server"/}
    [ "$name" = "$remote" ] || export GH_REPO="${name%.git}"
  fi
fi

git_config() {
  index=${GIT_CONFIG_COUNT:-0}
  export "GIT_CONFIG_KEY_$index=$1" "GIT_CONFIG_VALUE_$index=$2" GIT_CONFIG_COUNT=$((index + 1))
}

# Lead git from the URLs that gh makes to the server.
if [ "$server" != "https://$GH_HOST" ]; then
  git_config "url.$server/.insteadOf" "https://$GH_HOST/"
  # The longest match wins, so a URL that has the sub-path does not get it twice.
  git_config "url.$server/.insteadOf" "$server/"
  git_config "credential.$server.helper" "!f() { echo username=x-access-token; echo password=\$GH_ENTERPRISE_TOKEN; }; f"
fi

exec gh "$@"
