//! Artifacts and caches.

use std::time::Duration;

use ci_protocol::runner::Task;
use ci_testkit::context;
use platform_testkit::Request;
use serde_json::json;

use crate::github_actions::site::{Site, path_of, workflow};

const ARTIFACT: [&str; 2] = [
    "ArtifactService/CreateArtifact",
    "ArtifactService/FinalizeArtifact",
];
const CACHE: [&str; 2] = [
    "CacheService/CreateCacheEntry",
    "CacheService/FinalizeCacheEntryUpload",
];

/// Uploads an artifact or a cache whose content is its name.
async fn upload(site: &Site, task: &Task, methods: [&str; 2], name: &str) {
    let fields = match methods {
        ARTIFACT => json!({ "name": name, "size": name.len() }),
        _ => json!({ "key": name, "version": "1", "size_bytes": name.len() }),
    };
    let token = format!("Bearer {}", context(task, "gitea_runtime_token"));
    let [create, finalize] = methods.map(|method| {
        let path = format!("/twirp/github.actions.results.api.v1.{method}");
        Request::new("POST", &path)
            .header("Authorization", &token)
            .json(&fields)
    });
    let created = site.forge.send(create).await.json();
    let put = Request::new(
        "PUT",
        path_of(created["signed_upload_url"].as_str().unwrap()),
    );
    site.forge.send(put.body("application/zip", name)).await;
    assert_eq!(site.forge.send(finalize).await.status, 200);
    site.clock.advance(Duration::from_millis(1));
}

#[tokio::test]
async fn artifacts_are_listed_downloaded_and_deleted() {
    let site = Site::start().await;
    let run = site.run(&workflow("push", "")).await;
    let task = site.take(&run, "build").await;
    for name in ["site", "report"] {
        upload(&site, &task, ARTIFACT, name).await;
    }
    let script = "GET ~/actions/artifacts -> 200; artifacts/*/name = report site
        GET ~/RUN/artifacts?direction=asc -> 200; artifacts/*/name = site report
        GET ~/actions/runs/1/artifacts -> 404
        GET ~/actions/artifacts?name=site -> 200; artifacts/*/size_in_bytes = 4";
    let list = site
        .check(&site.reader, &script.replace("RUN", &run.page_path()))
        .await;
    let artifact = &list["artifacts"][0];
    assert_eq!(
        artifact["workflow_run"]["head_repository_id"],
        site.repository.key.0
    );
    let url = artifact["archive_download_url"].as_str().unwrap();
    assert_eq!(site.download(url).await.text(), "site");

    site.clock.advance(Duration::from_secs(91 * 24 * 3600));
    let client = site.below(format!("actions/artifacts/{}", artifact["id"]));
    client.by("bob").call("DELETE ~", 403).await;
    let script = "GET ~ -> 200; expired = true
        GET ~/tar -> 404
        GET ~/zip -> 410
        DELETE ~ -> 204
        GET ~ -> 404";
    site.check(&client, script).await;
}

#[tokio::test]
async fn caches_are_listed_counted_and_deleted() {
    let site = Site::start().await;
    let task = site
        .take(&site.run(&workflow("push", "")).await, "build")
        .await;
    for key in ["npm-linux", "cargo"] {
        upload(&site, &task, CACHE, key).await;
    }
    let client = site.below("actions".to_owned());
    let script =
        "GET ~/cache/usage -> 200; active_caches_count = 2; active_caches_size_in_bytes = 14
        GET ~/caches -> 200; actions_caches/*/key = cargo npm-linux
        GET ~/caches?sort=size_in_bytes -> 200; actions_caches/*/key = npm-linux cargo
        GET ~/caches?sort=name -> 422
        GET ~/caches?key=npm&ref=main -> 200; total_count = 1
        DELETE ~/caches?key=npm -> 404
        DELETE ~/caches?key=cargo&ref=other -> 404
        DELETE ~/caches?key=cargo -> 200; total_count = 1
        GET ~/caches -> 200; total_count = 1";
    let list = site.check(&client, script).await;
    let script = "DELETE ~/caches/ID -> 204
        GET ~/cache/usage -> 200; active_caches_size_in_bytes = 0";
    site.check(
        &client,
        &script.replace("ID", &list["actions_caches"][0]["id"].to_string()),
    )
    .await;
}
