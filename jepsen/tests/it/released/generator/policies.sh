# shellcheck shell=bash
# The organisation "studio": policies, apps, token permissions, a secret team and a trusted publisher; the site's settings.

STUDIO=/repos/studio/game

add_policies() {
    api POST /orgs '{"username": "studio"}'
    api POST /orgs/studio/repos '{"name": "game", "private": true, "auto_init": true}'
    api POST /orgs/studio/repos '{"name": "engine", "private": true, "auto_init": true}'
    api PATCH /orgs/studio/policy '{"forbid_public_repositories": true}'
    api PATCH $STUDIO/policy '{"forbid_private_forks": true}'
    AS='admin' api PATCH /admin/settings/general '{"announcement": "A stored announcement"}'
    record /orgs/studio/policy $STUDIO/policy
    record_page /explore/repos 'A stored announcement'
    probe_api 403 POST $STUDIO/forks '{}'
    probe_api 403 PATCH $STUDIO '{"private": false}'
}

add_secret_team() {
    local team=/orgs/studio/teams/hidden
    github POST /orgs/studio/teams '{"name": "hidden", "privacy": "secret"}'
    AS='admin' github PUT $team/memberships/writer '{"role": "maintainer"}'
    AS='admin' api PUT /orgs/studio/memberships/reader '{"role": "member"}'
    github PUT $team$STUDIO '{"permission": "push"}'
    github PUT $team/repos/studio/engine '{"permission": "pull"}'
    record_github $team{,/memberships/writer}
    AS=reader probe 404 GET /api/v3$team
    AS=writer probe_commit 201 $STUDIO main by-team
    AS=writer probe_commit 403 /repos/studio/engine main by-team
}

add_token_permissions() {
    add_token owner contents '"repositories": ["studio/game"], "permissions": {"contents": "write"}'
    AS=contents probe_commit 201 $STUDIO main by-permission
    AS=contents probe_api 403 GET $STUDIO/hooks
    AS=contents probe_api 404 GET /repos/studio/engine
}

add_app() {
    api POST /orgs/studio/apps '{"name": "builder", "permissions": {"contents": "write"}}'
    api POST /orgs/studio/apps/builder/keys
    api PUT /orgs/studio/installations/builder '{"repositories": ["game"]}'
    record /orgs/studio/apps{,/builder/keys}
}

add_trusted_publisher() {
    api POST /registry/trusted-publishers/studio '{"issuer": "https://issuer.example.org", "packages": ["npm/@studio/*"],
        "publish": true, "claims": {"repository": "studio/game"}}'
    record /registry/trusted-publishers/studio
}

add_renamed_branch() {
    api POST $STUDIO/branches '{"new_branch_name": "first-name"}'
    api PATCH $STUDIO/branches/first-name '{"name": "second-name"}'
    record $STUDIO/branches/second-name
}
