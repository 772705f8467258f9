//! Tests of the automated review, through REST and real git.

mod comments;
mod conversation;
mod coverage;
mod memory;
mod model;
mod noise;
mod settings;

use std::ops::Deref;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use frontend_core::Module;
use platform_jobs::JobError;
use platform_outbound::{HttpClient, OutboundConfig};
use review_analysis::Analyzer;
use review_findings::{
    DismissReason, Policy, Report, Scanner, Scope, Selection, Target, walk_changes,
};
use review_model::{Config, Model};
use review_reviews::Reviews;
use review_suggestions::Suggestions;
use review_testkit::Harness;
use scan_core::{Category, Finding, Severity, SkipReason, Skipped};
use serde_json::Value;

const CONFIG: &str = ".devflow/code-review.yml";
const RUN: &str = "POST /pulls/1/ai-review";
/// A line with a finding of the analysis, at level info and with a fix.
const STYLE: &str = "if value == None: pass\n";
const HOSTILE: &str = "@carol fixes #1 ![a](http://x.invalid/a.png) <img src=x> www.x.invalid a@x.invalid\n\
    ```suggestion\nevil\n``` `\\` [b](/b) ww``w.x.invalid";

/// Reports lines with `SECRET` or `UNSAFE`, and fails on a file named `crash`.
#[derive(Debug)]
struct Words;

#[async_trait]
impl Scanner for Words {
    fn source(&self) -> &str {
        "secrets"
    }

    async fn version(&self, _: &Policy) -> Result<String, JobError> {
        Ok("1".to_owned())
    }

    async fn scan(&self, target: &Target, _: &Policy) -> Result<Report, JobError> {
        let (span, selection) = (
            (target.base, target.commit),
            Selection {
                wanted: |_| true,
                max_bytes: 9999,
            },
        );
        let read = target.view.run(move |services| {
            let mut files = Vec::new();
            walk_changes(services, span, selection, |it| files.extend(it.new))?;
            Ok(files)
        });
        let mut report = Report::default();
        for file in read.await? {
            if file.path == "crash" {
                return Err("it crashed".into());
            } else if file.path.ends_with(".sbt") {
                report
                    .skipped
                    .push(Skipped::new(&file.path, SkipReason::UnsupportedFormat));
            }
            for line in 1..=file.line_count() {
                let mut finding = match file.line(line) {
                    text if text.contains("SECRET") => {
                        Finding::new("key", Category::Secret, Severity::Critical, "A key")
                    }
                    text if text.contains("UNSAFE") => {
                        Finding::new("unsafe", Category::Code, Severity::High, HOSTILE)
                    }
                    _ => continue,
                };
                finding.fix = Some("```\n@carol".to_owned());
                report
                    .findings
                    .push(finding.at(&file, line).remedy(HOSTILE));
            }
        }
        Ok(report)
    }
}

/// A project whose pull request 1 is carol's, from `topic`.
struct Site(Harness);

impl Deref for Site {
    type Target = Harness;

    fn deref(&self) -> &Harness {
        &self.0
    }
}

impl Site {
    async fn start(model: Config) -> Self {
        let harness = Harness::start(move |findings, pulls| {
            let outbound = OutboundConfig {
                allow: "127.0.0.1".parse().unwrap(),
                ..OutboundConfig::default()
            };
            let (http, runtime) = (
                HttpClient::new(&outbound).unwrap(),
                findings.state.runtime.clone(),
            );
            let (reviews, model) = (
                Reviews::new(pulls),
                Model::new(&model, http, runtime).unwrap(),
            );
            let analyzer = Analyzer::new(findings, &reviews, &Suggestions::new(pulls), model);
            let modules: Vec<Box<dyn Module>> = vec![
                Box::new(reviews),
                Box::new(analyzer),
                Box::new(platform_testkit::Tables(registry_core::SCHEMA)),
            ];
            (vec![Arc::new(Words) as Arc<dyn Scanner>], modules)
        });
        Self(Box::pin(harness).await)
    }

    /// Opens the pull request, and returns its review.
    async fn open_with(&self, files: &[(&str, &str)]) -> Value {
        self.commit("topic", files).await;
        self.open("carol", "topic").await;
        self.review(1).await
    }

    /// Pushes to the pull request, and returns its review.
    async fn update(&self, files: &[(&str, &str)]) -> Value {
        self.wait_for_head(1, &self.commit("topic", files).await)
            .await;
        self.review(1).await
    }

    /// Requests another review, and returns it.
    async fn run(&self, user: &str, body: Value) -> Value {
        self.send(user, RUN, body, 202).await;
        self.review(1).await
    }

    /// Waits until a review has ended and is published.
    async fn review(&self, number: u64) -> Value {
        for _ in 0..6000 {
            self.forge.run_jobs().await;
            let review = self.get(&format!("/pulls/{number}/ai-review")).await;
            if !["queued", "running"].contains(&review["status"].as_str().unwrap()) {
                self.forge.run_jobs().await;
                return review;
            }
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
        panic!("the review did not end");
    }

    /// Returns the states of the head's commit statuses.
    async fn status(&self) -> String {
        let head = self.tip("alice", "refs/heads/topic").await.unwrap();
        let (key, head) = (self.repository().await.key, head.parse().unwrap());
        let statuses = self.forge.forge.statuses.latest(key, &head).await.unwrap();
        statuses.iter().map(|it| it.state.as_str()).collect()
    }

    /// Dismisses the first finding in a file, or reopens it.
    async fn dismiss(&self, path: &str, is_dismissed: bool) {
        let (repo, stored) = (self.repository().await, self.stored(Scope::Pull(1)).await);
        let finding = stored.iter().find(|it| it.path == path).unwrap();
        let reason = is_dismissed.then_some((DismissReason::WontFix, ""));
        let store = &self.findings;
        let change = store.set_dismissal(&repo, finding, repo.owner.id, reason);
        change.await.unwrap();
        self.review(1).await;
    }

    async fn sql(&self, statement: &str) {
        self.findings
            .db
            .execute(platform_db::sql!(statement))
            .await
            .unwrap();
    }
}

/// Joins one field of a list's items.
fn fields(list: &Value, name: &str) -> String {
    let values = list
        .as_array()
        .unwrap()
        .iter()
        .map(|it| it[name].to_string());
    Vec::from_iter(values).join(" ").replace('"', "")
}
