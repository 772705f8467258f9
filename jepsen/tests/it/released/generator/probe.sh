# shellcheck shell=bash
# Notes probes: requests that show what stored data allows, refuses or causes. They may write, so they are sent only
# after the archive is packed, in the order in which they were noted and with the real clock.

# probe STATUS METHOD PATH [JSON_BODY] [JSON_SUBSET_OF_THE_RESPONSE]
probe() {
    printf '{"user": "%s", "status": %s, "method": "%s", "path": "%s", "body": %s, "value": %s, "polls": %s}\n' \
        "${AS:-owner}" "$1" "$2" "$3" "${4:-null}" "${5:-null}" "${POLLS:-false}" >>probes
}
# probe_api: the same for a path of the REST API.
probe_api() { probe "$1" "$2" "/api/v1$3" "${@:4}"; }
# probe_until PATH JSON_SUBSET: a REST response that follows background work.
probe_until() { POLLS=true probe_api 200 GET "$1" '' "$2"; }
# probe_commit STATUS REPOSITORY BRANCH FILE
probe_commit() { probe_api "$1" POST "$2/contents/$4" '{"content": "TmV3", "branch": "'"$3"'"}'; }

# Fails unless the running release passes every probe.
verify_probes() {
    local AS polls status method path body value failed=0
    while IFS=$'\t' read -r AS polls status method path body value; do
        if $polls; then eventually passes_probe; else passes_probe; fi && continue
        echo "$AS $method $path: expected $status $value, got $(cat status) $(head -c 600 body)" >&2
        failed=1
    done < <(jq -r '.[] | [.user, .polls, .status, .method, .path, (.body, .value | tojson)] | join("\t")' probes.json)
    return $failed
}

# Sends the probe that is in the variables of verify_probes.
passes_probe() {
    local options=(-s -o body -w '%{http_code}' -X "$method" --oauth2-bearer "$(token)")
    [ "$body" = null ] || options+=(--json "$body")
    curl "${options[@]}" "$FORGE$path" >status && [ "$(cat status)" = "$status" ] || return 1
    [ "$value" = null ] || jq -e --argjson value "$value" '
        def includes($part): . as $whole | type == ($part | type) and
            if type == "object" or (type == "array" and length == ($part | length))
            then all($part | keys[]; . as $key | $whole | has($key) and (.[$key] | includes($part[$key])))
            else . == $part end;
        includes($value)' body >/dev/null
}
