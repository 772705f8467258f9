//! The protocols OpenID Connect and OAuth 2.

use std::time::Duration;

use platform_testkit::Browser;
use serde_json::{Value, json};

use crate::frontend_sso::issuer::{Issuer, START, person};
use crate::frontend_sso::{assert_refused, outcome};

#[tokio::test]
async fn a_sign_in_returns_to_its_page_through_any_frontend() {
    let (issuer, world) = Issuer::with_forge(json!({ "label": "Corp <ID>" })).await;
    let browser = Browser::new(&world.forge);
    let start = format!("{START}?redirect_to=%2Fexplore%2Frepos");
    let page = browser.page("/login?redirect_to=/explore/repos").await;
    assert!(
        page.contains("Sign in with Corp &lt;ID&gt;") && page.contains(START),
        "{page}"
    );
    let started = browser.get(&start).await;
    let claims = person("alice", json!({ "name": "Alice\nA" }));
    let back = issuer.authorize(started.header("location").unwrap(), claims);
    let second = world.forge.add_frontend("second").await;
    let browser = browser.at(second.http);
    let response = browser.get(&back).await;
    assert_eq!(response.header("location"), Some("/explore/repos"));
    assert_eq!(outcome(&browser, &response).await.unwrap(), "alice");
    let alice = world.account("alice").await.unwrap();
    assert!(alice.is_email_verified && alice.full_name == "AliceA");

    let (browser, start) = (
        Browser::new(&world.forge),
        format!("{START}?redirect_to=//example.com"),
    );
    let response = issuer
        .visit(&browser, &start, person("alice", json!({})))
        .await;
    assert_eq!(response.header("location"), Some("/"));
}

#[tokio::test]
async fn an_id_token_that_is_not_for_this_attempt_is_refused() {
    let (issuer, world) = Issuer::with_forge(json!({})).await;
    for changes in [
        json!({ "signer": "other" }),
        json!({ "signer": "none" }),
        json!({ "aud": "other" }),
        json!({ "iss": "https://other.example.org" }),
        json!({ "exp": 1000 }),
        json!({ "nonce": "other" }),
    ] {
        let outcome = issuer.sign_in(&world, person("alice", changes)).await;
        assert_refused(outcome, "the ID token is invalid");
    }
    let outcome = issuer.sign_in(&world, person("alice", json!({ "sub": "" })));
    assert_refused(outcome.await, "identifier is missing");
    assert_eq!(world.account("alice").await, None);
}

#[tokio::test]
async fn a_callback_works_once_in_time_and_only_in_its_browser() {
    let (issuer, world) = Issuer::with_forge(json!({})).await;
    let browser = Browser::new(&world.forge);
    let started = browser.get(START).await;
    let back = issuer.authorize(
        started.header("location").unwrap(),
        person("alice", json!({})),
    );
    let try_in =
        async |browser: Browser, path: &str| outcome(&browser, &browser.get(path).await).await;
    let copy = || browser.at(world.forge.address);

    let other = Browser::new(&world.forge);
    other.get(START).await;
    assert_refused(try_in(other, &back).await, "another browser");
    let denied = back.replace("code=granted", "error=access_denied");
    assert_refused(try_in(copy(), &denied).await, "access_denied");
    assert_eq!(try_in(copy(), &back).await.unwrap(), "alice");
    assert_refused(try_in(copy(), &back).await, "bad_verification_code");
    world.clock.advance(Duration::from_secs(601));
    assert_refused(try_in(copy(), &back).await, "has expired");
}

#[tokio::test]
async fn a_wrong_secret_and_a_wrong_address_are_named() {
    let (issuer, world) = Issuer::with_forge(json!({ "client_secret": "wrong" })).await;
    let refused = issuer.sign_in(&world, person("alice", json!({}))).await;
    assert_refused(refused, "incorrect_client_credentials");
    for (url, reason) in [
        (format!("{}/realm", issuer.url), "status 404"),
        (issuer.url.replace("127.0.0.1", "localhost"), "calls itself"),
    ] {
        let world = crate::frontend_sso::World::start(issuer.settings(json!({ "url": url }))).await;
        let browser = Browser::new(&world.forge);
        assert_refused(outcome(&browser, &browser.get(START).await).await, reason);
        let root = Browser::sign_in(&world.forge, "root").await;
        let checked = root
            .submit("/-/admin/sso", "/-/admin/sso/corp/check", &[])
            .await;
        assert!(root.follow(&checked).await.contains(reason));
    }
}

#[tokio::test]
async fn claims_that_the_token_lacks_come_from_the_user_information() {
    let settings = json!({ "type": "gitlab", "required_groups": ["acme/dev"], "teams": { "acme/dev": ["acme/developers"] } });
    let (issuer, world) = Issuer::with_forge(settings).await;
    let claims = json!({ "sub": "7", "email": "alice@example.org" });
    let mut info = person(
        "alice",
        json!({ "sub": "8", "email": "other@example.org", "groups": ["acme/dev"] }),
    );
    *issuer.resources.lock().unwrap() = json!({ "userinfo": info });
    assert_refused(issuer.sign_in(&world, claims.clone()).await, "another user");
    info["sub"] = json!("7");
    *issuer.resources.lock().unwrap() = json!({ "userinfo": info });
    assert_eq!(issuer.sign_in(&world, claims).await.unwrap(), "alice");
    assert_eq!(world.rights("alice").await, ["acme", "developers"]);
    // The flag was about the other address.
    assert!(!world.account("alice").await.unwrap().is_email_verified);

    let overflow = json!({ "sub": "7", "_claim_names": { "groups": "src1" } });
    assert_refused(issuer.sign_in(&world, overflow).await, "too many groups");
    assert_eq!(world.rights("alice").await, ["acme", "developers"]);
}

#[tokio::test]
async fn googles_domain_is_that_of_the_workspace() {
    let settings = json!({ "type": "google", "allowed_domains": ["Example.org"] });
    let (issuer, world) = Issuer::with_forge(settings).await;
    let private = json!({ "sub": "1", "email": "alice@example.org", "email_verified": "true" });
    assert_refused(
        issuer.sign_in(&world, private.clone()).await,
        "only verified addresses at",
    );
    let managed = crate::frontend_sso::merged(private, &json!({ "hd": "example.org" }));
    assert_eq!(issuer.sign_in(&world, managed).await.unwrap(), "alice");
}

fn github(login: &str, is_verified: bool) -> Value {
    let organization = json!({ "id": 1, "login": "Acme" });
    let team = |slug: String| json!({ "slug": slug, "organization": organization });
    json!({
        "user": { "id": login.len(), "login": login, "name": null },
        "user/emails": [
            { "email": "old@example.org", "primary": false, "verified": false },
            { "email": format!("{login}@example.org"), "primary": true, "verified": is_verified },
        ],
        "user/orgs": [organization],
        "user/teams": Vec::from_iter((0..150).map(|number| team(format!("team-{number}")))),
    })
}

#[tokio::test]
async fn github_reports_addresses_organizations_and_pages_of_teams() {
    let settings = json!({ "type": "github", "required_groups": ["acme"], "teams": { "acme/team-149": ["acme/testers"] } });
    let (issuer, world) = Issuer::with_forge(settings).await;
    *issuer.resources.lock().unwrap() = github("alice", true);
    assert_eq!(issuer.sign_in(&world, json!({})).await.unwrap(), "alice");
    assert_eq!(world.rights("alice").await, ["acme", "testers"]);
    *issuer.resources.lock().unwrap() = github("root", false);
    assert_refused(
        issuer.sign_in(&world, json!({})).await,
        "another account uses",
    );
}

#[tokio::test]
async fn a_public_service_creates_and_links_no_accounts_by_default() {
    let (issuer, world) = Issuer::with_forge(json!({ "type": "github" })).await;
    *issuer.resources.lock().unwrap() = github("alice", true);
    assert_refused(
        issuer.sign_in(&world, json!({})).await,
        "no account is linked",
    );
    world.forge.user("alice").await;
    assert_refused(
        issuer.sign_in(&world, json!({})).await,
        "no account is linked",
    );
    let settings = issuer.settings(json!({ "type": "github", "link_by_email": true }));
    let world = crate::frontend_sso::World::start(settings).await;
    world.forge.user("alice").await;
    assert_eq!(issuer.sign_in(&world, json!({})).await.unwrap(), "alice");
}

#[tokio::test]
async fn claims_of_unexpected_types_do_not_matter_unless_they_are_the_groups() {
    let (issuer, world) = Issuer::with_forge(json!({ "admin_groups": ["42"] })).await;
    let odd = json!({
        "amr": "pwd", "address": "Main Street", "locale": 7, "birthdate": [], "iat": "yesterday",
        "aud": ["other", "forge"], "email_verified": "True", "groups": [42],
    });
    assert_eq!(
        issuer.sign_in(&world, person("alice", odd)).await.unwrap(),
        "alice"
    );
    assert!(world.account("alice").await.unwrap().is_email_verified);
    for unknown in [
        json!({ "groups": [{ "name": "42" }] }),
        json!({ "groups": null, "hasgroups": true }),
        // The user information, which may have them, cannot be read.
        json!({ "groups": null }),
    ] {
        let refused = issuer.sign_in(&world, person("alice", unknown)).await;
        assert_refused(refused, "your groups are unknown");
        assert_eq!(world.rights("alice").await, ["admin"]);
    }
}
