//! Tests of merging, through REST and real git.

mod after;
mod auto;
mod code_owners;
mod crash;
mod criss_cross;
mod last_push;
mod locks;
mod methods;
mod organizations;
mod queue;
mod removal;
mod requirements;
mod signing;
mod squash;
mod stack_property;
mod stacks;
mod suites;

use std::ops::Deref;
use std::sync::{Arc, Mutex};

use frontend_core::{AppState, Module};
use frontend_orgs::OrgsModule;
use platform_jobs::{JobError, Progress, Registry, Role};
use platform_testkit::forge::Builder;
use platform_testkit::pulls::Project;
use platform_testkit::{Response, TestForge, manual_clock};
use review_merge::{MergeGroupChanged, Merger};
use review_protection::Protection;
use review_pulls::Pulls;
use review_reviews::Reviews;
use runtime::ManualClock;
use serde_json::{Value, json};
use tracker_core::{Change, IssueChanged, Tracker};

/// A module that records events.
#[derive(Clone, Debug, Default)]
struct Events {
    groups: Arc<Mutex<Vec<MergeGroupChanged>>>,
    changes: Arc<Mutex<Vec<Change>>>,
}

impl Module for Events {
    fn register_jobs(&self, registry: &mut Registry) {
        registry.subscribe("test", self.clone(), |all, event: MergeGroupChanged| {
            all.groups.lock().unwrap().push(event);
            async { Ok::<_, JobError>(Progress::Done) }
        });
        registry.subscribe("test", self.clone(), |all, event: IssueChanged| {
            all.changes.lock().unwrap().push(event.change);
            async { Ok::<_, JobError>(Progress::Done) }
        });
    }
}

/// A [`Project`] on a manual clock.
struct World {
    project: Project,
    clock: ManualClock,
    events: Events,
}

impl Deref for World {
    type Target = Project;

    fn deref(&self) -> &Project {
        &self.project
    }
}

fn merger(state: &Arc<AppState>) -> Merger {
    let reviews = Reviews::new(&Pulls::new(&Tracker::new(state)));
    Merger::new(&reviews, &Protection::new(state))
}

impl World {
    async fn start() -> Self {
        Self::start_on(TestForge::builder()).await
    }

    async fn start_on(builder: Builder) -> Self {
        Self::start_as(builder, Role::All).await
    }

    async fn start_as(builder: Builder, role: Role) -> Self {
        let ((runtime, clock), events) = (manual_clock(), Events::default());
        let recorder = events.clone();
        let builder = builder.runtime(runtime);
        let builder = builder.modules(move |state| {
            let merger = merger(state);
            vec![
                Box::new(merger.reviews.pulls.tracker.clone()),
                Box::new(tracker_api::IssueApiModule::new(
                    &merger.reviews.pulls.tracker,
                )),
                Box::new(merger.reviews.pulls.clone()),
                Box::new(merger.reviews.clone()),
                Box::new(merger.protection.clone()),
                Box::new(merger),
                Box::new(OrgsModule::new(state)),
                Box::new(recorder.clone()),
            ]
        });
        let forge = builder.start_with(move |config| config.job_role = role);
        let project = Project::create(Box::pin(forge).await).await;
        Self {
            project,
            clock,
            events,
        }
    }

    /// Returns a service on the first frontend, with locks of its own.
    fn merger(&self) -> Merger {
        merger(self.forge.frontend().state())
    }

    /// Commits a new file to an existing branch through REST, and returns the response.
    async fn add_file(&self, user: &str, branch: &str, path: &str) -> Value {
        let file = json!({"content": "eA==", "branch": branch});
        self.send(user, &format!("POST /contents/{path}"), file, 201)
            .await
            .json()
    }

    /// Has bob commit a file of a new branch's name through REST, and propose it. Returns the number.
    async fn propose_by_rest(&self, branch: &str) -> u64 {
        let file = json!({"content": "eA==", "new_branch": branch});
        self.send("bob", &format!("POST /contents/{branch}"), file, 201)
            .await;
        self.open("bob", branch).await
    }

    /// Has bob propose a branch that adds a file of its name. Returns the number and the head.
    async fn propose(&self, branch: &str) -> (u64, String) {
        let head = self.commit(branch, &[(branch, branch)]).await;
        (self.open("bob", branch).await, head)
    }

    async fn merge(&self, user: &str, number: u64, body: Value, status: u16) -> Response {
        self.send(user, &format!("POST /pulls/{number}/merge"), body, status)
            .await
    }

    /// Asserts that bob's request for a merge commit is refused with this text.
    async fn refused(&self, number: u64, text: &str) {
        let refusal = self
            .merge("bob", number, json!({"do": "merge"}), 405)
            .await
            .text();
        assert!(refusal.contains(text), "{refusal}");
    }

    /// Runs the jobs, and returns whether a pull request is merged then.
    async fn is_merged(&self, number: u64) -> bool {
        self.forge.run_jobs().await;
        self.get(&format!("/pulls/{number}")).await["merged"] == true
    }

    /// Protects `main`, leaving pushes to it allowed.
    async fn protect(&self, mut rule: Value) {
        rule["rule_name"] = json!("main");
        rule["enable_push"] = json!(true);
        self.send("alice", "POST /branch_protections", rule, 201)
            .await;
    }

    async fn report(&self, commit: &str, state: &str) {
        let status = json!({"context": "ci", "state": state});
        self.send("alice", &format!("POST /statuses/{commit}"), status, 201)
            .await;
    }

    async fn review(&self, user: &str, number: u64, event: &str) -> Value {
        let review = json!({"event": event, "body": "reviewed"});
        self.send(user, &format!("POST /pulls/{number}/reviews"), review, 200)
            .await
            .json()
    }

    async fn main(&self) -> String {
        self.tip("alice", "refs/heads/main").await.unwrap()
    }

    /// Checks out `main` and formats its newest commits on the first-parent line.
    async fn log(&self, format: &str, count: usize) -> String {
        self.checkout("main").await;
        let (format, count) = (format!("--format={format}"), format!("-{count}"));
        self.git(&["log", "--first-parent", &format, &count]).await
    }

    /// Runs the jobs, and removes and returns the reasons for which pending merges ended.
    async fn take_reasons(&self) -> Vec<String> {
        self.forge.run_jobs().await;
        let changes = std::mem::take(&mut *self.events.changes.lock().unwrap());
        let reasons = changes.into_iter().filter_map(|change| match change {
            Change::AutoMergeDisabled { reason } | Change::Dequeued { reason } => Some(reason),
            _ => None,
        });
        reasons.collect()
    }
}
