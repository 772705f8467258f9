//! Comparing branches and opening a pull request.

use platform_testkit::Browser;

use crate::review_pages::{PULL, assert_has, start};

const NEW: &str = "/alice/project/pulls/new";

#[tokio::test]
async fn a_draft_is_opened_from_a_fork_with_the_template() {
    let project = start().await;
    project
        .commit("main", &[(".github/pull_request_template.md", "## Why\n")])
        .await;
    project.fork("carol").await;
    project
        .commit("carol:fix", &[("a.txt", "<new line>\n")])
        .await;
    let carol = Browser::sign_in(&project.forge, "carol").await;
    assert_has(
        &carol.page(NEW).await,
        &["Choose a branch", "value=\"carol:fix\""],
    );
    let in_fork = carol.page("/carol/project/pulls/new?head=fix").await;
    assert_has(
        &in_fork,
        &["Propose fix to alice/project", "head=carol/project%3Afix"],
    );
    let url = &format!("{NEW}?base=main&head=carol%3Afix");
    let anonymous = Browser::new(&project.forge).page(url).await;
    assert_has(&anonymous, &["Sign in</a> to open", "!Create as draft"]);
    let parts = [
        "without conflicts",
        "value=\"change a.txt\"",
        "## Why",
        "&lt;new line&gt;",
    ];
    assert_has(&carol.page(url).await, &parts);

    let refused = carol
        .upload(url, url, &[("title", " "), ("body", "Kept")], &[])
        .await;
    assert_eq!(refused.status, 422);
    assert_has(&refused.text(), &["Kept</textarea>", "field-error"]);
    let fields = [
        ("title", "<b>Fix</b>"),
        ("draft", "true"),
        ("maintainer_edit", "true"),
    ];
    let page = carol
        .follow(&carol.upload(url, url, &fields, &[]).await)
        .await;
    assert_has(
        &page,
        &[
            "&lt;b&gt;Fix",
            "is a draft",
            "carol:fix",
            "Maintainers may push",
        ],
    );
    assert_has(&carol.page(url).await, &[PULL, "!Create as draft"]);
    assert_has(&carol.page("/alice/project/pulls").await, &["&lt;b&gt;Fix"]);
}

#[tokio::test]
async fn the_comparison_says_what_stands_in_the_way() {
    let project = start().await;
    project.commit("topic", &[("README.md", "one\n")]).await;
    project.commit("main", &[("README.md", "two\n")]).await;
    let bob = Browser::sign_in(&project.forge, "bob").await;
    for (query, status, text) in [
        ("head=topic", 200, "1 file has conflicts"),
        ("head=main", 200, "There is nothing to merge"),
        ("head=%3Cx%3E", 404, "&lt;x&gt;&quot; does not exist"),
        ("base=nothing&head=topic", 404, "base branch"),
    ] {
        let response = bob.get(&format!("{NEW}?{query}")).await;
        assert_eq!(response.status, status, "{query}");
        assert_has(&response.text(), &[text]);
    }
}
