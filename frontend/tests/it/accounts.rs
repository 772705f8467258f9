//! Changes of accounts: passwords, and who may still come in.

use std::time::Duration;

use serde_json::{Value, json};

use crate::clone_and_push::create;
use crate::forge::{PASSWORD, TestForge};
use crate::git::{fails, git};
use crate::http::{Request, Response};
use crate::pages::{cookie, hidden, sign_in};
use crate::site;
use crate::ssh::client::{KeyFile, stderr};

const PAGE: &str = "/user/settings/account";
const SIGN_IN: &str = "/login?redirect_to=%2Fuser%2Fsettings%2Faccount";
const NEW: &str = "battery staple";

async fn edit(forge: &TestForge, by: &str, name: &str, asked: Value) -> Response {
    let path = format!("/api/v1/admin/users/{name}");
    forge
        .send(Request::new("PATCH", &path).by(by).json(&asked))
        .await
}

async fn show(forge: &TestForge, session: &str) -> Response {
    forge
        .send(Request::get(PAGE).header("Cookie", session))
        .await
}

/// Sends the form of the page: the old password, the new one twice, and the form's token.
async fn change(forge: &TestForge, session: &str, sent: [&str; 4]) -> Response {
    let [old, new, again, token] = sent.map(|text| text.replace(' ', "+"));
    let body = format!("old_password={old}&password={new}&retype={again}&token={token}");
    let request = Request::new("POST", PAGE).header("Cookie", session);
    forge
        .send(request.body("application/x-www-form-urlencoded", body))
        .await
}

#[tokio::test(flavor = "multi_thread")]
async fn a_person_changes_their_password_and_other_sessions_end() {
    let forge = site::start().await;
    let alice = forge.user("alice").await;
    create(&forge, &alice, "secret", true).await;
    assert_eq!(forge.get(PAGE).await.header("location"), Some(SIGN_IN));
    let mine = cookie(&sign_in(&forge, "alice", PASSWORD).await);
    let other = cookie(&sign_in(&forge, "alice", PASSWORD).await);
    let token = hidden(&show(&forge, &mine).await);
    for (sent, status, said) in [
        ([PASSWORD, NEW, NEW, "x"], 403, "not this page"),
        (
            ["wrong", NEW, NEW, &token],
            401,
            "the old password is wrong",
        ),
        ([PASSWORD, NEW, "battery", &token], 422, "do not match"),
        ([PASSWORD, "short", "short", &token], 422, "at least"),
        (
            [PASSWORD, "12345678", "12345678", &token],
            422,
            "most common",
        ),
    ] {
        let refused = change(&forge, &mine, sent).await;
        assert_eq!(refused.status, status, "{said}");
        assert!(refused.text().contains(said), "{}", refused.text());
    }
    let url = forge.url("alice", "alice/secret.git");
    git(forge.scratch.path(), &["ls-remote", &url]).await;

    let changed = change(&forge, &mine, [PASSWORD, NEW, NEW, &token]).await;
    assert_eq!(changed.status, 303, "{}", changed.text());
    let renewed = cookie(&changed);
    let shown = show(&forge, &renewed).await;
    assert_eq!(shown.status, 200);
    for ended in [mine, other] {
        let shown = show(&forge, &ended).await;
        assert_eq!(shown.header("location"), Some(SIGN_IN));
    }
    let refused = fails(forge.scratch.path(), &["ls-remote", &url]).await;
    assert!(refused.contains("Authentication failed"), "{refused}");
    let url = url.replace("correct%20horse", "battery%20staple");
    git(forge.scratch.path(), &["ls-remote", &url]).await;
    assert_eq!(sign_in(&forge, "alice", PASSWORD).await.status, 401);
    assert_eq!(sign_in(&forge, "alice", NEW).await.status, 303);
}

#[tokio::test]
async fn wrong_old_passwords_are_counted_as_at_a_sign_in() {
    let forge = site::start().await;
    forge.user("alice").await;
    let session = cookie(&sign_in(&forge, "alice", PASSWORD).await);
    let token = hidden(&show(&forge, &session).await);
    for _ in 0..frontend_core::limits::FAILED_SIGN_INS {
        let wrong = change(&forge, &session, ["wrong", NEW, NEW, &token]).await;
        assert_eq!(wrong.status, 401);
    }
    let right = change(&forge, &session, [PASSWORD, NEW, NEW, &token]).await;
    assert_eq!(right.status, 429);
    assert_eq!(sign_in(&forge, "alice", PASSWORD).await.status, 429);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_disabled_account_is_let_in_by_nothing() {
    let forge = site::start().await;
    forge.account("boss", true).await;
    let (alice, key) = KeyFile::of_alice(&forge).await;
    let token = forge.token(&alice, &["all"]).await;
    let session = cookie(&sign_in(&forge, "alice", PASSWORD).await);
    let user = || Request::get("/api/v1/user");
    // What the account gets in by: token, password, key, session.
    let gets_in = async || {
        [
            forge.send(user().token(&token)).await.status == 200,
            forge.send(user().by("alice")).await.status == 200,
            stderr(&key.ssh(&forge, &[], &[]).await).contains("Hi alice"),
            show(&forge, &session).await.status == 200,
        ]
    };
    assert_eq!(gets_in().await, [true; 4]);
    // As Gitea's clients send it.
    let disable = json!({"login_name": "alice", "source_id": 0, "active": false});
    assert_eq!(
        edit(&forge, "alice", "alice", disable.clone()).await.status,
        403
    );
    let disabled = edit(&forge, "boss", "alice", disable).await;
    assert_eq!(
        (disabled.status, &disabled.json()["active"]),
        (200, &json!(false))
    );
    assert_eq!(gets_in().await, [false; 4]);
    let enabled = edit(&forge, "boss", "Alice", json!({"prohibit_login": false})).await;
    assert_eq!(enabled.json()["active"], json!(true));
    assert_eq!(gets_in().await, [true, true, true, false]);
}

#[tokio::test]
async fn an_administrator_changes_accounts_but_the_last_one_stays() {
    let forge = site::start().await;
    let boss = forge.account("boss", true).await;
    forge.user("alice").await;
    for asked in [json!({"active": false}), json!({"admin": false})] {
        let refused = edit(&forge, "boss", "boss", asked).await;
        assert_eq!(refused.status, 422);
        let said = refused.message();
        assert!(said.contains("last active administrator"), "{said}");
    }
    let unknown = edit(&forge, "boss", "nobody", json!({"admin": true})).await;
    assert_eq!(unknown.status, 404);
    let promoted = json!({"admin": true, "password": NEW});
    let promoted = edit(&forge, "boss", "alice", promoted).await;
    assert_eq!(promoted.json()["is_admin"], json!(true));
    let demote =
        || Request::new("PATCH", "/api/v1/admin/users/boss").json(&json!({"admin": false}));
    let narrow = forge.token(&boss, &["write:user"]).await;
    assert_eq!(forge.send(demote().token(&narrow)).await.status, 403);
    assert_eq!(forge.send(demote().by("alice")).await.status, 401);
    assert_eq!(forge.send(demote().basic("alice", NEW)).await.status, 200);
}

#[tokio::test]
async fn a_token_adds_no_key_that_may_do_more_than_itself() {
    let forge = site::start().await;
    let alice = forge.user("alice").await;
    create(&forge, &alice, "open", false).await;
    let (of_account, of_repository) = ("/api/v1/user/keys", "/api/v1/repos/alice/open/keys");
    for (name, path, scopes, status) in [
        ("a", of_account, &["write:user"][..], 403),
        ("b", of_account, &["all", "public-only"], 403),
        ("c", of_account, &["all"], 201),
        (
            "d",
            of_repository,
            &["write:repository", "public-only"],
            403,
        ),
        ("e", of_repository, &["write:repository"], 201),
    ] {
        let key = KeyFile::new(&forge, name).await.public();
        let token = forge.token(&alice, scopes).await;
        let add = Request::new("POST", path).token(&token);
        let added = forge
            .send(add.json(&json!({"title": name, "key": key})))
            .await;
        assert_eq!(added.status, status, "{scopes:?}: {}", added.text());
    }
}

#[tokio::test]
async fn a_token_ends_when_it_was_told_to() {
    const CENTURY: Duration = Duration::from_secs(100 * 366 * 24 * 3600);
    let (forge, clock) = site::start_with_manual_clock().await;
    forge.user("alice").await;
    let make = async |time: &str| {
        let asked = json!({"name": "ci", "scopes": ["all"], "expires_at": time});
        let request = Request::new("POST", "/api/v1/users/alice/tokens");
        forge.send(request.by("alice").json(&asked)).await
    };
    for bad in ["tomorrow", "1970-01-01T00:00:00Z"] {
        assert_eq!(make(bad).await.status, 422, "{bad}");
    }
    let made = make("2069-01-01T00:00:00Z").await.json();
    let user = || Request::get("/api/v1/user").token(made["sha1"].as_str().unwrap());
    assert_eq!(forge.send(user()).await.status, 200);
    clock.advance(CENTURY);
    assert_eq!(forge.send(user()).await.status, 401);
}
