//! Uploading and downloading assets.

use platform_db::sql;
use platform_testkit::api::{call, request, send};
use platform_testkit::{Request, Response, TestForge};
use serde_json::{Value, json};

use crate::frontend_releases::{RELEASES, create, start};

async fn upload(forge: &TestForge, assets: &str, name: &str, content: &[u8]) -> Response {
    let request = request("alice", &format!("POST {assets}?name={name}"));
    forge
        .send(request.body("application/octet-stream", content))
        .await
}

async fn count(forge: &TestForge, table: &str) -> u64 {
    let query = sql!(format!("SELECT count(*) FROM {table}"));
    forge.forge.db.fetch_one(query).await.unwrap()
}

#[tokio::test]
#[expect(
    clippy::too_many_lines,
    reason = "one scenario, whose steps build on each other"
)]
async fn assets_are_downloaded_safely_in_ranges_and_counted() {
    let mut forge = start().await;
    let assets = format!(
        "{RELEASES}/{}/assets",
        create(&forge, json!({"tag_name": "a/v2"})).await["id"]
    );
    let content: Vec<u8> = (0..3_000_000_u32).map(|n| (n % 251) as u8).collect();
    let asset = upload(&forge, &assets, "tool.bin", &content).await.json();
    assert_eq!(asset["size"], content.len());
    let form = "--b\r\nContent-Disposition: form-data; name=\"attachment\"; \
                filename=\"dist/Größe 1.html\"\r\n\r\n<script>\r\n--b--\r\n";
    let multipart = |body: &str| {
        request("alice", &format!("POST {assets}")).body("multipart/form-data; boundary=b", body)
    };
    let page = forge.send(multipart(form)).await.json();
    assert_eq!(page["name"], "Größe 1.html");
    assert_eq!(forge.send(multipart("--b--\r\n")).await.status, 400);
    assert_eq!(
        forge
            .send(multipart(&form[..form.len() - 9].replace("ö", "o")))
            .await
            .status
            / 100,
        4
    );
    for (name, status) in [("", 422), ("..", 422), ("a%2Fb", 422), ("a%0Ab", 422)] {
        assert_eq!(
            upload(&forge, &assets, name, b"x").await.status,
            status,
            "{name}"
        );
    }
    let huge =
        request("alice", &format!("POST {assets}?name=huge")).header("Expect", "100-continue");
    assert_eq!(
        forge
            .send(huge.header("Content-Length", "3000000000"))
            .await
            .status,
        413
    );
    check_downloads(&forge, &page, &content).await;

    // Stopping writes the counts. The resumed download and the HEAD request are not among them.
    forge.restart("second").await;
    let one = format!("{assets}/{}", asset["id"]);
    assert_eq!(
        call(&forge, "", &format!("GET {one}"), 200).await.json()["download_count"],
        3
    );
    send(
        &forge,
        "alice",
        &format!("PATCH {one}"),
        json!({"name": "Größe 1.html"}),
        409,
    )
    .await;
    send(
        &forge,
        "alice",
        &format!("PATCH {one}"),
        json!({"name": "new.bin"}),
        201,
    )
    .await;
    assert_eq!(
        forge
            .get("/alice/project/releases/latest/download/tool.bin")
            .await
            .status,
        404
    );
    call(&forge, "bob", &format!("DELETE {one}"), 403).await;
    call(&forge, "alice", &format!("DELETE {one}"), 204).await;
    assert_eq!(count(&forge, "blob_references").await, 1);
}

async fn check_downloads(forge: &TestForge, page: &Value, content: &[u8]) {
    let url = page["browser_download_url"].as_str().unwrap();
    let html = forge
        .get(url.trim_start_matches("http://forge.example"))
        .await;
    assert_eq!(html.text(), "<script>");
    assert_eq!(
        html.header("content-type"),
        Some("application/octet-stream")
    );
    assert!(
        html.header("content-security-policy")
            .unwrap()
            .contains("sandbox")
    );
    let disposition =
        "attachment; filename=\"Gr__e 1.html\"; filename*=UTF-8''Gr%C3%B6%C3%9Fe%201.html";
    assert_eq!(html.header("content-disposition"), Some(disposition));
    for place in ["download/a/v2", "latest/download", "download/latest"] {
        assert!(
            forge
                .get(&format!("/alice/project/releases/{place}/tool.bin"))
                .await
                .body
                == content
        );
    }
    let path = "/alice/project/releases/download/a%2Fv2/tool.bin";
    let part = forge
        .send(Request::get(path).header("Range", "bytes=5-9"))
        .await;
    assert_eq!((part.status, &part.body[..]), (206, &content[5..10]));
    assert_eq!(forge.send(Request::new("HEAD", path)).await.status, 200);
}

#[tokio::test]
async fn hidden_assets_need_a_token_and_go_with_their_repository() {
    let forge = start().await;
    let draft = create(&forge, json!({"tag_name": "v2", "draft": true})).await;
    let published = create(&forge, json!({"tag_name": "v1"})).await;
    for release in [&draft, &published] {
        let assets = format!("{RELEASES}/{}/assets", release["id"]);
        assert_eq!(upload(&forge, &assets, "f", b"content").await.status, 201);
    }
    let alice = forge
        .forge
        .accounts
        .by_name("alice")
        .await
        .unwrap()
        .unwrap();
    let token = forge.token(&alice, &["read:repository"]).await;
    let is_hidden = async |tag: &str| {
        let get = || Request::get(&format!("/alice/project/releases/download/{tag}/f"));
        assert_eq!(forge.send(get().token(&token)).await.text(), "content");
        [
            forge.send(get()).await.status,
            forge.send(get().by("bob")).await.status,
        ] == [404; 2]
    };
    assert!(is_hidden("v2").await && !is_hidden("v1").await);
    let private = json!({"private": true});
    let id = send(&forge, "alice", "PATCH /repos/alice/project", private, 200)
        .await
        .json()["id"]
        .take();
    assert!(is_hidden("v1").await);

    call(&forge, "alice", "DELETE /repos/alice/project", 204).await;
    let restored = send(
        &forge,
        "alice",
        &format!("POST /deleted/repos/{id}/restore"),
        json!({}),
        200,
    )
    .await;
    assert_eq!(restored.json()["release_counter"], 1);
    assert!(is_hidden("v1").await);
    call(&forge, "alice", "DELETE /repos/alice/project", 204).await;
    call(&forge, "alice", &format!("DELETE /deleted/repos/{id}"), 204).await;
    for table in ["releases", "release_assets", "blob_references"] {
        assert_eq!(count(&forge, table).await, 0, "{table}");
    }
}

#[tokio::test]
async fn an_upload_can_be_repeated_and_loses_nothing() {
    let forge = start().await;
    let release = create(&forge, json!({"tag_name": "v2"})).await;
    let assets = format!("{RELEASES}/{}/assets", release["id"]);
    let mut ids = Vec::new();
    for content in ["one", "one", "two", "three"] {
        let uploaded = upload(&forge, &assets, "app.zip", content.as_bytes()).await;
        assert_eq!(uploaded.status, 201, "{}", uploaded.text());
        ids.push(uploaded.json()["id"].clone());
    }
    assert_eq!(ids[0], ids[1]);
    assert_eq!(count(&forge, "release_assets").await, 3);
    let names = ["app.zip", "app.zip.1", "app.zip.2"];
    for (name, content) in names.into_iter().zip(["three", "one", "two"]) {
        let path = format!("/alice/project/releases/download/v2/{name}");
        assert_eq!(forge.get(&path).await.text(), content);
    }
    let longest = "n".repeat(255);
    assert_eq!(upload(&forge, &assets, &longest, b"1").await.status, 201);
    assert_eq!(upload(&forge, &assets, &longest, b"2").await.status, 409);
}
