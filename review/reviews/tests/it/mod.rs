//! Tests of reviews through REST and real git.

mod reviews;
mod suggestions;
mod threads;

use std::ops::Deref;
use std::sync::{Arc, OnceLock};

use platform_testkit::TestForge;
use platform_testkit::pulls::Project;
use review_pulls::Pulls;
use review_reviews::{ReviewSummary, Reviews};
use serde_json::{Value, json};
use tracker_core::Tracker;

/// The project with bob's pull request 1 from `topic`, which changes line 10 of `a.txt` to `ten`.
struct Harness {
    project: Project,
    reviews: Reviews,
}

impl Deref for Harness {
    type Target = Project;

    fn deref(&self) -> &Project {
        &self.project
    }
}

/// Returns 30 numbered lines, with some replaced by other text.
fn lines(replaced: &[(u32, &str)]) -> String {
    let line = |number| match replaced.iter().find(|(at, _)| *at == number) {
        Some((_, text)) => format!("{text}\n"),
        None => format!("line {number}\n"),
    };
    (1..=30).map(line).collect()
}

impl Harness {
    async fn start() -> Self {
        let service = Arc::new(OnceLock::new());
        let shared = Arc::clone(&service);
        let builder = TestForge::builder().modules(move |state| {
            let tracker = Tracker::new(state);
            let pulls = Pulls::new(&tracker);
            let reviews = shared.get_or_init(|| Reviews::new(&pulls)).clone();
            vec![Box::new(tracker), Box::new(pulls), Box::new(reviews)]
        });
        let project = Project::create(builder.start().await).await;
        project.commit("main", &[("a.txt", &lines(&[]))]).await;
        project
            .commit("topic", &[("a.txt", &lines(&[(10, "ten")]))])
            .await;
        project.open("bob", "topic").await;
        Self {
            project,
            reviews: service.get().unwrap().clone(),
        }
    }

    async fn review(&self, user: &str, options: Value) -> Value {
        self.send(user, "POST /pulls/1/reviews", options, 200)
            .await
            .json()
    }

    /// Publishes alice's comment on new lines, and returns its id.
    async fn comment(&self, path: &str, [start, end]: [u32; 2], body: &str) -> Value {
        let comment = json!({"path": path, "start_line": start, "new_position": end, "body": body});
        self.send("alice", "POST /pulls/1/comments", comment, 201)
            .await
            .json()["id"]
            .clone()
    }

    /// Lists fields of the items that a user gets at a path, as `a:b a:b`.
    async fn listed(&self, user: &str, path: &str, fields: &[&str]) -> String {
        let items = self.call(user, &format!("GET {path}"), 200).await.json();
        let item = |item: &Value| {
            let texts = fields
                .iter()
                .map(|field| item[field].to_string().trim_matches('"').to_owned());
            texts.collect::<Vec<_>>().join(":")
        };
        items
            .as_array()
            .unwrap()
            .iter()
            .map(item)
            .collect::<Vec<_>>()
            .join(" ")
    }

    /// Returns the summary of pull request 1 without waiting for any job.
    async fn summary(&self) -> ReviewSummary {
        let repository = self.repository().await;
        let pull = self
            .reviews
            .pulls
            .get(&domain::Viewer::Anonymous, &repository, 1)
            .await
            .unwrap();
        self.reviews.summary(&repository, &pull).await.unwrap()
    }

    /// Rebases `topic` onto `main` and force-pushes it. Returns the new head.
    async fn rebase(&self) -> String {
        let main = self.tip("alice", "refs/heads/main").await.unwrap();
        self.checkout("topic").await;
        self.git(&["rebase", "-q", &main]).await;
        self.push("topic").await;
        self.git(&["rev-parse", "HEAD"]).await
    }
}
