//! Tests of single sign-on, against fakes of providers, and a real slapd and xmlsec1.

mod accounts;
mod active_directory;
mod encryption;
mod issuer;
mod ldap;
mod oauth;
mod reports;
mod saml;
mod scim;
mod settings;
mod vendors;

use std::time::Duration;

use domain::organizations::{NewOrganization, TeamSettings};
use domain::{User, Viewer};
use frontend_core::config::Config;
use frontend_scim::ScimModule;
use frontend_sso::{ProviderConfig, SsoModule};
use platform_outbound::{HttpClient, OutboundConfig};
use platform_testkit::{Browser, Response, TestForge, manual_clock};
use runtime::{ManualClock, Runtime};
use serde_json::Value;

const PUBLIC_URL: &str = "http://forge.example";
const REPORTS: &str = "/-/admin/sso/corp";

/// A forge with the provider `corp`, the administrator `root`, and the teams `acme/developers` and
/// `acme/testers`.
struct World {
    forge: TestForge,
    clock: ManualClock,
}

fn http_client(allow: &str) -> HttpClient {
    let config = OutboundConfig {
        allow: allow.parse().unwrap(),
        timeout: Duration::from_secs(300),
        ..OutboundConfig::default()
    };
    HttpClient::new(&config).unwrap()
}

/// Returns `base` with the members of `changes`.
fn merged(mut base: Value, changes: &Value) -> Value {
    let changes = changes.as_object().unwrap().clone();
    base.as_object_mut().unwrap().extend(changes);
    base
}

fn provider(settings: Value) -> ProviderConfig {
    serde_json::from_value(settings).unwrap()
}

/// Returns the settings of a type that a page of the manual gives, with these changes. The files that
/// they name are not read.
fn recipe(page: &str, kind: &str, changes: &Value) -> ProviderConfig {
    let blocks = page.split("```toml").skip(1);
    let mut sections = blocks.map(|block| {
        let file: Value = toml::from_str(block.split("```").next().unwrap()).unwrap();
        file["sso"]["corp"].clone()
    });
    let section = sections.find(|section| section["type"] == kind).unwrap();
    provider(merged(section, changes))
}

impl World {
    /// Returns the administrators' list of sign-ins.
    async fn reports(&self) -> String {
        let root = Browser::sign_in(&self.forge, "root").await;
        root.page(REPORTS).await
    }

    /// Returns the page of the report with this title.
    async fn report(&self, title: &str) -> String {
        let root = Browser::sign_in(&self.forge, "root").await;
        let list = root.page(REPORTS).await;
        let (before, _) = list.split_once(&format!("\">{title}</a>")).expect(&list);
        let (_, id) = before.rsplit_once("?report=").unwrap();
        root.page(&format!("{REPORTS}?report={id}")).await
    }

    async fn start(provider: ProviderConfig) -> Self {
        Self::start_with(provider, |_| {}).await
    }

    async fn start_with(provider: ProviderConfig, change: fn(&mut Config)) -> Self {
        Self::start_on(manual_clock(), provider, change).await
    }

    /// Starts a forge whose time passes by itself. `clock` has no effect on it.
    async fn start_in_real_time(provider: ProviderConfig) -> Self {
        Self::start_on((Runtime::real(), manual_clock().1), provider, |_| {}).await
    }

    async fn start_on(
        (runtime, clock): (Runtime, ManualClock),
        provider: ProviderConfig,
        change: fn(&mut Config),
    ) -> Self {
        let builder = TestForge::builder().runtime(runtime).modules(move |state| {
            let config = [("corp".to_owned(), provider.clone())].into();
            let module = SsoModule::new(state, config, &http_client("127.0.0.1/32"));
            let sso = module.unwrap();
            vec![Box::new(ScimModule::new(state, &sso)), Box::new(sso)]
        });
        let forge = builder.start_with(|config| {
            config.public_url = Some(PUBLIC_URL.to_owned());
            change(config);
        });
        let forge = forge.await;
        forge.run_jobs().await;
        let root = forge.account("root", true).await;
        let organizations = &forge.forge.organizations;
        let new = NewOrganization {
            name: "acme",
            ..NewOrganization::default()
        };
        let acme = organizations.create(&root, new).await.unwrap().owner;
        for name in ["developers", "testers"] {
            let settings = TeamSettings {
                name: name.to_owned(),
                can_create_repositories: true,
                ..TeamSettings::default()
            };
            organizations.create_team(&acme, settings).await.unwrap();
        }
        Self { forge, clock }
    }

    async fn account(&self, name: &str) -> Option<User> {
        let accounts = &self.forge.frontend().forge().accounts;
        accounts.by_name_even_disabled(name).await.unwrap()
    }

    /// Lists a user's rights: `admin`, `acme` and the teams.
    async fn rights(&self, name: &str) -> Vec<&'static str> {
        let user = self.account(name).await.unwrap();
        let organizations = &self.forge.forge.organizations;
        let acme = organizations.namespace_even_hidden(&Viewer::Anonymous, "acme");
        let acme = acme.await.unwrap().unwrap().owner.id;
        let mut rights = Vec::from_iter(user.is_admin.then_some("admin"));
        let member = organizations.member(acme, user.id).await.unwrap();
        rights.extend(member.map(|_| "acme"));
        for name in ["developers", "testers"] {
            let team = organizations.team_by_name(acme, name).await.unwrap();
            let has = organizations.team_has_member(team.unwrap().id, user.id);
            rights.extend(has.await.unwrap().then_some(name));
        }
        rights
    }
}

/// Returns the name under which a browser is signed in, or else the error that its last response
/// leads to.
async fn outcome(browser: &Browser, response: &Response) -> Result<String, String> {
    let page = match response.header("location") {
        Some(location) if location.starts_with("/login") => browser.follow(response).await,
        _ => response.text(),
    };
    let account = browser.get("/user/settings/account").await;
    let between = |text: &str, start: &str, end: char| {
        let rest = text.split_once(start)?.1;
        rest.split(end).next().map(str::to_owned)
    };
    match account.status {
        200 => {
            let text = account.text();
            let field = text
                .split('<')
                .find(|tag| tag.contains("name=\"user_name\""));
            Ok(between(field.unwrap(), "value=\"", '"').unwrap())
        }
        _ => Err(between(&page, " failed: ", '<').unwrap_or(page)),
    }
}

#[track_caller]
fn assert_shows(page: &str, texts: &[&str]) {
    for text in texts {
        assert!(page.contains(text), "{text:?} is not in {page}");
    }
}

#[track_caller]
fn assert_refused(outcome: Result<String, String>, reason: &str) {
    let message = outcome.unwrap_err();
    assert!(message.contains(reason), "{reason:?} is not in {message}");
}
