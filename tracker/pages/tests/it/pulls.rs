//! The parts of these pages that pull requests use.

use std::sync::{Arc, OnceLock};

use axum::Router;
use axum::routing::get;
use domain::Viewer;
use frontend_core::{AppState, Module};
use maud::html;
use platform_db::Batch;
use platform_testkit::api::send;
use platform_testkit::{Browser, TestForge};
use serde_json::json;
use tracker_core::{Change, NewIssue, Reviewer, Tracker, Verdict};
use tracker_pages::IssuePagesModule;
use tracker_templates::PullTemplates;
use tracker_ui::Conversation;

use crate::tracker_pages::templates::push;
use crate::tracker_pages::{FIRST, SCRIPT, check};

const PULL: &str = "/alice/project/pulls/1";

/// Serves the shared parts at a pull request's address.
#[derive(Debug)]
struct PullPage(Tracker);

impl Module for PullPage {
    fn page_routes(&self) -> Router<Arc<AppState>> {
        let show = async |page: Conversation| {
            let custom =
                |change: &Change| (*change == Change::Queued).then(|| html! { "own markup" });
            let timeline = page
                .timeline()
                .await
                .unwrap()
                .render(|entry| custom(&entry.change));
            html! { (page.header("")) (timeline) (page.reply_form()) }.into_string()
        };
        Router::new()
            .route("/{owner}/{repo}/pulls/{index}", get(show))
            .layer(axum::Extension(self.0.clone()))
    }
}

/// Starts a forge in which alice's `project` has a pull request with these changes.
async fn start(changes: Vec<Change>) -> (TestForge, Tracker) {
    let slot = Arc::new(OnceLock::new());
    let shared = Arc::clone(&slot);
    let builder = TestForge::builder().modules(move |state| {
        let tracker = shared.get_or_init(|| Tracker::new(state)).clone();
        vec![
            Box::new(IssuePagesModule::new(&tracker)),
            Box::new(PullPage(tracker.clone())),
            Box::new(tracker),
        ]
    });
    let forge = builder.start().await;
    let (tracker, alice) = (slot.get().unwrap().clone(), forge.user("alice").await);
    send(
        &forge,
        "alice",
        "POST /user/repos",
        json!({"name": "project"}),
        201,
    )
    .await;
    let (actor, viewer) = (alice.id, Viewer::with_password(alice));
    let repo = forge
        .forge
        .repositories
        .find_as(&viewer, "alice", "project")
        .await
        .unwrap()
        .unwrap();
    let (mut batch, new) = (
        Batch::new(),
        NewIssue {
            title: "Change".to_owned(),
            ..NewIssue::default()
        },
    );
    let pull = tracker
        .prepare_pull(&mut batch, &viewer, &repo, new, false, 0)
        .await
        .unwrap()
        .issue;
    let request = Change::ReviewRequested {
        reviewer: Reviewer::User(actor),
    };
    for change in std::iter::once(request).chain(changes) {
        tracker.record(&mut batch, &pull, actor, change).unwrap();
    }
    tracker.db.execute(batch).await.unwrap();
    (forge, tracker)
}

#[tokio::test]
async fn a_pull_request_shares_the_timeline() {
    let (old, new, text) = ("a".repeat(40), "b".repeat(40), || SCRIPT.to_owned());
    let changes = vec![
        Change::HeadPushed {
            old,
            new: new.clone(),
            is_forced: true,
            commits: Vec::new(),
        },
        Change::BaseChanged {
            old: text(),
            new: text(),
        },
        Change::ReviewSubmitted {
            review: 1,
            verdict: Verdict::Approved,
        },
        Change::Queued,
        Change::Dequeued { reason: text() },
        Change::Merged {
            commit: new.clone(),
            base: text(),
        },
        Change::BranchDeleted { branch: text() },
    ];
    let (forge, _) = start(changes).await;
    let alice = Browser::sign_in(&forge, "alice").await;
    let page = alice.follow(&alice.get(FIRST).await).await;
    let commit = format!("/alice/project/commit/{new}");
    check(
        &page,
        &[
            "requested a review",
            "force-pushed",
            "base branch",
            "approved",
            "own markup",
            "!added this to",
        ],
    );
    check(
        &page,
        &[
            "from the merge queue",
            "Merged",
            &commit,
            "deleted the branch",
            "!Reopen",
        ],
    );
}

#[tokio::test]
async fn the_forms_of_issues_lead_back_to_a_pull_request() {
    let (forge, _) = start(Vec::new()).await;
    let alice = Browser::sign_in(&forge, "alice").await;
    let added = alice
        .upload(
            PULL,
            &format!("{FIRST}/comments"),
            &[("body", "Thanks")],
            &[],
        )
        .await;
    assert!(
        added
            .header("location")
            .unwrap()
            .starts_with(&format!("{PULL}#issuecomment-"))
    );
    assert_eq!(
        alice
            .post(&format!("{FIRST}/assign-self"), &[])
            .await
            .header("location"),
        Some(PULL)
    );
    check(
        &alice
            .page("/pulls?q=assignee:@me+review-requested:@me")
            .await,
        &[PULL],
    );
    check(&alice.page("/issues?q=assignee:@me").await, &["!>Change<"]);
}

#[tokio::test]
async fn pull_request_templates_are_a_file_or_a_directory() {
    let (forge, tracker) = start(Vec::new()).await;
    let files = [
        ("docs/pull_request_template.md", "Second"),
        (".github/PULL_REQUEST_TEMPLATE.md", "\u{feff}First\r\n"),
        (".github/PULL_REQUEST_TEMPLATE/release.md", "Release"),
        (".gitea/pull_request_template.yml", "name: Form"),
        (".forgejo/pull_request_template/fix.md", "Fix"),
        (".gitlab/merge_request_templates/Default.md", "Third"),
        (".gitlab/merge_request_templates/Docs.md", "/label ~a\nDocs"),
    ];
    push(&forge, &files).await;
    let repo = forge
        .forge
        .repositories
        .find("alice", "project")
        .await
        .unwrap()
        .unwrap();
    let found = PullTemplates::load(&tracker.state.git, &repo)
        .await
        .unwrap();
    let chosen = [None, Some("Release.md"), Some("other.md")]
        .map(|name| found.choose(name).map(|it| it.content.as_str()));
    assert_eq!(chosen, [Some("First\n"), Some("Release"), None]);
    let contents = Vec::from_iter(found.templates.iter().map(|it| it.content.as_str()));
    assert_eq!(contents, ["Release", "Fix", "Docs"]);
    assert_eq!(found.faults[0].path, ".gitea/pull_request_template.yml");
}
