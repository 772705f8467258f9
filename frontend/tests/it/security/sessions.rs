use std::time::Duration;

use frontend_core::limits::AUDITED_FAILURES_OF_ADDRESS;
use platform_testkit::{Browser, PASSWORD, Request};
use serde_json::json;

use crate::clone_and_push::create;
use crate::security::{SECURITY, between, events};
use crate::site;
use crate::ssh::client::KeyFile;

const END: &str = "/user/settings/security/sessions/end";

#[tokio::test]
async fn signing_in_returns_only_to_pages_of_this_site() {
    let forge = site::start().await;
    forge.user("alice").await;
    let credentials = [("name", " Alice "), ("password", PASSWORD)];
    for (page, expected) in [
        ("/user/login?redirect_to=%2Fa%2Fb%3Fc%3Dd", "/a/b?c=d"),
        ("/login?redirect_to=//other.example", "/"),
        ("/login?redirect_to=/%5Cother.example", "/"),
        ("/login?redirect_to=https://other.example", "/"),
    ] {
        let browser = Browser::new(&forge);
        let response = browser.submit(page, "/login", &credentials).await;
        assert_eq!(response.header("location"), Some(expected), "{page}");
        assert_eq!(browser.get(page).await.header("location"), Some(expected));
    }
    let forged = [
        credentials[0],
        credentials[1],
        ("redirect_to", "//other.example"),
    ];
    let response = Browser::new(&forge).post("/user/login", &forged).await;
    assert_eq!(response.header("location"), Some("/"));

    let wrong = [
        ("name", "<b>typed"),
        ("password", "wrong"),
        ("redirect_to", "/a"),
    ];
    let response = Browser::new(&forge).post("/login", &wrong).await;
    let page = response.text();
    assert_eq!(response.status, 401);
    assert!(page.contains(r#"value="&lt;b&gt;typed""#) && page.contains(r#"value="/a""#));

    // A flood of failures leaves few events, and no typed name.
    for attempt in 0..30 {
        let request = Request::get("/api/v1/user").basic("alice", &attempt.to_string());
        assert!([401, 429].contains(&forge.send(request).await.status));
    }
    let failures = events(&forge, "user.sign_in_failed").await;
    assert_eq!(failures.len(), AUDITED_FAILURES_OF_ADDRESS);
    assert_eq!(failures[0], ": alice");
    assert_eq!(failures.last().unwrap(), ": unknown account");
}

#[tokio::test]
async fn sessions_are_listed_and_end_on_every_frontend() {
    let (forge, clock) = site::start_with_manual_clock().await;
    let other_frontend = forge.add_frontend("second").await;
    forge.user("alice").await;
    forge.user("bob").await;
    let phone = Browser::new(&forge);
    let body = format!(
        "name=alice&password={PASSWORD}&token={}",
        phone.token().await
    );
    let request = Request::new("POST", "/login")
        .header(
            "User-Agent",
            "Mozilla/5.0 (Android 14; Mobile) <i> Firefox/130.0",
        )
        .body("application/x-www-form-urlencoded", body);
    assert_eq!(phone.send(request).await.status, 303);
    clock.advance(Duration::from_secs(7200));
    let laptop = Browser::sign_in(&forge, "alice").await;
    let page = laptop.page(SECURITY).await;
    for expected in [
        "Firefox on Android",
        "&lt;i&gt;",
        "127.0.0.1",
        "This browser",
    ] {
        assert!(page.contains(expected), "no {expected} in {page}");
    }
    let last_seen = |page: &str| between(page, "Last seen ", "</time>").to_owned();
    assert!(last_seen(&page).ends_with("2 hours ago"));
    phone.page(SECURITY).await;
    forge.frontend().flush().await;
    assert!(!last_seen(&laptop.page(SECURITY).await).ends_with("hours ago"));

    let id = [("id", between(&page, r#"name="id" value=""#, "\""))];
    let bob = Browser::sign_in(&forge, "bob").await;
    assert!(
        bob.follow(&bob.post(END, &id).await)
            .await
            .contains("no such session")
    );
    assert_eq!(laptop.post_without_token(END, &id).await.status, 403);
    let phone = phone.at(other_frontend.http);
    assert_eq!(phone.get(SECURITY).await.status, 200);
    laptop.submit(SECURITY, END, &id).await;
    assert_eq!(phone.get(SECURITY).await.status, 303);

    let tablet = Browser::sign_in(&forge, "alice").await;
    laptop.submit(SECURITY, &format!("{END}_others"), &[]).await;
    for (browser, status) in [(&tablet, 303), (&laptop, 200), (&bob, 200)] {
        assert_eq!(browser.get(SECURITY).await.status, status);
    }
    laptop.submit(SECURITY, "/logout", &[]).await;
    assert_eq!(laptop.get(SECURITY).await.status, 303);
    assert_eq!(events(&forge, "user.sign_in").await.len(), 4);
    for action in ["session.end", "session.end_others", "user.sign_out"] {
        assert_eq!(events(&forge, action).await, ["alice: alice"], "{action}");
    }
}

#[tokio::test]
async fn keys_and_tokens_are_audited_and_public_keys_are_served_as_text() {
    let forge = site::start().await;
    create(&forge, &forge.user("alice").await, "project", false).await;
    let own = KeyFile::new(&forge, "own").await.public();
    let deploy = KeyFile::new(&forge, "deploy").await.public();
    let token = json!({"name": "ci", "scopes": ["read:user"]});
    for (path, body, noun, removal, target) in [
        (
            "user/keys",
            json!({"title": "pc", "key": own}),
            "ssh_key",
            "delete",
            "pc",
        ),
        (
            "repos/alice/project/keys",
            json!({"title": "ci", "key": deploy}),
            "deploy_key",
            "delete",
            "alice/project",
        ),
        ("users/alice/tokens", token, "token", "revoke", "ci"),
    ] {
        let path = format!("/api/v1/{path}");
        let add = Request::new("POST", &path).by("alice").json(&body);
        let id = forge.send(add).await.json()["id"].clone();
        let served = forge.get("/Alice.keys").await;
        assert_eq!(
            served.header("content-type"),
            Some("text/plain; charset=utf-8")
        );
        assert_eq!(
            served.text().lines().count(),
            usize::from(noun == "ssh_key")
        );
        assert!(own.starts_with(served.text().trim_end()));
        let remove = Request::new("DELETE", &format!("{path}/{id}")).by("alice");
        assert_eq!(forge.send(remove).await.status, 204);
        for verb in ["create", removal] {
            let recorded = events(&forge, &format!("{noun}.{verb}")).await;
            assert_eq!(recorded, [format!("alice: {target}")], "{noun}.{verb}");
        }
    }
    forge.account("root", true).await;
    let hide = Request::new("PATCH", "/api/v1/admin/users/alice").by("root");
    forge
        .send(hide.json(&json!({"visibility": "private"})))
        .await;
    for path in [
        "/alice.keys",
        "/alice.gpg",
        "/nobody.keys",
        "/.keys",
        "/api/v1/users/alice/gpg_keys",
    ] {
        assert_eq!(forge.get(path).await.status, 404, "{path}");
    }
}
