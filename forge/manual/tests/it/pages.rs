//! The frame of a page, the search, unknown addresses, and the links from other pages.

use platform_testkit::Browser;

use crate::frontend_manual::{between, start};

#[tokio::test(flavor = "multi_thread")]
async fn a_page_has_its_contents_and_its_place_in_the_menu() {
    let forge = start(None).await;
    let page = Browser::new(&forge).page("/-/help/ci/settings").await;
    assert!(page.contains("<title>CI settings · Help"));
    let contents = between(&page, "aria-label=\"On this page\"", "</nav>")[0];
    assert!(contents.contains("href=\"#environments\">Environments</a>"));
    let open = between(&page, "<details open>", "</details>");
    assert_eq!(open.len(), 1);
    assert!(open[0].starts_with("<summary>CI</summary>"));
    assert!(open[0].contains("href=\"/-/help/ci/settings\" aria-current=\"page\""));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_search_lists_sections_and_keeps_the_query_as_text() {
    let forge = start(None).await;
    let browser = Browser::new(&forge);
    let page = browser.page("/-/help?q=merge+queue").await;
    let results = between(&page, "<a class=\"name\" href=\"", "\"");
    assert_eq!(results[0], "/-/help/merging#merge-queue");
    assert!(page.contains("<mark>"));

    let query = format!("%22%3E%3Cxyzzy%3E{}", "+%C3%A9".repeat(300));
    let page = browser.page(&format!("/-/help?q={query}")).await;
    assert!(page.contains("No section has all of these words"));
    assert!(!page.contains("<xyzzy>"));
    let page = browser.page("/-/help?q=+").await;
    assert!(page.contains("<title>The DevFlow Code manual"));
}

#[tokio::test(flavor = "multi_thread")]
async fn other_spellings_redirect_and_unknown_pages_get_suggestions() {
    let forge = start(None).await;
    for (name, target) in [
        ("docs/ci/runs.md", "/-/help/ci/runs"),
        ("Webhooks/", "/-/help/webhooks"),
        ("SECURITY.md", "/-/help/SECURITY"),
        ("security.md", "/-/help/security"),
        ("README.md", "/-/help"),
        ("", "/-/help"),
    ] {
        let response = forge.get(&format!("/-/help/{name}")).await;
        assert_eq!(response.header("location"), Some(target), "{name}");
    }
    let response = forge.get("/-/help/old/merge-queue.md").await;
    assert_eq!(response.status, 404);
    assert!(
        response
            .text()
            .contains("href=\"/-/help/merging#merge-queue\"")
    );
    for name in ["Cargo.toml", "..%2FCargo.toml", "images"] {
        let response = forge.get(&format!("/-/help/{name}")).await;
        assert_eq!(response.status, 404, "{name}");
        assert!(response.text().contains("The manual has no such page"));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn other_pages_link_to_the_manual_but_errors_have_no_topics() {
    let forge = start(None).await;
    forge.user("alice").await;
    let browser = Browser::sign_in(&forge, "alice").await;
    let page = browser.page("/user/settings/applications").await;
    let help = between(&page, "class=\"page-help\"", "</nav>");
    assert_eq!(help.len(), 1);
    assert!(help[0].contains("href=\"/-/help/accounts#access-tokens\""));
    // One link is in the account menu, and one in the footer.
    assert_eq!(page.matches("href=\"/-/help\"").count(), 2);

    let response = browser.get("/alice/missing/settings/hooks").await;
    assert_eq!(response.status, 404);
    assert!(!response.text().contains("page-help"));
}
