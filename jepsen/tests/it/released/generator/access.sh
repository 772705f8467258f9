# shellcheck shell=bash
# The organisation "works": roles, grants, tokens and what depends on a user's rights.

add_grants() {
    local user parent child support
    api POST /orgs '{"username": "works"}'
    add_project service
    add_project other
    for user in writer reader support billing manager outsider; do add_user $user; done
    parent=$(create /orgs/works/teams '{"name": "engineering", "permission": "write"}')
    child=$(create /orgs/works/teams '{"name": "backend", "permission": "read", "parent": '"$parent"'}')
    support=$(create /orgs/works/teams '{"name": "helpdesk", "units_map": {"repo.issues": "write"},
        "includes_all_repositories": true}')
    api PUT "/teams/$parent/repos/works/service"
    AS='admin' api PUT "/teams/$child/members/writer"
    AS='admin' api PUT "/teams/$support/members/support"
    AS='admin' api PUT /orgs/works/memberships/billing '{"role": "billing"}'
    api PUT "$SERVICE/collaborators/reader" '{"permission": "read"}'
    api PUT "$SERVICE/collaborators/manager" '{"permission": "admin"}'
    api POST /orgs/works/invitations '{"username": "outsider", "team_ids": ['"$parent"']}'
    AS=writer api PATCH /user/settings '{"hide_email": false, "email_in_commits": true}'
    AS='admin' api PATCH /admin/users/writer '{"login_name": "writer-login"}'
    record /orgs/works/{teams,memberships/billing} "$SERVICE"/collaborators/{writer,reader,manager}/permission
    AS=writer record /user /user/settings
    AS='admin' record /admin/membership-policy

    AS=writer probe_api 201 POST "$SERVICE/branches" '{"new_branch_name": "by-writer"}'
    AS=writer probe_api 403 PATCH "$SERVICE" '{"description": "Changed"}'
    AS=writer probe_api 404 GET /repos/works/other
    AS=reader probe_api 200 GET "$SERVICE/raw/README.md"
    AS=reader probe_api 403 POST "$SERVICE/branches" '{"new_branch_name": "by-reader"}'
    AS=reader probe_api 403 POST "$SERVICE/labels" '{"name": "new", "color": "000000"}'
    AS=support probe_api 201 POST "$SERVICE/labels" '{"name": "new", "color": "000000"}'
    AS=support probe_api 404 GET "$SERVICE/raw/README.md"
    AS=manager probe_api 200 PATCH "$SERVICE" '{"description": "Changed"}'
    AS=manager probe_api 403 DELETE "$SERVICE"
    AS=billing probe_api 200 GET /orgs/works/quota
    AS=billing probe_api 404 GET "$SERVICE"
    AS=outsider probe_api 404 GET "$SERVICE"
}

# "commons" has a base permission and an owner who never agreed to the role. "vault" requires a second factor.
add_organization_policies() {
    local -x AS=guarded organization
    for organization in commons vault; do
        api POST /orgs '{"username": "'$organization'"}'
        api PATCH /orgs/$organization '{"base_permission": "read"}'
        api POST /orgs/$organization/repos '{"name": "notes", "private": true}'
        AS='admin' api PUT /orgs/$organization/memberships/reader '{"role": "member"}'
    done
    AS='admin' api PUT /orgs/commons/memberships/manager '{"role": "member"}'
    api PUT /orgs/commons/memberships/manager '{"role": "owner"}'
    api PUT /orgs/vault/two_factor '{"required": true}'
    record /orgs/commons/memberships/manager
    AS=reader probe_api 200 GET /repos/commons/notes '' '{"permissions": {"pull": true, "push": false}}'
    AS=reader probe_api 403 GET /repos/vault/notes
    probe_api 200 GET /repos/vault/notes
}

add_scoped_tokens() {
    local packages=/api/packages/acme
    add_token owner read-only '"scopes": ["read:repository"], "expires_at": "2120-01-01T00:00:00Z"'
    add_token owner code '"scopes": ["write:repository"]'
    add_token owner public '"scopes": ["write:repository", "public-only"]'
    add_token owner npm '"scopes": ["read:package", "package-only:npm/former/de*"]'
    add_token owner expired '"scopes": ["all"], "expires_at": "'"$(timestamp '+30 days')"'"'
    add_token owner revoked '"scopes": ["all"]'
    send /api/v1/users/owner/tokens/revoked -X DELETE -u "owner:$PASSWORD"

    AS=read-only probe 200 GET '/works/service.git/info/refs?service=git-upload-pack'
    AS=read-only probe 403 GET '/works/service.git/info/refs?service=git-receive-pack'
    AS=read-only probe_api 403 GET /user/emails
    AS=code probe_commit 201 /repos/works/other main by-token
    AS=code probe_api 200 GET "$APP/hooks"
    AS=code probe_api 403 POST /repos/works/other/issues '{"title": "New"}'
    AS=public probe_api 200 GET /repos/owner/action
    AS=public probe_api 404 GET "$SERVICE"
    AS=npm probe 200 GET $packages/npm/demo
    AS=npm probe 404 GET $packages/pypi/simple/demo/
    AS=expired probe_api 401 GET /user
    AS=revoked probe_api 401 GET /user
}

# A service account's token lasts a year at most, so the tests can only rotate it.
add_service_account() {
    local tokens=/orgs/works/service_accounts/deployer/tokens
    api POST /orgs/works/service_accounts '{"username": "deployer"}'
    api PUT "$SERVICE/collaborators/deployer" '{"permission": "write"}'
    api POST $tokens '{"name": "production", "scopes": ["write:repository"],
        "expires_at": "'"$(timestamp '+90 days')"'"}' >issued
    jq -j .sha1 issued >client/deployer-token
    record $tokens "$SERVICE/collaborators/deployer/permission"
    AS=deployer probe_api 401 GET "$SERVICE"
    probe_api 201 POST "$tokens/$(jq .id issued)/rotate" '{}' '{"name": "production", "scopes": ["write:repository"]}'
}

add_scim() {
    local user group base=/api/scim/v2 schema=urn:ietf:params:scim:schemas:core:2.0
    AS='admin' api POST /admin/scim/tokens '{"provider": "provider"}' | jq -j .token >client/scim-token
    local options=(--oauth2-bearer "$(AS=scim token)" --json)
    user=$(send $base/Users "${options[@]}" '{"schemas": ["'$schema':User"], "userName": "provisioned",
        "externalId": "43", "emails": [{"value": "provisioned@example.org", "primary": true}]}' | jq -er .id)
    group=$(send $base/Groups "${options[@]}" '{"schemas": ["'$schema':Group"], "displayName": "staff",
        "members": [{"value": "'"$user"'"}]}' | jq -er .id)
    AS=scim probe 200 GET "$base/Users/$user" '' '{"externalId": "43", "active": true}'
    AS=scim probe_api 401 GET /user
    probe_api 200 GET "$APP/collaborators/provisioned/permission" '' '{"permission": "write"}'
    AS=scim probe 204 DELETE "$base/Groups/$group"
    probe_until "$APP/collaborators/provisioned/permission" '{"permission": "none"}'
}

# The user who added a deploy key has lost access, so the key is paused.
add_paused_automation() {
    local other=/repos/works/other
    api PUT $other/collaborators/manager '{"permission": "admin"}'
    ssh-keygen -q -t ed25519 -N '' -C deploy -f deploy-key
    AS=manager api POST $other/keys "$(jq -R '{title: "Deploy", key: .}' deploy-key.pub)"
    api DELETE $other/collaborators/manager
    record $other/keys
    probe_api 200 GET $other/automations '' '[{"responsible": "manager", "paused_reason": "access_lost"}]'
    probe_api 200 POST "$other/automations/takeover?responsible=manager" '' '{"taken": 1}'
}
