#!/bin/bash
# Makes an archive in which a released binary has used every module: main.sh DEVFLOW ARCHIVE.tar.xz
#
#   data/          the data directory, restarted and then killed, so that it has a log to replay
#   backup/        an encrypted backup of it
#   runner/        a registered CI runner
#   client/        credentials, which protect nothing else, and packages that are not published yet
#   expected.json  what the released binary served
#   probes.json    requests that show what the data means, with the responses of the released binary
#   devflow.toml   its settings
#   services.json  the responses of the mock of outside services
#
# It runs in namespaces of its own, with only loopback, so that no path, name or port of the machine is stored.
# Its clock is three years behind, so that a test that relies on data that expires fails at once.
# Needs Linux, iproute2, faketime, git, git-lfs, curl, jq, Node.js, OpenSSH, OpenSSL, GnuPG, dpkg-deb, zip, xxd and xz.
# shellcheck source-path=SCRIPTDIR
set -euo pipefail
shopt -s inherit_errexit
generator=$(dirname "$(realpath "$0")") devflow=$(realpath "$1") archive=$(realpath "$2")
if [ -e "$archive" ]; then
    echo "$archive exists, and an archive is never replaced" >&2
    exit 1
fi
if [ $$ != 1 ]; then
    exec env -i PATH="/usr/bin:/usr/sbin:$PATH" HOME=/srv FAKETIME_FORCE_MONOTONIC_FIX=0 \
        faketime -m --exclude-monotonic -f -3y \
        unshare --map-root-user --net --uts --pid --mount-proc --kill-child bash "$0" "$@"
fi
ip link set lo up
hostname forge
mount -t tmpfs tmpfs /srv
cd /srv
trap '[ $? = 0 ] || tail -n 20 ./*.log' EXIT

source "$generator/client.sh"
source "$generator/record.sh"
source "$generator/probe.sh"
source "$generator/accounts.sh"
source "$generator/sign_in.sh"
source "$generator/repositories.sh"
source "$generator/tracker.sh"
source "$generator/review.sh"
source "$generator/packages.sh"
source "$generator/registries.sh"
source "$generator/ci.sh"
source "$generator/integrations.sh"
source "$generator/access.sh"
source "$generator/rules.sh"
source "$generator/scanning.sh"
source "$generator/notifications.sh"
source "$generator/github.sh"
source "$generator/policies.sh"
source "$generator/unsafe_defaults.sh"

start() {
    DEVFLOW_ADMIN__PASSWORD=$PASSWORD "$devflow" serve --config devflow.toml --data data >>server.log 2>&1 &
    server=$!
    eventually curl -sf -o /dev/null "$FORGE/login"
}

restart() {
    kill "$server"
    wait "$server"
    start
}

run_steps() {
    local step
    for step; do
        echo "$step"
        "add_$step" >>steps.log
    done
}

mkdir client
cp "$generator"/{devflow.toml,services.json} .
node "$generator/services.js" &
start
run_steps accounts organization sso_link oauth_grant passkey two_factor advisories repository release wiki \
    issues board packages image model registries package_rules \
    grants organization_policies scoped_tokens service_account scim paused_automation branch_rules checked_pull \
    stopped_pull dismissals dependency_update accepted_files subscriptions curated_remote registry_import \
    removed_package reserved_name import_update webhook_formats issue_relations github_releases ci_rules \
    policies secret_team token_permissions app trusted_publisher renamed_branch \
    fork_of_former_member hidden_rule published_token merged_artifact
DEVFLOW_REVIEW__URL=$SERVICES/model DEVFLOW_REVIEW__MODEL=mock restart
run_steps review_command
restart
run_steps webhook ci_settings actions run pulls findings deployment mirrors import \
    github_deployment job_pull job_status unfinished_requests
AS='admin' api POST /admin/cron/storage.sample >>steps.log
# Scans, indexes and download counts follow in the background, the slowest after a minute.
sleep 75
pin_notifications >>steps.log
fetch_recorded >expected.json
jq -s . probes >probes.json

echo "$PASSWORD" >client/passphrase
"$devflow" admin backup backup --data data --passphrase-file client/passphrase
kill -9 "$server"
wait "$server" || true
# RocksDB's diagnostic logs describe the machine.
tar --create --sparse --sort=name --owner=0 --group=0 --numeric-owner --exclude=LOG --exclude='LOG.old.*' \
    data backup runner client expected.json probes.json devflow.toml services.json | xz -7 >archive.tar.xz

FAKETIME=+0 start
verify_probes
cp archive.tar.xz "$archive"
