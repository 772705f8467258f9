//! Delivery over SMTP, and password resets.

use std::time::Duration;

use domain::limits::PASSWORD_RESET_LIFE;
use frontend_core::config::{Config, ConfigError};
use platform_db::sql;
use platform_outbound::{Encryption, Mail, MailConfig, Mailer, Password};
use platform_testkit::api::{listed, send};
use platform_testkit::smtp::{PUBLIC_URL, Sink};
use platform_testkit::{Browser, PASSWORD, Request, Response, TestForge};
use runtime::Runtime;
use serde_json::json;

use crate::frontend_accounts::support::{ACCOUNT, assert_page, audited, texts};

const FORGOT: &str = "/user/forgot_password";
const RESET: &str = "/user/recover_account";
const NEW: &str = "battery staple";

async fn forget(browser: &Browser, email: &str) -> Response {
    browser.submit(FORGOT, FORGOT, &[("email", email)]).await
}

async fn reset(browser: &Browser, code: &str, password: &str) -> Response {
    let fields = [("code", code), ("password", password), ("retype", password)];
    browser.post(RESET, &fields).await
}

async fn deliver(config: &MailConfig) -> Result<(), String> {
    let mail = Mail {
        to: "alice@example.org".to_owned(),
        subject: "Grüße\r\nBcc: bob@example.org".to_owned(),
        body: "one\n.\nzwölf\n".to_owned(),
        ..Mail::default()
    };
    let mailer = Mailer::new(config).unwrap().unwrap();
    let sent = mailer.send(&Runtime::real(), &mail).await;
    sent.map_err(|error| error.to_string())
}

#[tokio::test]
async fn encrypted_delivery_needs_a_trusted_certificate_and_the_password() {
    for encryption in ["starttls", "tls"] {
        let Some(mut sink) = Sink::start(encryption).await else {
            return;
        };
        let mut config = sink.config.clone();
        config.password = Some(Password("guess".to_owned()));
        let refusal = deliver(&config).await.unwrap_err();
        assert!(
            refusal.contains("535") && !refusal.contains("guess"),
            "{refusal}"
        );
        config = sink.config.clone();
        config.ca_file = None;
        let refusal = deliver(&config).await.unwrap_err();
        assert!(refusal.contains("certificate"), "{refusal}");

        deliver(&sink.config).await.unwrap();
        let mail = sink.next().await;
        assert_eq!(
            (&*mail.from, &*mail.to),
            ("Code <code@example.org>", "alice@example.org")
        );
        assert_eq!(mail.subject, "Grüße  Bcc: bob@example.org");
        assert_eq!(
            Vec::from_iter(mail.body.trim_end().lines()),
            ["one", ".", "zwölf"]
        );
    }
}

#[tokio::test]
async fn starttls_is_never_skipped_and_links_need_a_public_url() {
    let Some(sink) = Sink::start("none").await else {
        return;
    };
    let mut config = sink.config.clone();
    config.encryption = Encryption::StartTls;
    assert!(deliver(&config).await.unwrap_err().contains("STARTTLS"));
    let config = Config {
        mail: sink.config.clone(),
        ..Config::default()
    };
    assert_eq!(config.validate().unwrap_err(), ConfigError::MailWithoutUrl);
}

#[tokio::test]
async fn a_reset_link_works_once_and_ends_sessions() {
    let Some(mut sink) = Sink::start("starttls").await else {
        return;
    };
    let (forge, clock) = sink.forge(|_| {}).await;
    forge.user("alice").await;
    let (session, browser) = (
        Browser::sign_in(&forge, "alice").await,
        Browser::new(&forge),
    );
    let unknown = forget(&browser, "nobody@example.org").await;
    forge.run_jobs().await;
    let known = forget(&browser, " ALICE@example.org ").await;
    assert_eq!((unknown.status, unknown.text()), (200, known.text()));
    let expired = sink.receive(&forge, "alice@example.org").await;
    browser.page(expired.link()).await;
    clock.advance(PASSWORD_RESET_LIFE);
    assert_page(
        &reset(&browser, expired.code(), NEW).await,
        404,
        "has expired",
    );

    forget(&browser, "alice@example.org").await;
    let earlier = sink.receive(&forge, "alice@example.org").await;
    forget(&browser, "alice@example.org").await;
    let mail = sink.receive(&forge, "alice@example.org").await;
    let stored = "SELECT hash AS stored FROM account_links UNION ALL SELECT payload FROM jobs \
                  UNION ALL SELECT details FROM audit_events";
    assert!(!texts(&forge, stored).await.concat().contains(mail.code()));
    assert_page(
        &reset(&browser, mail.code(), "short").await,
        422,
        "at least 8",
    );
    let fields = [("password", NEW), ("retype", NEW)];
    let done = browser.submit(mail.link(), RESET, &fields).await;
    assert_eq!(done.header("location"), Some("/login"));
    for browser in [&session, &browser] {
        assert_eq!(
            browser.get(ACCOUNT).await.status,
            303,
            "no session remains or begins"
        );
    }
    for used in [mail, earlier] {
        assert_eq!(
            reset(&browser, used.code(), "another one").await.status,
            404
        );
    }
    for (password, status) in [(PASSWORD, 401), (NEW, 200)] {
        let request = Request::get("/api/v1/user").basic("alice", password);
        assert_eq!(forge.send(request).await.status, status);
    }
    assert_eq!(audited(&forge, "password.reset").await, ["alice>alice"]);

    for _ in 0..5 {
        assert_eq!(forget(&browser, "nobody@example.org").await.status, 200);
    }
    assert_page(
        &forget(&browser, "NOBODY@example.org").await,
        429,
        "too many",
    );
    assert_page(&forget(&browser, "a@b\r\nBcc: c@d").await, 422, "not valid");
}

#[tokio::test]
async fn a_deferred_mail_is_sent_by_a_later_frontend_and_a_rejected_one_is_dropped() {
    let Some(mut sink) = Sink::start("none").await else {
        return;
    };
    let (mut forge, clock) = sink.forge(|_| {}).await;
    forge.account("boss", true).await;
    for name in ["busy", "unknown"] {
        let email = format!("{name}@example.org");
        let user =
            json!({"username": name, "email": email, "password": PASSWORD, "send_notify": true});
        send(&forge, "boss", "POST /admin/users", user, 201).await;
    }
    forge.run_jobs().await;
    let waiting = "SELECT last_error FROM jobs WHERE name = 'account.mail'";
    let errors = texts(&forge, waiting).await;
    assert!(errors.len() == 1 && errors[0].contains("451"), "{errors:?}");
    forge.stop().await;

    clock.advance(Duration::from_secs(60));
    let runtime = Runtime {
        clock: std::sync::Arc::new(clock),
        ..Runtime::real()
    };
    let later = TestForge::builder()
        .storage(forge.storage.clone())
        .runtime(runtime);
    let later = later
        .start_with(|config| {
            config.public_url = Some(PUBLIC_URL.to_owned());
            config.mail = sink.config.clone();
        })
        .await;
    let welcome = sink.receive(&later, "busy@example.org").await;
    assert_eq!(welcome.link(), "/login");
    assert!(!welcome.body.contains(PASSWORD));
    assert!(texts(&later, waiting).await.is_empty());
}

#[tokio::test]
async fn a_reset_does_not_replace_the_second_factor() {
    let forge = TestForge::start().await;
    forge.account("boss", true).await;
    let alice = forge.user("alice").await;
    let enable = "INSERT INTO two_factor (user_id, seed, last_step, failures, first_failure, created) \
                  VALUES ($1, '', 0, 0, 0, 0)";
    forge
        .forge
        .db
        .execute(sql!(enable, alice.id))
        .await
        .unwrap();
    let issued = forge.forge.accounts.issue_password_reset(&alice.email);
    let (_, secret) = issued.await.unwrap().unwrap();
    let browser = Browser::new(&forge);
    assert_eq!(reset(&browser, secret.reveal(), NEW).await.status, 303);
    let fields = [("name", "alice"), ("password", NEW)];
    let step = browser.submit("/login", "/login", &fields).await;
    assert!(
        step.header("location")
            .unwrap()
            .starts_with("/user/two_factor")
    );
    assert_eq!(browser.get(ACCOUNT).await.status, 303);
    for (is_enabled, expected) in [(true, "alice"), (false, "boss")] {
        let path = format!("/admin/users?is_2fa_enabled={is_enabled}");
        assert_eq!(listed(&forge, "boss", &path, "login").await, expected);
    }
}

#[tokio::test]
async fn without_mail_the_pages_say_so() {
    let forge = TestForge::start().await;
    forge.user("alice").await;
    let browser = Browser::sign_in(&forge, "alice").await;
    for page in [FORGOT, ACCOUNT] {
        assert!(browser.page(page).await.contains("Mail is not configured"));
    }
    let refused = browser
        .post(FORGOT, &[("email", "alice@example.org")])
        .await;
    assert_eq!(refused.status, 422);
}
