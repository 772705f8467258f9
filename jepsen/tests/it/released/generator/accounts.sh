# shellcheck shell=bash
# Users, an organisation and what administrators set for them.

# add_token USER NAME JSON_FIELDS: creates the token that AS=NAME selects.
add_token() {
    send "/api/v1/users/$1/tokens" -u "$1:$PASSWORD" --json '{"name": "'"$2"'", '"$3"'}' | jq -j .sha1 >"client/$2-token"
}

add_user() {
    [ "$1" = admin ] || AS='admin' api POST /admin/users '{"username": "'"$1"'", "email": "'"$1"'@example.org",
        "password": "'"$PASSWORD"'", "must_change_password": false}'
    add_token "$1" "$1" '"scopes": ["all"]'
}

add_accounts() {
    local user
    for user in admin owner reviewer guarded; do
        add_user $user
        AS=$user submit /login name=$user "password=$PASSWORD"
    done
    api POST /user/emails '{"emails": ["second@example.org"]}'
    api PUT /user/following/reviewer
    api PUT /user/blocks/guarded
    gpg -q --batch --passphrase '' --quick-generate-key owner@example.org ed25519 sign never
    api POST /user/gpg_keys "$(gpg --armor --export | jq -Rs '{armored_public_key: .}')"
    ssh-keygen -q -t ed25519 -N '' -C owner -f user-key
    api POST /user/keys "$(jq -R '{title: "Laptop", key: .}' user-key.pub)"
    ssh-keyscan -t ed25519 -p 2222 127.0.0.1 | cut -d ' ' -f 2- >client/host-key
    AS='admin' api POST /admin/users/owner/badges '{"badge_slugs": ["founder"]}'
    AS='admin' submit /-/admin/invitations email=invited@example.org
    record /user /user/{emails,following,blocks,gpg_keys,keys}
    AS='admin' record /admin/users/owner/badges
}

add_organization() {
    local team
    api POST /orgs '{"username": "former", "full_name": "Über Acme"}'
    api POST /orgs/former/rename '{"new_name": "acme"}'
    team=$(create /orgs/acme/teams '{"name": "developers", "permission": "write"}')
    AS='admin' api PUT "/teams/$team/members/reviewer"
    api POST /orgs/acme/repos '{"name": "first-name", "private": true, "description": "Über app"}'
    api PATCH /repos/acme/first-name '{"name": "app"}'
    api PUT "/teams/$team/repos/acme/app"
    api PUT /orgs/acme/repository-policy '{"require_archived": true, "restore_days": 60}'
    AS='admin' api PATCH /admin/quotas/acme '{"git": "20 GiB"}'
    record /orgs/acme{,/teams,/members,/repository-policy} "/teams/$team"/{members,repos}
    record_part /orgs/acme/quota 'del(.git.used, .packages.used)'
    record '/orgs/acme/audit?action=team.create' /repos/former/first-name
}
