//! Releases and their assets.

use frontend_core::Module;
use frontend_releases::ReleasesModule;
use github_core::Time;
use github_testkit::{Client, pluck};
use platform_testkit::Browser;
use platform_testkit::pulls::Project;
use serde_json::{Value, json};

async fn start() -> (Project, Client) {
    let project = github_testkit::project(|state| {
        let module = ReleasesModule::new(state);
        let routes = github_repositories::release_routes(module.store());
        (vec![Box::new(module) as Box<dyn Module>], routes)
    });
    let project = Box::pin(project).await;
    let bob = Client::new(&project.forge).by("bob");
    (project, bob)
}

async fn create(client: &Client, release: Value, status: u16) -> Value {
    client.send("POST ~/releases", release, status).await.json()
}

async fn edit(client: &Client, item: &Value, change: Value, status: u16) -> Value {
    client
        .send(&line("PATCH", item), change, status)
        .await
        .json()
}

fn line(method: &str, item: &Value) -> String {
    format!("{method} {}", item["url"].as_str().unwrap())
}

/// Returns the field and the code of a refusal.
fn cause(error: &Value) -> String {
    ["field", "code"]
        .map(|key| pluck(&error["errors"], key))
        .join(" ")
}

#[tokio::test]
async fn drafts_may_lack_or_share_a_tag_until_one_is_published() {
    let (project, bob) = start().await;
    let head = project.commit("next", &[("a", "a")]).await;
    let new = json!({"tag_name": "", "draft": true, "body": "Notes", "target_commitish": "refs/heads/next"});
    let untagged = create(&bob, new, 201).await;
    assert_eq!(
        json!([untagged["tag_name"], untagged["published_at"]]),
        json!(["", null])
    );
    assert_eq!(
        cause(&edit(&bob, &untagged, json!({"draft": false}), 422).await),
        "tag_name invalid"
    );
    let draft = json!({"tag_name": "app/v1", "draft": true});
    let (first, second) = (
        create(&bob, draft.clone(), 201).await,
        create(&bob, draft.clone(), 201).await,
    );
    assert!(first["id"].as_i64() < second["id"].as_i64());
    edit(&bob, &untagged, draft, 200).await;
    bob.call("HEAD ~/releases/tags/app/v1", 404).await;
    bob.by("carol").call(&line("GET", &first), 404).await;
    let browser = Browser::sign_in(&project.forge, "bob").await;
    let form = format!(
        "/alice/project/releases/edit/untagged-{:x}",
        second["id"].as_i64().unwrap()
    );
    assert!(browser.page(&form).await.contains("value=\"app/v1\""));

    let published = edit(&bob, &untagged, json!({"draft": false, "body": ""}), 200).await;
    assert_eq!(published["body"], "");
    assert_eq!(project.tip("alice", "refs/tags/app/v1").await, Some(head));
    let committed = project.git(&["log", "-1", "--format=%ct"]).await;
    assert_eq!(
        published["created_at"],
        Time(committed.parse().unwrap()).to_string()
    );
    assert_eq!(bob.get("~/releases/tags/app/v1").await, published);
    assert_eq!(bob.by("").get("~/releases").await, json!([published]));
    bob.assert_opens(&published["html_url"]).await;
    assert_eq!(
        pluck(&bob.get("~/releases").await, "tag_name"),
        "app/v1 app/v1 app/v1"
    );
    assert_eq!(
        cause(&edit(&bob, &first, json!({"draft": false}), 422).await),
        "tag_name already_exists"
    );
    bob.by("carol").call(&line("DELETE", &published), 403).await;
    bob.call(&line("DELETE", &published), 204).await;
    edit(&bob, &first, json!({"draft": false}), 200).await;
    assert_eq!(
        bob.call(&line("GET", &first), 200).await.json()["tag_name"],
        "app/v1"
    );
}

#[tokio::test]
async fn the_latest_release_and_the_start_of_notes_can_be_chosen() {
    let (project, bob) = start().await;
    let latest = async || bob.get("~/releases/latest").await["tag_name"].clone();
    bob.call("GET ~/releases/latest", 404).await;
    let v1 = create(&bob, json!({"tag_name": "v1"}), 201).await;
    let change = project.commit("main", &[("a", "a")]).await;
    let v2 = create(
        &bob,
        json!({"tag_name": "v2", "body": "Intro", "generate_release_notes": true}),
        201,
    )
    .await;
    let notes = v2["body"].as_str().unwrap();
    assert!(notes.starts_with("Intro") && notes.contains(&change) && v2["name"] == "v2");
    let backport = create(
        &bob,
        json!({"tag_name": "v1.1", "draft": true, "make_latest": "false"}),
        201,
    )
    .await;
    edit(&bob, &backport, json!({"draft": false}), 200).await;
    create(&bob, json!({"tag_name": "v3-rc", "prerelease": true}), 201).await;
    assert_eq!(latest().await, "v2");
    edit(&bob, &v1, json!({"make_latest": true}), 200).await;
    edit(&bob, &v2, json!({"name": "Two"}), 200).await;
    assert_eq!(latest().await, "v1");
    edit(&bob, &v1, json!({"make_latest": "legacy"}), 200).await;
    assert_eq!(latest().await, "v2");

    for (field, value, status, has_change) in [
        ("previous_tag_name", "", 200, false),
        ("previous_tag_name", "v1", 200, true),
        ("previous_tag_name", "v0", 422, false),
        ("configuration_file_path", "notes.yml", 422, false),
    ] {
        let notes = bob
            .send(
                "POST ~/releases/generate-notes",
                json!({"tag_name": "v3", field: value}),
                status,
            )
            .await;
        assert_eq!(notes.text().contains(&change), has_change, "{value}");
    }
}

#[tokio::test]
async fn assets_are_uploaded_raw_and_downloaded_by_the_accept_header() {
    let (project, bob) = start().await;
    let release = create(&bob, json!({"tag_name": "v1", "draft": true}), 201).await;
    let assets = release["upload_url"]
        .as_str()
        .unwrap()
        .strip_suffix("{?name,label}")
        .unwrap();
    let uploads = assets.replace("/api/v3/", "/api/uploads/");
    let content = "<p>".repeat(1 << 20);
    let upload = async |url: &str, query: &str, status| {
        bob.upload(
            &format!("POST {url}?{query}"),
            "text/html",
            content.as_bytes(),
            status,
        )
        .await
        .json()
    };
    let asset = upload(assets, "name=a.html&label=Manual", 201).await;
    assert_eq!(asset["label"], "Manual");
    assert_eq!(asset["content_type"], "text/html");
    assert_eq!(asset["uploader"]["login"], "bob");
    let other = upload(&uploads, "name=b.html", 201).await;
    bob.call(&format!("GET {uploads}"), 404).await;
    assert_eq!(
        cause(&upload(assets, "name=a.html", 422).await),
        "name already_exists"
    );
    upload(assets, "name=a%2Fb", 422).await;
    assert_eq!(
        bob.get(&format!("{assets}?per_page=1&page=2")).await,
        json!([other])
    );

    let (download, get) = (
        bob.by("").accept("application/octet-stream"),
        line("GET", &asset),
    );
    download.call(&get, 404).await;
    edit(&bob, &release, json!({"draft": false}), 200).await;
    let file = download.call(&get, 200).await;
    assert_eq!(
        file.header("content-type"),
        Some("application/octet-stream")
    );
    assert!(file.text() == content);
    let resumed = download.header("Range", "bytes=1-2");
    assert_eq!(resumed.call(&get, 206).await.text(), "p>");
    assert_eq!(bob.call(&get, 200).await.json()["download_count"], 1);

    assert_eq!(
        cause(&edit(&bob, &asset, json!({"name": "b.html"}), 422).await),
        "name already_exists"
    );
    edit(&bob, &asset, json!({"label": "Guide"}), 200).await;
    let renamed = edit(&bob, &asset, json!({"name": "c d.html"}), 200).await;
    bob.assert_opens(&renamed["browser_download_url"]).await;
    project.fork("carol").await;
    let delete = line("DELETE", &other);
    bob.by("carol")
        .call(&delete.replace("/alice/", "/carol/"), 404)
        .await;
    bob.call(&delete, 204).await;
    assert_eq!(
        pluck(&bob.get("~/releases/latest").await["assets"], "label"),
        "Guide"
    );
}

#[tokio::test]
async fn a_refusal_names_its_field_and_code() {
    let (_project, bob) = start().await;
    create(&bob, json!({"tag_name": "app/v1"}), 201).await;
    for (new, expected) in [
        (
            json!({"tag_name": "refs/tags/app/v1"}),
            "tag_name already_exists",
        ),
        (json!({}), "tag_name missing_field"),
        (
            json!({"tag_name": "a..b", "draft": true}),
            "tag_name invalid",
        ),
        (
            json!({"tag_name": "v2", "target_commitish": "gone"}),
            "target_commitish invalid",
        ),
        (
            json!({"tag_name": "v2", "make_latest": "yes"}),
            "make_latest invalid",
        ),
    ] {
        assert_eq!(cause(&create(&bob, new, 422).await), expected);
    }
}
