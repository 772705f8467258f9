//! Tokens, grants and visibility.

use std::time::Duration;

use platform_testkit::Request;
use registry_huggingface::ALL;
use registry_testkit::harness::{Harness, expect};
use serde_json::json;

use super::{
    API, BASE, assert_missing, commit, commit_request, create_request, file, lfs_file, lfs_path,
    post, put, resolve, start, upload,
};

#[tokio::test(flavor = "multi_thread")]
async fn every_write_needs_the_right_token() {
    let h = start().await;
    let requests = || {
        let batch = json!({"operation": "upload", "objects": []});
        [
            create_request(BASE, "new"),
            commit_request(API, "main", &[file("a", "1")]),
            post(&format!("{API}/preupload/main"), &json!({"files": []})),
            post(
                &format!("{BASE}/alice/demo.git/info/lfs/objects/batch"),
                &batch,
            ),
            put(&format!("{API}/lfs/{}/1", super::sha256(b"1")), b"1"),
            Request::get(&format!("{API}/xet-write-token/main")),
            post(
                &format!("{API}/xet/1/v1/xorbs/default/{}", "0".repeat(64)),
                &json!({}),
            ),
            post(&format!("{API}/xet/1/v1/shards"), &json!({})),
            post(&format!("{API}/branch/new"), &json!({})),
            Request::new("PUT", &format!("{API}/settings")).json(&json!({"private": false})),
            Request::new("DELETE", &format!("{BASE}/api/repos/delete"))
                .json(&json!({"name": "demo", "organization": "alice"})),
        ]
    };
    for request in requests() {
        expect(401, h.forge.send(request).await);
    }
    for request in requests() {
        expect(403, h.forge.send(request.by("bob")).await);
    }
    for scopes in [
        &["read:package"][..],
        &[
            "write:package",
            "package-only:huggingface/alice/alice/other",
        ],
    ] {
        let token = h.forge.token(&h.alice, scopes).await;
        for request in requests() {
            expect(403, h.forge.send(request.token(&token)).await);
        }
    }
    assert_eq!(
        (h.count("blobs").await, h.count("registry_versions").await),
        (1, 1)
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_private_repository_is_hidden_and_a_public_commit_is_cacheable() {
    let h = start().await;
    let id = commit(&h, "main", &[file("a", "1")]).await;
    for path in [
        API.to_owned(),
        format!("{API}/refs"),
        format!("{API}/commits/main"),
        resolve(BASE, &id, "a"),
    ] {
        assert_eq!(
            expect(401, h.forge.get(&path).await).header("x-error-code"),
            Some("RepoNotFound")
        );
        assert_missing(
            h.forge.send(Request::get(&path).by("bob")).await,
            "RepoNotFound",
        );
    }
    assert_eq!(
        h.forge.get(&format!("{BASE}/api/models")).await.json(),
        json!([])
    );
    assert_eq!(
        h.get(&resolve(BASE, &id, "a"))
            .await
            .header("cache-control"),
        Some("private, no-cache")
    );

    expect(200, h.send(create_request(BASE, "still-private")).await);
    let open =
        || Request::new("PUT", &format!("{API}/settings")).json(&json!({"visibility": "public"}));
    h.assert_refused(open(), 403, "write:user").await;
    expect(200, h.forge.send(open().by("alice")).await);
    assert_eq!(expect(200, h.forge.get(API).await).json()["private"], false);
    for (revision, policy) in [
        (id.as_str(), "public, max-age=31536000, immutable"),
        ("main", "private, no-cache"),
    ] {
        let response = expect(200, h.forge.get(&resolve(BASE, revision, "a")).await);
        assert_eq!(response.header("cache-control"), Some(policy));
    }
    // Transformers looks for optional files, so this must not turn into a 401.
    assert_missing(
        h.forge.get(&resolve(BASE, "main", "absent")).await,
        "EntryNotFound",
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_grant_works_only_for_the_uploads_of_its_repository_until_it_expires() {
    let (h, clock) = Harness::start_with_manual_clock(ALL).await;
    for name in ["demo", "other"] {
        expect(200, h.send(create_request(BASE, name)).await);
    }
    let path = lfs_path(&h, b"weights").await.unwrap();
    let (_, query) = path.split_once('?').unwrap();
    expect(
        401,
        h.forge
            .send(put(&path.replace("/demo/", "/other/"), b"weights"))
            .await,
    );
    expect(401, h.forge.get(&format!("{API}?{query}")).await);
    expect(
        401,
        h.forge
            .send(commit_request(API, &format!("main?{query}"), &[]))
            .await,
    );
    expect(200, h.forge.send(put(&path, b"weights")).await);
    clock.advance(Duration::from_secs(13 * 3600));
    expect(401, h.forge.send(put(&path, b"weights")).await);
}

#[tokio::test(flavor = "multi_thread")]
async fn knowing_a_hash_gives_no_content_of_another_or_a_deleted_repository() {
    let h = start().await;
    upload(&h, b"secret").await;
    let line = [lfs_file("a", b"secret")];
    commit(&h, "main", &line).await;
    expect(200, h.send(create_request(BASE, "other")).await);
    let request = commit_request(&API.replace("demo", "other"), "main", &line);
    h.assert_refused(request, 400, "has not been uploaded")
        .await;

    let delete = Request::new("DELETE", &format!("{BASE}/api/repos/delete"));
    expect(200, h.send(delete.json(&json!({"name": "demo"}))).await);
    assert_missing(h.get(API).await, "RepoNotFound");
    expect(200, h.send(create_request(BASE, "demo")).await);
    h.assert_refused(
        commit_request(API, "main", &line),
        400,
        "has not been uploaded",
    )
    .await;
}

#[tokio::test]
async fn a_new_repository_is_not_more_visible_than_the_owners_default() {
    let h = start().await;
    let create = Request::new("POST", &format!("{BASE}/api/repos/create"));
    expect(
        200,
        h.send(create.json(&json!({"name": "open", "private": false})))
            .await,
    );
    let info = h.get(&format!("{BASE}/api/models/alice/open")).await;
    assert_eq!(info.json()["private"], true);
}
