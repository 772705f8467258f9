//! Tests of the REST routes and pages of runs.

mod browser;
mod logs;
mod pages;
mod rest;

use std::ops::Deref;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use ci_artifacts::Artifacts;
use ci_engine::{Conclusion, EnvironmentRules, Job, JobId, Json, NewRun, Progress, Run, Step};
use ci_logs::{Logs, Row};
use ci_protocol::runner::Task;
use ci_testkit::Harness;
use ci_web::RunsModule;
use domain::permissions::AccessLevel;
use domain::{AccountId, User};
use frontend_code::CodeModule;
use frontend_home::HomeModule;
use frontend_orgs::OrgsModule;
use platform_db::sql;
use platform_outbound::{HttpClient, OutboundConfig};
use platform_testkit::{Browser, api};
use review_pulls::Pulls;
use serde_json::Value;
use tracker_core::Tracker;

const ONE_JOB: &str = "name: CI
on: push
jobs:
  test:
    runs-on: [linux, x64]
    permissions: {actions: write}
    steps: [{name: Build, run: make}, {name: Test, run: make test}]";

const TWO_JOBS: &str = "name: CI
on: push
jobs:
  build: {runs-on: linux, steps: [{run: make}]}
  test: {needs: build, runs-on: linux, steps: [{run: make test}]}";

const DEPLOYMENT: &str = "on: push
jobs:
  deploy: {runs-on: linux, environment: production, steps: [{run: make deploy}]}";

/// The id of the environment `production`.
const PRODUCTION: i64 = 5;

struct Site {
    harness: Harness,
    logs: Logs,
    /// A browser in which alice is signed in.
    browser: Browser,
}

impl Deref for Site {
    type Target = Harness;

    fn deref(&self) -> &Harness {
        &self.harness
    }
}

impl Site {
    async fn start() -> Self {
        let first = Arc::new(OnceLock::new());
        let slot = Arc::clone(&first);
        let harness = Harness::start(
            |_| {},
            move |engine| {
                let http = HttpClient::new(&OutboundConfig::default()).unwrap();
                let (logs, artifacts) = (Logs::new(engine, http), Artifacts::new(engine));
                let (runs, tracker) = (
                    RunsModule::new(engine, &logs, &artifacts),
                    Tracker::new(&engine.state),
                );
                let pulls = Pulls::new(&tracker);
                slot.get_or_init(|| logs.clone());
                vec![
                    Box::new(CodeModule),
                    Box::new(HomeModule),
                    Box::new(logs),
                    Box::new(artifacts),
                    Box::new(runs),
                    Box::new(tracker),
                    Box::new(pulls),
                    Box::new(OrgsModule::new(&engine.state)),
                ]
            },
        );
        let harness = Box::pin(harness).await;
        Self {
            browser: Browser::sign_in(&harness.forge, "alice").await,
            harness,
            logs: first.get().unwrap().clone(),
        }
    }

    /// Sends a REST request as alice, and returns the `id` of its response.
    async fn send(&self, line: &str, body: Value) -> i64 {
        let response = self
            .forge
            .send(api::request("alice", line).json(&body))
            .await;
        assert!(response.status < 300, "{line}: {}", response.text());
        response.json()["id"].as_i64().unwrap()
    }

    async fn set_workflows(&self, columns: &str) {
        let update = sql!(format!("UPDATE ci_workflows SET {columns}"));
        self.engine.db.execute(update).await.unwrap();
    }

    async fn add_reader(&self, user: &User) {
        let repositories = &self.forge.forge.repositories;
        repositories
            .put_collaborator(&self.repository, user, AccessLevel::Read)
            .await
            .unwrap();
    }

    async fn protect_production(&self, reviewer: AccountId) {
        let rules = Json(EnvironmentRules {
            users: vec![reviewer],
            ..EnvironmentRules::default()
        });
        let insert = "INSERT INTO ci_environments (id, repository_id, name, name_key, rules, created, updated) \
                      VALUES ($1, $2, 'production', 'production', $3, 0, 0)";
        self.engine
            .db
            .execute(sql!(insert, PRODUCTION, self.repository.key, rules))
            .await
            .unwrap();
    }

    /// Starts a run of pull request 1 from a fork of bob's.
    async fn fork_run(&self) -> Run {
        let new = NewRun {
            event: "pull_request".to_owned(),
            head_branch: "feature".to_owned(),
            base_branch: "main".to_owned(),
            pull_number: Some(1),
            actor_id: Some(self.bob.id),
            is_fork: true,
            needs_approval: true,
            ..self.new_run(ONE_JOB)
        };
        self.start_run(new).await
    }

    async fn job_of(&self, task: &Task) -> Job {
        self.engine.find_job(JobId(task.id)).await.unwrap().unwrap()
    }

    /// Appends rows to a task's log, and returns the index of the first.
    async fn print<T: ToString>(&self, task: &Task, rows: impl IntoIterator<Item = T>) -> u64 {
        let (job, time) = (self.job_of(task).await, self.engine.db.now());
        let rows = Vec::from_iter(rows.into_iter().map(|text| Row {
            time,
            text: text.to_string(),
        }));
        let first = self.logs.read(&job, 0, 1).await.unwrap().total;
        for (rows, index) in rows.chunks(5000).zip((first..).step_by(5000)) {
            Box::pin(self.logs.append(&job, index, rows, false))
                .await
                .unwrap();
        }
        first
    }

    /// Reports that a step has printed these rows in two seconds, and whether it has ended.
    async fn step<T: ToString>(
        &self,
        task: &Task,
        index: usize,
        rows: &[T],
        conclusion: Option<Conclusion>,
    ) {
        let (old, now) = (
            self.job_of(task).await.steps[index].clone(),
            self.engine.db.now(),
        );
        let first = self.print(task, rows.iter().map(T::to_string)).await;
        self.clock.advance(Duration::from_secs(2));
        let step = Step {
            conclusion,
            started: old.started.or(Some(now)),
            completed: conclusion.map(|_| self.engine.db.now()),
            log_index: old.started.map_or(first, |_| old.log_index),
            log_length: old.log_length + rows.len() as u64,
            ..old
        };
        self.report(
            task,
            Progress {
                steps: vec![(index, step)],
                ..Progress::default()
            },
        )
        .await;
    }
}

fn page_of(run: &Run) -> String {
    format!("/alice/app/{}", run.page_path())
}

/// Asserts that a page has each of the parts between ` | `, and lacks those that start with `!`.
#[track_caller]
fn assert_has(page: &str, parts: &str) {
    let is_wrong = |part: &&str| {
        part.strip_prefix('!')
            .map_or(!page.contains(*part), |part| page.contains(part))
    };
    let wrong = Vec::from_iter(parts.split(" | ").filter(is_wrong));
    assert!(
        wrong.is_empty(),
        "{wrong:?} in {}",
        page.rsplit("<main").next().unwrap()
    );
}
