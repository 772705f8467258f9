//! Tests of pull requests through REST and real git.

mod audience;
mod forks;
mod lfs;
mod maintainers;
mod refs;
mod refusals;
mod rest;
mod reviewers;

use std::ops::Deref;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use domain::Viewer;
use frontend_admin::AdminModule;
use frontend_code::CodeModule;
use frontend_orgs::OrgsModule;
use platform_testkit::TestForge;
use platform_testkit::pulls::Project;
use review_pulls::{Pull, Pulls};
use serde_json::Value;
use tracker_core::Tracker;

/// The project, and the service that its forge runs.
struct Harness {
    project: Project,
    pulls: Pulls,
}

impl Deref for Harness {
    type Target = Project;

    fn deref(&self) -> &Project {
        &self.project
    }
}

impl Harness {
    async fn start() -> Self {
        let service = Arc::new(OnceLock::new());
        let shared = Arc::clone(&service);
        let builder = TestForge::builder().modules(move |state| {
            let tracker = Tracker::new(state);
            let pulls = shared.get_or_init(|| Pulls::new(&tracker)).clone();
            vec![
                Box::new(CodeModule),
                Box::new(AdminModule::new(state)),
                Box::new(OrgsModule),
                Box::new(tracker),
                Box::new(pulls),
            ]
        });
        let project = Project::create(builder.start().await).await;
        let pulls = service.get().unwrap().clone();
        Self { project, pulls }
    }

    /// Starts with bob's pull request 1 from `topic`, and returns its head.
    async fn with_pull() -> (Self, String) {
        let h = Self::start().await;
        let head = h.commit("topic", &[("a.txt", "one\ntwo\n")]).await;
        assert_eq!(h.open("bob", "topic").await, 1);
        (h, head)
    }

    async fn viewer(&self, name: &str) -> Viewer {
        let user = self.forge.forge.accounts.by_name(name).await.unwrap();
        Viewer::with_password(user.unwrap())
    }

    /// Returns a pull request as it is stored.
    async fn stored(&self, number: u64) -> Pull {
        let repository = self.repository().await;
        self.pulls.find(&repository, number).await.unwrap().unwrap()
    }

    /// Runs jobs until a condition holds.
    async fn until(&self, condition: impl AsyncFn() -> bool) {
        for _ in 0..3000 {
            self.forge.run_jobs().await;
            if condition().await {
                return;
            }
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
        panic!("the condition never held");
    }

    /// Returns the timeline of a pull request as `actor:type` words.
    async fn timeline(&self, number: u64) -> String {
        let (viewer, repository) = (self.viewer("alice").await, self.repository().await);
        let (issue, slice) = (
            self.stored(number).await.issue,
            domain::Slice {
                limit: 50,
                offset: 0,
            },
        );
        let entries =
            self.pulls
                .tracker
                .timeline(&viewer, &repository, &issue, Default::default(), slice);
        let words = entries.await.unwrap().items.into_iter().map(|entry| {
            let change = serde_json::to_value(&entry.change).unwrap();
            format!("{}:{}", entry.actor.name, change["type"].as_str().unwrap())
        });
        words.collect::<Vec<_>>().join(" ")
    }
}

/// Joins one field of each item of a list.
fn column(list: &Value, field: &str) -> String {
    let text = |item: &Value| item[field].to_string().trim_matches('"').to_owned();
    list.as_array()
        .unwrap()
        .iter()
        .map(text)
        .collect::<Vec<_>>()
        .join(" ")
}

/// Asserts that a value has the expected fields, at any depth.
#[track_caller]
fn assert_has(actual: &Value, expected: Value) {
    match expected {
        Value::Object(fields) => {
            fields
                .into_iter()
                .for_each(|(name, value)| match value.is_object() {
                    true => assert_has(&actual[&name], value),
                    false => assert_eq!(actual[&name], value, "{name} of {actual}"),
                })
        }
        expected => assert_eq!(*actual, expected),
    }
}
