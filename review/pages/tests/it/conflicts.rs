//! Resolving conflicts.

use platform_testkit::Browser;
use platform_testkit::pulls::Project;
use serde_json::json;

use crate::review_pages::{PULL, assert_has, start};

const PAGE: &str = "/alice/project/pulls/1/conflicts";

/// Opens a pull request whose README conflicts with that of `main`. Returns the head and the base.
async fn conflict(project: &Project, user: &str, branch: &str, text: &str) -> [String; 2] {
    let head = project.commit(branch, &[("README.md", text)]).await;
    project.open(user, branch).await;
    [
        head,
        project.commit("main", &[("README.md", "base\n")]).await,
    ]
}

#[tokio::test]
async fn each_conflict_gets_its_resolution_and_other_lines_stay() {
    let project = start().await;
    let text = |first: &str, last: &str| {
        format!("{first}\r\na\r\n=======\r\nb\nc\r\nd\r\ne\r\n{last}\r\nend")
    };
    project.commit("main", &[("a.txt", &text("1", "2"))]).await;
    let (ours, theirs) = (text("h1", "h2"), text("b1", "b2"));
    let files = [("README.md", "head\n"), ("a.txt", &ours), ("new", "head\n")];
    let head = project.commit("topic", &files).await;
    project.open("bob", "topic").await;
    let files = [
        ("README.md", "base\n"),
        ("a.txt", &theirs),
        ("new", "base\n"),
        ("other", "x"),
    ];
    let base = project.commit("main", &files).await;
    let bob = Browser::sign_in(&project.forge, "bob").await;
    assert_has(&bob.page(PULL).await, &[PAGE]);
    assert_has(&bob.page(PAGE).await, &["2 conflicts", "Keep topic (head)"]);
    let choices = [
        ("keep-0", "both"),
        ("keep-1", "text"),
        ("text-1", "x\ny"),
        ("keep-2", "base"),
        ("keep-3", "head"),
    ];
    assert_eq!(bob.submit(PAGE, PAGE, &choices[..4]).await.status, 422);
    let done = bob.submit(PAGE, PAGE, &choices).await;
    assert_has(&bob.follow(&done).await, &["Ready to merge"]);
    project.checkout("topic").await;
    assert_eq!(
        project.git(&["log", "-1", "--format=%P"]).await,
        format!("{head} {base}")
    );
    let read = |name| std::fs::read_to_string(project.work.join(name)).unwrap();
    assert_eq!(
        ["README.md", "a.txt", "new", "other"].map(read),
        ["head\nbase\n", &text("x\r\ny", "b2"), "head\n", "x"]
    );
}

#[tokio::test]
async fn a_resolution_needs_the_shown_commits_and_the_right_to_push() {
    let project = start().await;
    let [head, base] = conflict(&project, "bob", "topic", "head\n").await;
    let post = async |browser: &Browser, head: &str, base: &str| {
        let fields = [("head", head), ("base", base), ("keep-0", "head")];
        browser.post(PAGE, &fields).await.status
    };
    let carol = Browser::sign_in(&project.forge, "carol").await;
    assert_has(&carol.page(PULL).await, &["!Resolve conflicts"]);
    assert_eq!(carol.get(PAGE).await.status, 403);
    assert_eq!(post(&carol, &head, &base).await, 403);
    let bob = Browser::sign_in(&project.forge, "bob").await;
    let new_head = project.commit("topic", &[("a", "a")]).await;
    assert_eq!(post(&bob, &head, &base).await, 409);
    let new_base = project.commit("main", &[("b", "b")]).await;
    assert_eq!(post(&bob, &new_head, &base).await, 409);
    let rule = json!({ "rule_name": "topic", "enable_push": false });
    project
        .send("alice", "POST /branch_protections", rule, 201)
        .await;
    assert!((400..500).contains(&post(&bob, &new_head, &new_base).await));
    assert_eq!(
        project.tip("alice", "refs/heads/topic").await,
        Some(new_head)
    );
}

#[tokio::test]
async fn the_merge_commit_goes_to_the_fork() {
    let project = start().await;
    project.fork("carol").await;
    conflict(&project, "carol", "carol:topic", "head\n").await;
    let carol = Browser::sign_in(&project.forge, "carol").await;
    let done = carol.submit(PAGE, PAGE, &[("keep-0", "both")]).await;
    assert_has(&carol.follow(&done).await, &["Ready to merge"]);
    project.checkout("carol:topic").await;
    assert_eq!(project.git(&["show", "HEAD:README.md"]).await, "head\nbase");
}

#[tokio::test]
async fn binary_and_ambiguous_conflicts_are_left_to_git() {
    for text in ["\0binary", "Heading\n=======\n"] {
        let project = start().await;
        let [head, base] = conflict(&project, "bob", "topic", text).await;
        let bob = Browser::sign_in(&project.forge, "bob").await;
        assert_has(&bob.page(PAGE).await, &["need git", "!Commit merge"]);
        let fields = [("keep-0", "head"), ("head", &head), ("base", &base)];
        assert_eq!(bob.post(PAGE, &fields).await.status, 409);
    }
}
