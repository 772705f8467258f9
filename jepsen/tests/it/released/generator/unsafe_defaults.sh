# shellcheck shell=bash
# What the defaults of 1.1.0 allowed in the organisation "lax". `modules/safe_defaults.rs` checks that an upgrade ends it.

add_fork_of_former_member() {
    api POST /orgs '{"username": "lax"}'
    api PATCH /orgs/lax '{"base_permission": "write"}'
    api POST /orgs/lax/repos '{"name": "plans", "private": true, "auto_init": true}'
    AS='admin' api PUT /orgs/lax/memberships/writer '{"role": "member"}'
    AS='admin' api PUT /orgs/lax/memberships/support '{"role": "member"}'
    AS=support api POST /repos/lax/plans/forks '{}'
    AS=support api PUT /repos/support/plans/collaborators/billing '{"permission": "read"}'
    api DELETE /orgs/lax/members/support
    AS=billing api GET /repos/support/plans/raw/README.md
}

add_hidden_rule() {
    api POST /repos/lax/plans/branch_protections '{"rule_name": "**", "enable_push": true}'
    api POST /repos/lax/plans/branch_protections '{"rule_name": "main", "required_approvals": 2}'
    AS=writer add_file /repos/lax/plans main direct.txt Direct
}

add_published_token() {
    add_token owner published '"scopes": ["all"]'
    api POST /orgs/lax/repos '{"name": "site", "auto_init": true}'
    add_file /repos/lax/site main deploy.env "DEVFLOW_TOKEN=$(AS=published token)"
    eventually holds '/repos/lax/site/security/findings?source=secrets' 'length > 0'
    AS=published api GET /user
}

# lax hosts version 1.0, and the upstream of its virtual registry has 99.0.
add_merged_artifact() {
    local path=com/example/lib pair
    for pair in lax/1.0 owner/99.0; do
        echo "<project><modelVersion>4.0.0</modelVersion><groupId>com.example</groupId><artifactId>lib</artifactId>
            <version>${pair#*/}</version></project>" >pom
        request "/api/packages/${pair%/*}/maven/$path/${pair#*/}/lib-${pair#*/}.pom" -T pom
    done
    api POST /registry/registries/lax '{"name": "central", "type": "maven", "kind": "remote", "keep_unused_days": 3650,
        "url": "'"$FORGE"'/api/packages/owner/maven", "password": "'"$(token)"'"}'
    api POST /registry/registries/lax '{"name": "all", "type": "maven", "kind": "virtual", "remotes": ["central"]}'
    request /api/registries/lax/all/$path/99.0/lib-99.0.pom
}
