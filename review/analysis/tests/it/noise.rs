//! What the review leaves unsaid, and its effect on merging.

use review_reviews::Reviews;
use serde_json::json;

use crate::review_analysis::{CONFIG, Config, STYLE, Site, fields};

#[tokio::test]
async fn a_library_gets_one_comment_on_breaking_changes_which_its_changelog_settles() {
    let site = Site::start(Config::default()).await;
    let code = |parameters: &str| {
        String::from_iter((0..20).map(|it| format!("def f{it}({parameters}): pass\n")))
    };
    let (old, new) = (code("a"), code("a, *, b: list[int]"));
    let manifest = "[project]\nclassifiers = ['Topic :: Software Development :: Libraries']\n";
    site.commit(
        "main",
        &[
            ("app/a.py", &old),
            ("sdk/a.py", &old),
            ("sdk/pyproject.toml", manifest),
        ],
    )
    .await;
    let review = site
        .open_with(&[
            ("app/a.py", &new),
            ("sdk/a.py", &new),
            ("sdk/pyproject.toml", ""),
        ])
        .await;
    assert_eq!(
        fields(&review["breaking_changes"], "path"),
        ["sdk/a.py"; 20].join(" ")
    );
    let review = site
        .update(&[("CHANGELOG.md", "* `f1` needs `b`.\n")])
        .await;
    assert_eq!(review["total_count"], 19);
    let reviews = site.get("/pulls/1/reviews").await;
    assert_eq!(fields(&reviews, "comments_count"), "0");
    assert!(
        fields(&reviews, "body").contains("`def f2(a, *, b: list[int])`"),
        "{reviews}"
    );

    site.commit("main", &[(CONFIG, "review: {libraries: [app/]}")])
        .await;
    let review = site
        .update(&[("CHANGELOG.md", "* Breaking: pass `b`.\n")])
        .await;
    assert_eq!(review["total_count"], 0);
    assert_eq!(review["breaking_changes"][19]["path"], "app/a.py");
}

#[tokio::test]
async fn threads_count_only_if_the_review_blocks_or_a_reviewer_joins_them() {
    let site = Site::start(Config::default()).await;
    site.open_with(&[("a.py", STYLE)]).await;
    let (repository, reviews) = (site.repository().await, Reviews::new(&site.pulls));
    let pull = site.pulls.find(&repository, 1).await.unwrap().unwrap();
    let unresolved = async || {
        reviews
            .summary(&repository, &pull)
            .await
            .unwrap()
            .unresolved_threads
    };
    for blocking in [true, false] {
        site.run("bob", json!({ "blocking": blocking })).await;
        assert_eq!(unresolved().await, u64::from(blocking));
    }
    let reply = format!(
        "POST /pulls/1/comments/{}/replies",
        site.get("/pulls/1/comments").await[0]["id"]
    );
    for (user, expected) in [("carol", 0), ("bob", 1)] {
        site.send(user, &reply, json!({ "body": "True." }), 201)
            .await;
        assert_eq!(unresolved().await, expected);
    }
}
