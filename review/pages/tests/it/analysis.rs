//! The tab of the automated review.

use platform_testkit::Browser;
use platform_testkit::pulls::Project;
use review_analysis::Analyzer;
use review_dashboard::DashboardModule;
use review_findings::{Config, Findings, ScanModule};
use review_suggestions::Suggestions;

use crate::review_pages::{PULL, assert_has, start_with};

async fn start() -> Project {
    Box::pin(start_with(|reviews, pages| {
        let (pulls, config) = (
            &reviews.pulls,
            Config {
                scanning: false,
                ..Config::default()
            },
        );
        let findings = Findings::new(&pulls.tracker.state, config);
        let analyzer = Analyzer::new(&findings, reviews, &Suggestions::new(pulls), None);
        let scans = ScanModule::new(&findings, pulls, Vec::new());
        vec![
            Box::new(scans),
            Box::new(DashboardModule::new(&findings, pulls)),
            Box::new(pages.with_analysis(&analyzer)),
            Box::new(analyzer),
            Box::new(platform_testkit::Tables(registry_core::SCHEMA)),
        ]
    }))
    .await
}

#[tokio::test]
async fn the_tab_shows_the_review_and_offers_what_the_visitor_may_do() {
    let project = start().await;
    let base = [
        (".devflow/code-review.yml", "review:\n  <b>: 1"),
        ("app/api.py", "def send(a):\n    pass\n"),
        // Only a published library has breaking changes.
        (
            "pyproject.toml",
            "[project]\nname = \"app\"\nclassifiers = [\"Topic :: Software Development :: Libraries\"]\n",
        ),
    ];
    project.commit_here(&base).await;
    project
        .git(&[
            "commit",
            "-q",
            "--amend",
            "--no-edit",
            "--author=alice <alice@noreply.localhost>",
        ])
        .await;
    project.push("main").await;
    let files = [
        ("app/api.py", "def send(a, b):\n    if a == None: pass\n"),
        ("logo.png", "\0\0"),
    ];
    let head = project.commit("topic", &files).await;
    project.open("bob", "topic").await;
    project.wait_for_head(1, &head).await;

    let (bob, tab) = (
        Browser::sign_in(&project.forge, "bob").await,
        format!("{PULL}/review"),
    );
    let parts = [
        "Completed",
        "code-review.yml, line 2",
        "&lt;b&gt;",
        "None is compared",
        "Before: ",
        "logo.png: binary",
    ];
    assert_has(&bob.page(&tab).await, &parts);
    assert_has(
        &bob.page(&tab).await,
        &["/dismiss", "Request a review from alice"],
    );
    assert_has(
        &bob.page(PULL).await,
        &[&tab, "(suggested)", "review[bot]", "!href=\"/review[bot]"],
    );
    assert_has(
        &bob.follow(&bob.submit(&tab, &tab, &[]).await).await,
        &["will run again"],
    );
    crate::review_pages::act(&bob, "request", &[("user", "alice")]).await;
    assert_has(&bob.page(PULL).await, &["!(suggested)"]);
    let carol = Browser::sign_in(&project.forge, "carol").await;
    assert_has(
        &carol.page(&tab).await,
        &["None is compared", "Requested", "!/dismiss", "!Run again"],
    );
    assert_eq!(carol.post(&tab, &[]).await.status, 403);
}

#[tokio::test]
async fn the_form_of_the_tab_dismisses_a_finding() {
    let project = start().await;
    let head = project
        .commit("topic", &[("a.py", "if a == None: pass\n")])
        .await;
    project.open("bob", "topic").await;
    project.wait_for_head(1, &head).await;
    let id = &project.get("/pulls/1/ai-review").await["findings"][0]["id"];
    let (bob, tab) = (
        Browser::sign_in(&project.forge, "bob").await,
        format!("{PULL}/review"),
    );
    assert_has(&bob.page(&tab).await, &["None is compared"]);

    let action = format!("/alice/project/security/findings/{id}/dismiss");
    let response = bob
        .submit(&tab, &action, &[("comment", "On purpose")])
        .await;
    assert_eq!(response.header("location"), Some(tab.as_str()));
    let parts = ["was dismissed", "No open findings", "!None is compared"];
    assert_has(&bob.follow(&response).await, &parts);
    let finding = project.get(&format!("/security/findings/{id}")).await;
    let fields =
        ["state", "dismissed_reason", "dismissed_comment"].map(|name| finding[name].clone());
    assert_eq!(fields, ["dismissed", "false positive", "On purpose"]);
}
