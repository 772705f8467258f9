use serde_json::json;

use super::{API, PAGE, Project};
use crate::http::Request;

#[tokio::test(flavor = "multi_thread")]
async fn files_refs_and_text_can_be_found() {
    let project = Project::new().await;
    project.write("src/user_service.rs", "fn Find_User() {}\n");
    project.write("service/other.txt", "find_user\n");
    project.write("service.md", "");
    project.publish("files").await;
    for number in 0..60 {
        project.git(&format!("tag v{number}")).await;
    }
    project.git("push -q --tags origin main:a/b#c").await;

    let found = project
        .shows("/find/branch/main?q=SERVICE", &["3 files"])
        .await;
    let order = ["<mark>service</mark>.md", "user_<mark>", "</mark>/other"]
        .map(|part| found.find(part).unwrap());
    assert!(order.is_sorted());
    project
        .shows(
            "/find/branch/main?q=usrrs",
            &["1 file<", "src/user_service.rs"],
        )
        .await;
    project
        .shows("/find/branch/main?q=%C3%A9%00", &["No matching files"])
        .await;

    let other = "href=\"/alice/project/switch/blame/branch/a/b%23c/service.md\"";
    let menu = project
        .shows("/blame/branch/main/service.md", &[other, "data-partial"])
        .await;
    assert!(!menu.contains("/tag/v0/"));
    project
        .shows("/blame/branch/main/service.md?ref_filter=V0", &["/tag/v0/"])
        .await;
    project
        .shows("/tags", &["/src/tag/v59\"", "/archive/v30.zip"])
        .await;
    project.shows("/tags?page=2", &["/src/tag/v0\""]).await;
    project.shows("/tags?q=none", &["No tags found"]).await;

    project
        .shows(
            "/search?q=find_user",
            &["2 lines in 2 files", "<mark>find_user</mark>"],
        )
        .await;
    project
        .shows(
            "/search/branch/main?q=Find_&case=true",
            &["1 line in 1 file"],
        )
        .await;
    project
        .shows(
            "/search/branch/main/service?q=f.nd&regex=true",
            &["1 line in 1 file"],
        )
        .await;
    let deep = format!("/search/branch/main{}", "/a".repeat(3000));
    assert_eq!(project.status(&deep).await, 404);
    assert_eq!(project.status("/search?q=(&regex=true").await, 422);
    assert_eq!(
        project.status("/commits/branch/main?page=4294967295").await,
        404
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn other_addresses_redirect_to_pages() {
    let project = Project::new().await;
    project.write("a.txt", "");
    project.publish("first").await;
    for (alias, expected) in [
        ("switch/blame/branch/main/a.txt", "blame/branch/main/a.txt"),
        ("switch/blame/branch/main/none", "src/branch/main"),
        (
            "blob/main/service.md?plain=1",
            "src/main/service.md?plain=1",
        ),
        ("tree/main", "src/main"),
        ("commits", "commits/HEAD"),
        ("_new/main/src", "edit/branch/main/src"),
    ] {
        let response = project.browser.get(&format!("{PAGE}/{alias}")).await;
        assert_eq!(
            response.header("location"),
            Some(&*format!("{PAGE}/{expected}"))
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn cached_pages_are_not_served_once_a_repository_is_private() {
    let project = Project::new().await;
    project.write("a.txt", "text\n");
    project.publish("first").await;
    let pages = [
        "",
        "/src/branch/main/a.txt",
        "/blame/branch/main/a.txt",
        "/commit/main",
        "/compare/main...main",
        "/find/branch/main",
        "/branches",
        "/blob_excerpt/main/a.txt?anchor=diff-0&old=0&new=0&count=1",
    ];
    for (private, status) in [(false, 200), (true, 404)] {
        let edit = Request::new("PATCH", API)
            .by("alice")
            .json(&json!({"private": private}));
        assert_eq!(project.forge.send(edit).await.status, 200);
        for page in pages {
            assert_eq!(project.status(page).await, status, "{page}");
        }
    }
}
