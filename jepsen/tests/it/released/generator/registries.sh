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
