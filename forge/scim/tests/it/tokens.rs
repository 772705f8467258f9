//! SCIM tokens and their page.

use std::time::Duration;

use platform_testkit::{Browser, Request, api};
use serde_json::{Value, json};

use crate::frontend_scim::{Site, assert_detail, new_token};

const PAGE: &str = "/-/admin/scim";

async fn assert_refused(site: &Site, reason: &str) {
    assert_detail(&site.call("GET /Users", Value::Null, 401).await, reason);
}

#[tokio::test]
async fn a_token_is_only_for_scim_and_ends_with_the_role_of_its_creator() {
    let mut site = Site::start().await;
    let rest = Request::get("/api/v1/user").token(&site.token);
    assert_eq!(site.forge.send(rest).await.status, 401);
    assert_eq!(site.forge.get("/api/scim/v2/Users").await.status, 401);
    let kim = site.forge.account("kim", true).await;
    site.token = site.forge.token(&kim, &["all", "write:admin"]).await;
    assert_refused(&site, "not a SCIM token").await;
    site.token = new_token(&site.forge, "kim", "corp").await;
    site.get("/Users").await;
    api::send(
        &site.forge,
        "root",
        "PATCH /admin/users/kim",
        json!({ "admin": false }),
        200,
    )
    .await;
    assert_refused(&site, "no longer an active site administrator").await;
    for (user, body, status) in [
        ("kim", json!({ "provider": "corp" }), 403),
        ("root", json!({ "provider": "none" }), 422),
        (
            "root",
            json!({ "provider": "corp", "expires_at": "soon" }),
            422,
        ),
        (
            "root",
            json!({ "provider": "corp", "expires_at": "1960-01-01T00:00:00Z" }),
            422,
        ),
    ] {
        api::send(&site.forge, user, "POST /admin/scim/tokens", body, status).await;
    }
    let listed = api::call(&site.forge, "root", "GET /admin/scim/tokens", 200).await;
    assert!(listed.text().contains("no longer") && !listed.text().contains(&site.token));
    for token in listed.json().as_array().unwrap() {
        for status in [204, 404] {
            api::call(
                &site.forge,
                "root",
                &format!("DELETE /admin/scim/tokens/{}", token["id"]),
                status,
            )
            .await;
        }
    }
    assert_refused(&site, "revoked").await;
    assert_eq!(
        site.count("audit_events WHERE action LIKE 'scim_token.%'")
            .await,
        4
    );
}

#[tokio::test]
async fn administrators_revoke_and_create_tokens_on_the_page() {
    let mut site = Site::start().await;
    let browser = Browser::sign_in(&site.forge, "root").await;
    browser.submit(PAGE, "/-/admin/scim/revoke", &[]).await;
    assert_refused(&site, "revoked").await;
    let fields = [("provider", "corp"), ("days", "90")];
    let created = browser.submit(PAGE, PAGE, &fields).await.text();
    site.token = created[created.find("dft_").unwrap()..][..44].to_owned();
    site.user("kim").await;
    let page = browser.page(PAGE).await;
    assert!(
        page.contains("1 active user") && page.contains("Last used") && !page.contains(&site.token)
    );
    site.forge.user("bob").await;
    let bob = Browser::sign_in(&site.forge, "bob").await;
    for response in [bob.get(PAGE).await, bob.post(PAGE, &fields).await] {
        assert!([403, 404].contains(&response.status));
    }
    site.clock.advance(Duration::from_secs(90 * 24 * 3600));
    assert_refused(&site, "expired").await;
}
