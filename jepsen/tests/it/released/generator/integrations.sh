# shellcheck shell=bash
# Webhooks, the DevFlow platform, mirrors and an import. The forge is its own remote.

add_webhook() {
    api POST "$APP/hooks" '{"type": "gitea", "active": true, "events": ["issues_only"],
        "authorization_header": "Bearer webhook-token",
        "config": {"url": "'"$SERVICES"'/webhook", "content_type": "json", "secret": "webhook-secret"}}'
    record "$APP/hooks"
}

add_deployment() {
    local platform=$APP/devflow id
    id=$(create "$platform/deployments" '{"target": "staging"}')
    eventually holds "$platform/deployments/$id" '.state == "queued"'
    AS=reviewer api POST "$platform/deployments/$id/status" '{"state": "success", "description": "Healthy"}'
    AS=reviewer api POST "$platform/tasks" '{"task_id": "task-1", "title": "A task of Hub"}'
    api POST "$platform/sync" '{"services": ["analytics"]}'
    record "$platform/deployments"
    AS=reviewer record_part "$platform/tasks/5" 'del(.url)'
}

# owner/source is pulled into owner/pulled, and pushed to owner/pushed. Both sync only on request.
add_mirrors() {
    local settings
    settings='"remote_password": "'$(token)'", "interval": "0"'
    api POST /user/repos '{"name": "source", "private": true, "auto_init": true}'
    api POST /user/repos '{"name": "pulled", "private": true}'
    api POST /user/repos '{"name": "pushed", "private": true}'
    api PUT /repos/owner/pulled/pull_mirror '{"remote_address": "'"$FORGE"'/owner/source.git", '"$settings"'}'
    api POST /repos/owner/source/push_mirrors '{"remote_address": "'"$FORGE"'/owner/pushed.git", '"$settings"'}'
    record /repos/owner/{pulled/pull_mirror,source/push_mirrors,{pulled,pushed}/branches}
}

add_import() {
    api POST /repos/owner/source/issues '{"title": "An imported issue"}'
    api POST /repos/migrate '{"clone_addr": "'"$FORGE"'/owner/source", "service": "gitea", "repo_name": "imported",
        "auth_token": "'"$(token)"'", "issues": true}'
    record /imports /imports/authors/owner /repos/owner/imported/issues
}

add_webhook_formats() {
    local url='"url": "'$SERVICES'/formats", "content_type": "json"'
    api POST "$SERVICE/hooks" '{"type": "discord", "active": true, "events": ["release"], "config": {'"$url"'}}'
    api POST "$SERVICE/hooks" '{"type": "gitea", "active": true, "events": ["create", "fork"],
        "config": {'"$url"', "forkee": "original"}}'
    github POST "$SERVICE/hooks" '{"events": ["release"], "config": {'"$url"'}}'
    record "$SERVICE/hooks"
}

# An import that left something out, and whose update fails on a quota. The update expires, so it is not recorded.
add_import_update() {
    local -x AS=outsider source=/repos/works/partial import release
    AS=owner api POST /orgs/works/repos '{"name": "partial", "auto_init": true}'
    AS=owner add_file $source main missing.bin \
        "$(printf 'version https://git-lfs.github.com/spec/v1\noid sha256:%s\nsize 8' "$(sha256 <<<missing)")"
    import=/imports/$(create /imports '{"clone_addr": "'"$FORGE"'/works/partial", "service": "gitea", "lfs": true}')
    eventually holds "$import" '.state == "finished"'
    release=$(AS=owner create $source/releases '{"tag_name": "v1"}')
    AS=owner request "/api/v1$source/releases/$release/assets" -F attachment=@asset.txt
    AS='admin' api PATCH /admin/quotas/outsider '{"packages": "0"}'
    api POST "$import/update" '{"releases": true}'
    eventually holds "$import" '.state == "failed"'
    record_file /api/v1/repos/outsider/partial/raw/README.md
}
