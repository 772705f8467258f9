//! Tests of insights, on activity that the real features record under a manual clock.

mod browser;
mod code;
mod figures;
mod visibility;

use std::ops::Deref;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use ci_engine::Conclusion;
use ci_testkit::Harness;
use domain::Viewer;
use domain::permissions::AccessLevel;
use frontend_code::CodeModule;
use frontend_home::HomeModule;
use frontend_orgs::OrgsModule;
use platform_testkit::api;
use platform_testkit::git::git;
use registry_core::{FileContent, NewVersion, PackageKey, Registry, RegistryModule};
use reporting_insights::InsightsModule;
use review_merge::Merger;
use review_protection::Protection;
use review_pulls::Pulls;
use review_reviews::Reviews;
use serde_json::{Value, json};
use tracker_api::IssueApiModule;
use tracker_core::Tracker;

const HOUR: u64 = 3600;
const DAY: u64 = 24 * HOUR;
const ALICE: &str = "Alice <alice@example.org>";

/// The private repository `alice/app`, to which bob may write.
struct Site {
    harness: Harness,
    insights: InsightsModule,
    registry: Arc<Registry>,
}

impl Deref for Site {
    type Target = Harness;

    fn deref(&self) -> &Harness {
        &self.harness
    }
}

/// Returns Python code with one function of each complexity.
fn functions(complexities: &[usize]) -> String {
    let function = |complexity: &usize| {
        format!(
            "def f(x):\n{}    return 0\n",
            "    if x:\n        x -= 1\n".repeat(complexity - 1)
        )
    };
    complexities.iter().map(function).collect()
}

impl Site {
    async fn start() -> Self {
        let first = Arc::new(OnceLock::new());
        let slot = Arc::clone(&first);
        let harness = Harness::start(
            |_| {},
            move |engine| {
                let state = &engine.state;
                let (tracker, insights) = (Tracker::new(state), InsightsModule::new(state));
                let (pulls, registry) = (
                    Pulls::new(&tracker),
                    Registry::new(state, registry_core::Config::default()),
                );
                let (reviews, protection) = (Reviews::new(&pulls), Protection::new(state));
                slot.get_or_init(|| (insights.clone(), Arc::clone(&registry)));
                vec![
                    Box::new(CodeModule),
                    Box::new(HomeModule),
                    Box::new(OrgsModule::new(state)),
                    Box::new(tracker.clone()),
                    Box::new(IssueApiModule::new(&tracker)),
                    Box::new(pulls.clone()),
                    Box::new(reviews.clone()),
                    Box::new(protection.clone()),
                    Box::new(Merger::new(&reviews, &protection)),
                    Box::new(RegistryModule::new(&registry)),
                    Box::new(insights),
                ]
            },
        );
        let harness = Box::pin(harness).await;
        let repositories = &harness.forge.forge.repositories;
        repositories
            .put_collaborator(&harness.repository, &harness.bob, AccessLevel::Write)
            .await
            .unwrap();
        let (insights, registry) = first.get().unwrap().clone();
        Self {
            harness,
            insights,
            registry,
        }
    }

    /// Advances the clock, and runs the jobs that are due.
    async fn pass(&self, seconds: u64) {
        // A job that is still running would time out when the clock jumps.
        self.forge.run_jobs().await;
        self.clock.advance(Duration::from_secs(seconds));
        self.forge.run_jobs().await;
    }

    /// Sends a REST request that must succeed. `~` stands for the path of `alice/app`.
    async fn send(&self, user: &str, line: &str, body: Value) -> Value {
        let request = api::request(user, &line.replace('~', "/repos/alice/app")).json(&body);
        let response = self.forge.send(request).await;
        assert!(response.status < 300, "{line}: {}", response.text());
        serde_json::from_slice(&response.body).unwrap_or_default()
    }

    /// Returns the report of `alice/app`, once its index is up to date.
    async fn report(&self, query: &str) -> Value {
        let line = format!("GET /repos/alice/app/insights?{query}");
        api::call(&self.forge, "alice", &line, 200).await;
        self.forge.run_jobs().await;
        let report = api::call(&self.forge, "alice", &line, 200).await.json();
        assert_eq!(report["code"]["pending"], false);
        report
    }

    /// Runs git in the one working copy.
    async fn git(&self, arguments: &[&str]) -> String {
        git(&self.forge.path("work"), arguments).await
    }

    /// Commits files in the working copy, dated some days before the clock's time.
    async fn commit(&self, author: &str, days_ago: u64, files: &[(&str, &str)]) -> String {
        let (work, mut parent) = (self.forge.path("work"), String::new());
        if work.exists() {
            parent = format!("parent {}\n", self.git(&["rev-parse", "HEAD"]).await);
        } else {
            std::fs::create_dir(&work).unwrap();
            self.git(&["init", "-q"]).await;
        }
        for (path, content) in files {
            std::fs::create_dir_all(work.join(path).parent().unwrap()).unwrap();
            std::fs::write(work.join(path), content).unwrap();
        }
        self.git(&["add", "-A"]).await;
        let (tree, time) = (
            self.git(&["write-tree"]).await,
            self.engine.db.now().seconds() - days_ago * DAY,
        );
        let text = format!(
            "tree {tree}\n{parent}author {author} {time} +0000\ncommitter {author} {time} +0000\n\nChange\n"
        );
        std::fs::write(work.join(".git/commit"), text).unwrap();
        let commit = self
            .git(&["hash-object", "-w", "-t", "commit", ".git/commit"])
            .await;
        self.git(&["update-ref", "HEAD", &commit]).await;
        commit
    }

    /// Force-pushes the working copy's commit as alice.
    async fn upload(&self, repository: &str, branch: &str) {
        let url = self.forge.url("alice", repository);
        self.git(&["push", "-q", &url, &format!("+HEAD:refs/heads/{branch}")])
            .await;
    }

    /// Opens a pull request by alice from a new branch, and returns its number.
    async fn open_pull(&self, branch: &str) -> Value {
        self.commit(ALICE, 0, &[(branch, branch)]).await;
        self.upload("alice/app", branch).await;
        let new = json!({ "title": branch, "head": branch, "base": "main" });
        self.send("alice", "POST ~/pulls", new).await["number"].take()
    }

    async fn review(&self, user: &str, pull: &Value, event: &str) {
        self.send(
            user,
            &format!("POST ~/pulls/{pull}/reviews"),
            json!({ "event": event, "body": "Text" }),
        )
        .await;
    }

    /// Runs a workflow of one job, with an environment if its name is not empty.
    async fn build(&self, environment: &str, seconds: u64, conclusion: Conclusion) {
        let environment = if environment.is_empty() {
            String::new()
        } else {
            format!("environment: {environment}, ")
        };
        let workflow = format!(
            "on: push\njobs:\n  main: {{runs-on: linux, {environment}steps: [{{run: make}}]}}"
        );
        let task = self.take(&self.run(&workflow).await, "main").await;
        self.pass(seconds).await;
        self.finish(&task, conclusion).await;
    }

    /// Publishes a version of `owner/name` as alice, and downloads it.
    async fn publish(&self, package: &str, version: &str, downloads: u32) {
        let (owner, name) = package.split_once('/').unwrap();
        let key = PackageKey {
            owner: owner.into(),
            package_type: "generic".into(),
            name: name.into(),
        };
        let (alice, registry) = (Viewer::with_password(self.alice.clone()), &self.registry);
        let new = NewVersion {
            name: version.into(),
            files: vec![("file".into(), FileContent::Inline("content".into()))],
            ..NewVersion::default()
        };
        Box::pin(registry.publish(registry.open(&alice, key.clone()).await.unwrap(), &new))
            .await
            .unwrap();
        let found = registry
            .find_download(&key, version, "file")
            .await
            .unwrap()
            .unwrap();
        let download = registry.read(&alice, found).await.unwrap();
        (0..downloads).for_each(|_| registry.count_download(&download));
        registry.flush_downloads().await;
    }
}
