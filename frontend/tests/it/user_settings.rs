//! Visibility, restriction, forced password changes, and listing and deleting accounts.

use std::time::Duration;

use serde_json::{Value, json};

use crate::api_client::{call, listed, request, send};
use crate::clone_and_push::create;
use crate::forge::{PASSWORD, TestForge};
use crate::git::{fails, run};
use crate::http::Request;
use crate::pages::{cookie, hidden, sign_in};
use crate::site;
use crate::ssh::client::{KeyFile, here};

/// Creates an account over REST, with these further fields.
async fn add_user(forge: &TestForge, name: &str, mut body: Value) -> Value {
    body["username"] = name.into();
    body["email"] = format!("{name}@example.org").into();
    body["password"] = PASSWORD.into();
    send(forge, "boss", "POST /admin/users", body, 201)
        .await
        .json()
}

async fn edit(forge: &TestForge, name: &str, body: Value) -> Value {
    let line = format!("PATCH /admin/users/{name}");
    send(forge, "boss", &line, body, 200).await.json()
}

/// Starts a forge with the administrator boss, and alice, who has the public repository `open`.
async fn start() -> TestForge {
    let forge = site::start().await;
    forge.account("boss", true).await;
    create(&forge, &forge.user("alice").await, "open", false).await;
    forge
}

/// Returns whether the viewer sees alice and her repository, and asserts that all routes agree.
async fn sees(forge: &TestForge, viewer: &str) -> (bool, bool) {
    let (session, remote) = match viewer {
        "" => (String::new(), forge.anonymous_url("alice/open")),
        _ => (
            cookie(&sign_in(forge, viewer, PASSWORD).await),
            forge.url(viewer, "alice/open"),
        ),
    };
    let page = async |path| {
        forge
            .send(Request::get(path).header("Cookie", &session))
            .await
    };
    let rest = async |line| forge.send(request(viewer, line)).await.status == 200;
    let account = [
        rest("GET /users/alice").await,
        rest("GET /users/alice/keys").await,
        rest("GET /users/alice/repos").await,
        listed(forge, viewer, "/users/search?q=LIC", "login").await == "alice",
        page("/alice").await.status == 200,
    ];
    let mut repository = vec![
        rest("GET /repos/alice/open").await,
        listed(forge, viewer, "/repos/search", "name").await == "open",
        page("/alice/open").await.status == 200,
        page("/explore/repos").await.text().contains("alice/open"),
    ];
    // Git tries without credentials first, so a restricted user can clone like anyone.
    if viewer != "guest" {
        repository.push(
            run(here(forge), &["ls-remote", &remote])
                .await
                .status
                .success(),
        );
    }
    for routes in [&account[..], &repository] {
        assert!(
            routes.iter().all(|route| *route == routes[0]),
            "{viewer}: {routes:?}"
        );
    }
    (account[0], repository[0])
}

#[tokio::test(flavor = "multi_thread")]
async fn visibility_and_restriction_hold_on_every_route() {
    let forge = start().await;
    forge.user("bob").await;
    let guest = add_user(
        &forge,
        "guest",
        json!({"restricted": true, "visibility": "private"}),
    )
    .await;
    assert_eq!(
        (&guest["restricted"], &guest["visibility"]),
        (&json!(true), &json!("private"))
    );
    let (both, neither) = ((true, true), (false, false));
    for (visibility, expected) in [
        ("public", [both, (true, false), both, both, both]),
        ("limited", [neither, neither, both, both, both]),
        ("private", [neither, neither, neither, both, both]),
    ] {
        edit(&forge, "alice", json!({"visibility": visibility})).await;
        for (viewer, expected) in ["", "guest", "bob", "alice", "boss"].iter().zip(expected) {
            assert_eq!(
                sees(&forge, viewer).await,
                expected,
                "{visibility} {viewer}"
            );
        }
    }
    let alice = forge
        .forge
        .accounts
        .by_name("alice")
        .await
        .unwrap()
        .unwrap();
    let token = forge.token(&alice, &["all", "public-only"]).await;
    call(
        &forge,
        "",
        &format!("GET /repos/alice/open?token={token}"),
        404,
    )
    .await;
    let fork = call(&forge, "boss", "POST /repos/alice/open/forks", 202)
        .await
        .json();
    assert_eq!(fork["private"], true);
    assert_eq!(fork["parent"]["owner"]["visibility"], "private");
    send(
        &forge,
        "guest",
        "POST /user/repos",
        json!({"name": "own"}),
        201,
    )
    .await;
    assert_eq!(
        listed(&forge, "guest", "/repos/search", "name").await,
        "own"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn active_and_prohibit_login_are_one_switch() {
    let forge = start().await;
    for (change, is_active) in [
        (json!({"prohibit_login": true}), false),
        (json!({"active": true}), true),
        (json!({"active": false}), false),
        (json!({"prohibit_login": false}), true),
        (json!({"active": true, "prohibit_login": true}), false),
    ] {
        let alice = edit(&forge, "alice", change).await;
        assert_eq!(
            (&alice["active"], &alice["prohibit_login"]),
            (&json!(is_active), &json!(!is_active))
        );
        let status = if is_active { 200 } else { 401 };
        call(&forge, "alice", "GET /user", status).await;
        assert_eq!(sees(&forge, "").await, (is_active, is_active));
        assert_eq!(
            listed(&forge, "boss", "/admin/users", "login").await,
            "alice boss"
        );
    }
}

#[tokio::test]
async fn the_address_and_full_name_change() {
    let forge = start().await;
    edit(
        &forge,
        "alice",
        json!({"email": "New@example.org", "full_name": "Émile"}),
    )
    .await;
    let current = call(&forge, "new@example.org", "GET /user", 200).await;
    assert_eq!(current.json()["email"], "New@example.org");
    call(&forge, "alice@example.org", "GET /user", 401).await;
    let taken = json!({"email": "BOSS@example.org"});
    let refusal = send(&forge, "boss", "PATCH /admin/users/alice", taken, 422).await;
    assert!(refusal.message().contains("already used"));
    for (user, query, expected) in [
        ("", "%C3%A9mile", "alice"),
        ("boss", "new@example.org", "alice"),
        ("", "new@example.org", ""),
    ] {
        assert_eq!(
            listed(&forge, user, &format!("/users/search?q={query}"), "login").await,
            expected
        );
    }
    call(&forge, "alice", "GET /admin/users", 403).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_password_that_must_be_changed_opens_only_the_password_page() {
    const PAGE: &str = "/user/settings/account";
    let forge = start().await;
    add_user(&forge, "plain", json!({})).await;
    call(&forge, "plain", "GET /user", 200).await;
    add_user(&forge, "newbie", json!({"must_change_password": true})).await;
    let user = forge
        .forge
        .accounts
        .by_name("newbie")
        .await
        .unwrap()
        .unwrap();
    create(&forge, &user, "secret", true).await;
    let token = forge.token(&user, &["all"]).await;
    let with_token = format!("GET /user?token={token}");
    call(&forge, "newbie", "GET /user", 403).await;
    call(&forge, "", &with_token, 403).await;
    let refusal = fails(
        here(&forge),
        &["ls-remote", &forge.url("newbie", "newbie/secret")],
    )
    .await;
    assert!(refusal.contains("must change your password"), "{refusal}");
    let session = cookie(&sign_in(&forge, "newbie", PASSWORD).await);
    let get = async |path| {
        forge
            .send(Request::get(path).header("Cookie", &session))
            .await
    };
    assert_eq!(get("/newbie/secret").await.header("location"), Some(PAGE));
    let form_token = hidden(&get(PAGE).await);
    for (new, status) in [("correct+horse", 422), ("battery+staple", 303)] {
        let body =
            format!("old_password=correct+horse&password={new}&retype={new}&token={form_token}");
        let form = Request::new("POST", PAGE).body("application/x-www-form-urlencoded", body);
        assert_eq!(
            forge.send(form.header("Cookie", &session)).await.status,
            status
        );
    }
    call(&forge, "", &with_token, 200).await;
    edit(&forge, "newbie", json!({"must_change_password": true})).await;
    call(&forge, "", &with_token, 403).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_deleted_user_leaves_nothing_to_a_successor() {
    let (forge, clock) = site::start_with_manual_clock().await;
    forge.account("boss", true).await;
    let (alice, key) = KeyFile::of_alice(&forge).await;
    let token = forge.token(&alice, &["all"]).await;
    for name in ["kept", "removed"] {
        send(
            &forge,
            "alice",
            "POST /user/repos",
            json!({"name": name, "auto_init": true}),
            201,
        )
        .await;
    }
    call(&forge, "alice", "DELETE /repos/alice/removed", 204).await;
    call(&forge, "boss", "POST /repos/alice/kept/forks", 202).await;
    call(&forge, "alice", "DELETE /admin/users/alice", 403).await;
    call(&forge, "boss", "DELETE /admin/users/boss?purge=true", 422).await;
    let refusal = call(&forge, "boss", "DELETE /admin/users/alice", 422).await;
    assert!(refusal.message().contains("owns repositories"));
    call(&forge, "alice", "GET /repos/alice/kept", 200).await;

    call(&forge, "boss", "DELETE /admin/users/alice?purge=True", 204).await;
    call(&forge, "boss", "DELETE /admin/users/alice", 404).await;
    assert_eq!(
        listed(&forge, "boss", "/admin/users", "login").await,
        "boss"
    );
    assert_eq!(
        listed(&forge, "boss", "/admin/deleted/repos", "name").await,
        ""
    );
    let successor = forge.user("alice").await;
    key.of_account(&forge, &successor).await;
    call(&forge, "", &format!("GET /user?token={token}"), 401).await;
    assert_eq!(listed(&forge, "alice", "/user/repos", "name").await, "");
    call(&forge, "boss", "DELETE /admin/users/alice", 204).await;

    forge.run_jobs().await;
    clock.advance(Duration::from_secs(3600));
    forge.run_jobs().await;
    let rows = "SELECT name FROM repositories UNION ALL SELECT name FROM removed_repositories";
    let rows: Vec<String> = forge
        .forge
        .db
        .fetch_all(platform_db::sql!(rows))
        .await
        .unwrap();
    assert_eq!(rows, ["kept"]);
    call(&forge, "", "GET /repos/boss/kept/raw/README.md", 200).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_fork_does_not_publish_the_repository_of_a_limited_account() {
    let forge = start().await;
    forge.user("bob").await;
    edit(&forge, "alice", json!({"visibility": "limited"})).await;
    let fork = request("bob", "POST /repos/alice/open/forks").json(&json!({}));
    let fork = forge.send(fork).await;
    assert_eq!(fork.json()["private"], true, "{}", fork.text());
    call(&forge, "", "GET /repos/bob/open", 404).await;
}
