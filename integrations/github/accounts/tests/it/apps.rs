//! Apps: their JWTs, and how far the tokens of their installations reach.

use base64::Engine;
use base64::engine::general_purpose::{STANDARD, URL_SAFE_NO_PAD};
use ring::signature::{RSA_PKCS1_SHA256, RsaKeyPair};
use serde_json::json;

use super::roles::organization;
use crate::github_repositories::fixture::Fixture as Table;

const NEW_TOKEN: &str = "!$jwt POST /app/installations/$one/access_tokens";

pub(super) fn jwt(site: &Table, issuer: &str, seconds: i64) -> String {
    let now = site.project.forge.forge.db.now().seconds().cast_signed();
    let parts = [
        json!({"alg": "RS256"}),
        json!({"iss": site.expand(issuer), "iat": now - 60, "exp": now + seconds}),
    ];
    let signed = parts
        .map(|it| URL_SAFE_NO_PAD.encode(it.to_string()))
        .join(".");
    let der = STANDARD
        .decode(String::from_iter(
            site.expand("$pem")
                .lines()
                .filter(|it| !it.starts_with('-')),
        ))
        .unwrap();
    let mut signature = [0; 256];
    RsaKeyPair::from_der(&der)
        .unwrap()
        .sign(
            &RSA_PKCS1_SHA256,
            &ring::rand::SystemRandom::new(),
            signed.as_bytes(),
            &mut signature,
        )
        .unwrap();
    format!("{signed}.{}", URL_SAFE_NO_PAD.encode(signature))
}

async fn installed() -> Table {
    let mut site = organization().await;
    site.set("$own", "/api/v1/orgs/acme/apps/helper".to_owned());
    site.set(
        "$install",
        "/api/v1/orgs/acme/installations/helper".to_owned(),
    );
    let requests = r#"
bob POST /api/v1/orgs/acme/apps {"name":"Helper"} => 403
alice POST /api/v1/orgs/acme/apps {"name":"github-actions"} => 422
alice POST /api/v1/orgs/acme/apps {"name":"Helper","permissions":{"issues":"write","contents":"read"}} => 201; /id as $id
alice POST $own/keys => 201; /pem as $pem; /id as $key
alice PUT $install {"repositories":["app"]} => 200; /login = helper[bot]; /id as $one
"#;
    site.run(requests).await;
    site.set("$jwt", jwt(&site, "$id", 600));
    site.set("$new", site.expand(NEW_TOKEN));
    site
}

#[tokio::test]
async fn a_token_has_the_accepted_permissions_on_one_installation() {
    let mut site = Box::pin(installed()).await;
    let requests = r#"
!$jwt GET /app => 200; /slug = helper; /installations_count = 1
!$jwt GET /apps/helper => 200
!$jwt GET /app/installations => 200; /*/id = $one
!$jwt GET /app/installations?since=1971-01-01T00:00:00Z => 200; /*/id = $one
!$jwt GET /app/installations?since=2999-01-01T00:00:00Z => 200; body = []
!$jwt GET /app/installations?since=soon => 422
!$jwt GET /app/installations/$one => 200; /repository_selection = selected
!$jwt GET /orgs/acme/installation => 200; /id = $one
!$jwt GET /users/acme/installation => 200; /id = $one
!$jwt GET $app/installation => 200; /id = $one
!$jwt GET /repos/acme/lib/installation => 404
!$jwt GET $app => 401
$new {"repositories":["lib"]} => 422
$new {"permissions":{"contents":"write"}} => 422
$new {"permissions":{"issues":"read"},"repositories":["app"]} => 201; /repositories/*/name = app; /token as $t1
!$t1 POST $app/issues/1/comments {"body":"b"} => 403
!$t1 GET $app/contents/README.md => 403
!$t1 DELETE /installation/token => 204
!$t1 GET $app => 401
alice PATCH $own {"permissions":{"issues":"write","contents":"write"}} => 200
$new => 201; /permissions/contents = read; /token as $t1
!$t1 POST $app/issues/1/comments {"body":"b"} => 201; /user/login = helper[bot]; /user/type = Bot
!$t1 PUT $app/contents/a $file => 403
!$t1 GET /repos/acme/lib => 404
!$t1 GET /api/v1$app/teams => 403
alice POST /api/v1/orgs/acme/apps {"name":"bob"} => 422
bob POST /api/v1/orgs {"username":"helper"} => 422
!$t1 GET /installation/repositories => 200; /repositories/*/name = app
bob POST /api/v1/orgs {"username":"other"} => 201
bob POST /orgs/other/repos {"name":"x","private":true} => 201
bob PUT /api/v1/orgs/other/installations/helper {} => 404
alice PATCH $own {"public":true} => 200
bob PUT /api/v1/orgs/other/installations/helper {"all_repositories":true} => 422
bob PUT /api/v1/orgs/other/installations/helper {"all_repositories":true,"permissions":{"issues":"write","contents":"write"}} => 200
!$t1 GET /repos/other/x => 404
alice PUT $install {"all_repositories":true} => 200
alice GET /orgs/acme/installations => 200; /installations/*/app_slug = helper
alice PUT $app/branches/main/protection {"required_status_checks":null,"enforce_admins":true,"restrictions":null,
  "required_pull_request_reviews":{"bypass_pull_request_allowances":{"apps":["helper"]}}}
  => 200; /required_pull_request_reviews/bypass_pull_request_allowances/apps/*/slug = helper
$new => 201; /token as $t1
!$t1 PUT $app/contents/a $file => 201
!$t1 PATCH $app {"description":"d"} => 403
alice POST /api/v1/orgs/acme/apps {"name":"second"} => 201; /id as $second
"#;
    site.run(requests).await;
    for (issuer, seconds) in [("$id", -1), ("$id", 3600), ("$second", 60)] {
        site.run(&format!("!{} GET /app => 401", jwt(&site, issuer, seconds)))
            .await;
    }
}

#[tokio::test]
async fn every_way_of_withdrawing_access_ends_the_tokens() {
    let mut site = Box::pin(installed()).await;
    let install = r#"alice PUT $install {"repositories":["app"]} => 200; /id = $one"#;
    #[rustfmt::skip]
    let ways = [
        ("alice PUT $install {} => 200", 404, install),
        ("alice DELETE $install => 204\n$new => 404", 401, install),
        ("!$jwt DELETE /app/installations/$one => 204", 401, install),
        ("!$jwt PUT /app/installations/$one/suspended => 204\n$new => 403", 401, "!$jwt DELETE /app/installations/$one/suspended => 204"),
        (r#"alice PATCH $own {"permissions":{}} => 200"#, 401, ""),
        ("alice DELETE $own/keys/$key => 204\n$new => 401", 401, "alice POST $own/keys => 201; /pem as $pem"),
        ("alice DELETE $own => 204\n$new => 401", 401, r#"alice POST /api/v1/orgs/acme/apps {"name":"helper"} => 201"#),
    ];
    for (withdraw, status, restore) in ways {
        site.run("$new => 201; /token as $t1\n!$t1 GET $app => 200")
            .await;
        site.run(&format!("{withdraw}\n!$t1 GET $app => {status}\n{restore}"))
            .await;
        site.set("$jwt", jwt(&site, "$id", 600));
        site.set("$new", site.expand(NEW_TOKEN));
    }
}
