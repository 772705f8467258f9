//! Wiki pages over REST.

use platform_testkit::api::{call, listed, send};
use platform_testkit::{TestForge, openapi};
use serde_json::{Value, json};

use crate::frontend_wiki::{WIKI, create, page, start};

#[tokio::test]
async fn pages_are_created_edited_renamed_and_deleted() {
    let forge = start().await;
    assert!(
        openapi::check(&forge)
            .await
            .contains(&"repoCreateWikiPage".to_owned())
    );
    let (pages, new) = (format!("{WIKI}/pages"), format!("POST {WIKI}/new"));
    assert_eq!(listed(&forge, "", &pages, "title").await, "");
    send(&forge, "bob", &new, page("Home", ""), 403).await;
    create(&forge, "_Sidebar", "side").await;
    let first = create(&forge, "Getting Started", "one").await;
    assert_eq!(
        (&first["sub_url"], &first["sidebar"]),
        (&json!("Getting-Started"), &json!("c2lkZQ=="))
    );
    for title in ["2031-01-02 meeting", "C++/CLI 100%", "../Größe"] {
        let slug = create(&forge, title, title).await["sub_url"]
            .as_str()
            .unwrap()
            .to_owned();
        // Gitea's SDK encodes the name once more.
        for name in [slug.clone(), slug.replace('%', "%25")] {
            assert_eq!(
                call(&forge, "", &format!("GET {WIKI}/page/{name}"), 200)
                    .await
                    .json()["title"],
                title
            );
        }
        call(&forge, "alice", &format!("DELETE {WIKI}/page/{slug}"), 204).await;
    }
    for (body, cause) in [
        (page("getting-started", ""), "already exists"),
        (page("", ""), "needs a title"),
        (page("raw", ""), "reserved"),
        (page("a\u{0}", ""), "control"),
        (page("Large", &"x".repeat(1_100_000)), "1 MiB"),
        (json!({"title": "Bad", "content_base64": "*"}), "Base64"),
    ] {
        let message = send(&forge, "alice", &new, body, 400).await.message();
        assert!(message.contains(cause), "{message}");
    }
    check_edits(&forge, &pages, &first).await;
}

async fn check_edits(forge: &TestForge, pages: &str, first: &Value) {
    let edit = format!("PATCH {WIKI}/page/Getting%20Started");
    let update = json!({"content_base64": "dHdv", "message": "Say two", "sha": first["sha"]});
    let second = send(forge, "alice", &edit, update.clone(), 200)
        .await
        .json();
    assert_eq!(
        (&second["commit_count"], &second["last_commit"]["message"]),
        (&json!(2), &json!("Say two\n"))
    );
    send(forge, "alice", &edit, update, 409).await;
    assert_eq!(
        send(forge, "alice", &edit, json!({}), 200).await.json()["commit_count"],
        2
    );
    let history = call(
        forge,
        "",
        &format!("GET {WIKI}/revisions/Getting-Started?limit=1&page=2"),
        200,
    )
    .await
    .json();
    assert_eq!(
        (&history["count"], &history["commits"][0]["sha"]),
        (&json!(2), &first["last_commit"]["sha"])
    );
    send(forge, "alice", &edit, json!({"title": "_sidebar"}), 400).await;
    assert_eq!(
        send(forge, "alice", &edit, json!({"title": "Guide"}), 200)
            .await
            .json()["content_base64"],
        "dHdv"
    );
    assert_eq!(listed(forge, "", pages, "title").await, "_Sidebar Guide");
    call(forge, "", &format!("GET {WIKI}/page/Getting-Started"), 404).await;
}
