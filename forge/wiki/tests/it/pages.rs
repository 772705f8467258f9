//! Wikis in the browser.

use platform_testkit::api::send;
use platform_testkit::git::{commit, git};
use platform_testkit::{Browser, TestForge};

use crate::frontend_wiki::{WIKI, page, start};

const ROOT: &str = "/alice/project/wiki";
const NEW: &str = "/alice/project/wiki?action=_new";
const EDIT: &str = "/alice/project/wiki/Home?action=_edit";

#[tokio::test]
async fn a_page_is_written_and_a_concurrent_edit_is_not_lost() {
    let forge = start().await;
    let (alice, bob) = (
        Browser::sign_in(&forge, "alice").await,
        Browser::sign_in(&forge, "bob").await,
    );
    assert!(alice.page(ROOT).await.contains("Create the first page"));
    assert!(!bob.page(ROOT).await.contains("Create the first page"));
    assert_eq!(bob.get(NEW).await.status, 403);
    assert_eq!(
        alice
            .post_without_token(NEW, &[("title", "Home")])
            .await
            .status,
        403
    );
    let refused = alice
        .submit(NEW, NEW, &[("title", "raw"), ("content", "kept text")])
        .await;
    assert!(refused.status == 422 && refused.text().contains("kept text"));
    let fields = [
        ("title", "Home"),
        ("content", "**first**\r\n<script>x</script>"),
        ("preview", "true"),
    ];
    assert!(
        alice
            .submit(NEW, NEW, &fields)
            .await
            .text()
            .contains("<strong>first")
    );
    let home = alice
        .follow(&alice.submit(NEW, NEW, &fields[..2]).await)
        .await;
    assert!(home.contains("<strong>first") && !home.contains("<script>"));
    assert!(home.contains("http://forge.example/alice/project.wiki.git"));
    check_conflicts_and_history(&forge, &alice, &bob).await;
}

async fn check_conflicts_and_history(forge: &TestForge, alice: &Browser, bob: &Browser) {
    let line = format!("PATCH {WIKI}/page/Home");
    let old = send(forge, "alice", &line, page("", "second"), 200)
        .await
        .json();
    send(forge, "alice", &line, page("", "their text"), 200).await;
    let stale = [
        ("base", old["sha"].as_str().unwrap()),
        ("content", "my text"),
    ];
    let conflict = alice.submit(EDIT, EDIT, &stale).await;
    assert_eq!(conflict.status, 409);
    assert!(conflict.text().contains("my text") && conflict.text().contains("their text"));
    let revision = format!(
        "{ROOT}/Home?revision={}",
        old["last_commit"]["sha"].as_str().unwrap()
    );
    assert!(
        bob.page(&format!("{ROOT}/Home?action=_revision"))
            .await
            .contains(&revision)
    );
    assert!(bob.page(&revision).await.contains("<p>second"));
    assert!(
        alice
            .page(&format!("{revision}&action=_edit"))
            .await
            .contains("second</textarea>")
    );

    let renamed = alice.submit(EDIT, EDIT, &[("title", "<b>Start</b>")]).await;
    assert!(alice.follow(&renamed).await.contains("&lt;b&gt;Start"));
    assert!(
        bob.follow(&bob.get(ROOT).await)
            .await
            .contains("&lt;b&gt;Start")
    );
    let gone = alice.post(EDIT, &stale).await;
    assert!(gone.status == 409 && gone.text().contains("my text"));
    let delete = format!("{}?action=_delete", renamed.header("location").unwrap());
    assert_eq!(bob.post(&delete, &[]).await.status, 403);
    assert_eq!(alice.post(&delete, &[]).await.status, 303);
    assert!(
        bob.page(&format!("{ROOT}/_pages"))
            .await
            .contains("no pages yet")
    );
}

#[tokio::test]
async fn a_wiki_from_github_shows_its_links_images_sidebar_and_footer() {
    let forge = start().await;
    let work = forge.path("work");
    git(forge.scratch.path(), &["init", "-q", "work"]).await;
    std::fs::create_dir(work.join("guides")).unwrap();
    for (file, content) in [
        ("_Sidebar.md", "[[Home]] in the sidebar"),
        ("_Footer.md", "in the footer"),
        ("guides/How\u{2010}To-Use.md", "![](logo.svg)"),
        ("guides/logo.svg", "<svg/>"),
        ("notes.html", "<script>"),
    ] {
        std::fs::write(work.join(file), content).unwrap();
    }
    commit(
        &work,
        "Home.md",
        "[[use it|how to use]] [[New Page]] [a](notes.html) [b](../releases)",
    )
    .await;
    git(
        &work,
        &[
            "push",
            "-q",
            &forge.url("alice", "alice/project.wiki.git"),
            "main",
        ],
    )
    .await;
    let browser = Browser::new(&forge);
    let (home, guide) = (
        browser.page(ROOT).await,
        format!("{ROOT}/How%E2%80%90To-Use"),
    );
    for text in [
        "in the sidebar",
        "in the footer",
        &guide,
        "wiki/New-Page\"",
        "\"/alice/project/releases\"",
    ] {
        assert!(home.contains(text), "{text}: {home}");
    }
    let image = format!("{ROOT}/raw/guides/logo.svg");
    assert!(browser.page(&guide).await.contains(&image));
    let image = browser.get(&image).await;
    assert_eq!(image.header("content-type"), Some("image/svg+xml"));
    assert!(
        image
            .header("content-security-policy")
            .unwrap()
            .contains("sandbox")
    );
    let link = browser.get(&format!("{ROOT}/notes.html")).await;
    let file = browser.get(link.header("location").unwrap()).await;
    assert_eq!(
        file.header("content-type"),
        Some("text/plain; charset=utf-8")
    );
    for missing in ["New-Page", "raw/guides", "Home?revision=zz", "%00"] {
        assert_eq!(
            browser.get(&format!("{ROOT}/{missing}")).await.status,
            404,
            "{missing}"
        );
    }
}
