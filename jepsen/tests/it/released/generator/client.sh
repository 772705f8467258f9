# shellcheck shell=bash
# Requests to the forge. They are sent as the account in AS, by default "owner".

export FORGE=http://localhost:3000 SERVICES=http://localhost:3001 PASSWORD=correct-horse-battery-staple
export APP=/repos/acme/app SERVICE=/repos/works/service

token() { cat "$HOME/client/${AS:-owner}-token"; }
remote() { echo "http://token:$(token)@${FORGE#*//}/$1.git"; }
sha256() { sha256sum "$@" | cut -d ' ' -f 1; }
timestamp() { date -u -d "$1" +%FT%TZ; }
base64url() { basenc --base64url -w 0 | tr -d =; }

# send PATH [CURL OPTION...]
send() {
    local body
    body=$(mktemp -p "$HOME")
    if ! curl -s --fail-with-body -o "$body" "${@:2}" "$FORGE$1"; then
        echo "$1 failed: $(sed 's/<[^>]*>//g' "$body" | head -c 600)" >&2
        return 1
    fi
    cat "$body"
}
request() { send "$@" -u "${AS:-owner}:$(token)"; }
# api METHOD PATH [JSON]
api() { request "/api/v1$2" -X "$1" ${3:+--json "$3"}; }
# github METHOD PATH [JSON]
github() { request "/api/v3$2" -X "$1" ${3:+--json "$3"}; }
# create PATH JSON: prints the new id.
create() { api POST "$@" | jq -e .id; }

browse() { send "$@" -b "${AS:-owner}.cookies" -c "${AS:-owner}.cookies"; }
# field NAME: prints the value of a form's field in the page on standard input.
field() { grep -oP "name=\"$1\" value=\"\K[^\"]*" | sed -n 's/&amp;/\&/g; 1p'; }
# submit PATH [NAME=VALUE...]
submit() {
    local pair options=()
    for pair in "token=$(browse /-/theme | field token)" "${@:2}"; do options+=(--data-urlencode "$pair"); done
    browse "$1" --include "${options[@]}"
}

eventually() {
    local deadline=$((SECONDS + 120))
    until "$@"; do
        if ((SECONDS > deadline)); then
            echo "timed out: $*" >&2
            return 1
        fi
        sleep 0.5
    done
}
# holds PATH JQ_CONDITION
holds() { api GET "$1" | jq -e "$2" >/dev/null; }

# commit FILE: commits standard input in the clone of acme/app.
commit() {
    mkdir -p "app/$(dirname "$1")"
    cat >"app/$1"
    git -C app add -A
    git -C app commit -qm "Change $1"
}
push() { git -C app push -q origin "$@"; }

# add_project NAME: creates a private repository of works.
add_project() { api POST /orgs/works/repos '{"name": "'"$1"'", "private": true, "auto_init": true}'; }
# add_file REPOSITORY BRANCH FILE TEXT
add_file() { api POST "$1/contents/$3" '{"branch": "'"$2"'", "content": "'"$(base64 -w 0 <<<"$4")"'"}'; }
# propose REPOSITORY BRANCH FILE: prints a new pull request that adds the file.
propose() {
    api POST "$1/contents/$3" '{"content": "TmV3", "new_branch": "'"$2"'"}' >/dev/null
    api POST "$1/pulls" '{"title": "Add '"$3"'", "head": "'"$2"'", "base": "main"}'
}
