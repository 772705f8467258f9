//! The tab with the changed files, used without scripts.

use platform_testkit::Browser;
use platform_testkit::pulls::Project;
use serde_json::json;

use crate::review_pages::start;

const PULL: &str = "/alice/project/pulls/1";
const FILES: &str = "/alice/project/pulls/1/files";

pub(crate) fn url(rest: &str) -> String {
    format!("{FILES}{rest}")
}

/// Opens bob's pull request 1, which changes line 2 of `a.txt`. Returns alice's browser too.
pub(crate) async fn with_pull() -> (Project, Browser) {
    let project = start().await;
    project
        .commit("main", &[("a.txt", "one\ntwo\nthree\n")])
        .await;
    project
        .commit("topic", &[("a.txt", "one\n<second>\nthree\n")])
        .await;
    project.open("bob", "topic").await;
    let alice = Browser::sign_in(&project.forge, "alice").await;
    (project, alice)
}

/// Asserts that HTML has these parts in this order.
#[track_caller]
pub(crate) fn assert_in_order(html: &str, parts: &[&str]) {
    parts
        .iter()
        .fold(html, |rest, part| match rest.split_once(part) {
            Some((_, after)) => after,
            None => panic!("no {part} in {rest}"),
        });
}

pub(crate) async fn comment(
    browser: &Browser,
    query: &str,
    fields: &[(&str, &str)],
) -> platform_testkit::Response {
    browser
        .submit(
            &url(&format!("/comment?back=/files&{query}")),
            &url("/comment"),
            fields,
        )
        .await
}

#[tokio::test]
async fn a_review_goes_from_pending_comments_to_a_verdict() {
    let (project, alice) = with_pull().await;
    let bob = Browser::sign_in(&project.forge, "bob").await;
    let anonymous = Browser::new(&project.forge).page(FILES).await;
    assert!(anonymous.contains("&lt;second&gt;") && !anonymous.contains("diff-comment"));

    let refused = comment(
        &alice,
        "path=a.txt&line=R2",
        &[("body", "Kept text"), ("start", "3")],
    )
    .await;
    assert_eq!(refused.status, 422);
    assert_in_order(
        &refused.text(),
        &["first line must not be after", "Kept text"],
    );
    comment(&alice, "path=a.txt&line=L2", &[("body", "Why remove?")]).await;
    let saved = comment(
        &alice,
        "path=a.txt&line=R2",
        &[("body", "Ask @bob"), ("start", "1")],
    )
    .await;
    let order = [
        "Finish your review",
        "diff-0L2",
        "Pending",
        "Why remove?",
        "diff-0R2",
        "lines 1–2",
        "href=\"/bob\"",
        "diff-0R3",
    ];
    assert_in_order(&alice.follow(&saved).await, &order);
    assert_in_order(
        &alice.page(&url("?style=split")).await,
        &["diff-0R2", "Why remove?", "diff-empty", "Ask", "diff-0R3"],
    );
    for page in [FILES, PULL] {
        assert!(!bob.page(page).await.contains("Why remove?"));
    }

    let fields = [("verdict", "changes_requested"), ("body", "See **below**")];
    let submitted = alice.submit(FILES, &url("/review"), &fields).await;
    assert_in_order(
        &alice.follow(&submitted).await,
        &[
            "<strong>below</strong>",
            "a.txt",
            "old line 2",
            "Why remove?",
        ],
    );
    let own = bob
        .post(
            &url("/review"),
            &[("verdict", "approved"), ("body", "Kept text")],
        )
        .await;
    assert_in_order(&own.text(), &["your own pull request", "Kept text"]);
}

#[tokio::test]
async fn the_conversation_has_replies_edits_resolving_and_dismissal() {
    let (project, alice) = with_pull().await;
    let bob = Browser::sign_in(&project.forge, "bob").await;
    let first = json!({"path": "a.txt", "old_position": 2, "body": "Why remove?"});
    let review = json!({"event": "REQUEST_CHANGES", "comments": [first]});
    project
        .send("alice", "POST /pulls/1/reviews", review, 200)
        .await;
    let id = project.get("/pulls/1/comments").await[0]["id"].to_string();
    comment(
        &bob,
        &format!("reply={id}"),
        &[("body", "Typo"), ("single", "true")],
    )
    .await;
    comment(&alice, &format!("edit={id}"), &[("body", "Why change?")]).await;
    bob.post(
        &url("/change"),
        &[("change", "resolve"), ("id", &id), ("back", "")],
    )
    .await;
    assert_in_order(
        &bob.page(PULL).await,
        &["Resolved by bob", "edited", "Why change?", "Typo"],
    );
    let dismissed = alice
        .submit(
            PULL,
            &url("/change"),
            &[("change", "dismiss"), ("message", "Answered")],
        )
        .await;
    assert_in_order(&alice.follow(&dismissed).await, &["Dismissed", "Answered"]);
}

#[tokio::test]
async fn an_approval_names_the_head_that_the_page_showed() {
    let (project, alice) = with_pull().await;
    let seen = project.tip("alice", "refs/heads/topic").await.unwrap();
    assert!(
        alice
            .page(FILES)
            .await
            .contains(&format!("name=\"commit\" value=\"{seen}\""))
    );
    project.commit("topic", &[("b.txt", "unseen\n")]).await;
    let submitted = alice
        .post(
            &url("/review"),
            &[("verdict", "approved"), ("commit", &seen)],
        )
        .await;
    assert!(
        alice
            .follow(&submitted)
            .await
            .contains("not the last commit")
    );
    assert_eq!(project.get("/pulls/1/reviews").await[0]["stale"], true);
}

#[tokio::test]
async fn changes_since_a_review_leave_out_the_base_after_a_rebase() {
    let (project, alice) = with_pull().await;
    project
        .send(
            "alice",
            "POST /pulls/1/reviews",
            json!({"event": "APPROVED"}),
            200,
        )
        .await;
    let main = project
        .commit("main", &[("base.txt", "from the base\n")])
        .await;
    project.checkout("topic").await;
    project.git(&["rebase", "-q", &main]).await;
    project.push("topic").await;
    assert!(
        alice
            .page(&url("?since=review"))
            .await
            .contains("No new changes")
    );

    let first = project.commit("topic", &[("b.txt", "b\n")]).await;
    project.commit("topic", &[("c.txt", "c\n")]).await;
    for (query, expected) in [
        (String::new(), "a.txt b.txt c.txt"),
        ("since=review".to_owned(), "b.txt c.txt"),
        (format!("from={first}&to="), "c.txt"),
        (format!("from=&to={first}"), "a.txt b.txt"),
    ] {
        let html = alice.page(&url(&format!("?{query}"))).await;
        let paths = html
            .split("class=\"diff-path\">")
            .skip(1)
            .filter_map(|rest| rest.split('<').next());
        assert_eq!(paths.collect::<Vec<_>>().join(" "), expected, "{query}");
    }
    assert_eq!(alice.get(&url(&format!("?to={main}"))).await.status, 422);
}

#[tokio::test]
async fn a_suggestion_is_shown_as_a_diff_and_applied_with_one_button() {
    let (project, alice) = with_pull().await;
    let fields = [
        ("body", "Try:\r\n```suggestion\r\n2\r\n```\r\nThanks"),
        ("single", "true"),
    ];
    let saved = comment(&alice, "path=a.txt&line=R2", &fields).await;
    let order = [
        "Try:",
        "Suggested change",
        "diff-removed",
        "second",
        "diff-added",
        "Apply suggestion",
        "Add to batch",
        "Thanks",
    ];
    assert_in_order(&alice.follow(&saved).await, &order);
    let carol = Browser::sign_in(&project.forge, "carol").await;
    assert!(!carol.page(FILES).await.contains("Apply suggestion"));

    let shown = async || {
        let html = alice.page(FILES).await;
        let (_, rest) = html.split_once("name=\"comment\" value=\"").unwrap();
        rest.split('"').next().unwrap().to_owned()
    };
    let old = shown().await;
    let edit = format!("PATCH /pulls/comments/{}", old.split(':').next().unwrap());
    project
        .send(
            "bob",
            &edit,
            json!({"body": "```suggestion
other
```"}),
            200,
        )
        .await;
    let new = shown().await;
    for (id, expected) in [
        (&old, &["edited meanwhile", "Apply suggestion"][..]),
        (&new, &["Committed", "Outdated", "Applied"]),
        (&new, &["already applied"]),
    ] {
        let applied = alice
            .post(
                &url("/suggestions"),
                &[("comment", id.as_str()), ("back", "//other.example")],
            )
            .await;
        assert_eq!(applied.header("location"), Some(PULL));
        assert_in_order(&alice.follow(&applied).await, expected);
    }
}

#[tokio::test]
async fn viewed_files_are_collapsed_and_whitespace_can_be_hidden() {
    let (project, alice) = with_pull().await;
    let marked = alice
        .submit(FILES, &url("/viewed"), &[("viewed", "true")])
        .await;
    assert_in_order(
        &alice.follow(&marked).await,
        &["id=\"diff-0\"><details>", "aria-checked=\"true\""],
    );
    project
        .commit("topic", &[("a.txt", "one\n  two\nthree\n")])
        .await;
    assert_in_order(
        &alice.page(FILES).await,
        &["id=\"diff-0\"><details open>", "diff-added"],
    );
    assert!(
        alice
            .page(&url("?whitespace=ignore-all"))
            .await
            .contains("Only whitespace changed")
    );
}

#[tokio::test]
async fn many_files_long_files_and_long_lines_load_in_pieces() {
    let (project, alice) = with_pull().await;
    let names: Vec<_> = (0..5000)
        .map(|index| format!("many/{index:04}.txt"))
        .collect();
    let mut files: Vec<_> = names.iter().map(|name| (name.as_str(), "x\n")).collect();
    let (line, rows) = ("y".repeat(10 << 20), "row\n".repeat(20_000));
    files.extend([("line.txt", line.as_str()), ("long.txt", rows.as_str())]);
    project.commit("topic", &files).await;
    let on_line = json!({"path": "line.txt", "new_position": 1, "body": "Too long"});
    project
        .send("alice", "POST /pulls/1/comments", on_line, 201)
        .await;
    for (query, parts) in [
        (
            "",
            &[
                "5,003 changed files",
                "Too long",
                "?file=1",
                "?file=2",
                "many/0096.txt",
                "page=2",
            ][..],
        ),
        ("?page=51", &["many/4999.txt"]),
        ("?file=1", &["10,483,760 more bytes", "Too long"]),
        (
            "?file=2&page=20",
            &["id=\"diff-2R19001\"", "id=\"diff-2R20000\""],
        ),
    ] {
        let html = alice.page(&url(query)).await;
        assert!(html.len() < 600_000, "{query}: {} bytes", html.len());
        assert_in_order(&html, parts);
    }
}
