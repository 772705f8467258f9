//! The repositories of a disabled user.

use platform_testkit::Browser;
use platform_testkit::git::{commit, fails, git};
use serde_json::json;

use crate::frontend_orgs::harness::Harness;

const TRANSFER_ALL: &str = "POST /admin/users/alice/repos/transfer";

/// Disables alice, who owns three repositories. Bob writes to `app`, and `docs` is offered to carol.
async fn with_disabled_alice() -> (Harness, domain::User) {
    let h = Harness::start().await;
    let root = h.forge.account("root", true).await;
    for name in ["app", "docs", "site"] {
        let new = json!({ "name": name, "private": name != "site", "auto_init": true });
        h.send("alice", "POST /user/repos", new, 201).await;
    }
    let line = "PUT /repos/alice/app/collaborators/bob";
    h.send("root", line, json!({}), 204).await;
    let offer = json!({ "new_owner": "carol" });
    h.send("alice", "POST /repos/alice/docs/transfer", offer, 201)
        .await;
    let disable = json!({ "prohibit_login": true });
    h.send("root", "PATCH /admin/users/alice", disable, 200)
        .await;
    (h, root)
}

#[tokio::test(flavor = "multi_thread")]
async fn only_an_administrator_reaches_the_repositories_of_a_disabled_user() {
    let (h, root) = with_disabled_alice().await;
    let scratch = h.forge.scratch.path();
    let with_token = async |scopes: &[&str], name: &str| {
        let token = h.forge.token(&root, scopes).await;
        format!("http://root:{token}@{}/alice/{name}", h.forge.address)
    };
    git(scratch, &["clone", &h.forge.url("root", "alice/app")]).await;
    git(scratch, &["clone", &with_token(&["all"], "docs").await]).await;
    commit(&h.forge.path("docs"), "NOTICE", "Moved").await;
    git(&h.forge.path("docs"), &["push"]).await;
    for url in [
        h.forge.url("bob", "alice/app"),
        h.forge.anonymous_url("alice/site"),
        with_token(&["all", "public-only"], "site").await,
    ] {
        fails(scratch, &["ls-remote", &url]).await;
    }
    let browser = Browser::sign_in(&h.forge, "root").await;
    assert!(
        browser
            .page("/alice/app")
            .await
            .contains("account is disabled")
    );
    browser.page("/alice/app/settings/transfer").await;
    assert_eq!(
        h.listed("root", "/users/alice/repos", "name").await,
        "app docs site"
    );
    assert_eq!(h.listed("bob", "/repos/search", "name").await, "");
    h.call("bob", "GET /repos/alice/app", 404).await;
    h.call("", "GET /repos/alice/site", 404).await;

    h.call("root", "DELETE /repos/alice/site", 204).await;
    let to = json!({ "new_owner": "carol" });
    h.send("root", "POST /repos/alice/app/transfer", to, 202)
        .await;
    h.call("bob", "GET /repos/carol/app", 200).await;
    git(scratch, &["ls-remote", &h.forge.url("bob", "alice/app")]).await;
    h.call("alice", "GET /user", 401).await;
}

#[tokio::test]
async fn an_administrator_transfers_all_repositories_and_learns_which_stayed() {
    let (h, _) = with_disabled_alice().await;
    let to = |name: &str| json!({ "new_owner": name });
    h.send("bob", "POST /user/repos", json!({ "name": "APP" }), 201)
        .await;
    h.send("bob", TRANSFER_ALL, to("bob"), 403).await;
    h.send("root", TRANSFER_ALL, to("nobody"), 404).await;
    let report = h.send("root", TRANSFER_ALL, to("bob"), 200).await.json();
    assert_eq!(report["transferred"], json!(["bob/docs", "bob/site"]));
    assert_eq!(report["failed"][0]["repository"], "alice/app");
    assert_eq!(report["remaining"], 0);
    assert_eq!(h.listed("carol", "/user/transfers", "repository").await, "");
    assert_eq!(h.actors("repository.transfer").await, ["root"; 4]);

    let path = "/-/admin/users/alice/transfer";
    assert_eq!(
        Browser::sign_in(&h.forge, "bob")
            .await
            .get(path)
            .await
            .status,
        403
    );
    let browser = Browser::sign_in(&h.forge, "root").await;
    let submit = async |owner: &str, confirm: &str| {
        let fields = [("new_owner", owner), ("confirm", confirm)];
        browser.submit(path, path, &fields).await
    };
    assert_eq!(submit("carol", "bob").await.status, 422);
    let page = submit("bob", "alice").await.text();
    assert!(page.contains("already has a repository named"), "{page}");
    let page = browser.follow(&submit("carol", "alice").await).await;
    assert!(page.contains("Transferred 1 repository."), "{page}");
    h.call("carol", "GET /repos/carol/app", 200).await;
}
