#!/bin/bash
# Makes an archive of what a released binary stores: generate.sh DEVFLOW ARCHIVE
#
#   data/      the data directory of `devflow serve`, stopped once and then killed, so that it has a log to replay
#   backup/    a backup of it
#   client/    the SSH keys and tokens of its users, and the forge's host key; they protect nothing else
#   expected/  the REST responses and refs that the released binary served
#
# An archive is never made again: a later release adds its own. Needs git, git-lfs, curl, jq and OpenSSH.
set -euo pipefail
devflow=$(realpath "$1") archive=$(realpath "$2") work=$(mktemp -d)
trap 'kill -9 $server 2>/dev/null || true; rm -rf "$work"' EXIT
cd "$work"
mkdir client expected
password=correct-horse-battery-staple
export HOME="$work" GIT_CONFIG_NOSYSTEM=1 GIT_TERMINAL_PROMPT=0
git config --global user.name Tester
git config --global user.email tester@example.org
git config --global lfs.locksverify false
git lfs install --skip-repo

start() {
    : >out
    # The undelete deadline is stored with the repository: a hundred years.
    DEVFLOW_ADMIN__PASSWORD=$password DEVFLOW_FRONTEND__UNDELETE_HOURS=876000 \
        "$devflow" serve --data data --http 127.0.0.1:0 --ssh 127.0.0.1:0 >>out &
    server=$!
    until [ "$(grep -c '^listening on' out)" = 2 ]; do kill -0 $server; sleep 0.2; done
    http=$(sed -n 's|^listening on http://\([^ ]*\).*|\1|p' out)
    ssh_port=$(sed -n 's|^listening on ssh://[^:]*:\([0-9]*\).*|\1|p' out)
}
# request USER METHOD PATH [BODY]
request() {
    curl -sS --fail-with-body -u "$1:$password" -X "$2" -H 'content-type: application/json' ${4:+-d "$4"} "http://$http$3"
}
api() { request "$1" "$2" "/api/v1$3" "${4:-}"; }
url() { echo "http://${1%/*}:$password@$http/$1.git"; }
# add_key FILE USER PATH READ_ONLY
add_key() {
    ssh-keygen -q -t ed25519 -N '' -C "$1" -f "client/$1"
    api "$2" POST "$3" "{\"title\": \"$1\", \"key\": \"$(cat "client/$1.pub")\", \"read_only\": $4}"
}
# add_token NAME SCOPE EXPIRY
add_token() {
    api owner POST /users/owner/tokens "{\"name\": \"$1\", \"scopes\": [\"$2\"], \"expires_at\": \"$3\"}" | jq -j .sha1 >"client/$1"
}
# commit DIRECTORY FILE LINES
commit() {
    seq -f "$1 $2 %.0f" "$3" >"$1/$2"
    git -C "$1" add -A
    git -C "$1" commit -qm "Add $2"
}
# add_repository NAME FORMAT PRIVATE: two pushes, with LFS objects of one chunk and of several.
add_repository() {
    api owner POST /user/repos "{\"name\": \"$1\", \"description\": \"Über $1\", \"object_format_name\": \"$2\", \"private\": $3}"
    git init -q -b main --object-format="$2" "$1"
    (cd "$1" && git lfs track '*.bin')
    commit "$1" small.bin 10
    git -C "$1" tag -am 'First version' v1
    git -C "$1" push -q "$(url "owner/$1")" main v1
    commit "$1" large.bin 8000
    commit "$1" text.txt 100
    git -C "$1" push -q "$(url "owner/$1")" main main~:refs/heads/topic
}

start
for user in owner forker disabled; do
    api admin POST /admin/users "{\"username\": \"$user\", \"email\": \"$user@example.org\", \"full_name\": \"The $user\", \"password\": \"$password\"}"
done
api admin PATCH /admin/users/disabled '{"active": false}'
add_token write-token write:repository ''
add_token read-token read:repository 2200-01-01T00:00:00Z
add_token expired-token all "$(date -u -d '10 seconds' +%FT%TZ)"
add_repository sha1-public sha1 false
add_repository sha256-private sha256 true
add_key user-key owner /user/keys false
kill $server
wait $server

start
add_repository sha1-private sha1 true
add_repository sha256-public sha256 false
add_repository deleted sha1 true
add_key read-deploy-key owner /repos/owner/sha1-private/keys true
add_key write-deploy-key owner /repos/owner/sha256-private/keys false
git -C sha1-public -c gpg.format=ssh -c user.signingKey="$work/client/user-key" \
    push -q --signed "$(url owner/sha1-public)" main:refs/heads/signed
request owner POST /owner/sha1-public.git/info/lfs/locks '{"path": "large.bin"}'
api forker POST /repos/owner/sha1-public/forks '{"name": "fork"}'
git clone -q "$(url forker/fork)" fork
commit fork fork.bin 10
git -C fork push -q

for repository in owner/sha1-public owner/sha1-private owner/sha256-public owner/sha256-private forker/fork owner/deleted; do
    git ls-remote "$(url $repository)" >"expected/${repository#*/}.refs"
done
api owner DELETE /repos/owner/deleted
for path in users/{admin,owner,forker} users/owner/{tokens,keys,repos} users/forker/repos admin/deleted/repos \
    repos/owner/sha1-public/forks repos/owner/sha1-public/push_certificates \
    repos/owner/sha1-private/keys repos/owner/sha256-private/keys; do
    api admin GET "/$path" | jq "{\"/api/v1/$path\": .}"
done >responses
path=/owner/sha1-public.git/info/lfs/locks
request admin GET $path | jq "{\"$path\": .}" >>responses
jq -s add responses >expected/responses.json
ssh-keyscan -t ed25519 -p "$ssh_port" 127.0.0.1 | sed 's/^[^ ]*/forge/' >client/known_hosts

"$devflow" admin backup backup --data data
kill -9 $server
wait $server || true
# RocksDB's diagnostic logs describe this machine.
tar --create --sparse --sort=name --owner=0 --group=0 --numeric-owner --exclude='LOG' --exclude='LOG.old.*' \
    data backup client expected | gzip -9n >"$archive"
