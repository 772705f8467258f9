//! A forge with the GraphQL API, and the REST routes that set up its tests.

use std::sync::{Arc, OnceLock};

use ci_checks::Checks;
use ci_engine::{Config, Engine};
use ci_logs::Logs;
use domain::Repository;
use domain::permissions::JobPermission;
use domain::tokens::{JobGrant, Level};
use frontend_git_data::GitData;
use frontend_orgs::OrgsModule;
use frontend_releases::{ReleaseStore, ReleasesModule};
use github_core::GithubModule;
use github_testkit::Client;
use platform_outbound::HttpClient;
use platform_testkit::TestForge;
use platform_testkit::forge::Builder;
use platform_testkit::pulls::Project;
use review_merge::Merger;
use review_protection::Protection;
use review_pulls::Pulls;
use review_reviews::Reviews;
use runtime::Timestamp;
use serde_json::{Value, json};
use tracker_api::IssueApiModule;
use tracker_core::Tracker;

/// The public repository `alice/project`, which bob may write and carol only read.
pub(crate) struct Fixture {
    pub(crate) project: Project,
    pub(crate) engine: Engine,
    pub(crate) pulls: Pulls,
    pub(crate) alice: Client,
}

impl Fixture {
    pub(crate) async fn new() -> Self {
        Self::on(TestForge::builder()).await
    }

    #[boxed::future]
    pub(crate) async fn on(builder: Builder) -> Self {
        let services = Arc::new(OnceLock::new());
        let slot = Arc::clone(&services);
        let builder = builder.modules(move |state| {
            let config = Config {
                actions_upstream: String::new(),
                ..Config::default()
            };
            let (engine, pulls) =
                slot.get_or_init(|| (Engine::new(state, config), Pulls::new(&Tracker::new(state))));
            let (tracker, checks) = (pulls.tracker.clone(), Checks::new(engine));
            let reviews = Reviews::new(pulls);
            let merger = Merger::new(&reviews, &Protection::new(state));
            let routes = github_graphql::routes(&merger, &checks)
                .merge(github_accounts::routes())
                .merge(github_actions::check_routes(engine))
                .merge(github_issues::routes(&merger))
                .merge(github_repositories::routes(
                    &reviews.pulls,
                    &merger.protection,
                ))
                .merge(github_repositories::release_routes(&ReleaseStore::new(
                    state,
                )));
            vec![
                Box::new(OrgsModule::new(state)),
                Box::new(ReleasesModule::new(state)),
                Box::new(GitData::new(state)),
                Box::new(IssueApiModule::new(&tracker)),
                Box::new(tracker),
                Box::new(reviews.pulls.clone()),
                Box::new(reviews),
                Box::new(merger.protection.clone()),
                Box::new(merger),
                Box::new(engine.clone()),
                Box::new(Logs::new(
                    engine,
                    HttpClient::new(&Default::default()).unwrap(),
                )),
                Box::new(checks),
                Box::new(platform_testkit::Tables(integrations_webhooks::SCHEMA)),
                Box::new(github_settings::GithubSettingsModule),
                Box::new(GithubModule::new(state, routes)),
            ]
        });
        let forge = builder.start().await;
        // This stores the subscriptions before the first event.
        forge.run_jobs().await;
        let (engine, pulls) = services.get().unwrap().clone();
        Self {
            alice: Client::new(&forge).by("alice"),
            engine,
            pulls,
            project: Project::create(forge).await,
        }
    }

    pub(crate) fn client(&self, user: &str) -> Client {
        self.alice.by(user)
    }

    pub(crate) async fn token(&self, user: &str, scopes: &[&str]) -> Client {
        let forge = &self.project.forge;
        let user = forge.forge.accounts.by_name(user).await.unwrap().unwrap();
        self.alice.token(&forge.token(&user, scopes).await)
    }

    pub(crate) async fn job(
        &self,
        repository: &Repository,
        permissions: &[(JobPermission, Level)],
    ) -> Client {
        let forge = &self.project.forge.forge;
        let expires = Timestamp(forge.db.now().millis() + 3_600_000);
        let (secret, statements) = forge.tokens.create_for_job(
            forge.db.new_id(),
            JobGrant::new(repository, permissions),
            expires,
        );
        forge.db.execute(Vec::from(statements)).await.unwrap();
        self.alice.token(secret.reveal())
    }

    /// Sends a REST request for each line of the form `USER METHOD PATH [JSON]`, and asserts its success. `~` stands
    /// for the repository in GitHub's API, and `^` for it in `/api/v1`. Returns the last response.
    #[boxed::future]
    pub(crate) async fn rest(&self, script: &str) -> Value {
        let mut last = Value::Null;
        for line in script.lines().map(str::trim).filter(|it| !it.is_empty()) {
            let words = Vec::from_iter(line.splitn(4, ' '));
            let path = words[2]
                .replace('~', "/api/v3/repos/alice/project")
                .replace('^', "/api/v1/repos/alice/project");
            let request = platform_testkit::Request::new(words[1], &path).by(words[0]);
            let body = words.get(3).unwrap_or(&"{}").as_bytes();
            let response = self
                .project
                .forge
                .send(request.body("application/json", body))
                .await;
            assert!(
                response.status < 300,
                "{line}: {} {}",
                response.status,
                response.text()
            );
            last = response.text().parse().unwrap_or_default();
        }
        last
    }
}

/// Returns the data of a request that must succeed.
pub(crate) async fn data(client: &Client, query: &str, variables: Value) -> Value {
    let mut response = client.graphql(query, variables).await;
    assert!(response["errors"].is_null(), "{query}: {response}");
    response["data"].take()
}

/// Returns a query for some fields of `alice/project`.
pub(crate) fn in_project(fields: &str) -> String {
    format!(r#"{{ repository(owner: "alice", name: "project") {{ {fields} }} }}"#)
}

/// Returns the scalars of a value, with the fields of each object in alphabetical order.
pub(crate) fn leaves(value: &Value) -> String {
    let parts: Vec<String> = match value {
        Value::Array(items) => items.iter().map(leaves).collect(),
        Value::Object(fields) => fields.values().map(leaves).collect(),
        Value::String(text) => return text.clone(),
        other => return other.to_string(),
    };
    Vec::from_iter(parts.into_iter().filter(|it| !it.is_empty())).join(" ")
}

/// Checks lines of the form `QUERY => LEAVES`, where the leaves are followed by the types of the errors. A query
/// that does not begin with a brace selects fields of `alice/project`.
#[boxed::future]
pub(crate) async fn expect(client: &Client, cases: &str) {
    let mut failures = Vec::new();
    for line in cases.lines().map(str::trim).filter(|it| !it.is_empty()) {
        let (query, expected) = line.split_once(" =>").unwrap();
        let query = if query.starts_with('{') {
            query.to_owned()
        } else {
            in_project(query)
        };
        let response = client.graphql(&query, Value::Null).await;
        let errors = response["errors"].as_array().into_iter().flatten();
        let found = leaves(&json!([
            response["data"],
            Vec::from_iter(errors.map(|it| &it["type"]))
        ]));
        if found != expected.trim() {
            failures.push(format!("{line}\n  found {found}\n  in {response}"));
        }
    }
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}
