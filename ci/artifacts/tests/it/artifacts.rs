//! The artifact service, and the REST routes and pages of artifacts.

use ci_artifacts::Artifacts;
use ci_engine::{Conclusion, Rerun};
use ci_testkit::create_repository;
use platform_testkit::api::call;
use platform_testkit::{Browser, Request};
use serde_json::json;
use sha2::{Digest, Sha256};

use crate::ci_artifacts::support::{DAY, Job, check, path_of, put, rest, rows, start, wait};

#[tokio::test]
async fn blocks_arrive_in_any_order_on_any_frontend_and_are_verified() {
    let h = start(|config| config.max_artifact_bytes = 12).await;
    let (job, second) = (Job::start(&h).await, h.forge.add_frontend("second").await);
    for name in ["", "..", "a/b", "a:b", "a\0", &"n".repeat(251)] {
        check(job.named("CreateArtifact", name).await, 400, "a file name");
    }
    assert_eq!(rows(&h).await, [0, 0, 0]);
    let url = job.create("dist").await;
    let finalize = async |size: &str, text: &str| {
        let hash = format!("sha256:{}", hex::encode(Sha256::digest(text)));
        let request = json!({"name": "dist", "size": size, "hash": hash});
        job.twirp("FinalizeArtifact", request).await
    };
    check(finalize("0", "").await, 400, "no content");
    let block = |id: &str, text: &str| put(&url, &format!("&comp=block&blockid={id}"), text);
    let list = |ids: &str| {
        let ids = ids.replace(' ', "</Latest><Latest>");
        let xml = format!("<?xml version=\"1.0\"?><BlockList><Latest>{ids}</Latest></BlockList>");
        put(&url, "&comp=blocklist", xml)
    };
    let (one, two) = (h.forge.address, second.http);
    for (frontend, request, status, message) in [
        (two, block("Yg%3D%3D", "stale"), 201, ""),
        (two, block("Yg%3D%3D", "world"), 201, ""),
        (one, block("YQ%3D%3D", "hello "), 201, ""),
        (one, block("Yw", "12"), 400, "larger than the limit of 12 B"),
        (one, list("YQ== YQ== YQ=="), 400, "larger than the limit"),
        (one, list("YQ== Yw"), 400, "was not uploaded"),
        (two, list("YQ== Yg=="), 201, ""),
    ] {
        check(request.send(frontend).await, status, message);
    }
    assert_eq!(rows(&h).await, [1, 2, 3]);
    check(finalize("12", "hello world").await, 400, "were announced");
    check(finalize("11", "other").await, 400, "has the digest");
    check(job.named("ListArtifacts", "").await, 200, "[]");
    for _repeated in 0..2 {
        check(finalize("11", "hello world").await, 200, "artifact_id");
    }
    assert_eq!(job.download("dist").await, "hello world");
    assert_eq!(rows(&h).await, [1, 0, 1]);
    check(put(&url, "", "new").send(one).await, 404, "no such upload");
    check(h.forge.get(path_of(&url)).await, 403, "signature");
    second.stop().await;
}

#[tokio::test]
async fn a_job_reaches_only_its_run_and_a_new_attempt_replaces_artifacts() {
    let h = start(|_| {}).await;
    let (a, other) = (Job::start(&h).await, Job::start(&h).await);
    let b = Job::take(&h, &a.run, "b").await;
    let named = |name: &str| json!({"name": name});
    let id = a.upload(named("dist"), b"first").await;
    b.upload(named("docs"), b"docs").await;
    assert_eq!(b.download("dist").await, "first");
    check(b.named("CreateArtifact", "dist").await, 409, "exists");
    let by_id = || json!({"idFilter": id});
    let listed = b.twirp("ListArtifacts", by_id()).await.text();
    assert!(listed.contains("dist") && !listed.contains("docs"));

    check(other.twirp("ListArtifacts", by_id()).await, 200, "[]");
    for method in ["GetSignedArtifactURL", "DeleteArtifact", "FinalizeArtifact"] {
        check(other.named(method, "dist").await, 404, "not_found");
        let request = json!({"name": "dist", "workflow_run_backend_id": a.run.id.to_string()});
        check(other.twirp(method, request).await, 403, "its own run");
    }
    let own = other.upload(named("dist"), b"other").await;
    let signed = other.named("GetSignedArtifactURL", "dist").await.json();
    let changed = path_of(signed["signed_url"].as_str().unwrap()).replace(&own, &id);
    check(h.forge.get(&changed).await, 403, "signature");

    let url = a.create("late").await;
    check(b.named("CreateArtifact", "late").await, 409, "another job");
    h.finish(&a.task, Conclusion::Failure).await;
    check(h.forge.send(put(&url, "", "late")).await, 404, "has ended");
    check(a.named("ListArtifacts", "").await, 401, "has ended");
    b.upload(named("late"), b"late").await;
    b.end().await;

    let run = h.reload(&a.run).await;
    h.engine.rerun(&run, Rerun::Failed, None).await.unwrap();
    let again = Job::take(&h, &run, "a").await;
    again.create("dist").await;
    assert_eq!(again.download("dist").await, "first");
    again.upload(named("dist"), b"second").await;
    assert_eq!(again.download("dist").await, "second");
    assert_eq!(again.download("docs").await, "docs");
    assert_eq!(rows(&h).await, [4, 0, 4]);

    again.create("unfinished").await;
    again.end().await;
    h.engine
        .delete_run(&h.reload(&run).await, None)
        .await
        .unwrap();
    h.forge.run_jobs().await;
    assert_eq!(rows(&h).await, [1, 0, 1]);
}

#[tokio::test]
async fn artifacts_and_unfinished_uploads_expire() {
    let h = start(|config| config.retention_days = 10).await;
    let (job, now) = (Job::start(&h).await, h.engine.db.now());
    let short = json!({"name": "a", "expires_at": frontend_core::time::rfc3339(now.plus(DAY * 3))});
    let long = json!({"name": "b", "retention_days": 400});
    let id = job.upload(short, b"a").await;
    job.upload(long, b"b").await;
    job.upload(json!({"name": "c"}), b"c").await;
    let url = job.create("d").await;
    check(h.forge.send(put(&url, "", "d")).await, 201, "");

    wait(&h, DAY * 4).await;
    let listed = Artifacts::new(&h.engine).of_run(&job.run).await.unwrap();
    let states = listed.iter().map(|it| (it.expires, it.is_expired));
    let expected = [3, 10, 10].map(|days| (now.plus(DAY * days), days < 4));
    assert_eq!(Vec::from_iter(states), expected);
    assert_eq!(rows(&h).await, [3, 0, 2]);
    let artifact = rest(&h, &format!("GET /artifacts/{id}"), 200).await;
    assert_eq!(artifact.json()["expired"], true);
    rest(&h, &format!("GET /artifacts/{id}/zip"), 404).await;
}

#[tokio::test]
async fn rest_lists_downloads_and_deletes_artifacts() {
    let h = start(|_| {}).await;
    let (job, other) = (Job::start(&h).await, Job::start(&h).await);
    let id = job.upload(json!({"name": "dist"}), b"zipped").await;
    job.upload(json!({"name": "docs"}), b"docs").await;
    other.upload(json!({"name": "docs"}), b"other").await;
    let get = async |path: &str| rest(&h, &format!("GET {path}"), 200).await;
    let of_run = format!("/runs/{}/artifacts", job.run.id);
    for (path, count, total) in [
        ("/artifacts?limit=1", 1, 3),
        ("/artifacts?per_page=2&page=2", 1, 3),
        ("/artifacts?name=docs", 2, 2),
        ("/artifacts?name=%00", 0, 0),
        (&of_run, 2, 2),
    ] {
        let list = get(path).await.json();
        assert_eq!(list["artifacts"].as_array().unwrap().len(), count, "{path}");
        assert_eq!(list["total_count"], total, "{path}");
    }
    let first = get("/artifacts?per_page=2").await;
    let next = "/api/v1/repos/alice/app/actions/artifacts?per_page=2&page=2>";
    assert!(first.header("link").unwrap().contains(next));
    assert_eq!(get("/artifacts?per_page=3").await.header("link"), None);
    let artifact = get(&format!("/artifacts/{id}")).await.json();
    assert_eq!(artifact["size_in_bytes"], 6);
    assert_eq!(artifact["workflow_run"]["id"], job.run.id.0);

    let redirect = rest(&h, &format!("GET /artifacts/{id}/zip"), 302).await;
    let signed = path_of(redirect.header("location").unwrap());
    let range = Request::get(signed).header("x-ms-range", "bytes=0-2");
    assert_eq!(h.forge.send(range).await.text(), "zip");
    create_repository(&h.forge, &h.bob, "own", false).await;
    for repository in ["alice/app", "bob/own"] {
        let path = format!("/repos/{repository}/actions");
        for line in [
            format!("GET {path}/artifacts/{id}"),
            format!("GET {path}/artifacts/{id}/zip"),
            format!("DELETE {path}/artifacts/{id}"),
            format!("GET {path}{of_run}"),
        ] {
            call(&h.forge, "bob", &line, 404).await;
        }
    }
    rest(&h, &format!("DELETE /caches/{id}"), 404).await;
    rest(&h, &format!("DELETE /artifacts/{id}"), 204).await;
    check(h.forge.get(signed).await, 404, "was deleted");
    assert_eq!(rows(&h).await, [2, 0, 2]);
    h.clock.advance(DAY);
    check(h.forge.get(signed).await, 403, "expired");
}

#[tokio::test]
async fn a_browser_downloads_and_deletes_artifacts() {
    let h = start(|_| {}).await;
    let job = Job::start(&h).await;
    let alice = Browser::sign_in(&h.forge, "alice").await;
    let bob = Browser::sign_in(&h.forge, "bob").await;
    for (name, uploaded, served, file) in [
        ("é", None, "application/zip", "%C3%A9.zip"),
        ("a", Some("text/html"), "application/octet-stream", "''a"),
    ] {
        let fields = json!({"name": name, "mime_type": uploaded});
        let id = job.upload(fields, b"content").await;
        let page = format!("/alice/app/actions/artifacts/{id}");
        let download = alice.get(&page).await;
        assert_eq!(download.header("content-type"), Some(served));
        let disposition = download.header("content-disposition").unwrap();
        assert!(disposition.starts_with("attachment") && disposition.ends_with(file));
        check(download, 200, "content");
        check(bob.get(&page).await, 404, "nothing here");
        let delete = format!("{page}/delete");
        check(bob.post(&delete, &[]).await, 404, "nothing here");
        check(alice.post_without_token(&delete, &[]).await, 403, "");
        check(alice.post(&delete, &[]).await, 303, "");
    }
    assert_eq!(rows(&h).await, [0, 0, 0]);
}
