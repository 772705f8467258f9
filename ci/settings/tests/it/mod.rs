//! Tests of the CI settings over REST and in pages.

mod actions;
mod environments;
mod interrupted;
mod permissions;
mod policy;
mod rules;
mod runners;
mod variables;

use std::ops::Deref;

use ci_actions::ActionsModule;
use ci_dispatch::Dispatch;
use ci_engine::Engine;
use ci_logs::Logs;
use ci_settings::Settings;
use ci_testkit::Harness;
use frontend_core::Module;
use frontend_orgs::OrgsModule;
use platform_db::sql;
use platform_outbound::{HttpClient, OutboundConfig};
use platform_testkit::{Browser, Response, api};
use review_dependencies::Advisories;
use review_findings::Findings;
use serde_json::Value;

const PAGES: &str = "/alice/app/settings/actions";

/// A forge that also has the site administrator carol, and alice's organisation `acme` with the private
/// repository `tool`. Requests are alice's, except those to the administration.
struct World {
    harness: Harness,
    browser: Browser,
    admin: Browser,
}

impl Deref for World {
    type Target = Harness;

    fn deref(&self) -> &Harness {
        &self.harness
    }
}

fn modules(engine: &Engine) -> Vec<Box<dyn Module>> {
    let http = HttpClient::new(&OutboundConfig::default()).unwrap();
    let logs = Logs::new(engine, http.clone());
    let findings = Findings::new(&engine.state, Default::default());
    let advisories = Advisories::new(&findings, Default::default(), http.clone());
    let scanner = security_actions::Scanner::new(&engine.state.runtime, &advisories);
    vec![
        Box::new(ActionsModule::new(engine, http).with_scanner(scanner)),
        Box::new(OrgsModule::new(&engine.state)),
        Box::new(Dispatch::new(engine, &logs)),
        Box::new(logs),
        Box::new(Settings::new(engine)),
    ]
}

impl World {
    async fn start() -> Self {
        let harness = Box::pin(Harness::start(|_| {}, modules)).await;
        harness.forge.account("carol", true).await;
        let world = Self {
            browser: Browser::sign_in(&harness.forge, "alice").await,
            admin: Browser::sign_in(&harness.forge, "carol").await,
            harness,
        };
        let setup = r#"POST /orgs {"username":"acme"} -> 201
            POST /orgs/acme/repos {"name":"tool","private":true} -> 201"#;
        world.call(setup).await;
        world
    }

    /// Sends each line, `METHOD PATH [BODY] -> STATUS [PART OF THE RESPONSE]`, and returns the last JSON.
    async fn call(&self, lines: &str) -> Value {
        let mut last = Value::Null;
        for line in lines.trim().lines() {
            let (request, expected) = line.trim().split_once(" -> ").unwrap();
            let (status, part) = expected.split_once(' ').unwrap_or((expected, ""));
            let words = Vec::from_iter(request.splitn(3, ' '));
            let body = serde_json::from_str(words.get(2).unwrap_or(&"{}")).unwrap();
            let is_admin = words[1].starts_with("/admin/");
            let user = if is_admin { "carol" } else { "alice" };
            let (line, status) = (words[..2].join(" "), status.parse().unwrap());
            let response = api::send(&self.forge, user, &line, body, status).await;
            assert_has(&response.text(), part);
            last = serde_json::from_slice(&response.body).unwrap_or_default();
        }
        last
    }

    async fn get(&self, path: &str) -> Value {
        self.call(&format!("GET {path} -> 200")).await
    }

    fn browser(&self, path: &str) -> &Browser {
        let is_admin = path.starts_with("/-/admin/");
        if is_admin { &self.admin } else { &self.browser }
    }

    /// Returns a page that has these parts.
    async fn page(&self, path: &str, parts: &str) -> String {
        let page = self.browser(path).page(path).await;
        assert_has(&page, parts);
        page
    }

    /// Submits the form of a page whose action is the page's path and `rest`. `fields` is `a=b&c=d`.
    async fn submit(&self, page: &str, rest: &str, fields: &str) -> Response {
        let fields = Vec::from_iter(fields.split('&').filter_map(|it| it.split_once('=')));
        let action = format!("{page}{rest}");
        self.browser(page).submit(page, &action, &fields).await
    }

    /// Submits a form that must be accepted, and returns the next page.
    async fn save(&self, page: &str, rest: &str, fields: &str) -> String {
        let response = self.submit(page, rest, fields).await;
        self.browser(page).follow(&response).await
    }

    /// Submits a form that must be refused with a page that has these parts, and returns that page.
    async fn refuse(&self, page: &str, fields: &str, status: u16, parts: &str) -> String {
        let response = self.submit(page, "", fields).await;
        assert_eq!(response.status, status, "{}", response.text());
        assert_has(&response.text(), parts);
        response.text()
    }

    async fn count(&self, rows: &str) -> u64 {
        let query = sql!(format!("SELECT count(*) FROM {rows}"));
        self.engine.db.fetch_one(query).await.unwrap()
    }

    /// Returns the distinct audit actions of CI, without their prefix.
    async fn audited(&self) -> String {
        let query =
            "SELECT DISTINCT action FROM audit_events WHERE action LIKE 'ci.%' ORDER BY action";
        let actions: Vec<String> = self.engine.db.fetch_all(sql!(query)).await.unwrap();
        actions.join(" ").replace("ci.", "")
    }
}

/// Returns a workflow whose only job, `build`, has these further keys.
fn workflow(keys: &str) -> String {
    format!("on: push\njobs:\n  build:\n    runs-on: linux\n    steps: [run: make]\n    {keys}\n")
}

/// Asserts that a text has each of the parts, which `|` separates.
#[track_caller]
fn assert_has(text: &str, parts: &str) {
    for part in parts.split('|') {
        assert!(text.contains(part), "no {part} in {text}");
    }
}
