//! Two-factor authentication that an organisation or the site requires.

use platform_testkit::git::{fails, git};
use platform_testkit::two_factor::{ENROLL, enroll};
use platform_testkit::{Browser, PASSWORD, Request, TestForge};
use serde_json::Value::Null;
use serde_json::json;

use crate::frontend_orgs::harness::Harness;
use crate::frontend_orgs::protocols::{ssh_setting, upload};
use crate::frontend_orgs::service_accounts::{create_account, issue};

const REASON: &str = "two-factor authentication is required";
const OF_ACME: &str = "/org/acme/settings/two_factor";
const OF_SITE: &str = "/-/admin/two_factor";
const APP: &str = "GET /repos/acme/app";

async fn enrolled(h: &Harness, name: &str) -> Browser {
    let browser = Browser::sign_in(&h.forge, name).await;
    enroll(&browser, PASSWORD, h.forge.forge.db.now()).await;
    browser
}

/// Starts with bob as a member and carol as an outside collaborator, who both write to acme/app.
async fn start() -> Harness {
    let h = Harness::with_acme().await;
    let team = json!({ "name": "devs", "includes_all_repositories": true, "permission": "write" });
    let team = h.team(team).await;
    h.call("alice", &format!("PUT {team}/members/bob"), 204)
        .await;
    h.call("alice", "PUT /repos/acme/app/collaborators/carol", 204)
        .await;
    h
}

async fn switch(browser: &Browser, page: &str) -> String {
    browser.follow(&browser.submit(page, page, &[]).await).await
}

/// Checks that git over HTTP and SSH tells bob the reason, and works once he has enrolled.
async fn git_waits_for_enrolment(h: &Harness, token: &str) -> Browser {
    let (second, ssh) = (h.forge.add_frontend("second").await, ssh_setting(h).await);
    let urls = [
        format!("http://bob:{token}@{}/acme/app.git", second.http),
        format!("ssh://git@{}/acme/app.git", h.forge.ssh),
    ];
    let directory = h.forge.path("");
    for url in &urls {
        let refusal = fails(&directory, &["-c", &ssh, "ls-remote", url]).await;
        assert!(refusal.contains(REASON), "{url}: {refusal}");
    }
    assert_eq!(upload(h, "bob", "acme/app").await, 403);
    let browser = enrolled(h, "bob").await;
    for url in &urls {
        git(&directory, &["-c", &ssh, "ls-remote", url]).await;
    }
    browser
}

#[tokio::test(flavor = "multi_thread")]
async fn an_organisation_withholds_access_until_enrolment() {
    let h = start().await;
    h.forge.user("dave").await;
    let alice = enrolled(&h, "alice").await;
    assert!(switch(&alice, OF_ACME).await.contains("is now required"));
    for name in ["bob", "carol"] {
        assert!(h.call(name, APP, 403).await.message().contains(REASON));
        assert_eq!(h.listed(name, "/repos/search", "name").await, "");
        assert_eq!(h.listed(name, "/user/repos", "name").await, "");
        let browser = Browser::sign_in(&h.forge, name).await;
        let page = browser.get("/acme/app").await;
        assert!(page.status == 403 && page.text().contains(ENROLL));
        for path in ["/", "/user/settings/security"] {
            assert!(
                browser
                    .page(path)
                    .await
                    .contains("required by <strong>acme"),
                "{path}"
            );
        }
    }
    h.call("dave", APP, 404).await;
    let teams = h.call("bob", "GET /orgs/acme/teams", 403).await;
    assert!(teams.message().contains(REASON));
    h.send("bob", "POST /user/repos", json!({ "name": "own" }), 201)
        .await;

    let token = h.token("bob", "all").await;
    let bob = git_waits_for_enrolment(&h, &token).await;
    h.with_token(&token, "GET /orgs/acme/teams", Null, 200)
        .await;
    assert!(!bob.page("/").await.contains("required by"));
    assert!(
        bob.page("/user/settings/security")
            .await
            .contains("You lose your access to acme")
    );
    bob.post(
        "/user/settings/security/two_factor/disable",
        &[("password", PASSWORD)],
    )
    .await;
    h.with_token(&token, APP, Null, 403).await;

    assert!(switch(&alice, OF_ACME).await.contains("was removed"));
    h.call("carol", APP, 200).await;
    assert_eq!(
        h.actors("two_factor.set_requirement").await,
        ["alice", "alice"]
    );
}

#[tokio::test]
async fn owners_see_who_is_affected_and_must_comply_first() {
    let h = start().await;
    create_account(&h).await;
    h.forge.user("dave").await;
    let (put, on) = ("PUT /orgs/acme/two_factor", json!({ "required": true }));
    let setting = h.call("alice", "GET /orgs/acme/two_factor", 200).await;
    assert_eq!(setting.json()["required"], false);
    let list = "/orgs/acme/two_factor/unenrolled";
    assert_eq!(h.listed("alice", list, "login").await, "alice bob carol");
    h.call("bob", &format!("GET {list}"), 403).await;
    h.send("bob", put, on.clone(), 403).await;
    let refusal = h.send("alice", put, on.clone(), 422).await;
    assert!(refusal.message().contains("your own account first"));
    let page = enrolled(&h, "alice").await.page(OF_ACME).await;
    assert!(
        page.contains("2 people have") && page.contains("outside collaborator<"),
        "{page}"
    );
    h.with_token(&h.token("alice", "all").await, put, on, 200)
        .await;
    h.call("bob", APP, 403).await;
}

#[tokio::test]
async fn a_member_without_it_reads_what_is_public_and_can_leave() {
    let h = start().await;
    h.send(
        "alice",
        "PATCH /repos/acme/app",
        json!({ "private": false }),
        200,
    )
    .await;
    switch(&enrolled(&h, "alice").await, OF_ACME).await;
    assert_eq!(
        h.call("bob", APP, 200).await.json()["permissions"]["push"],
        false
    );
    let branch = json!({ "new_branch_name": "new" });
    let refusal = h
        .send("bob", "POST /repos/acme/app/branches", branch, 403)
        .await;
    assert!(refusal.message().contains(REASON));
    let private = json!({ "visibility": "private" });
    h.with_token(
        &h.token("alice", "all").await,
        "PATCH /orgs/acme",
        private,
        200,
    )
    .await;
    h.call("bob", APP, 403).await;
    h.with_token(
        &h.forge.token(&h.bob, &["all", "public-only"]).await,
        APP,
        Null,
        404,
    )
    .await;
    assert_eq!(h.listed("bob", "/orgs/acme/repos", "name").await, "");
    assert_eq!(h.listed("bob", "/user/orgs", "username").await, "acme");
    h.call("bob", "DELETE /orgs/acme/members/bob", 204).await;
    h.call("bob", APP, 404).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_site_refuses_everything_but_enrolment_and_exempts_service_accounts() {
    let h = start().await;
    create_account(&h).await;
    h.call("alice", "PUT /repos/acme/app/collaborators/robot", 204)
        .await;
    let (_, robot) = issue(&h, "ci").await;
    h.forge.account("root", true).await;
    h.forge.account("deputy", true).await;
    h.send(
        "root",
        "PUT /admin/two_factor",
        json!({ "required": true }),
        422,
    )
    .await;
    let unenrolled = h
        .listed("root", "/admin/two_factor/unenrolled", "login")
        .await;
    assert_eq!(unenrolled, "alice bob carol deputy root");
    let earlier = Browser::sign_in(&h.forge, "bob").await;
    let root = enrolled(&h, "root").await;
    assert!(switch(&root, OF_SITE).await.contains("is now required"));

    for path in ["/", "/acme/app", "/user/settings/applications"] {
        assert_eq!(earlier.get(path).await.header("location"), Some(ENROLL));
    }
    assert!(earlier.page(ENROLL).await.contains("This site requires"));
    assert!(
        h.call("deputy", "GET /user", 403)
            .await
            .message()
            .contains(REASON)
    );
    let token = h.token("bob", "all").await;
    h.with_token(&token, "GET /user", Null, 403).await;
    h.with_token(&robot, APP, Null, 200).await;
    git_waits_for_enrolment(&h, &token)
        .await
        .page("/acme/app")
        .await;
    switch(&root, OF_SITE).await;
    h.call("carol", APP, 200).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn no_failed_query_lifts_the_requirement() {
    let (builder, log) = TestForge::builder().query_log();
    let builder = builder.modules(|state| vec![Box::new(frontend_orgs::OrgsModule::new(state))]);
    let forge = builder.start().await;
    forge.user("alice").await;
    let bob = forge.user("bob").await;
    let h = Harness { forge, bob };
    h.send("alice", "POST /orgs", json!({ "username": "acme" }), 201)
        .await;
    h.send(
        "alice",
        "POST /orgs/acme/repos",
        json!({ "name": "app", "private": true }),
        201,
    )
    .await;
    h.call("alice", "PUT /repos/acme/app/collaborators/bob", 204)
        .await;
    switch(&enrolled(&h, "alice").await, OF_ACME).await;
    let token = h.forge.token(&h.bob, &["metadata:read"]).await;
    log.take();
    h.with_token(&token, APP, Null, 403).await;
    let queries = log.take();
    assert!(!queries.is_empty());
    for sql in queries {
        log.fail(&sql, 0);
        let request = Request::get("/api/v1/repos/acme/app").token(&token);
        assert!(request.send(h.forge.address).await.status >= 400, "{sql}");
        log.recover();
    }
}
