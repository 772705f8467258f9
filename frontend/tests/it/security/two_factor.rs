use std::time::Duration;

use domain::limits::{RECOVERY_CODES, TWO_FACTOR_FAILURES};
use domain::two_factor::TotpSeed;
use frontend_core::limits::PENDING_SIGN_IN_LIFE;
use platform_testkit::{Browser, PASSWORD, Request, Response, TestForge};
use serde_json::json;

use crate::clone_and_push::create;
use crate::git::{fails, git};
use crate::security::{SECURITY, between, events};
use crate::site;

pub(super) const ENROLL: &str = "/user/settings/security/two_factor/enroll";
const DISABLE: &str = "/user/settings/security/two_factor/disable";
const REGENERATE: &str = "/user/settings/security/two_factor/regenerate_scratch";
const CODE: &str = "/user/two_factor";
const STEP: Duration = Duration::from_secs(30);

pub(super) fn current_code(forge: &TestForge, seed: &TotpSeed) -> String {
    seed.code_at(forge.frontend().forge().db.now())
}

fn recovery_codes(response: &Response) -> Vec<String> {
    let page = response.text();
    let (_, codes) = between(&page, "<pre", "</pre>").split_once('>').unwrap();
    assert_eq!(codes.lines().count(), RECOVERY_CODES);
    codes.lines().map(str::to_owned).collect()
}

/// Sets up two-factor authentication on the page. Returns the seed and the recovery codes.
pub(super) async fn enroll(forge: &TestForge, browser: &Browser) -> (TotpSeed, Vec<String>) {
    let page = browser.page(ENROLL).await;
    assert!(between(&page, "QR code of the setup key", "</div>").contains("<svg"));
    let text = between(&page, r#"name="seed" value=""#, "\"");
    let seed = TotpSeed::from_base32(text).unwrap();
    let code = current_code(forge, &seed);
    let submit = async |code: &str, password: &str| {
        let fields = [("seed", text), ("code", code), ("password", password)];
        browser.post(ENROLL, &fields).await
    };
    for (code, password) in [("12345", PASSWORD), (&code, "wrong")] {
        let refused = submit(code, password).await;
        assert!(refused.status == 422 && refused.text().contains(text));
    }
    let codes = recovery_codes(&submit(&code, PASSWORD).await);
    (seed, codes)
}

/// Passes the first step of signing in, and returns the browser with the page for the second.
async fn enter_password(browser: Browser) -> (Browser, String) {
    let fields = [
        ("name", "alice"),
        ("password", PASSWORD),
        ("redirect_to", SECURITY),
    ];
    let response = browser.post("/login", &fields).await;
    let next = response.header("location").unwrap().to_owned();
    assert!(next.starts_with(CODE), "{next}");
    assert_eq!(browser.get(SECURITY).await.status, 303, "no session yet");
    (browser, next)
}

pub(super) async fn sign_in_with(browser: Browser, code: &str) -> Response {
    let (browser, page) = enter_password(browser).await;
    browser.submit(&page, CODE, &[("code", code)]).await
}

#[tokio::test]
async fn the_pages_need_a_code_after_the_password() {
    let (forge, clock) = site::start_with_manual_clock().await;
    let second = forge.add_frontend("second").await;
    forge.user("alice").await;
    let earlier = Browser::sign_in(&forge, "alice").await;
    let browser = Browser::sign_in(&forge, "alice").await;
    let (seed, codes) = enroll(&forge, &browser).await;
    assert_eq!(earlier.get(SECURITY).await.status, 303);
    assert!(!browser.page(SECURITY).await.contains(&codes[0]));
    let attempt = async |code: &str| sign_in_with(Browser::new(&forge), code).await;

    // The second step works on another frontend, and its code nowhere afterwards.
    clock.advance(STEP);
    let code = current_code(&forge, &seed);
    let (pending, page) = enter_password(Browser::new(&forge)).await;
    let pending = pending.at(second.http);
    let accepted = pending.submit(&page, CODE, &[("code", &code)]).await;
    assert_eq!(accepted.header("location"), Some(SECURITY));
    assert!(pending.follow(&accepted).await.contains("10 codes left"));
    assert!(attempt(&code).await.text().contains("already used"));

    // A code is useless without the password, or long after it.
    let (late, _) = enter_password(Browser::new(&forge)).await;
    clock.advance(PENDING_SIGN_IN_LIFE);
    let code = current_code(&forge, &seed);
    for browser in [late, Browser::new(&forge)] {
        let refused = browser.post(CODE, &[("code", &code)]).await;
        assert_eq!(refused.header("location"), Some("/login"));
    }
    for _ in 0..TWO_FACTOR_FAILURES {
        assert_eq!(attempt("12345").await.status, 401);
    }
    assert_eq!(attempt(&code).await.status, 429);
    assert_eq!(attempt(&codes[0]).await.status, 303);
    assert_eq!(attempt(&codes[0]).await.status, 401);

    for action in [DISABLE, REGENERATE] {
        let refused = browser.submit(SECURITY, action, &[("password", "x")]).await;
        let page = browser.follow(&refused).await;
        assert!(page.contains("password is wrong") && page.contains("9 codes left"));
    }
    let password = [("password", PASSWORD)];
    let fresh = recovery_codes(&browser.submit(SECURITY, REGENERATE, &password).await);
    assert_eq!(attempt(&codes[1]).await.status, 401);
    assert_eq!(attempt(&fresh[0]).await.status, 303);
    browser.submit(SECURITY, DISABLE, &password).await;
    Browser::sign_in(&forge, "alice").await.page(SECURITY).await;
    for action in [
        "two_factor.enable",
        "recovery_code.regenerate",
        "two_factor.disable",
    ] {
        assert_eq!(events(&forge, action).await, ["alice: alice"], "{action}");
    }
    assert_eq!(events(&forge, "recovery_code.use").await.len(), 2);
}

#[tokio::test(flavor = "multi_thread")]
async fn clients_need_a_token_and_rest_also_takes_a_code() {
    let (forge, clock) = site::start_with_manual_clock().await;
    let alice = forge.user("alice").await;
    create(&forge, &alice, "project", true).await;
    let (seed, _) = enroll(&forge, &Browser::sign_in(&forge, "alice").await).await;
    clock.advance(STEP);
    let code = current_code(&forge, &seed);

    let (here, url) = (
        forge.scratch.path(),
        forge.url("alice", "alice/project.git"),
    );
    let error = fails(here, &["ls-remote", &url]).await;
    assert!(error.contains("use an access token"), "{error}");
    let batch = json!({"operation": "download", "objects": []});
    let lfs = Request::new("POST", "/alice/project.git/info/lfs/objects/batch")
        .body("application/vnd.git-lfs+json", batch.to_string());
    let refs = Request::get("/alice/project.git/info/refs?service=git-upload-pack");
    for request in [
        lfs,
        refs.header("X-Gitea-OTP", &code),
        Request::get("/api/v1/user"),
    ] {
        let refused = forge.send(request.by("alice")).await;
        assert_eq!(refused.status, 401);
        assert!(
            refused.text().contains("use an access token"),
            "{}",
            refused.text()
        );
    }

    let create_token = async |password: &str, code: &str| {
        let request = Request::new("POST", "/api/v1/users/alice/tokens")
            .basic("alice", password)
            .header("X-Gitea-OTP", code)
            .json(&json!({"name": "git", "scopes": ["read:repository"]}));
        forge.send(request).await
    };
    assert_eq!(create_token("wrong", &code).await.status, 401);
    assert_eq!(create_token(PASSWORD, "12345").await.status, 401);
    let token = create_token(PASSWORD, &code).await.json()["sha1"].clone();
    assert!(
        create_token(PASSWORD, &code)
            .await
            .message()
            .contains("already used")
    );
    let url = url.replace(&PASSWORD.replace(' ', "%20"), token.as_str().unwrap());
    git(here, &["ls-remote", &url]).await;
}
