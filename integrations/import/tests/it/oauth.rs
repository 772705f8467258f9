//! Signing in at the source from the wizard.

use std::collections::HashMap;
use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use integrations_import::Config;
use platform_outbound::Url;
use platform_testkit::Browser;
use serde_json::{Value, json};
use sha2::{Digest, Sha256};

use crate::integrations_import::fake::{Fake, Fault, TOKEN};
use crate::integrations_import::{World, counts, fields};

fn applications(settings: Value) -> Result<Vec<integrations_import::Application>, String> {
    let config: Config = serde_json::from_value(settings).unwrap();
    config.applications(|_, value, _| Ok(value))
}

async fn world_with(fake: &Fake) -> World {
    let application = json!({"url": fake.url(""), "client_id": "forge", "client_secret": "shared"});
    let all = json!({"github": application, "gitlab": application, "bitbucket": application});
    World::with("127.0.0.1/32", applications(all).unwrap()).await
}

fn query(url: &str) -> HashMap<String, String> {
    Url::parse(url)
        .unwrap()
        .query_pairs()
        .into_owned()
        .collect()
}

fn hidden<'a>(page: &'a str, name: &str) -> &'a str {
    let rest = page.split_once(&format!("name=\"{name}\" value=\""));
    let (_, rest) = rest.unwrap_or_else(|| panic!("no {name} in {page}"));
    rest.split('"').next().unwrap()
}

/// Starts a sign-in, and returns the source's address for it and the path of a callback with a code.
async fn begin(browser: &Browser, service: &str) -> (String, String) {
    let path = format!("/repo/migrate/oauth/{service}");
    let response = browser.get(&path).await;
    let url = response.header("location").unwrap().to_owned();
    let callback = format!("{path}/callback?code=c0de&state={}", query(&url)["state"]);
    (url, callback)
}

#[tokio::test]
async fn each_service_gets_a_challenge_and_its_verifier() {
    let fake = Fake::start().await;
    let world = world_with(&fake).await;
    let browser = Browser::sign_in(&world.forge, "alice").await;
    assert!(
        browser
            .page("/repo/migrate")
            .await
            .contains("Sign in with GitLab")
    );
    assert_eq!(browser.get("/repo/migrate/oauth/gitea").await.status, 404);
    for (service, directory, endpoint) in [
        ("github", "/login/oauth", "access_token"),
        ("gitlab", "/oauth", "token"),
        ("bitbucket", "/site/oauth2", "access_token"),
    ] {
        fake.put(
            format!("{directory}/{endpoint}"),
            json!({"access_token": TOKEN}),
        );
        let (url, callback) = begin(&browser, service).await;
        assert!(url.starts_with(&fake.url(&format!("{directory}/authorize?"))));
        let page = browser.page(&callback).await;
        assert!(page.contains("You are signed in") && !page.contains(TOKEN));
        let (asked, sent) = (query(&url), fake.content().token_requests.pop().unwrap());
        let challenge = URL_SAFE_NO_PAD.encode(Sha256::digest(&sent["code_verifier"]));
        assert_eq!(asked["code_challenge"], challenge);
        assert_eq!(asked["redirect_uri"], sent["redirect_uri"]);
        assert_eq!([&sent["code"], &sent["client_secret"]], ["c0de", "shared"]);
        assert!(!url.contains("shared") && !url.contains(&sent["code_verifier"]));
    }
}

#[tokio::test]
async fn a_callback_works_only_for_its_session_service_and_time() {
    let fake = Fake::start().await;
    let world = world_with(&fake).await;
    let browser = Browser::sign_in(&world.forge, "alice").await;
    let other = Browser::sign_in(&world.forge, "alice").await;
    let (_, callback) = begin(&browser, "github").await;
    let message =
        async |browser: &Browser, path: &str| browser.follow(&browser.get(path).await).await;
    for (browser, path) in [
        (&other, callback.clone()),
        (&browser, callback.replace("github", "gitlab")),
        (&browser, callback.replace("state=", "state=x")),
    ] {
        assert!(message(browser, &path).await.contains("start it again"));
    }
    let denied = callback.replace("code=c0de", "error=access_denied");
    assert!(
        message(&browser, &denied)
            .await
            .contains("gave no access: access_denied")
    );
    assert!(fake.content().token_requests.is_empty());
    let error = json!({"error": "bad_verification_code"});
    fake.put("/login/oauth/access_token".to_owned(), error);
    assert!(
        message(&browser, &callback)
            .await
            .contains("no token: bad_verification_code")
    );
    world.clock.advance(Duration::from_secs(31 * 60));
    assert!(
        message(&browser, &callback)
            .await
            .contains("start it again")
    );
}

#[tokio::test]
async fn the_token_stays_with_its_server_and_is_renewed_once_for_all_imports() {
    let ((fake, _), elsewhere) = (
        crate::integrations_import::github::source().await,
        Fake::start().await,
    );
    let world = world_with(&fake).await;
    let issue = |token: &str, refresh: &str| {
        let body = json!({"access_token": token, "refresh_token": refresh, "expires_in": 3600});
        fake.put("/login/oauth/access_token".to_owned(), body);
        token.clone_into(&mut fake.content().token);
    };
    issue("first", "r1");
    let browser = Browser::sign_in(&world.forge, "alice").await;
    let page = browser.page(&begin(&browser, "github").await.1).await;
    let choose = async |address: &str| {
        let form = [
            ("service", "github"),
            ("address", address),
            ("grant", hidden(&page, "grant")),
        ];
        browser.post("/repo/migrate", &form).await.text()
    };
    assert!(
        choose(&elsewhere.url("/acme"))
            .await
            .contains("must start with")
    );
    assert_eq!(elsewhere.requests("/"), 0);
    let project = fake.url("/acme/project");
    let selection = choose(&project).await;
    for name in ["one", "two"] {
        fake.fail(
            "/labels",
            Fault::Respond(429, vec![("retry-after", "3500".to_owned())], ""),
        );
        let form = [
            ("service", "github"),
            ("address", &project),
            ("credentials", hidden(&selection, "credentials")),
            ("repositories", &project),
            ("owner", "alice"),
            ("name", name),
            ("parts", "issues"),
        ];
        assert_eq!(browser.post("/repo/migrate/start", &form).await.status, 303);
    }
    world.forge.run_jobs().await;
    let imports = world.get("/imports").await;
    assert_eq!(fields(&imports, "/state"), "waiting, waiting");

    issue("second", "r2");
    for (seconds, import) in [(3550, &imports[0]), (0, &imports[1])] {
        assert!(counts(&world.after(seconds, import).await).contains("issues 12"));
    }
    let requests = fake.content().token_requests.clone();
    assert_eq!(
        (requests.len(), requests[1]["refresh_token"].as_str()),
        (2, "r1")
    );
}

#[test]
fn incomplete_settings_name_what_is_missing() {
    let error = |settings| applications(settings).unwrap_err();
    assert!(error(json!({"github": {"client_id": "a"}})).contains("import.github.client_secret"));
    let gitea = json!({"gitea": {"client_id": "a", "client_secret": "b"}});
    assert!(error(gitea).contains("import.gitea.url"));
}
