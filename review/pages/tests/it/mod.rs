//! Tests of the pages of pull requests, used without scripts.

mod analysis;
mod conflicts;
mod conversation;
mod files;
mod links;
mod lists;
mod merging;
mod new;
mod pasted_files;
mod reviewing;
mod stopped;

use frontend_core::Module;
use platform_testkit::forge::Builder;
use platform_testkit::pulls::Project;
use platform_testkit::{Browser, TestForge};
use review_merge::Merger;
use review_pages::PullPagesModule;
use review_protection::Protection;
use review_pulls::Pulls;
use review_reviews::Reviews;
use tracker_core::Tracker;
use tracker_pages::IssuePagesModule;

const PULL: &str = "/alice/project/pulls/1";

async fn start() -> Project {
    Box::pin(start_with(|_, pages| vec![Box::new(pages)])).await
}

/// Returns the module of the pages with those that a test adds.
type Finish = fn(&Reviews, PullPagesModule) -> Vec<Box<dyn Module>>;

async fn start_with(finish: Finish) -> Project {
    Box::pin(start_on(TestForge::builder(), finish)).await
}

async fn start_on(builder: Builder, finish: Finish) -> Project {
    let builder = builder.modules(move |state| {
        let (tracker, protection) = (Tracker::new(state), Protection::new(state));
        let pulls = Pulls::new(&tracker);
        let reviews = Reviews::new(&pulls);
        let merger = Merger::new(&reviews, &protection);
        let issues = IssuePagesModule::new(&tracker);
        let pages = finish(&reviews, PullPagesModule::new(&merger));
        let modules: [Box<dyn Module>; 6] = [
            Box::new(tracker),
            Box::new(protection),
            Box::new(pulls),
            Box::new(reviews),
            Box::new(merger),
            Box::new(issues),
        ];
        modules.into_iter().chain(pages).collect()
    });
    Project::create(builder.start().await).await
}

/// Opens bob's pull request 1 from `topic`. Returns its head, and the browsers of alice and bob.
async fn with_topic(project: &Project) -> (String, Browser, Browser) {
    let head = project.commit("topic", &[("a.txt", "one\n")]).await;
    project.open("bob", "topic").await;
    let alice = Browser::sign_in(&project.forge, "alice").await;
    (head, alice, Browser::sign_in(&project.forge, "bob").await)
}

/// Submits the form of an action that pull request 1 must offer, and returns the next page.
async fn act(browser: &Browser, action: &str, fields: &[(&str, &str)]) -> String {
    assert_has(
        &browser.page(PULL).await,
        &[&format!("name=\"action\" value=\"{action}\"")],
    );
    let (url, fields) = (
        format!("{PULL}/actions"),
        [&[("action", action)], fields].concat(),
    );
    browser
        .follow(&browser.submit(PULL, &url, &fields).await)
        .await
}

/// Asserts that HTML has these parts, and lacks those that begin with `!`.
#[track_caller]
fn assert_has(html: &str, parts: &[&str]) {
    let main = html.split_once("<main").map_or(html, |(_, main)| main);
    for part in parts {
        let holds = part
            .strip_prefix('!')
            .map_or(main.contains(part), |part| !main.contains(part));
        assert!(holds, "{part}: {main}");
    }
}
