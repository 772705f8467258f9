# shellcheck shell=bash
# Remote and virtual registries, and rules for packages. The forge is its own upstream and replica.

add_registries() {
    local registries=/registry/registries/owner
    api POST $registries '{"name": "remote", "type": "npm", "kind": "remote", "url": "'"$FORGE"'/api/packages/acme/npm",
        "password": "'"$(token)"'", "max_age_seconds": 1, "keep_unused_days": 3650}'
    api POST $registries '{"name": "virtual", "type": "npm", "kind": "virtual", "remotes": ["remote"], "deny": ["@x/*"]}'
    record_part $registries 'map(del(.cache_bytes, .cache_entries))'
    record_file /api/registries/owner/virtual/demo/-/demo-1.0.0.tgz
}

add_package_rules() {
    local rollouts=/packages/acme/npm/demo/-/rollouts
    api PATCH /packages/owner/-/settings '{"default_visibility": "internal"}'
    api POST /registry/retention/acme '{"type": "npm", "prereleases_only": true, "keep_last": 5}'
    api POST /registry/replication/acme '{"type": "helm", "target_url": "'"$FORGE"'", "target_owner": "owner",
        "target_token": "'"$(token)"'"}'
    api PUT $rollouts/latest '{"version": "1.1.0", "percent": 10, "max_error_percent": 2}'
    api POST $rollouts/latest/reports '{"version": "1.1.0", "requests": 400, "errors": 3}'
    record $rollouts /packages/owner{,/-/settings}
    record_part /registry/retention/acme 'map({id, settings})'
    record_part /registry/replication/acme 'map({id, settings})'
}

# A remote of works has one version of each kind: removed upstream, denied, refused by the firewall, and not cached.
add_curated_remote() {
    local registries=/registry/registries/works files=/api/registries/works/curated/demo/-/demo version
    local remote=$registries/curated
    for version in {1..4}.0.0; do build_npm "$version" | AS=writer request /api/packages/writer/npm/demo -X PUT --json @-; done
    build_npm 5.0.0 | request /api/packages/works/npm/demo -X PUT --json @-
    api POST $registries '{"name": "curated", "type": "npm", "kind": "remote", "max_age_seconds": 1,
        "url": "'"$FORGE"'/api/packages/writer/npm", "password": "'"$(AS=writer token)"'", "keep_unused_days": 3650}'
    api POST $registries '{"name": "merged", "type": "npm", "kind": "virtual", "remotes": ["curated"], "merge": ["de*"]}'
    api POST $registries '{"name": "plain", "type": "npm", "kind": "virtual", "remotes": ["curated"]}'
    request $files-1.0.0.tgz >/dev/null
    AS=writer api DELETE /packages/writer/npm/demo/1.0.0
    eventually has_noticed_removal curated
    api POST $remote/denied '{"package": "demo", "version": "2.0.0", "reason": "Malware"}'
    api PUT $remote/firewall '{"allowed_licenses": ["MIT"], "exempt": ["demo@1.*", "demo@2.*", "demo@4.*"]}'
    eventually is_refused $files-3.0.0.tgz
    record $remote/{denied,firewall,firewall/violations,'versions?removed=true'}
    record_part $registries 'map(del(.cache_bytes, .cache_entries))'
    record_file $files-1.0.0.tgz

    probe 403 GET $files-2.0.0.tgz
    probe 403 GET $files-3.0.0.tgz
    probe 200 GET $files-4.0.0.tgz
    AS=outsider probe 404 GET $files-4.0.0.tgz
    probe 200 GET "${files/curated/merged}-4.0.0.tgz"
    probe 404 GET "${files/curated/plain}-4.0.0.tgz"
}

# The upstream of this remote has deleted the whole package.
add_removed_package() {
    local file=/api/registries/works/orphaned/demo/-/demo-1.0.0.tgz
    build_npm 1.0.0 | AS=reader request /api/packages/reader/npm/demo -X PUT --json @-
    api POST /registry/registries/works '{"name": "orphaned", "type": "npm", "kind": "remote", "max_age_seconds": 1,
        "url": "'"$FORGE"'/api/packages/reader/npm", "password": "'"$(AS=reader token)"'", "keep_unused_days": 3650}'
    request $file >/dev/null
    AS=reader api DELETE /packages/reader/npm/demo/1.0.0
    eventually has_noticed_removal orphaned
    record_file $file
}

# has_noticed_removal REMOTE
has_noticed_removal() {
    request "/api/registries/works/$1/demo" && holds "/registry/registries/works/$1/versions?removed=true" 'length > 0'
}
is_refused() { ! request "$1" &>/dev/null; }

# works imports the image of acme, and then requires signatures.
add_registry_import() {
    local import key
    import=/registry/imports/works/$(create /registry/imports/works '{"source": "'"$FORGE"'/acme", "service": "oci",
        "auth_username": "owner", "auth_token": "'"$(token)"'"}')
    eventually holds "$import" '.state == "finished"'
    key=$(openssl ecparam -name prime256v1 -genkey -noout | openssl pkey -pubout | jq -Rs .)
    api PUT /packages/works/-/signature-policy '{"signing_keys": ['"$key"']}'
    api PATCH /packages/works/-/settings '{"allow_public_publish": true}'
    add_token owner pull '"scopes": ["read:package"]'
    record "$import"{,'/items?outcome=copied'} /packages/works/-/{settings,signature-policy}
    AS=pull probe 403 GET /v2/works/app/manifests/v1
    AS=pull probe 200 GET /v2/acme/app/manifests/v1
}

# acme has published packages, so nobody can take its former name.
add_reserved_name() {
    AS='admin' api GET /admin/reserved-names
    AS='admin' record /admin/reserved-names
    AS=outsider probe_api 422 POST /orgs '{"username": "former"}'
}
