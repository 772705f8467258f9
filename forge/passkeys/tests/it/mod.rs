//! Tests of passkeys with a software authenticator.

mod authenticator;

use std::sync::Arc;
use std::time::Duration;

use domain::User;
use domain::accounts::AccountEdit;
use frontend_core::Module;
use frontend_passkeys::{Config, PasskeysModule};
use platform_db::sql;
use platform_testkit::forge::Builder;
use platform_testkit::{Browser, PASSWORD, Response, TestForge, manual_clock};
use runtime::ManualClock;
use serde_json::Value;

use crate::frontend_passkeys::authenticator::{Authenticator, PRESENT};

const ORIGIN: &str = "http://forge.localhost";
const SETTINGS: &str = "/user/settings/passkeys";
const FINISH: &str = "/user/settings/passkeys/finish";
const SIGN_IN: &str = "/login/passkey";

/// A forge on which alice is signed in.
struct World {
    forge: TestForge,
    clock: ManualClock,
    alice: User,
    browser: Browser,
}

/// The data that a page passes to the script.
struct Prompt {
    options: Value,
    challenge: String,
}

impl Prompt {
    fn of(page: &str) -> Self {
        let options = between(page, "data-options=\"", "\"").replace("&quot;", "\"");
        Self {
            options: serde_json::from_str(&options).unwrap(),
            challenge: between(page, "name=\"challenge\" value=\"", "\"").to_owned(),
        }
    }

    async fn submit(&self, browser: &Browser, action: &str, credential: &str) -> Response {
        let fields = [
            ("challenge", self.challenge.as_str()),
            ("credential", credential),
            ("redirect_to", "/user/settings"),
        ];
        browser.post(action, &fields).await
    }
}

fn between<'a>(page: &'a str, start: &str, end: &str) -> &'a str {
    let (_, rest) = page
        .split_once(start)
        .unwrap_or_else(|| panic!("no {start} in {page}"));
    rest.split(end).next().unwrap()
}

#[track_caller]
fn assert_refused(response: &Response, status: u16, message: &str) {
    assert_eq!(response.status, status, "{}", response.text());
    assert!(response.text().contains(message), "{}", response.text());
    let sets_session = |(_, value): &(String, String)| value.starts_with("devflow_session=");
    assert!(!response.headers.iter().any(sets_session));
}

impl World {
    async fn start() -> Self {
        Self::at(ORIGIN, true).await
    }

    async fn at(url: &str, enabled: bool) -> Self {
        let (runtime, clock) = manual_clock();
        let forge = start(TestForge::builder().runtime(runtime), url, enabled).await;
        let alice = forge.user("alice").await;
        let browser = Browser::sign_in(&forge, "alice").await;
        Self {
            forge,
            clock,
            alice,
            browser,
        }
    }

    async fn add(&self, name: &str) -> Authenticator {
        let (mut device, prompt) = (Authenticator::new(), begin(&self.browser, name).await);
        let response = prompt
            .submit(&self.browser, FINISH, &device.create(&prompt.options))
            .await;
        assert!(
            self.browser
                .follow(&response)
                .await
                .contains("The passkey was added.")
        );
        device
    }

    async fn visit(&self) -> (Browser, Prompt) {
        let browser = Browser::new(&self.forge);
        let prompt = Prompt::of(&browser.page(SIGN_IN).await);
        (browser, prompt)
    }

    async fn sign_in(&self, device: &Authenticator) -> Response {
        let (browser, prompt) = self.visit().await;
        prompt
            .submit(&browser, SIGN_IN, &device.get(&prompt.options))
            .await
    }

    async fn count(&self, rows: &str) -> i64 {
        let query = sql!(format!("SELECT count(*) AS n FROM {rows}"));
        self.forge.forge.db.fetch_one(query).await.unwrap()
    }

    async fn events(&self, action: &str) -> i64 {
        self.count(&format!("audit_events WHERE action = '{action}'"))
            .await
    }
}

async fn start(builder: Builder, url: &str, enabled: bool) -> TestForge {
    let builder = builder.modules(move |state| {
        vec![Box::new(PasskeysModule::new(state, Config { enabled })) as Box<dyn Module>]
    });
    builder
        .start_with(|config| config.public_url = Some(url.to_owned()))
        .await
}

async fn begin(browser: &Browser, name: &str) -> Prompt {
    let fields = [("name", name), ("password", PASSWORD)];
    Prompt::of(&browser.submit(SETTINGS, SETTINGS, &fields).await.text())
}

#[tokio::test]
async fn a_passkey_signs_in_through_any_frontend_until_it_is_removed() {
    let world = World::start().await;
    let device = world.add("<b>Laptop</b>").await;
    let page = world.browser.page(SETTINGS).await;
    assert!(page.contains("&lt;b&gt;Laptop") && page.contains("Never used"));
    assert!(
        Browser::new(&world.forge)
            .page("/login")
            .await
            .contains(SIGN_IN)
    );

    let (browser, prompt) = world.visit().await;
    assert_eq!(prompt.options["userVerification"], "required");
    let builder = TestForge::builder().storage(Arc::clone(&world.forge.storage));
    let second = start(
        builder.runtime(world.forge.frontend().state().runtime.clone()),
        ORIGIN,
        true,
    )
    .await;
    let browser = browser.at(second.address);
    let response = prompt
        .submit(&browser, SIGN_IN, &device.get(&prompt.options))
        .await;
    assert_eq!(
        response.header("location"),
        Some("/user/settings"),
        "{}",
        response.text()
    );
    assert!(browser.page(SETTINGS).await.contains("Last used"));

    let path = format!(
        "{SETTINGS}/{}",
        between(&page, &format!("href=\"{SETTINGS}/"), "\"")
    );
    let remove = format!("{path}/remove");
    world.forge.user("bob").await;
    let bob = Browser::sign_in(&world.forge, "bob").await;
    assert_eq!(bob.post(&path, &[("name", "Mine")]).await.status, 404);
    assert_eq!(bob.post(&remove, &[]).await.status, 404);
    let renamed = browser.submit(&path, &path, &[("name", " Phone ")]).await;
    assert!(browser.follow(&renamed).await.contains("Remove “Phone”?"));
    let removed = browser.submit(SETTINGS, &remove, &[]).await;
    assert!(browser.follow(&removed).await.contains("No passkeys yet"));
    assert_refused(&world.sign_in(&device).await, 401, "not registered here");
    for action in ["create", "use", "rename", "delete"] {
        assert_eq!(
            world.events(&format!("passkey.{action}")).await,
            1,
            "{action}"
        );
    }
}

#[tokio::test]
async fn adding_needs_the_password_a_name_and_a_new_verified_credential() {
    let world = World::start().await;
    let browser = &world.browser;
    for (name, password, message) in [
        ("Laptop", "wrong", "password is wrong"),
        (" ", PASSWORD, "1 to 100 characters"),
        (&"x".repeat(101), PASSWORD, "1 to 100 characters"),
    ] {
        let response = browser
            .post(SETTINGS, &[("name", name), ("password", password)])
            .await;
        assert_refused(&response, 422, message);
        assert!(!response.text().contains("data-options"));
    }
    let mut device = world.add("Laptop").await;
    let prompt = begin(browser, "Key").await;
    assert_eq!(
        prompt.options["authenticatorSelection"]["residentKey"],
        "required"
    );
    assert_eq!(
        prompt.options["excludeCredentials"]
            .as_array()
            .unwrap()
            .len(),
        1
    );
    assert_refused(
        &prompt.submit(browser, FINISH, "{").await,
        422,
        "no valid passkey",
    );
    let mut unverified = Authenticator::new();
    unverified.flags = PRESENT;
    let response = prompt
        .submit(browser, FINISH, &unverified.create(&prompt.options))
        .await;
    assert_refused(&response, 422, "not accepted");

    // Another account can use neither alice's challenge nor her credential.
    world.forge.user("bob").await;
    let bob = Browser::sign_in(&world.forge, "bob").await;
    let fresh = || Authenticator::new().create(&prompt.options);
    assert_refused(
        &prompt.submit(&bob, FINISH, &fresh()).await,
        422,
        "another browser",
    );
    let own = begin(&bob, "Copy").await;
    let response = own.submit(&bob, FINISH, &device.create(&own.options)).await;
    assert_refused(&response, 409, "already registered");

    assert_eq!(prompt.submit(browser, FINISH, &fresh()).await.status, 303);
    assert_refused(
        &prompt.submit(browser, FINISH, &fresh()).await,
        422,
        "already used",
    );
    assert_eq!(world.count("passkeys").await, 2);
}

#[tokio::test]
async fn a_challenge_works_once_in_one_browser_for_ten_minutes() {
    let world = World::start().await;
    world.forge.run_jobs().await;
    let device = world.add("Laptop").await;
    let (browser, prompt) = world.visit().await;
    let (copy, answer) = (browser.at(world.forge.address), device.get(&prompt.options));
    let (other, other_prompt) = world.visit().await;
    assert_refused(
        &prompt.submit(&other, SIGN_IN, &answer).await,
        422,
        "another browser",
    );
    assert_refused(
        &other_prompt.submit(&other, SIGN_IN, &answer).await,
        422,
        "not accepted",
    );
    assert_eq!(prompt.submit(&browser, SIGN_IN, &answer).await.status, 303);
    assert_refused(
        &prompt.submit(&copy, SIGN_IN, &answer).await,
        422,
        "already used",
    );

    world.clock.advance(Duration::from_secs(600));
    let late = device.get(&other_prompt.options);
    assert_refused(
        &other_prompt.submit(&other, SIGN_IN, &late).await,
        422,
        "has expired",
    );
    assert_eq!(world.count("used_passkey_challenges").await, 2);
    world.clock.advance(Duration::from_secs(2 * 3600));
    world.forge.run_jobs().await;
    assert_eq!(world.count("used_passkey_challenges").await, 0);
}

#[tokio::test]
async fn only_a_verified_signature_for_this_site_signs_in() {
    let world = World::start().await;
    let changes: [fn(&mut Authenticator); 4] = [
        |device| device.flags = PRESENT,
        |device| device.origin = "http://other.localhost",
        |device| device.key = Authenticator::new().key,
        // A copy of the key, whose counter is behind.
        |device| device.counter = 4,
    ];
    for change in changes {
        let mut device = world.add("Key").await;
        device.counter = 5;
        assert_eq!(world.sign_in(&device).await.status, 303);
        device.counter = 6;
        change(&mut device);
        assert_refused(&world.sign_in(&device).await, 422, "not accepted");
    }
    assert_eq!(world.events("user.sign_in_failed").await, 4);
    let mut device = world.add("Key").await;
    device.user_handle = "AAAAAAAAAAAAAAAAAAAAAQ".into();
    assert_refused(&world.sign_in(&device).await, 401, "not registered here");
}

#[tokio::test]
async fn a_disabled_account_is_refused_and_a_deleted_one_leaves_no_passkey() {
    let world = World::start().await;
    let (device, accounts) = (
        world.add("Laptop").await,
        &world.forge.frontend().forge().accounts,
    );
    let edit = AccountEdit {
        is_active: Some(false),
        ..AccountEdit::default()
    };
    let alice = accounts.edit(&world.alice, edit).await.unwrap();
    assert_refused(
        &world.sign_in(&device).await,
        401,
        "its account is disabled",
    );
    accounts.delete(&alice, false).await.unwrap();
    assert_eq!(world.count("passkeys").await, 0);
}

#[tokio::test]
async fn pages_say_why_an_address_has_no_passkeys() {
    for url in ["https://127.0.0.1", "http://forge.example"] {
        let world = World::at(url, true).await;
        let pages = [
            world.browser.page(SETTINGS).await,
            Browser::new(&world.forge).page(SIGN_IN).await,
        ];
        assert!(
            pages
                .iter()
                .all(|page| page.contains("a host name and HTTPS")),
            "{url}"
        );
    }
}

#[tokio::test]
async fn an_operator_can_turn_passkeys_off() {
    let world = World::at(ORIGIN, false).await;
    let browser = Browser::new(&world.forge);
    assert!(!browser.page("/login").await.contains(SIGN_IN));
    assert_eq!(browser.get(SIGN_IN).await.status, 404);
    assert_eq!(world.browser.get(SETTINGS).await.status, 404);
}
