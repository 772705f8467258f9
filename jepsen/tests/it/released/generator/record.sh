# shellcheck shell=bash
# Notes the requests that the tests repeat. They are sent at the end, when the data no longer changes.
# Do not record what expires after a fixed time, such as webhook deliveries, CI caches or activity feeds.

note() { printf '%s\t%s\t%s\t%s\n' "${AS:-owner}" "$@" >>recorded; }
# record PATH...: REST responses.
record() { for path; do record_part "$path" .; done; }
# record_part PATH JQ_FILTER: the stored fields of a REST response whose other fields are computed.
record_part() { note json "/api/v1$1" "$2"; }
# record_json PATH: JSON outside the REST API.
record_json() { note json "$1" .; }
# record_github PATH...: responses of GitHub's REST API.
record_github() { for path; do record_json "/api/v3$path"; done; }
# record_file PATH...: exact bytes.
record_file() { for path; do note sha256 "$path" -; done; }
# record_text PATH TEXT: an index that contains a text.
record_text() { note text "$@"; }
# record_page PATH TEXT: a page that shows a text to "owner".
record_page() { note page "$@"; }

fetch_recorded() {
    local AS kind path argument
    while IFS=$'\t' read -r AS kind path argument; do
        if [ "$kind" = page ]; then browse "$path" -L; else request "$path" -L; fi >body
        if ! expected_value "$kind" "$argument" >value; then
            echo "$path is empty or lacks $argument" >&2
            return 1
        fi
        jq --arg user "$AS" --arg path "$path" --arg kind "$kind" '{$user, $path, $kind, value: .}' value
    done <recorded | jq -s .
}

expected_value() {
    case $1 in
    json) jq -e "$2 | select(length > 0)" body ;;
    sha256) [ -s body ] && sha256 body | jq -R . ;;
    *) grep -qF "$2" body && jq -R . <<<"$2" ;;
    esac
}
