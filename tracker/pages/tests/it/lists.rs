//! The lists, their search and their bulk changes.

use frontend_ui::format::encode_query;
use platform_testkit::Browser;

use crate::tracker_pages::{
    ISSUES, SCRIPT, Site, act, between, check, comment, create, open, refused, start,
};

/// Searches in the repository, with the titles that they list.
const SEARCHES: &[(&str, &str)] = &[
    ("", "C B A"),
    ("is:open", "C A"),
    ("IS:Closed", "B"),
    ("label:BUG label:\"help wanted\"", "A"),
    ("label:missing,bug sort:created-asc", "A B"),
    ("label:missing", ""),
    ("-label:bug", "C"),
    ("no:label", "C"),
    ("author:bob", "C"),
    ("mentions:bob", "B"),
    ("no:assignee no:milestone", "C B"),
    ("milestone:\"v 1\"", "A"),
    ("milestone:missing", ""),
    ("panic", "C A"),
    ("\"kernel panic\"", "C"),
    (
        "is:open label:bug author:alice assignee:@me sort:votes",
        "A",
    ),
    ("is:open sort:votes", "A C"),
    (SCRIPT, ""),
];

/// Returns the titles that a search lists.
async fn found(browser: &Browser, path: &str, query: &str) -> String {
    let page = browser
        .page(&format!("{path}?q={}", encode_query(query)))
        .await;
    let rows = page
        .split_once("issue-list")
        .unwrap()
        .1
        .split("class=\"name\"")
        .skip(1);
    rows.map(|row| between(row, ">", "<"))
        .collect::<Vec<_>>()
        .join(" ")
}

#[tokio::test]
async fn qualifiers_filter_and_sort() {
    let Site { forge, alice, bob } = start().await;
    check(&alice.page(ISSUES).await, &["No open issues"]);
    let bug = create(&alice, "labels", &[("name", "bug")]).await;
    let help = create(&alice, "labels", &[("name", "help wanted")]).await;
    let milestone = create(&alice, "milestones", &[("title", "v 1")]).await;
    open(
        &alice,
        "project",
        &[
            ("title", "A"),
            ("label", &bug),
            ("label", &help),
            ("milestone", &milestone),
        ],
    )
    .await;
    open(
        &alice,
        "project",
        &[("title", "B"), ("label", &bug), ("body", "ask @bob")],
    )
    .await;
    open(&bob, "project", &[("title", "C"), ("body", "kernel panic")]).await;
    open(&alice, "secret", &[("title", "D")]).await;
    act(&alice, "assign-self", &[]).await;
    act(&alice, "pin", &[]).await;
    act(&bob, "posts/body/react", &[("add", "+1")]).await;
    comment(&bob, &[("body", "a panic here too")]).await;
    alice
        .submit(
            ISSUES,
            &format!("{ISSUES}/bulk"),
            &[("issue", "2"), ("close", "completed")],
        )
        .await;
    for &(query, titles) in SEARCHES {
        assert_eq!(found(&alice, ISSUES, query).await, titles, "{query}");
    }
    for (query, titles) in [
        ("author:@me", "D B A"),
        ("assignee:@me", "A"),
        ("repo:alice/secret", "D"),
        ("label:bug user:alice", "B A"),
    ] {
        assert_eq!(found(&alice, "/issues", query).await, titles, "{query}");
    }
    check(
        &forge.get(ISSUES).await.text(),
        &[
            "2 Open",
            "1 Closed",
            "aria-label=\"Pinned\"",
            "Issues <span class=\"counter\">2<",
            "!/bulk",
        ],
    );
}

#[tokio::test]
async fn a_search_that_cannot_work_says_why() {
    let Site { forge, bob, .. } = start().await;
    check(
        &bob.page("/pulls").await,
        &["Review requested", "You have no open pull requests"],
    );
    for (query, message) in [
        ("is:odd", "does not support “is:odd”"),
        ("author:carol", "no account “carol”"),
        ("assignee:@me", "Sign in"),
        ("author:alice author:bob", "cannot have both"),
        ("assignee:bob no:assignee", "cannot have both"),
        ("milestone:a milestone:b", "cannot have both"),
        ("is:open state:closed", "cannot have both"),
    ] {
        refused(
            &forge
                .get(&format!("{ISSUES}?q={}", encode_query(query)))
                .await,
            422,
            &[message, &format!("value=\"{query} \"")],
        );
    }
}

#[tokio::test]
async fn lists_are_paged_and_changed_in_bulk() {
    let Site {
        alice,
        bob,
        forge: _forge,
    } = start().await;
    let bug = create(&alice, "labels", &[("name", "bug")]).await;
    for number in 1..=31 {
        open(&bob, "project", &[("title", &format!("T{number}"))]).await;
    }
    check(&bob.page(ISSUES).await, &[">T2<", "!>T1<", "?page=2"]);
    check(
        &bob.page(&format!("{ISSUES}?page=2")).await,
        &[">T1<", "!>T2<"],
    );
    let (bulk, fields) = (
        format!("{ISSUES}/bulk"),
        [
            ("issue", "3"),
            ("issue", "99"),
            ("issue", "5"),
            ("label", &*bug),
        ],
    );
    assert_eq!(bob.post(&bulk, &fields).await.status, 403);
    check(
        &alice
            .follow(&alice.submit(ISSUES, &bulk, &fields).await)
            .await,
        &["Updated 2 of 3. #99: not found."],
    );
    assert_eq!(found(&bob, ISSUES, "label:bug").await, "T5 T3");
    alice
        .submit(ISSUES, &bulk, &[("issue", "5"), ("unlabel", &bug)])
        .await;
    assert_eq!(found(&bob, ISSUES, "label:bug").await, "T3");
}
