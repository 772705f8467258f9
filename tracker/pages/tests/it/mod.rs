//! Tests of the tracker's pages, with a browser that runs no scripts.
mod conversation;
mod cost;
mod editor;
mod lists;
mod planning;
mod pulls;
mod sub_issues;
mod templates;
mod transfer;

use platform_testkit::api::send;
use platform_testkit::forge::Builder;
use platform_testkit::{Browser, Response, TestForge};
use serde_json::json;
use tracker_core::Tracker;
use tracker_pages::IssuePagesModule;

const ISSUES: &str = "/alice/project/issues";
const NEW: &str = "/alice/project/issues/new";
const FIRST: &str = "/alice/project/issues/1";
const SCRIPT: &str = "\"><script>alert(1)</script>";

/// A forge with alice's public `project` and private `secret`. bob may only read the former.
struct Site {
    forge: TestForge,
    alice: Browser,
    bob: Browser,
}

async fn start() -> Site {
    start_on(TestForge::builder()).await
}

async fn start_on(builder: Builder) -> Site {
    let builder = builder.modules(|state| {
        let tracker = Tracker::new(state);
        vec![Box::new(IssuePagesModule::new(&tracker)), Box::new(tracker)]
    });
    // As in the binary. Only with a probe does a request's rendering budget follow it into blocking calls.
    let forge = (builder.start_with(|it| it.probe = Some(Default::default))).await;
    forge.user("alice").await;
    forge.user("bob").await;
    for (name, private) in [("project", false), ("secret", true)] {
        send(
            &forge,
            "alice",
            "POST /user/repos",
            json!({"name": name, "private": private}),
            201,
        )
        .await;
    }
    let (alice, bob) = (
        Browser::sign_in(&forge, "alice").await,
        Browser::sign_in(&forge, "bob").await,
    );
    Site { forge, alice, bob }
}

/// Opens an issue in a repository of alice, and returns its page.
async fn open(browser: &Browser, repo: &str, fields: &[(&str, &str)]) -> String {
    let new = format!("/alice/{repo}/issues/new");
    browser
        .follow(&browser.upload(&new, &new, fields, &[]).await)
        .await
}

/// Submits one of the first issue's forms, and returns the page after it.
async fn act(browser: &Browser, action: &str, fields: &[(&str, &str)]) -> String {
    follow(
        browser,
        &browser
            .submit(FIRST, &format!("{FIRST}/{action}"), fields)
            .await,
    )
    .await
}

async fn comment(browser: &Browser, fields: &[(&str, &str)]) -> Response {
    browser
        .upload(FIRST, &format!("{FIRST}/comments"), fields, &[])
        .await
}

/// Follows a redirect without sending its fragment.
async fn follow(browser: &Browser, response: &Response) -> String {
    assert_eq!(response.status, 303, "{}", main_of(&response.text()));
    browser
        .page(
            response
                .header("location")
                .unwrap()
                .split('#')
                .next()
                .unwrap(),
        )
        .await
}

/// Creates a label or a milestone in `project`, and returns its id.
async fn create(browser: &Browser, what: &str, fields: &[(&str, &str)]) -> String {
    let new = format!("/alice/project/{what}/new");
    let page = browser
        .follow(&browser.submit(&new, &new, fields).await)
        .await;
    let name = fields[0]
        .1
        .replace('"', "&quot;")
        .replace('<', "&lt;")
        .replace('>', "&gt;");
    let row = page
        .split("<li")
        .find(|row| row.contains(&format!("aria-label=\"Edit {name}\"")))
        .unwrap();
    between(row, &format!("action=\"/alice/project/{what}/"), "/").to_owned()
}

fn between<'a>(text: &'a str, start: &str, end: &str) -> &'a str {
    text.split_once(start).unwrap().1.split_once(end).unwrap().0
}

/// Returns a page's content without its icons, for messages.
fn main_of(page: &str) -> String {
    let main = page.split_once("<main").map_or(page, |(_, main)| main);
    main.split("<svg")
        .map(|part| part.split_once("</svg>").map_or(part, |(_, rest)| rest))
        .collect::<Vec<_>>()
        .join("\n")
}

/// Asserts that a page has each text, lacks each that begins with `!`, and has no script of a user.
#[track_caller]
fn check(page: &str, texts: &[&str]) {
    for text in texts.iter().chain(&["!<script>"]) {
        let holds = text
            .strip_prefix('!')
            .map_or_else(|| page.contains(text), |text| !page.contains(text));
        assert!(holds, "{text}: {}", main_of(page));
    }
}

#[track_caller]
fn refused(response: &Response, status: u16, texts: &[&str]) {
    assert_eq!(response.status, status, "{}", main_of(&response.text()));
    check(&response.text(), texts);
}
