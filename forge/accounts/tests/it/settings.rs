//! The profile, access tokens, deleting one's account, and administrators' settings of accounts.

use std::time::Duration;

use domain::organizations::NewOrganization;
use platform_testkit::api::{call, send};
use platform_testkit::{Browser, PASSWORD, Request, TestForge};
use serde_json::json;

use crate::frontend_accounts::site;
use crate::frontend_accounts::support::{
    ACCOUNT, assert_page, audited, column, get, quoted, texts,
};

const PROFILE: &str = "/user/settings";
const TOKENS: &str = "/user/settings/applications";
const DELETE: &str = "/user/settings/account/delete";

#[tokio::test]
async fn the_profile_changes_on_its_page_and_over_rest() {
    let forge = site::start().await;
    forge.user("alice").await;
    let alice = Browser::sign_in(&forge, "alice").await;
    let long = &*"x".repeat(300);
    for (field, value) in [
        ("website", "javascript:alert(1)"),
        ("location", long),
        ("description", long),
    ] {
        let refused = alice
            .submit(PROFILE, PROFILE, &[(field, value), ("full_name", "Kept")])
            .await;
        assert_page(&refused, 422, &format!("a {field} "));
        assert_page(&refused, 422, "value=\"Kept\"");
        send(
            &forge,
            "alice",
            "PATCH /user/settings",
            json!({field: value}),
            422,
        )
        .await;
    }
    let fields = [
        ("description", "<script>\r\nb"),
        ("website", " example.org "),
        ("location", "Köln"),
    ];
    let page = alice
        .follow(&alice.submit(PROFILE, PROFILE, &fields).await)
        .await;
    assert!(page.contains("&lt;script&gt;") && !page.contains("<script>"));
    let settings = get(&forge, "alice", "/user/settings").await;
    let expected = json!({
        "full_name": "", "description": "<script>\nb", "website": "https://example.org", "location": "Köln",
        "hide_email": true, "email_in_commits": false,
        "hide_activity": false, "language": "", "theme": "", "diff_view_style": "",
    });
    assert_eq!(settings, expected);
    assert_eq!(
        send(&forge, "alice", "PATCH /user/settings", settings, 200)
            .await
            .json(),
        expected
    );
    assert_eq!(audited(&forge, "user.edit").await, ["alice>alice"]);
    send(
        &forge,
        "alice",
        "PATCH /user/settings",
        json!({"hide_activity": true}),
        422,
    )
    .await;
}

#[tokio::test]
async fn the_address_is_hidden_until_its_user_shows_it() {
    let forge = site::start().await;
    forge.user("alice").await;
    forge.user("bob").await;
    let alice = Browser::sign_in(&forge, "alice").await;
    let seen_by = async |viewer| get(&forge, viewer, "/users/alice").await["email"].clone();
    assert_eq!(seen_by("bob").await, "alice@noreply.localhost");
    send(
        &forge,
        "alice",
        "PATCH /user/settings",
        json!({"hide_email": false}),
        200,
    )
    .await;
    assert_eq!(seen_by("bob").await, "alice@example.org");
    assert!(alice.page("/alice").await.contains("alice@example.org"));
    assert!(
        !forge
            .get("/alice")
            .await
            .text()
            .contains("alice@example.org")
    );
    assert_eq!(seen_by("").await, "alice@noreply.localhost");
    alice
        .submit(PROFILE, PROFILE, &[("visibility", "private")])
        .await;
    call(&forge, "bob", "GET /users/alice", 404).await;
}

#[tokio::test]
async fn a_token_is_shown_once_and_works_until_it_expires_or_is_revoked() {
    let (forge, clock) = TestForge::start_with_manual_clock().await;
    forge.user("alice").await;
    let alice = Browser::sign_in(&forge, "alice").await;
    let create = async |fields: &[(&str, &str)]| alice.submit(TOKENS, TOKENS, fields).await;
    let status = async |path, token: &str| forge.send(Request::get(path).token(token)).await.status;
    assert_page(
        &create(&[("name", "ci"), ("repository", "")]).await,
        422,
        "at least one",
    );
    assert_page(
        &create(&[("name", "ci"), ("expires", "-1")]).await,
        422,
        "value=\"ci\"",
    );
    let shown = create(&[("name", "<ci>"), ("user", "read"), ("expires", "7")]).await;
    assert_page(&shown, 200, "git clone http://forge.example/alice/");
    let expiring = format!("dft_{}", quoted(&shown.text(), "value=\"dft_"));
    assert_page(&create(&[("name", "<ci>")]).await, 422, "already exists");
    assert_eq!(status("/api/v1/user", &expiring).await, 200);
    let listed = get(&forge, "alice", "/users/alice/tokens").await;
    assert_eq!(
        listed[0]["scopes"],
        json!(["write:repository", "read:user"])
    );
    forge.frontend().flush().await;
    clock.advance(Duration::from_secs(7 * 24 * 3600));
    assert_eq!(status("/api/v1/user", &expiring).await, 401);
    let page = alice.page(TOKENS).await;
    assert!(page.contains("Expired") && page.contains("Last used") && !page.contains(&expiring));

    let shown = create(&[("name", "laptop"), ("expires", "never")])
        .await
        .text();
    let lasting = format!("dft_{}", quoted(&shown, "value=\"dft_"));
    assert_eq!(status("/api/v1/user/repos", &lasting).await, 200);
    assert_eq!(status("/api/v1/user/emails", &lasting).await, 403);
    alice
        .submit(TOKENS, "/user/settings/applications/delete", &[])
        .await;
    assert_eq!(status("/api/v1/user/repos", &lasting).await, 401);
}

#[tokio::test]
async fn a_token_can_have_single_permissions_in_chosen_repositories() {
    let forge = site::start().await;
    forge.user("alice").await;
    send(
        &forge,
        "alice",
        "POST /user/repos",
        json!({"name": "app"}),
        201,
    )
    .await;
    let alice = Browser::sign_in(&forge, "alice").await;
    let create = async |repositories: &str| {
        let fields = [
            ("name", "ci"),
            ("contents", "write"),
            ("repositories", repositories),
        ];
        alice
            .submit(&format!("{TOKENS}?access=permissions"), TOKENS, &fields)
            .await
    };
    let refused = create("alice/missing").await;
    assert_page(&refused, 422, "was not found");
    assert_page(&refused, 422, "name=\"contents\"");
    assert_page(&create("Alice/App\r\napp").await, 200, "Only alice/app");
    let listed = get(&forge, "alice", "/users/alice/tokens").await;
    assert_eq!(
        listed[0]["scopes"],
        json!(["contents:write", "profile:read"])
    );
    assert_eq!(listed[0]["repositories"], json!(["alice/app"]));
    for (mut options, status) in [
        (json!({"permissions": {"content": "read"}}), 422),
        (json!({"permissions": {"metadata": "write"}}), 422),
        (
            json!({"permissions": {"issues": "read"}, "repositories": []}),
            422,
        ),
        (json!({"scopes": ["all"], "repositories": ["app"]}), 422),
        (
            json!({"permissions": {"pull_requests": "Write", "issues": "none"}}),
            201,
        ),
    ] {
        options["name"] = "rest".into();
        send(&forge, "alice", "POST /users/alice/tokens", options, status).await;
    }
}

#[tokio::test]
async fn a_token_can_be_limited_to_some_packages() {
    let forge = site::start().await;
    forge.user("alice").await;
    let alice = Browser::sign_in(&forge, "alice").await;
    let create = async |only: &str| {
        let fields = [
            ("name", "ci"),
            ("repository", ""),
            ("package", "write"),
            ("package_only", only),
        ];
        alice.submit(TOKENS, TOKENS, &fields).await
    };
    let refused = create("npm/*").await;
    assert_page(&refused, 422, "only NAME may end in *");
    assert_page(&refused, 422, "value=\"npm/*\"");
    let created = create(" npm/Alice/web-*, package-only:container ").await;
    assert_page(&created, 200, "package-only:npm/alice/web-*");
    let listed = get(&forge, "alice", "/users/alice/tokens").await;
    let scopes = json!([
        "write:package",
        "package-only:container",
        "package-only:npm/alice/web-*"
    ]);
    assert_eq!(listed[0]["scopes"], scopes);
}

#[tokio::test]
async fn deleting_ones_account_needs_its_name_and_password() {
    let forge = site::start().await;
    forge.account("boss", true).await;
    forge.user("alice").await;
    send(
        &forge,
        "alice",
        "POST /user/repos",
        json!({"name": "app"}),
        201,
    )
    .await;
    send(
        &forge,
        "alice",
        "POST /user/emails",
        json!({"emails": ["b@example.org"]}),
        201,
    )
    .await;
    send(
        &forge,
        "alice",
        "PATCH /user/settings",
        json!({"location": "Here"}),
        200,
    )
    .await;
    let delete = async |browser: &Browser, confirm, password, purge| {
        let fields = [
            ("confirm", confirm),
            ("password", password),
            ("purge", purge),
        ];
        browser.submit(ACCOUNT, DELETE, &fields).await
    };
    let boss = Browser::sign_in(&forge, "boss").await;
    assert_page(
        &delete(&boss, "boss", PASSWORD, "true").await,
        422,
        "last active administrator",
    );
    let alice = Browser::sign_in(&forge, "alice").await;
    assert_page(
        &delete(&alice, "bob", PASSWORD, "true").await,
        422,
        "To confirm",
    );
    assert_page(
        &delete(&alice, "alice", "wrong", "true").await,
        401,
        "password is wrong",
    );
    assert_page(
        &delete(&alice, "alice", PASSWORD, "false").await,
        422,
        "still own repositories",
    );
    let deleted = delete(&alice, "alice", PASSWORD, "true").await;
    assert!(
        alice
            .follow(&deleted)
            .await
            .contains("Your account was deleted")
    );
    assert_eq!(forge.get("/alice/app").await.status, 404);
    let left = "SELECT email FROM user_emails UNION ALL SELECT location FROM users";
    assert_eq!(texts(&forge, left).await.concat(), "");
    assert_eq!(audited(&forge, "user.delete").await, ["alice>alice"]);
}

#[tokio::test]
async fn administrators_limit_and_filter_accounts() {
    let forge = site::start().await;
    forge.account("boss", true).await;
    let alice = forge.user("alice").await;
    forge.user("carol").await;
    let edit = async |body| {
        send(&forge, "boss", "PATCH /admin/users/alice", body, 200)
            .await
            .json()
    };
    let limits =
        json!({"max_repo_creation": 1, "allow_create_organization": false, "location": "Here"});
    assert_eq!(edit(limits).await["location"], "Here");
    send(
        &forge,
        "alice",
        "POST /user/repos",
        json!({"name": "one"}),
        201,
    )
    .await;
    send(
        &forge,
        "boss",
        "POST /user/repos",
        json!({"name": "two", "auto_init": true}),
        201,
    )
    .await;
    for line in ["POST /user/repos", "POST /repos/boss/two/forks"] {
        let refused = send(&forge, "alice", line, json!({"name": "two"}), 403).await;
        assert!(refused.message().contains("limit"), "{line}");
    }
    let new = NewOrganization {
        name: "acme",
        ..NewOrganization::default()
    };
    let organizations = &forge.forge.organizations;
    let refused = organizations.create(&alice, new).await.unwrap_err();
    assert_eq!(refused.failure(), domain::Failure::Forbidden);
    edit(json!({"max_repo_creation": -1, "allow_create_organization": true, "visibility": "limited"})).await;
    send(
        &forge,
        "alice",
        "POST /user/repos",
        json!({"name": "two"}),
        201,
    )
    .await;
    organizations.create(&alice, new).await.unwrap();

    for (query, expected) in [
        ("order=desc", "carol boss alice"),
        ("is_admin=false&sort=name", "alice carol"),
        ("visibility=limited&sort=created", "alice"),
        ("q=aro&is_active=true&sort=updated", "carol"),
        ("is_prohibit_login=true", ""),
    ] {
        let found = get(&forge, "boss", &format!("/admin/users?{query}")).await;
        assert_eq!(column(&found, "login"), expected, "{query}");
    }
    call(&forge, "boss", "GET /admin/users?sort=size", 422).await;
}

#[tokio::test]
async fn every_form_checks_its_token_and_every_route_is_described() {
    let forge = site::start().await;
    forge.account("boss", true).await;
    let boss = Browser::sign_in(&forge, "boss").await;
    let actions = "/user/settings /user/settings/account /user/settings/account/email \
        /user/settings/account/email/change /user/settings/account/rename \
        /user/settings/account/delete /user/settings/applications \
        /user/settings/applications/delete /user/sign_up /user/invitation /user/invitation/join \
        /user/forgot_password /user/recover_account /user/activate_email /-/admin/emails \
        /-/admin/invitations /-/admin/invitations/revoke";
    for action in actions.split_whitespace() {
        assert_page(
            &boss.post_without_token(action, &[]).await,
            403,
            "Reload the page",
        );
    }
    let operations = platform_testkit::openapi::check(&forge).await;
    assert!(operations.contains(&"adminSearchEmails".to_owned()));
}

#[tokio::test]
async fn any_token_reads_public_users_and_only_a_user_token_the_others() {
    let forge = site::start().await;
    let (alice, bob) = (forge.user("alice").await, forge.user("bob").await);
    let edit = domain::accounts::AccountEdit {
        visibility: Some(domain::accounts::Visibility::Limited),
        ..Default::default()
    };
    forge.forge.accounts.edit(&bob, edit).await.unwrap();
    for (scope, of_limited) in [("read:repository", 404), ("read:user", 200)] {
        let token = format!("token {}", forge.token(&alice, &[scope]).await);
        for (path, status) in [
            ("alice", 200),
            ("alice/keys", 200),
            ("bob", of_limited),
            ("bob/keys", of_limited),
        ] {
            let request = Request::get(&format!("/api/v1/users/{path}"));
            let response = forge.send(request.header("Authorization", &token)).await;
            assert_eq!(response.status, status, "{scope} {path}");
        }
    }
}

#[tokio::test]
async fn the_limit_of_repositories_holds_for_restores_and_transfers() {
    let forge = site::start().await;
    forge.account("boss", true).await;
    let alice = forge.user("alice").await;
    let create = async |user| {
        let created = send(&forge, user, "POST /user/repos", json!({"name": user}), 201).await;
        created.json()["id"].as_i64().unwrap()
    };
    let (deleted, kept) = (create("alice").await, create("boss").await);
    call(&forge, "alice", "DELETE /repos/alice/alice", 204).await;
    send(
        &forge,
        "boss",
        "PATCH /admin/users/alice",
        json!({"max_repo_creation": 0}),
        200,
    )
    .await;
    let restore = format!("POST /deleted/repos/{deleted}/restore");
    assert!(
        send(&forge, "alice", &restore, json!({}), 403)
            .await
            .message()
            .contains("limit")
    );
    let repositories = &forge.forge.repositories;
    let kept = repositories
        .by_key(domain::RepositoryKey(kept))
        .await
        .unwrap()
        .unwrap();
    let offer = repositories
        .offer_transfer(&kept, kept.owner.id, &(&alice).into())
        .await;
    assert_eq!(
        offer,
        Err(domain::repositories::TransferError::LimitReached)
    );
}
