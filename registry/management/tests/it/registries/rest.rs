//! The routes below `/api/v1/registry/registries`.

use platform_db::sql;

use super::{fill_cache, start};

#[tokio::test]
async fn registries_are_created_edited_cleared_and_deleted() {
    let (mut script, upstreams) = start().await;
    script.run(r#"
        alice POST $all/alice {"name":"Up","type":"npm","kind":"remote",$url,"password":"s3cret"} => 201 !s3cret
        alice GET $all/alice/up => 200 {"name":"up","visibility":"private","has_password":true,"max_age_seconds":300,"owners":null}
        alice GET $all/alice/up => 200 api/registries/alice/up"
        alice POST $all/alice {"name":"up","type":"npm","kind":"virtual"} => 409
        alice POST $all/alice {"name":"all","type":"npm","kind":"virtual","remotes":["UP"]} => 201 {"owners":["alice"],"remotes":["up"]}
        alice POST $all/alice {"name":"hub","type":"container","kind":"remote",$url} => 201 !/api/
        alice PATCH $all/alice/all {"deny":["a*"],"minimum_age_hours":48} => 200 {"remotes":["up"],"deny":["a*"],"minimum_age_hours":48}
        alice PATCH $all/alice/up {"max_age_seconds":5} => 200 {"has_password":true,"max_age_seconds":5}
        alice PATCH $all/alice/up {"offline":true} => 200 {"offline":true,"max_age_seconds":5}
        alice PATCH $all/alice/up {"offline":false} => 200 {"offline":false}
        alice PATCH $all/alice/all {"offline":true} => 422 invalid offline
        alice PATCH $all/alice/up {"url":"https://other.example.org"} => 200 {"has_password":false,"max_age_seconds":5}
        alice PATCH $all/alice/up {"password":"s3cret"} => 200 {"has_password":true}
        alice GET $all/alice?limit=2 => 200 /name=all,hub
        alice PUT $all/alice/up/default => 403
        carol PUT $all/alice/up/default => 204
        carol PUT $all/alice/all/default => 204
        carol DELETE $all/alice/up/default => 204
        alice GET $all/alice => 200 [{"is_default":true},{"is_default":false},{"is_default":false}]
        carol DELETE $all/alice/all/default => 204
        alice GET $all/alice/all => 200 {"is_default":false}
    "#).await;
    fill_cache(&upstreams, "up").await;
    script
        .run(
            r#"
        alice GET $all/alice/up => 200 {"cache_entries":1,"cache_bytes":5}
        alice DELETE $all/alice/all/cache => 422
        alice DELETE $all/alice/up/cache => 202
        jobs
        alice GET $all/alice/up => 200 {"cache_entries":0,"cache_bytes":0}
        alice DELETE $all/alice/up => 409 the virtual registry all
        alice DELETE $all/alice/all => 204
        alice DELETE $all/alice/up => 204
        alice GET $all/alice/up => 404
    "#,
        )
        .await;
    let secrets = sql!("SELECT count(*) FROM module_secrets WHERE kind = 'registry_remote'");
    assert_eq!(
        script
            .forge
            .forge
            .db
            .fetch_one::<u64>(secrets)
            .await
            .unwrap(),
        0
    );
    platform_testkit::openapi::check(&script.forge).await;
}

#[tokio::test]
async fn bad_input_is_refused_by_name() {
    let (mut script, _) = start().await;
    script.run(r#"
        alice POST $all/alice {"name":"up","type":"npm","kind":"remote",$url} => 201
        alice POST $all/alice {"name":"all","type":"pypi","kind":"virtual"} => 201
        alice POST $all/alice {"type":"npm","kind":"virtual"} => 422 invalid name
        alice POST $all/alice {"name":"a/b","type":"npm","kind":"virtual"} => 422 invalid name
        alice POST $all/alice {"name":"a._b","type":"container","kind":"virtual"} => 422 invalid name
        alice POST $all/alice {"name":"a","type":"cpan","kind":"virtual"} => 422 container
        alice POST $all/alice {"name":"a","type":"npm"} => 422 invalid kind
        alice POST $all/alice {"name":"a","type":"npm","kind":"remote"} => 422 invalid url
        alice PATCH $all/alice/up {"url":"ftp://example.org"} => 422 invalid url
        alice PATCH $all/alice/up {"url":"https://a:b@example.org"} => 422 invalid url
        alice PATCH $all/alice/up {"username":"a\u0000"} => 422 username
        alice PATCH $all/alice/up {"signing_key":"key"} => 422 verify no signature
        alice PATCH $all/alice/up {"deny":[]} => 422 invalid deny
        alice PATCH $all/alice/up {"name":"other"} => 422 cannot change
        alice PATCH $all/alice/up {"type":"pypi"} => 422 cannot change
        alice PATCH $all/alice/up {"kind":"virtual"} => 422 cannot change
        alice PATCH $all/alice/up {"is_default":true} => 422 invalid is_default
        alice PATCH $all/alice/all {$url} => 422 invalid url
        alice PATCH $all/alice/all {"password":"a"} => 422 invalid password
        alice PATCH $all/alice/all {"remotes":["up"]} => 422 same owner and type
        alice PATCH $all/alice/all {"remotes":["none"]} => 422 does not exist
        alice PATCH $all/alice/all {"owners":["alice","Alice"]} => 422 twice
        alice PATCH $all/alice/all {"owners":["a\u0000"]} => 422 owners
        alice PATCH $all/alice/all {"allow":["a b"]} => 422 invalid allow
        alice GET $all/alice => 200 /name=all,up
    "#).await;
}

#[tokio::test]
async fn settings_and_hidden_accounts_are_not_revealed() {
    let (mut script, _) = start().await;
    script.run(r#"
        alice POST $all/alice {"name":"open","type":"npm","kind":"remote","visibility":"public",$url} => 201
        alice POST $all/alice {"name":"all","type":"npm","kind":"virtual"} => 201
        - GET $all/alice => 200 [{"name":"open","url":null,"has_password":null}]
        bob GET $all/alice/open => 200 !upstream.example.org
        $publishing GET $all/alice => 200 [{"name":"all","owners":null},{"url":null}]
        $publishing PATCH $all/alice/open {} => 403
        bob GET $all/alice/all => 404
        bob PATCH $all/alice/open {} => 404
        bob DELETE $all/alice/open/cache => 404
        bob DELETE $all/alice/open => 404
        alice PATCH $all/alice/all {"owners":["acme"]} => 422 acme is not an account whose private packages you may read
        bob POST /orgs {"username":"acme","visibility":"private"} => 201
        alice PATCH $all/alice/all {"owners":["acme"]} => 422 acme is not an account whose private packages you may read
        alice PATCH $all/alice/all {"owners":["bob"]} => 422 bob is not an account whose private packages you may read
        carol PATCH $all/alice/all {"owners":["acme","bob"]} => 200
        alice GET $all/alice/all => 200 {"owners":["bob"]}
        alice PATCH $all/alice/all {"owners":["alice","bob"]} => 200 !acme
        carol GET $all/alice/all => 200 {"owners":["acme","alice","bob"]}
    "#).await;
}

#[tokio::test]
async fn proxies_are_created_once_and_aliases_only_by_site_administrators() {
    let (mut script, _) = start().await;
    script.run(r#"
        alice POST $all/alice {"name":"npm","type":"pypi","kind":"remote",$url} => 201
        bob POST /registry/proxies/alice {} => 404
        alice POST /registry/proxies/alice {"visibility":"internal"} => 200 /name=npm-2,pypi,maven,go,cargo,docker
        alice POST /registry/proxies/alice {"visibility":"public"} => 200 /name=npm-2,pypi,maven,go,cargo,docker
        alice POST /registry/proxies/alice {} => 200 mirrorOf
        alice GET $all/alice/maven => 200 {"visibility":"internal","remotes":["maven-central"],"merge":[]}
        alice GET $all/alice/npmjs => 200 {"visibility":"private"}
        alice PUT /admin/registry-aliases/group {"target":"/api/registries/alice/maven"} => 403
        carol PUT /admin/registry-aliases/Group {"target":"/api/registries/alice/maven/"} => 200 {"name":"group"}
        carol PUT /admin/registry-aliases/raw {"target":"/api/packages/alice/generic/raw"} => 200 generic/raw
        carol PUT /admin/registry-aliases/raw {"target":"/api/packages/alice/generic/.."} => 422
        carol PUT /admin/registry-aliases/raw {"target":"/api/registries/alice/docker"} => 422
        alice DELETE $all/alice/maven => 204
        carol GET /admin/registry-aliases => 200 /name=raw
        carol DELETE /admin/registry-aliases/raw => 204
        carol DELETE /admin/registry-aliases/raw => 404
    "#).await;
}
