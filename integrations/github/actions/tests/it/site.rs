//! A forge with all modules that the routes call.

use std::ops::Deref;
use std::time::Duration;

use ci_artifacts::Artifacts;
use ci_engine::{Engine, JobApi, NewRun};
use ci_logs::Logs;
use ci_testkit::{Harness, context};
use ci_triggers::Triggers;
use domain::permissions::AccessLevel;
use frontend_core::Module;
use github_actions::Services;
use github_core::GithubModule;
use github_testkit::{Client, pluck};
use platform_outbound::{HttpClient, OutboundConfig};
use platform_testkit::automations::set_level;
use platform_testkit::{Response, api};
use review_findings::{Findings, ScanModule};
use review_pulls::Pulls;
use review_reviews::Reviews;
use review_sarif::SarifModule;
use serde_json::{Value, json};
use tracker_core::Tracker;

/// The private repository `alice/app`, which bob may read.
pub(crate) struct Site {
    harness: Box<Harness>,
    pub(crate) owner: Client,
    pub(crate) reader: Client,
}

impl Deref for Site {
    type Target = Harness;

    fn deref(&self) -> &Harness {
        &self.harness
    }
}

pub(crate) fn logs(engine: &Engine) -> Logs {
    Logs::new(engine, HttpClient::new(&OutboundConfig::default()).unwrap())
}

fn modules(engine: &Engine) -> Vec<Box<dyn Module>> {
    let (state, tracker) = (&engine.state, Tracker::new(&engine.state));
    let reviews = Reviews::new(&Pulls::new(&tracker));
    let protection = review_protection::Protection::new(state);
    let findings = Findings::new(state, review_findings::Config::default());
    let services = Services {
        engine: engine.clone(),
        logs: logs(engine),
        artifacts: Artifacts::new(engine),
        triggers: Triggers::new(engine, &reviews),
        sarif: SarifModule::new(&findings, &reviews.pulls),
    };
    vec![
        Box::new(GithubModule::new(state, github_actions::routes(&services))),
        Box::new(frontend_orgs::OrgsModule::new(state)),
        Box::new(tracker),
        Box::new(reviews.pulls.clone()),
        Box::new(ScanModule::new(&findings, &reviews.pulls, Vec::new())),
        Box::new(reviews.clone()),
        Box::new(protection.clone()),
        Box::new(review_merge::Merger::new(&reviews, &protection)),
        Box::new(ci_dispatch::Dispatch::new(engine, &services.logs)),
        Box::new(ci_runs::LogDownloads::new(engine, &services.logs)),
        Box::new(ci_deployments::Deployments::new(engine)),
        Box::new(ci_settings::Settings::new(engine)),
        Box::new(services.logs),
        Box::new(services.artifacts),
        Box::new(services.triggers),
        Box::new(services.sarif),
    ]
}

/// Returns a workflow for some events whose job `build` has further settings.
pub(crate) fn workflow(events: &str, settings: &str) -> String {
    format!(
        "on: {events}\njobs:\n  build:\n    runs-on: linux\n    steps: [run: make]\n    {settings}\n"
    )
}

/// Returns the path and the query of a URL.
pub(crate) fn path_of(url: &str) -> &str {
    &url[url.match_indices('/').nth(2).unwrap().0..]
}

impl Site {
    #[boxed::future]
    pub(crate) async fn start() -> Self {
        let harness = Box::new(Box::pin(Harness::start(|_| {}, modules)).await);
        set_level(&harness.forge, "alice/app", "bob", AccessLevel::Read).await;
        let client = Client::new(&harness.forge).under("/repos/alice/app");
        Self {
            owner: client.by("alice"),
            reader: client.by("bob"),
            harness,
        }
    }

    /// Sends a request for each line `METHOD PATH [JSON] -> STATUS[; FIELD = TEXT]…`, runs the background
    /// jobs after each change, and returns the last body. A field such as `jobs/*/name` stands for all
    /// items, joined by spaces.
    #[boxed::future]
    pub(crate) async fn check(&self, client: &Client, script: &str) -> Value {
        let mut body = Value::Null;
        for line in script.lines().map(str::trim) {
            let (request, expected) = line.split_once(" -> ").unwrap();
            let mut expected = expected.split("; ");
            let status = expected.next().unwrap().parse().unwrap();
            let response = match request.find(" {").map(|at| request.split_at(at)) {
                Some((target, json)) => client.send(target, json.parse().unwrap(), status).await,
                None => client.call(request, status).await,
            };
            body = serde_json::from_slice(&response.body).unwrap_or_default();
            for (field, text) in expected.map(|it| it.split_once(" =").unwrap()) {
                let found = match format!("/{field}").split_once("/*/") {
                    Some((list, field)) => pluck(body.pointer(list).unwrap(), field),
                    None => pluck(&json!([body]), field),
                };
                assert_eq!(found, text.trim(), "{field} of {request}: {body}");
            }
            if !request.starts_with("GET") {
                self.clock.advance(Duration::from_millis(1));
                self.forge.run_jobs().await;
            }
        }
        body
    }

    /// Returns the owner's client, for which `~` is a path below the repository's.
    pub(crate) fn below(&self, rest: String) -> Client {
        self.owner.under(&format!("/repos/alice/app/{rest}"))
    }

    /// Follows a redirect without credentials.
    #[boxed::future]
    pub(crate) async fn download(&self, path: &str) -> Response {
        let redirect = self.reader.call(&format!("GET {path}"), 302).await;
        self.forge
            .get(path_of(redirect.header("location").unwrap()))
            .await
    }

    /// Returns the client of a running job with these permissions.
    #[boxed::future]
    pub(crate) async fn job_client(&self, permissions: &str) -> Client {
        let file = workflow("push", &format!("permissions: {{{permissions}}}"));
        let new = NewRun {
            api: JobApi::Github,
            ..self.new_run(&file)
        };
        let run = self.start_run(new).await;
        self.owner
            .token(context(&self.take(&run, "build").await, "token"))
    }

    /// Opens a pull request from the branch `topic` of a user's repository, and returns its head.
    #[boxed::future]
    pub(crate) async fn open_pull(&self, user: &str) -> String {
        if user != "alice" {
            api::send(
                &self.forge,
                user,
                "POST /repos/alice/app/forks",
                json!({}),
                202,
            )
            .await;
        }
        let file = json!({ "content": "YQo=", "new_branch": "topic" });
        let line = format!("POST /repos/{user}/app/contents/{user}.txt");
        api::send(&self.forge, user, &line, file, 201).await;
        let pull = json!({ "title": "Topic", "base": "main", "head": format!("{user}:topic") });
        let pull = api::send(&self.forge, user, "POST /repos/alice/app/pulls", pull, 201).await;
        self.forge.run_jobs().await;
        pull.json()["head"]["sha"].as_str().unwrap().to_owned()
    }
}
