//! Tests of the events that start runs, caused with real git and through REST.

/// Makes a test for each API of jobs from a function that takes one.
macro_rules! with_each_api {
    ($name:ident) => {
        mod $name {
            #[tokio::test]
            async fn gitea() {
                Box::pin(super::$name(super::JobApi::Gitea)).await;
            }

            #[tokio::test]
            async fn github() {
                Box::pin(super::$name(super::JobApi::Github)).await;
            }
        }
    };
}

mod approvals;
mod automations;
mod dispatch;
mod job_api;
mod mirrors;
mod others;
mod pulls;
mod push;
mod required_checks;
mod required_workflows;
mod schedule;
mod updates;

use std::collections::BTreeSet;
use std::ops::Deref;
use std::sync::{Arc, Mutex, OnceLock};
use std::time::Duration;

use ci_engine::{
    Assignee, Conclusion, Config, Engine, JobApi, Json, Progress, Run, RunId, select_runs,
};
use ci_triggers::Triggers;
use frontend_core::Module;
use frontend_releases::ReleasesModule;
use platform_db::{Batch, sql};
use platform_jobs::Event;
use platform_outbound::{HttpClient, OutboundConfig};
use platform_testkit::pulls::Project;
use platform_testkit::{TestForge, api, manual_clock};
use registry_core::{Registry, RegistryModule};
use registry_oci::OciModule;
use registry_upstream::{UpstreamModule, Upstreams};
use review_merge::Merger;
use review_protection::Protection;
use review_pulls::Pulls;
use review_reviews::Reviews;
use runtime::ManualClock;
use serde_json::Value;
use tracker_api::IssueApiModule;
use tracker_core::Tracker;

/// `alice/project` on a forge whose clock moves only when the test advances it.
struct World {
    project: Project,
    engine: Engine,
    clock: ManualClock,
    seen: Mutex<BTreeSet<RunId>>,
}

impl Deref for World {
    type Target = Project;

    fn deref(&self) -> &Project {
        &self.project
    }
}

fn modules(engine: &Engine) -> Vec<Box<dyn Module>> {
    let (tracker, protection) = (Tracker::new(&engine.state), Protection::new(&engine.state));
    let reviews = Reviews::new(&Pulls::new(&tracker));
    let registry = Registry::new(&engine.state, registry_core::Config::default());
    let upstreams = Upstreams::new(
        &registry,
        HttpClient::new(&OutboundConfig::default()).unwrap(),
    );
    let triggers = Triggers::new(engine, &reviews).with_rules(&protection);
    let merger = Merger::new(&reviews, &protection).with_workflows(triggers.clone());
    vec![
        Box::new(engine.clone()),
        Box::new(triggers),
        Box::new(ci_deployments::Deployments::new(engine)),
        Box::new(RegistryModule::new(&registry)),
        Box::new(UpstreamModule::new(&upstreams)),
        Box::new(OciModule::new(&engine.state, &upstreams)),
        Box::new(ReleasesModule::new(&engine.state)),
        Box::new(IssueApiModule::new(&tracker)),
        Box::new(tracker_pages::IssuePagesModule::new(&tracker)),
        Box::new(tracker),
        Box::new(protection.clone()),
        Box::new(required_workflows::RulesetRoutes),
        Box::new(reviews.pulls.clone()),
        Box::new(reviews.clone()),
        Box::new(review_pages::PullPagesModule::new(&merger)),
        Box::new(merger),
    ]
}

/// Returns a workflow with these events and one job.
fn workflow(on: &str) -> String {
    format!(
        "on: {on}\npermissions: write-all\njobs:\n  test:\n    runs-on: any\n    steps:\n      - run: make\n"
    )
}

impl World {
    async fn start() -> Self {
        Self::start_with(Config::default()).await
    }

    async fn with_api(api: JobApi) -> Self {
        let world = Self::start().await;
        let key = world.repository().await.key;
        world.engine.db.execute(api.save(key)).await.unwrap();
        world
    }

    async fn start_with(config: Config) -> Self {
        let ((runtime, clock), first) = (manual_clock(), Arc::new(OnceLock::new()));
        let slot = Arc::clone(&first);
        let builder = TestForge::builder().runtime(runtime).modules(move |state| {
            let engine = Engine::new(state, config.clone());
            slot.get_or_init(|| engine.clone());
            modules(&engine)
        });
        let forge = Box::pin(builder.start()).await;
        forge.run_jobs().await;
        let project = Project::create(forge).await;
        project.forge.run_jobs().await;
        let engine = first.get().unwrap().clone();
        Self {
            project,
            engine,
            clock,
            seen: Mutex::default(),
        }
    }

    /// Runs the background jobs, and asserts the sorted `FILE EVENT REF` of the runs since the last
    /// call, with each file's name up to its dot and each ref without `refs/`. Returns them in that order.
    async fn expect(&self, expected: &[&str]) -> Vec<Run> {
        let summary = |run: &Run| {
            let file = run
                .path
                .rsplit('/')
                .next()
                .unwrap()
                .split('.')
                .next()
                .unwrap();
            format!("{file} {} {}", run.event, &run.git_ref["refs/".len()..])
        };
        let mut runs: Vec<Run> = Vec::new();
        for _ in 0..10 {
            // The second call relays the pushes that the jobs of the first one made.
            self.forge.run_jobs().await;
            self.forge.run_jobs().await;
            let all: Vec<Run> = self
                .engine
                .db
                .fetch_all(select_runs(sql!("WHERE 1 = 1")))
                .await
                .unwrap();
            runs.extend(
                all.into_iter()
                    .filter(|run| self.seen.lock().unwrap().insert(run.id)),
            );
            if runs.len() >= expected.len() {
                break;
            }
            // An event may be waiting for a test merge.
            self.clock.advance(Duration::from_secs(1));
        }
        let failed = sql!("SELECT name, last_error FROM jobs WHERE last_error IS NOT NULL");
        assert_eq!(
            self.engine
                .db
                .fetch_all::<(String, String)>(failed)
                .await
                .unwrap(),
            []
        );
        runs.sort_by_key(|run| (summary(run), run.number));
        assert_eq!(Vec::from_iter(runs.iter().map(summary)), expected);
        runs
    }

    /// Asserts that no run starts, also after an event has waited for its test merge.
    async fn settle(&self) {
        self.expect(&[]).await;
        self.clock.advance(Duration::from_secs(1));
        self.expect(&[]).await;
    }

    async fn definition(&self, run: &Run) -> Value {
        let query = sql!(
            "SELECT definition FROM ci_definitions WHERE run_id = $1",
            run.id
        );
        self.engine
            .db
            .fetch_one::<Json<Value>>(query)
            .await
            .unwrap()
            .0
    }

    async fn count(&self, rest: &str) -> u64 {
        self.engine
            .db
            .fetch_one(sql!(format!("SELECT count(*) FROM {rest}")))
            .await
            .unwrap()
    }

    /// Gives a run's job to a runner, and returns the job's token.
    async fn job_token(&self, run: &Run) -> String {
        let job = self
            .engine
            .jobs(run.id, run.attempt)
            .await
            .unwrap()
            .remove(0);
        let runner = Assignee {
            id: ci_testkit::RUNNER,
            name: "test",
            server_url: "http://forge.example",
        };
        let task = self.engine.assign(&job, runner, Batch::new()).await;
        ci_testkit::context(&task.unwrap().unwrap(), "token").to_owned()
    }

    /// Ends a run's only job as a runner would.
    async fn finish(&self, run: &Run, conclusion: Conclusion) {
        self.job_token(run).await;
        let job = self.engine.jobs(run.id, run.attempt).await.unwrap()[0].id;
        for conclusion in [None, Some(conclusion)] {
            let progress = Progress {
                conclusion,
                ..Progress::default()
            };
            self.engine
                .report(job, ci_testkit::RUNNER, &progress)
                .await
                .unwrap();
        }
        self.forge.run_jobs().await;
    }

    /// Asserts that the requirements of a pull request mention a text.
    async fn assert_requirement(&self, number: u64, text: &str) {
        let found = self
            .get(&format!("/pulls/{number}/merge/requirements"))
            .await
            .to_string();
        assert!(found.contains(text), "{text} in {found}");
    }

    async fn publish(&self, event: &impl Event) {
        let mut batch = Batch::new();
        event.publish(&self.engine.db, &mut batch).unwrap();
        self.engine.db.execute(batch).await.unwrap();
    }
}

/// Pushes `.github/workflows/NAME.yml` for each name with its events. Returns the commit.
async fn add(world: &World, branch: &str, workflows: &[(&str, &str)]) -> String {
    let file = |(name, on): &(&str, &str)| (format!(".github/workflows/{name}.yml"), workflow(on));
    let files = Vec::from_iter(workflows.iter().map(file));
    let files = Vec::from_iter(
        files
            .iter()
            .map(|(path, content)| (path.as_str(), content.as_str())),
    );
    world.commit(branch, &files).await
}

/// Asserts values of a run's `github.event` by their JSON pointers.
async fn assert_event(world: &World, run: &Run, expected: Value) {
    let event = world.definition(run).await["github"]["event"].take();
    for (pointer, field) in expected.as_object().unwrap() {
        assert_eq!(
            event.pointer(pointer).unwrap_or(&Value::Null),
            field,
            "{pointer} in {event}"
        );
    }
}

/// Sends a request below the repository's path as alice, which must succeed.
async fn change(world: &World, line: &str, body: Value) {
    let request = api::request("alice", &line.replacen(' ', " /repos/alice/project", 1));
    let response = world.forge.send(request.json(&body)).await;
    assert!(response.status < 300, "{line}: {}", response.text());
}
