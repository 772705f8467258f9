//! The authorization endpoint.

use std::time::Duration;

use platform_testkit::{Browser, PASSWORD, Request};
use url::Url;

use crate::frontend_oauth::{CALLBACK, GRANT, World, callback, form, text};

const TEA: &str = "d57cb8c4-630c-4168-8324-ec79935e18d4";

/// Signs in on the page to which a redirect leads, and returns the address that follows.
async fn sign_in(browser: &Browser, login: &str) -> String {
    assert!(login.starts_with("/login?redirect_to="), "{login}");
    let fields = [("name", "alice"), ("password", PASSWORD)];
    let response = browser.submit(login, "/login", &fields).await;
    response.header("location").unwrap().to_owned()
}

#[tokio::test]
async fn a_visitor_signs_in_sees_the_scopes_and_decides() {
    let world = World::start().await;
    let browser = Browser::new(&world.forge);
    let response = browser
        .get(&world.request(&[("scope", "email write:repository")]))
        .await;
    let path = sign_in(&browser, response.header("location").unwrap()).await;
    let page = browser.page(&path).await;
    for part in [
        "Authorise &lt;i&gt;CI",
        "href=\"/bob\"",
        "primary email address",
        "Read and change repositories",
        "https://ci.example.org",
    ] {
        assert!(page.contains(part), "{part}");
    }
    assert!(!page.contains("packages and"));

    let (_, query) = path.split_once('?').unwrap();
    let forged = [("request", query), ("granted", "true")];
    assert_eq!(browser.post_without_token(GRANT, &forged).await.status, 403);
    let denied = callback(&browser.submit(&path, GRANT, &[("granted", "false")]).await);
    assert_eq!(
        (text(&denied, "error"), text(&denied, "state")),
        ("access_denied", "a b&c")
    );
    assert_eq!(world.count("oauth_grants").await, 0);

    let agreed = callback(&browser.submit(&path, GRANT, &[("granted", "true")]).await);
    assert_eq!(
        (text(&agreed, "team"), text(&agreed, "iss")),
        ("a", "http://forge.example")
    );
    assert_eq!(world.exchange(text(&agreed, "code"), &[]).await.status, 200);
    assert_eq!(world.events("oauth_grant.create").await, 1);
}

#[tokio::test]
async fn a_grant_spares_the_question_only_within_its_scope() {
    let world = World::start().await;
    world.code(&[("scope", "email write:issue")]).await;
    world
        .code(&[("scope", "public-only write:repository")])
        .await;
    for (scope, status) in [
        ("read:issue", 303),
        ("email", 303),
        ("public-only read:repository", 303),
        ("read:repository", 200),
        ("profile", 200),
        ("", 200),
    ] {
        let response = world.browser.get(&world.request(&[("scope", scope)])).await;
        assert_eq!(response.status, status, "{scope}");
    }
    // After a form of this site, Chromium would block a redirect.
    let request = Request::get(&world.request(&[("scope", "email")]));
    let response = world
        .browser
        .send(request.header("Referer", "http://forge.example/login"))
        .await;
    assert!(response.status == 200 && callback(&response)["code"].is_string());
}

#[tokio::test]
async fn an_unknown_client_or_redirect_uri_leads_nowhere() {
    let world = World::start().await;
    let long = "s".repeat(2000);
    let mut cases = vec![
        (
            world.request(&[("client_id", "unknown")]),
            "no application has this client_id",
        ),
        (world.request(&[("client_id", "")]), "client_id is missing"),
        (world.request(&[("nonce", "a\0")]), "control character"),
        (world.request(&[("state", &long)]), "longer than 2000 bytes"),
        (world.request(&[]) + "&state=again", "state is repeated"),
    ];
    for uri in [
        "https://ci.example.org/callback",
        "https://ci.example.org/callback/?team=a",
        "https://ci.example.org/Callback?team=a",
        "https://ci.example.org:8443/callback?team=a",
        "http://ci.example.org/callback?team=a",
        &format!("{CALLBACK}&more"),
    ] {
        cases.push((
            world.request(&[("redirect_uri", uri), ("prompt", "none")]),
            "not one of those",
        ));
    }
    for (path, message) in cases {
        let response = world.browser.get(&path).await;
        assert!(
            response.status == 400 && response.text().contains(message),
            "{path}"
        );
        assert_eq!(
            response.header("location").or(response.header("refresh")),
            None
        );
    }
}

#[tokio::test]
async fn other_mistakes_are_shown_and_reported_to_the_client() {
    let world = World::start().await;
    for (change, code) in [
        (("response_type", "token"), "unsupported_response_type"),
        (("response_mode", "fragment"), "invalid_request"),
        (("scope", "read:everything"), "invalid_scope"),
        (("scope", "public-only"), "invalid_scope"),
        (("code_challenge_method", "plain"), "invalid_request"),
        (("code_challenge_method", ""), "invalid_request"),
        (("code_challenge", "short"), "invalid_request"),
        (("max_age", "soon"), "invalid_request"),
        (
            ("request_uri", "urn:example:a"),
            "request_uri_not_supported",
        ),
    ] {
        let shown = world.browser.get(&world.request(&[change])).await;
        assert!(
            shown.status == 400 && shown.text().contains(&format!("error={code}")),
            "{change:?}"
        );
        let silent = world
            .browser
            .get(&world.request(&[change, ("prompt", "none")]))
            .await;
        assert_eq!(callback(&silent)["error"], code);
    }
}

#[tokio::test]
async fn a_public_client_needs_pkce_may_choose_its_loopback_port_and_is_always_confirmed() {
    let world = World::start().await;
    let confidential = world.register(true, "http://127.0.0.1/").await;
    let named = world.register(false, "http://localhost/").await;
    let version_6 = world.register(false, "http://[::1]:1/done").await;
    for (client, uri, status) in [
        (TEA, "http://127.0.0.1:4711", 200),
        (TEA, "http://127.0.0.1:4711/", 200),
        (TEA, "http://127.0.0.1:4711/other", 400),
        (TEA, "http://127.0.0.1.example.org:4711/", 400),
        (text(&version_6, "client_id"), "http://[::1]:4711/done", 200),
        (text(&named, "client_id"), "http://localhost:4711/", 400),
        (
            text(&confidential, "client_id"),
            "http://127.0.0.1:4711/",
            400,
        ),
    ] {
        let path = world.request(&[("client_id", client), ("redirect_uri", uri)]);
        assert_eq!(world.browser.get(&path).await.status, status, "{uri}");
    }
    let tea = [
        ("client_id", TEA),
        ("client_secret", ""),
        ("redirect_uri", "http://127.0.0.1:4711"),
    ];
    let without = [("code_challenge", ""), ("code_challenge_method", "")];
    let response = world
        .browser
        .get(&world.request(&[&tea[..], &without].concat()))
        .await;
    assert!(response.text().contains("must use PKCE"));

    let request = [&tea[..], &[("scope", "admin,user,repository")]].concat();
    let tokens = world
        .exchange(&world.code(&request).await, &tea)
        .await
        .json();
    assert_eq!(tokens["scope"], "read:admin write:repository write:user");
    assert_eq!(world.status(&tokens).await, 200);
    assert!(
        world
            .browser
            .page(&world.request(&request))
            .await
            .contains("Authorise tea")
    );
}

#[tokio::test]
async fn prompt_and_max_age_are_honoured() {
    let world = World::start().await;
    let (browser, silent) = (&world.browser, world.request(&[("prompt", "none")]));
    assert_eq!(
        callback(&world.forge.get(&silent).await)["error"],
        "login_required"
    );
    assert_eq!(
        callback(&browser.get(&silent).await)["error"],
        "consent_required"
    );
    world.code(&[]).await;
    let (path, query) = silent.split_once('?').unwrap();
    let posted = world.forge.send(form(path, query.to_owned())).await;
    assert!(callback(&browser.get(posted.header("location").unwrap()).await)["code"].is_string());

    world.clock.advance(Duration::from_secs(100));
    assert_eq!(
        browser
            .get(&world.request(&[("max_age", "200")]))
            .await
            .status,
        303
    );
    for change in [("max_age", "50"), ("prompt", "login")] {
        let (path, old) = (world.request(&[change]), browser.at(world.forge.address));
        let response = browser
            .submit(&path, "/login/oauth/sign_in_again", &[])
            .await;
        assert_eq!(callback(&old.get(&silent).await)["error"], "login_required");
        let next = sign_in(browser, response.header("location").unwrap()).await;
        let response = browser.get(&next).await;
        let url = Url::parse(response.header("location").unwrap()).unwrap();
        assert!(
            url.as_str().starts_with(&format!("{CALLBACK}&code=")),
            "{url}"
        );
    }
}
