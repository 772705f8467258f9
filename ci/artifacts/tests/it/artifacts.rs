//! The artifact service, and the REST routes and pages of artifacts.

use ci_artifacts::Artifacts;
use ci_engine::{Conclusion, Rerun};
use ci_testkit::create_repository;
use platform_testkit::api::call;
use platform_testkit::{Browser, Request};
use serde_json::json;
use sha2::{Digest, Sha256};

use crate::support::{API, DAY, Job, assert_refused, path_of, put, rows, start, wait};

#[tokio::test]
async fn blocks_arrive_in_any_order_on_any_frontend_and_are_verified() {
    let h = start(|config| config.max_artifact_bytes = 12).await;
    let (job, second) = (Job::start(&h).await, h.forge.add_frontend("second").await);
    for name in ["", "..", "a/b", "a:b", "a\0", &"n".repeat(251)] {
        assert_refused(
            &job.twirp("CreateArtifact", json!({"name": name})).await,
            400,
            "must be a file name",
        );
    }
    assert_eq!(rows(&h).await, [0, 0, 0]);
    let url = job
        .field(
            "CreateArtifact",
            json!({"name": "dist", "version": 7}),
            "signed_upload_url",
        )
        .await;
    let finalize = async |size: &str, text: &str| {
        let hash = format!("sha256:{}", hex::encode(Sha256::digest(text)));
        job.twirp(
            "FinalizeArtifact",
            json!({"name": "dist", "size": size, "hash": hash}),
        )
        .await
    };
    assert_refused(&finalize("0", "").await, 400, "no content");
    let block = |id: &str, text: &str| put(&url, &format!("&comp=block&blockid={id}"), text);
    let list = |ids: &str| {
        let ids: String = ids
            .split(' ')
            .map(|id| format!("<Latest>{id}</Latest>"))
            .collect();
        put(
            &url,
            "&comp=blocklist",
            format!("<?xml version=\"1.0\"?><BlockList>{ids}</BlockList>"),
        )
    };
    assert_eq!(
        block("Yg%3D%3D", "stale").send(second.http).await.status,
        201
    );
    assert_eq!(
        block("Yg%3D%3D", "world").send(second.http).await.status,
        201
    );
    assert_eq!(h.forge.send(block("YQ%3D%3D", "hello ")).await.status, 201);
    assert_refused(
        &h.forge.send(block("Yw", "12")).await,
        400,
        "larger than the limit of 12 B",
    );
    assert_refused(
        &h.forge.send(list("YQ== YQ== YQ==")).await,
        400,
        "larger than the limit",
    );
    assert_refused(
        &h.forge.send(list("YQ== Yw")).await,
        400,
        "was not uploaded",
    );
    assert_eq!(rows(&h).await, [1, 2, 2]);
    assert_eq!(list("YQ== Yg==").send(second.http).await.status, 201);
    assert_refused(
        &finalize("12", "hello world").await,
        400,
        "12 were announced",
    );
    assert_refused(&finalize("11", "other").await, 400, "has the digest");
    assert_eq!(
        job.twirp("ListArtifacts", json!({})).await.json()["artifacts"],
        json!([])
    );
    for _repeated in 0..2 {
        assert_eq!(finalize("11", "hello world").await.json()["ok"], true);
    }
    assert_eq!(job.download("dist").await, "hello world");
    assert_eq!(rows(&h).await, [1, 0, 1]);
    assert_refused(
        &h.forge.send(put(&url, "", "changed")).await,
        404,
        "no such upload",
    );
    assert_refused(&h.forge.get(path_of(&url)).await, 403, "signature");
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
    assert_refused(
        &b.twirp("CreateArtifact", named("dist")).await,
        409,
        "already exists",
    );
    let listed = b
        .twirp("ListArtifacts", json!({"idFilter": id}))
        .await
        .json();
    assert_eq!(
        (&listed["artifacts"][0]["name"], &listed["artifacts"][1]),
        (&json!("dist"), &json!(null))
    );

    assert_eq!(
        other
            .twirp("ListArtifacts", json!({"id_filter": id}))
            .await
            .json()["artifacts"],
        json!([])
    );
    for method in ["GetSignedArtifactURL", "DeleteArtifact", "FinalizeArtifact"] {
        assert_eq!(
            other.twirp(method, named("dist")).await.status,
            404,
            "{method}"
        );
        let request = json!({"name": "dist", "workflow_run_backend_id": a.run.id.to_string()});
        assert_refused(&other.twirp(method, request).await, 403, "its own run");
    }
    let own = other.upload(named("dist"), b"other").await;
    let url = other
        .field("GetSignedArtifactURL", named("dist"), "signed_url")
        .await;
    assert_eq!(
        h.forge.get(&path_of(&url).replace(&own, &id)).await.status,
        403
    );

    let url = a
        .field("CreateArtifact", named("late"), "signed_upload_url")
        .await;
    assert_refused(
        &b.twirp("CreateArtifact", named("late")).await,
        409,
        "another job",
    );
    h.finish(&a.task, Conclusion::Failure).await;
    assert_eq!(h.forge.send(put(&url, "", "late")).await.status, 404);
    assert_eq!(a.twirp("ListArtifacts", json!({})).await.status, 401);
    b.upload(named("late"), b"late").await;
    b.end().await;

    h.engine
        .rerun(&h.reload(&a.run).await, Rerun::Failed, None)
        .await
        .unwrap();
    let again = Job::take(&h, &a.run, "a").await;
    again
        .field("CreateArtifact", named("dist"), "signed_upload_url")
        .await;
    assert_eq!(again.download("dist").await, "first");
    again.upload(named("dist"), b"second").await;
    assert_eq!(
        [again.download("dist").await, again.download("docs").await],
        ["second", "docs"]
    );
    assert_eq!(rows(&h).await, [4, 0, 4]);

    again
        .field("CreateArtifact", named("unfinished"), "signed_upload_url")
        .await;
    again.end().await;
    h.engine.delete_run(&h.reload(&a.run).await).await.unwrap();
    h.forge.run_jobs().await;
    assert_eq!(rows(&h).await, [1, 0, 1]);
}

#[tokio::test]
async fn artifacts_and_unfinished_uploads_expire() {
    let h = start(|config| config.retention_days = 10).await;
    let job = Job::start(&h).await;
    let in_three_days = frontend_core::time::rfc3339(h.engine.db.now().plus(DAY * 3));
    let short = job
        .upload(json!({"name": "a", "expires_at": in_three_days}), b"a")
        .await;
    job.upload(json!({"name": "b", "retention_days": 400}), b"b")
        .await;
    job.upload(json!({"name": "c"}), b"c").await;
    let url = job
        .field("CreateArtifact", json!({"name": "d"}), "signed_upload_url")
        .await;
    assert_eq!(h.forge.send(put(&url, "", "d")).await.status, 201);
    let listed = async || Artifacts::new(&h.engine).of_run(&job.run).await.unwrap();
    let kept = Vec::from_iter(
        listed()
            .await
            .iter()
            .map(|it| it.expires.since(h.engine.db.now())),
    );
    assert_eq!(kept, [DAY * 3, DAY * 10, DAY * 10]);

    wait(&h, DAY * 4).await;
    assert_eq!(
        Vec::from_iter(listed().await.iter().map(|it| it.is_expired)),
        [true, false, false]
    );
    assert_eq!(rows(&h).await, [3, 0, 2]);
    let artifact = call(
        &h.forge,
        "alice",
        &format!("GET {API}/artifacts/{short}"),
        200,
    )
    .await;
    assert_eq!(artifact.json()["expired"], true);
    call(
        &h.forge,
        "alice",
        &format!("GET {API}/artifacts/{short}/zip"),
        404,
    )
    .await;
}

#[tokio::test]
async fn rest_and_pages_list_download_and_delete_artifacts() {
    let h = start(|_| {}).await;
    let (job, other, forge) = (Job::start(&h).await, Job::start(&h).await, &h.forge);
    let id = job.upload(json!({"name": "dist é"}), b"zipped").await;
    let raw = job
        .upload(json!({"name": "a.html", "mime_type": "text/html"}), b"<b>")
        .await;
    other.upload(json!({"name": "a.html"}), b"other").await;
    let get = async |path: &str| call(forge, "alice", &format!("GET {API}{path}"), 200).await;
    for (path, total) in [
        ("/artifacts".to_owned(), 3),
        ("/artifacts?name=a.html".to_owned(), 2),
        ("/artifacts?name=%00".to_owned(), 0),
        (format!("/runs/{}/artifacts", job.run.id), 2),
    ] {
        assert_eq!(get(&path).await.json()["total_count"], total, "{path}");
    }
    let first = get("/artifacts?per_page=2").await;
    assert!(
        first
            .header("link")
            .unwrap()
            .contains("/api/v1/repos/alice/app/actions/artifacts?per_page=2&page=2>")
    );
    let last = get("/artifacts?per_page=2&page=2").await;
    assert_eq!(
        (
            last.json()["artifacts"].as_array().unwrap().len(),
            last.header("link")
        ),
        (1, None)
    );
    let artifact = get(&format!("/artifacts/{id}")).await.json();
    assert_eq!(
        [&artifact["size_in_bytes"], &artifact["workflow_run"]["id"]],
        [6, job.run.id.0]
    );

    let redirect = call(
        forge,
        "alice",
        &format!("GET {API}/artifacts/{id}/zip"),
        302,
    )
    .await;
    let signed = path_of(redirect.header("location").unwrap());
    assert_eq!(
        forge
            .send(Request::get(signed).header("x-ms-range", "bytes=0-2"))
            .await
            .text(),
        "zip"
    );
    create_repository(forge, &h.bob, "own", false).await;
    for repository in ["alice/app", "bob/own"] {
        let path = format!("/repos/{repository}/actions");
        for line in [
            format!("GET {path}/artifacts/{id}"),
            format!("GET {path}/artifacts/{id}/zip"),
            format!("DELETE {path}/artifacts/{id}"),
            format!("GET {path}/runs/{}/artifacts", job.run.id),
        ] {
            call(forge, "bob", &line, 404).await;
        }
    }
    call(forge, "alice", &format!("DELETE {API}/caches/{id}"), 404).await;

    let (alice, page) = (
        Browser::sign_in(forge, "alice").await,
        format!("/alice/app/actions/artifacts/{id}"),
    );
    let download = alice.get(&page).await;
    assert_eq!(
        (download.text().as_str(), download.header("content-type")),
        ("zipped", Some("application/zip"))
    );
    assert!(
        download
            .header("content-disposition")
            .unwrap()
            .ends_with("''dist%20%C3%A9.zip")
    );
    let html = alice.get(&page.replace(&id, &raw)).await;
    assert_eq!(
        html.header("content-type"),
        Some("application/octet-stream")
    );
    assert_eq!(
        Browser::sign_in(forge, "bob").await.get(&page).await.status,
        404
    );
    assert_eq!(
        alice
            .post_without_token(&format!("{page}/delete"), &[])
            .await
            .status,
        403
    );
    assert_eq!(alice.post(&format!("{page}/delete"), &[]).await.status, 303);
    call(
        forge,
        "alice",
        &format!("DELETE {API}/artifacts/{raw}"),
        204,
    )
    .await;
    assert_eq!(
        (forge.get(signed).await.status, rows(&h).await),
        (404, [1, 0, 1])
    );
    h.clock.advance(DAY);
    assert_refused(&forge.get(signed).await, 403, "expired");
}
