//! Tests of suggested reviewers and related items.

mod accuracy;

use domain::Viewer;
use review_reviews::Reviews;
use review_suggestions::Suggestions;
use review_testkit::Harness;
use serde_json::{Value, json};

/// Commits a file on `main` with another author or a trailer.
async fn commit_with(harness: &Harness, path: &str, option: &str) {
    harness.checkout("main").await;
    harness.commit_here(&[(path, option)]).await;
    harness
        .git(&["commit", "-q", "--amend", "--no-edit", option])
        .await;
    harness.push("main").await;
}

fn logins(suggested: &Value) -> Vec<&str> {
    let all = suggested.as_array().unwrap().iter();
    all.map(|it| it["user"]["login"].as_str().unwrap())
        .collect()
}

async fn start() -> Harness {
    Harness::start(|_, pulls| {
        (
            Vec::new(),
            vec![
                Box::new(Reviews::new(pulls)),
                Box::new(Suggestions::new(pulls)),
            ],
        )
    })
    .await
}

/// Opens a pull request by alice that changes one file.
async fn open(harness: &Harness, branch: &str, path: &str) -> u64 {
    harness.commit(branch, &[(path, branch)]).await;
    harness.open("alice", branch).await
}

#[tokio::test]
async fn reviewers_come_from_files_reviews_and_load() {
    let harness = start().await;
    let accounts = &harness.forge.forge.accounts;
    for (name, path) in [
        ("bob", "db/pool.rs"),
        ("carol", "db/pool.rs"),
        ("alice", "web/page.rs"),
    ] {
        let user = accounts.by_name(name).await.unwrap().unwrap();
        accounts
            .verify_email(&user, &user.email, None)
            .await
            .unwrap();
        commit_with(&harness, path, &format!("--author={name} <{}>", user.email)).await;
    }
    // carol wrote the file too, but has no access; the author is never suggested.
    open(&harness, "pool", "db/pool.rs").await;
    let suggested = harness.get("/pulls/1/suggested-reviewers").await;
    assert_eq!(logins(&suggested), ["bob"]);
    assert_eq!(
        suggested[0]["reasons"],
        json!(["wrote 1 change to these files"])
    );

    harness
        .send(
            "bob",
            "POST /pulls/1/reviews",
            json!({ "event": "APPROVED" }),
            200,
        )
        .await;
    open(&harness, "page", "web/other.rs").await;
    let request = json!({ "reviewers": ["bob"] });
    harness
        .send("alice", "POST /pulls/2/requested_reviewers", request, 201)
        .await;
    open(&harness, "limit", "db/pool.rs").await;
    let suggested = harness.get("/pulls/3/suggested-reviewers").await;
    let reasons = [
        "wrote 1 change to these files",
        "reviewed 1 change to these files",
        "reviewed 1 change by the author",
        "has 1 pending review here",
    ];
    assert_eq!(suggested[0]["reasons"], json!(reasons));
    assert_eq!(suggested[0]["score"], 1.0);
    harness
        .call("alice", "GET /pulls/99/suggested-reviewers", 404)
        .await;
}

#[tokio::test]
async fn related_items_share_files_or_words() {
    let harness = start().await;
    for (branch, path, title) in [
        ("pool", "db/pool.rs", "Reuse sockets"),
        ("page", "web/page.rs", "Show connection limits on the page"),
        ("logo", "web/logo.svg", "Add a logo"),
        ("limit", "db/pool.rs", "Add a connection limit"),
    ] {
        let edit = format!("PATCH /pulls/{}", open(&harness, branch, path).await);
        harness
            .send("alice", &edit, json!({ "title": title }), 201)
            .await;
    }
    let (repository, suggestions) = (harness.repository().await, Suggestions::new(&harness.pulls));
    let pull = harness.pulls.find(&repository, 4).await.unwrap().unwrap();
    let related = suggestions
        .related(&Viewer::Anonymous, &repository, &pull)
        .await
        .unwrap();
    let related = Vec::from_iter(
        related
            .iter()
            .map(|it| (it.issue.number, it.reason.as_str())),
    );
    assert_eq!(
        related,
        [(1, "changes the same file"), (2, "has a similar title")]
    );
}
