use platform_testkit::Browser;
use serde_json::json;

use crate::frontend_rendered_diff::{assert_has, commit, start, switches};

#[tokio::test(flavor = "multi_thread")]
async fn a_comparison_links_a_renamed_document_and_no_other_file() {
    let project = start().await;
    let text = "Some words that stay.\n\n".repeat(9);
    project.commit("main", &[("a & b.md", &text)]).await;
    project.git(&["mv", "a & b.md", "c+#.MD"]).await;
    let files = [("c+#.MD", &*format!("{text}More")), ("d.txt", "text")];
    project.commit_here(&files).await;
    project.push("topic").await;

    let urls = switches(&project, "/alice/project/compare/main...topic").await;
    assert_eq!(urls.len(), 1);
    let rendered = project.forge.get(&urls[0]).await.text();
    assert_has(&rendered, &["added: </span><p>More</p>", "!diff-table"]);
    let source = format!("{}&display=source", urls[0]);
    let source = project.forge.get(&source).await.text();
    assert_has(&source, &["a &amp; b.md → c+#.MD", "diff-table"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn only_readers_get_a_diff_even_when_it_is_cached() {
    let project = start().await;
    let tip = project.commit("main", &[("README.md", "Secret")]).await;
    let page = "/alice/project/rendered-diff";
    let url = format!("{page}?new={tip}&new_path=README.md");
    assert_has(&project.forge.get(&url).await.text(), &["Secret"]);
    let private = json!({ "private": true });
    project.send("alice", "PATCH ", private, 200).await;
    let carol = Browser::sign_in(&project.forge, "carol").await;
    assert_eq!(carol.get(&url).await.status, 404);

    let alice = Browser::sign_in(&project.forge, "alice").await;
    assert_has(&alice.page(&url).await, &["Secret"]);
    for query in [
        String::new(),
        "new_path=README.md".to_owned(),
        format!("new={tip}&new_path="),
        format!("new={tip}&new_path=lost.md"),
        format!("new={}&new_path=README.md", "1".repeat(40)),
    ] {
        let response = alice.get(&format!("{page}?{query}")).await;
        assert_eq!(response.status, 404, "{query}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_file_that_is_too_large_or_not_text_gets_the_reason() {
    let large = "a".repeat((1 << 20) + 1);
    let pages = commit(
        &start().await,
        &[("a.md", &large), ("b.md", "\0\x01\0\0\x02")],
    )
    .await;
    assert_has(&pages[0], &["too large to render", "the limit is 1"]);
    assert_has(&pages[1], &["because the file is not text"]);
}
