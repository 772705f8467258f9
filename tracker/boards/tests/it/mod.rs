//! Tests of boards and burndowns, through REST and through pages without scripts.
mod boards;
mod burndown;
mod cards;
mod pages;
mod privacy;
mod rules;

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use domain::{Repository, Viewer};
use frontend_orgs::OrgsModule;
use platform_db::{Batch, sql};
use platform_testkit::script::Script;
use platform_testkit::{TestForge, manual_clock};
use runtime::ManualClock;
use tracker_api::IssueApiModule;
use tracker_boards::BoardsModule;
use tracker_core::{Change, Issue, NewIssue, Tracker};
use tracker_pages::IssuePagesModule;

/// A forge with bob, carol and alice, who owns the public `project`.
struct World {
    script: Script,
    clock: ManualClock,
    tracker: Tracker,
    alice: Viewer,
}

async fn start() -> World {
    let (runtime, clock) = manual_clock();
    let slot = Arc::new(OnceLock::new());
    let shared = Arc::clone(&slot);
    let builder = TestForge::builder().runtime(runtime).modules(move |state| {
        let tracker = shared.get_or_init(|| Tracker::new(state));
        vec![
            Box::new(OrgsModule::new(state)),
            Box::new(tracker.clone()),
            Box::new(IssueApiModule::new(tracker)),
            Box::new(IssuePagesModule::new(tracker)),
            Box::new(BoardsModule::new(tracker)),
        ]
    });
    let forge = builder.start().await;
    let alice = Viewer::with_password(forge.user("alice").await);
    forge.user("bob").await;
    forge.user("carol").await;
    let mut world = World {
        script: Script::new(forge),
        clock,
        tracker: slot.get().unwrap().clone(),
        alice,
    };
    world
        .run("jobs\nalice POST /user/repos {\"name\":\"project\"} => 201")
        .await;
    world
}

impl World {
    async fn run(&mut self, script: &str) {
        self.script.run(script).await;
    }

    fn pass_days(&self, days: u64) {
        self.clock.advance(Duration::from_secs(days * 24 * 3600));
    }

    /// Returns the date that is some days from now.
    fn day(&self, offset: i64) -> String {
        frontend_core::time::day(self.tracker.db.now().seconds().cast_signed() + offset * 24 * 3600)
    }

    async fn repository(&self, owner: &str, name: &str) -> Repository {
        let repositories = &self.script.forge.forge.repositories;
        let found = repositories.find_as(&self.alice, owner, name).await;
        found.unwrap().unwrap()
    }

    /// Opens issues with these titles in `project`, and adds each to its first board as `$TITLE`.
    async fn add_cards(&mut self, titles: &[&str]) {
        for title in titles {
            let issue = format!(r#"alice POST ~/issues {{"title":"{title}"}}"#);
            let number = self.script.send(&issue).await.json()["number"].take();
            let add =
                format!(r#"alice POST ~/projects/1/cards {{"issue":{number}}} => 201 as {title}"#);
            self.run(&add).await;
        }
    }

    /// Opens a pull request as far as the tracker knows of it.
    async fn open_pull(&self, repository: &Repository, title: &str) -> Issue {
        let new = NewIssue {
            title: title.to_owned(),
            ..NewIssue::default()
        };
        let (tracker, mut batch) = (&self.tracker, Batch::new());
        let prepared = tracker.prepare_pull(&mut batch, &self.alice, repository, new, false, 0);
        let issue = Box::pin(prepared).await.unwrap().issue;
        tracker.db.execute(batch).await.unwrap();
        issue
    }

    async fn record(&self, issue: &Issue, change: Change) {
        let (actor, mut batch) = (self.alice.account().unwrap(), Batch::new());
        self.tracker
            .record(&mut batch, issue, actor, change)
            .unwrap();
        self.tracker.db.execute(batch).await.unwrap();
    }

    /// Runs the due jobs, and counts the rows of boards, columns and cards.
    async fn stored(&self) -> (u64, u64, u64) {
        self.script.forge.run_jobs().await;
        let counts = sql!(
            "SELECT (SELECT count(*) FROM project_boards) AS boards, \
             (SELECT count(*) FROM board_columns) AS lists, (SELECT count(*) FROM board_cards) AS cards"
        );
        self.tracker.db.fetch_one(counts).await.unwrap()
    }

    /// Copies the issue 1 of `project` `count` times, with a card for each copy on the only board.
    async fn fill_board(&self, count: u64) {
        let digits = "(SELECT 0 AS d UNION SELECT 1 UNION SELECT 2 UNION SELECT 3 UNION SELECT 4 \
             UNION SELECT 5 UNION SELECT 6 UNION SELECT 7 UNION SELECT 8 UNION SELECT 9)";
        let issues = format!(
            "INSERT INTO issues (id, repository_id, number, is_pull, author_id, created, updated, is_draft, \
             title, git_ref) SELECT n + 10000, repository_id, n + 10000, 0, author_id, created, updated, 0, \
             'copy', '' FROM issues, (SELECT a.d + 10 * b.d + 100 * c.d + 1000 * e.d AS n FROM {digits} AS a, \
             {digits} AS b, {digits} AS c, {digits} AS e) AS numbers WHERE number = 1 AND n < $1"
        );
        let cards = "INSERT INTO board_cards (board_id, id, issue_id, repository_id, column_id, sort_order, \
             moved, last_event, field_values) SELECT k.board_id, i.id, i.id, i.repository_id, k.id, i.id, 0, 0, '{}' \
             FROM issues i, board_columns k WHERE i.title = 'copy' AND k.sort_order = 0";
        let batch = vec![sql!(issues, count), sql!(cards)];
        self.tracker.db.execute(batch).await.unwrap();
    }
}

#[tokio::test]
async fn the_description_is_complete() {
    let ids = platform_testkit::openapi::check(&start().await.script.forge).await;
    for id in [
        "repoListProjects",
        "orgEditProjectCard",
        "issueGetMilestoneBurndown",
    ] {
        assert!(ids.iter().any(|it| it == id), "{id}");
    }
}
