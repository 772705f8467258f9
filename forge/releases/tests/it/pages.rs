//! Releases in the browser.

use platform_testkit::Browser;
use platform_testkit::api::call;

use crate::frontend_releases::{RELEASES, start};

const LIST: &str = "/alice/project/releases";
const NEW: &str = "/alice/project/releases/new";
const EDIT: &str = "/alice/project/releases/edit/v2";

#[tokio::test]
async fn a_release_is_drafted_published_and_deleted() {
    let forge = start().await;
    let (alice, bob) = (
        Browser::sign_in(&forge, "alice").await,
        Browser::sign_in(&forge, "bob").await,
    );
    assert!(alice.page(LIST).await.contains("Create the first release"));
    assert_eq!(bob.get(NEW).await.status, 403);
    let refused = alice
        .upload(NEW, NEW, &[("tag_name", "a b"), ("body", "kept text")], &[])
        .await;
    assert_eq!(refused.status, 422);
    assert!(
        refused.text().contains("not a valid tag name") && refused.text().contains("kept text")
    );
    let generated = alice
        .upload(NEW, NEW, &[("tag_name", "v2"), ("intent", "generate")], &[])
        .await;
    assert!(generated.text().contains("- change README.md"));

    let notes = "**bold** [guide](docs/guide.md) <script>alert(1)</script>";
    let fields = [
        ("tag_name", "v2"),
        ("name", "<i>Two</i>"),
        ("body", notes),
        ("intent", "draft"),
    ];
    let files: [(_, _, &[u8]); 2] = [("files", "a.txt", b"one"), ("files", "b.txt", b"two")];
    let page = alice
        .follow(&alice.upload(NEW, NEW, &fields, &files).await)
        .await;
    for text in [
        "Draft",
        "&lt;i&gt;Two",
        "<strong>bold",
        "/src/tag/v2/docs/guide.md",
        "b.txt",
    ] {
        assert!(page.contains(text), "{text}: {page}");
    }
    assert!(!page.contains("<script>"));
    assert!(!bob.page(LIST).await.contains("Two"));
    assert_eq!(bob.get("/alice/project/releases/tag/v2").await.status, 404);

    let again: [(_, _, &[u8]); 1] = [("files", "a.txt", b"new")];
    assert_eq!(alice.upload(EDIT, EDIT, &[], &again).await.status, 409);
    let release = call(&forge, "alice", &format!("GET {RELEASES}/tags/v2"), 200)
        .await
        .json();
    assert_eq!(release["draft"], true);
    let old = release["assets"][0]["id"].to_string();
    alice
        .follow(&alice.upload(EDIT, EDIT, &[("remove", &old)], &again).await)
        .await;
    let page = bob
        .follow(&bob.get("/alice/project/releases/latest").await)
        .await;
    assert!(page.contains("Latest") && page.contains("/archive/v2.tar.gz") && !page.contains(EDIT));
    assert_eq!(
        bob.get("/alice/project/releases/download/v2/a.txt")
            .await
            .text(),
        "new"
    );
    check_deletion(&alice, &bob).await;
}

async fn check_deletion(alice: &Browser, bob: &Browser) {
    let delete = "/alice/project/releases/delete/v2";
    assert_eq!(alice.post_without_token(delete, &[]).await.status, 403);
    assert_eq!(bob.post(delete, &[]).await.status, 403);
    assert!(
        alice
            .follow(&alice.submit(LIST, delete, &[]).await)
            .await
            .contains("No releases yet")
    );
    let tag = bob.get("/alice/project/releases/tag/v2").await;
    assert_eq!(tag.header("location"), Some("/alice/project/src/tag/v2"));
}
