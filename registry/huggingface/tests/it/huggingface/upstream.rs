//! Remote and virtual registries.

use std::time::Duration;

use platform_testkit::{Request, api};
use registry_huggingface::ALL;
use registry_testkit::harness::upstream::StaticUpstream;
use registry_testkit::harness::{Harness, expect};
use registry_testkit::suite::misbehaving::assert_file_survives_habits;
use registry_upstream::{RemoteSettings, RemovedVersions, Settings, VirtualSettings};
use serde_json::{Value, json};

use super::{
    API, BASE, PACKAGE, assert_missing, column, commit, commit_request, create_request, file,
    lfs_file, resolve, sha256, upload,
};

const REMOTE: &str = "/api/registries/alice/remote";

/// Publishes the public model `alice/demo`, and returns its commit.
async fn fill(upstream: &Harness) -> String {
    upstream.publish_publicly().await;
    expect(200, upstream.send(create_request(BASE, "demo")).await);
    upload(upstream, b"weights").await;
    commit(
        upstream,
        "main",
        &[
            file("a b/config.json", "{}"),
            lfs_file("model.bin", b"weights"),
        ],
    )
    .await
}

async fn connect(h: &Harness, url: &str, rules: VirtualSettings) -> String {
    h.virtual_registry("huggingface", url, rules).await
}

#[tokio::test(flavor = "multi_thread")]
async fn a_remote_follows_a_branch_and_serves_from_its_cache_while_the_upstream_is_down() {
    let (h, mut upstream) = (Harness::start(ALL).await, Harness::start(ALL).await);
    let first = fill(&upstream).await;
    connect(&h, &upstream.url(BASE), VirtualSettings::default()).await;
    let (api, model) = (
        API.replace(BASE, REMOTE),
        resolve(REMOTE, "main", "model.bin"),
    );
    let tree = "/tree/main?recursive=true";
    assert_eq!(
        h.get(&format!("{api}{tree}")).await.json(),
        upstream.get(&format!("{API}{tree}")).await.json()
    );
    assert_eq!(
        column(
            &h.get(&format!("{api}/refs")).await.json()["branches"],
            "targetCommit"
        ),
        [first.as_str()]
    );
    let head = expect(200, h.forge.send(Request::new("HEAD", &model)).await);
    assert_eq!(
        (head.header("content-length"), head.header("x-repo-commit")),
        (Some("7"), Some(first.as_str()))
    );
    assert_eq!(
        h.count("registry_cache WHERE size = 7").await,
        0,
        "HEAD fetches no content"
    );
    assert_eq!(expect(200, h.forge.get(&model).await).body, b"weights");
    assert_eq!(
        expect(
            200,
            h.get(&resolve(REMOTE, "main", "a%20b/config.json")).await
        )
        .body,
        b"{}"
    );
    assert_missing(
        h.get(&resolve(REMOTE, "main", "absent")).await,
        "EntryNotFound",
    );
    assert_missing(
        h.get(&resolve(REMOTE, "absent", "model.bin")).await,
        "RevisionNotFound",
    );
    assert_missing(
        h.get(&resolve(REMOTE, "..%2F..", "model.bin")).await,
        "RevisionNotFound",
    );
    assert_missing(h.get(&format!("{api}2")).await, "RepoNotFound");
    expect(405, h.send(create_request(REMOTE, "new")).await);

    let path = model.replace("/remote/", "/{remote}/");
    assert_file_survives_habits(&h, "huggingface", &upstream.url(BASE), &path, b"weights").await;

    let second = commit(&upstream, "main", &[file("new", "text")]).await;
    assert_eq!(expect(200, h.get(&api).await).json()["sha"], second);
    upstream.forge.stop().await;
    let other = h.forge.add_frontend("second").await;
    for revision in ["main", &first, &second] {
        let response = Request::get(&resolve(REMOTE, revision, "model.bin"))
            .send(other.http)
            .await;
        assert_eq!(expect(200, response).body, b"weights");
    }
    expect(502, h.get(&resolve(REMOTE, &second, "new")).await);
    let branch = expect(200, h.get(&api).await).json();
    assert_eq!(branch["sha"], first, "the branch is at its cached commit");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_virtual_registry_never_merges_a_local_name_with_an_upstream() {
    let (h, upstream) = (Harness::start(ALL).await, Harness::start(ALL).await);
    let foreign = fill(&upstream).await;
    let all = connect(&h, &upstream.url(BASE), VirtualSettings::default()).await;
    expect(200, h.get(&resolve(&all, "main", "model.bin")).await);
    expect(200, h.send(create_request(&all, "demo")).await);
    expect(
        200,
        h.send(commit_request(
            &API.replace(BASE, &all),
            "main",
            &[file("a", "local")],
        ))
        .await,
    );

    assert_eq!(
        expect(200, h.get(&resolve(&all, "main", "a")).await).body,
        b"local"
    );
    assert_missing(
        h.get(&resolve(&all, "main", "model.bin")).await,
        "EntryNotFound",
    );
    assert_missing(
        h.get(&resolve(&all, &foreign, "model.bin")).await,
        "RevisionNotFound",
    );
    let hidden = Request::get(&resolve(&all, "main", "model.bin")).by("bob");
    assert_missing(h.forge.send(hidden).await, "RepoNotFound");

    expect(204, h.manage("DELETE", PACKAGE, "", Value::Null).await);
    let listed = api::call(&h.forge, "alice", "GET /packages/alice/-/deleted", 200).await;
    let purge = format!(
        "DELETE /packages/alice/-/deleted/{}",
        listed.json()[0]["id"]
    );
    api::call(&h.forge, "alice", &purge, 204).await;
    h.forge.run_jobs().await;
    assert_eq!(h.count("registry_packages").await, 0);
    assert_missing(
        h.get(&resolve(&all, "main", "model.bin")).await,
        "RepoNotFound",
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_name_stays_with_the_remote_that_first_served_it() {
    let (h, first, later) = (
        Harness::start(ALL).await,
        Harness::start(ALL).await,
        Harness::start(ALL).await,
    );
    let mut rules = VirtualSettings::default();
    for (name, upstream) in [("first", &first), ("later", &later)] {
        fill(upstream).await;
        let settings = RemoteSettings {
            url: upstream.url(BASE),
            max_age_seconds: 0,
            removed_versions: RemovedVersions::Drop,
            ..RemoteSettings::default()
        };
        let remote = h.create_registry(name, "huggingface", Settings::Remote(settings));
        rules.remotes.push(remote.await.id);
    }
    rules.owners.push(h.alice.id);
    h.create_registry("all", "huggingface", Settings::Virtual(rules))
        .await;
    let all = "/api/registries/alice/all";
    let paths = [
        resolve(all, "main", "model.bin"),
        API.replace(BASE, all) + "/refs",
    ];
    expect(200, h.get(&paths[0]).await);

    expect(204, first.manage("DELETE", PACKAGE, "", Value::Null).await);
    for path in &paths {
        assert_missing(h.get(path).await, "RepoNotFound");
    }
    let db = &h.forge.forge.db;
    db.execute(platform_db::sql!("UPDATE name_bindings SET is_free = 1"))
        .await
        .unwrap();
    expect(200, h.get(&paths[0]).await);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_backdated_commit_waits_for_the_minimum_age() {
    let (h, clock) = Harness::start_with_manual_clock(ALL).await;
    let upstream = StaticUpstream::start().await;
    let rules = VirtualSettings {
        minimum_age_hours: 2,
        ..VirtualSettings::default()
    };
    let all = connect(&h, &upstream.url, rules).await;
    let api = "/api/models/alice/demo";
    let id = |digit: u8| digit.to_string().repeat(40);
    // Each commit waits from its first request, by whichever name.
    let rounds: [&[(&str, u8, u16)]; 3] = [
        &[("main", 1, 403), ("", 1, 403), ("", 2, 403)],
        &[
            ("main", 1, 200),
            ("v1", 2, 200),
            ("main", 3, 403),
            ("", 1, 200),
            ("v2", 4, 403),
        ],
        &[("main", 3, 200), ("", 4, 200)],
    ];
    for round in rounds {
        for &(name, commit, status) in round {
            let id = id(commit);
            let name = if name.is_empty() { &id } else { name };
            let info = json!({"sha": id, "lastModified": "2001-01-01T00:00:00Z", "siblings": []});
            for revision in [name, &id] {
                upstream.put(&format!("{api}/revision/{revision}"), info.to_string());
            }
            expect(status, h.get(&format!("{all}{api}/revision/{name}")).await);
        }
        h.forge.run_jobs().await;
        clock.advance(Duration::from_secs(3 * 3600));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_virtual_registry_applies_patterns_and_the_minimum_age() {
    let (runtime, clock) = platform_testkit::manual_clock();
    let start =
        async || Harness::start_with(ALL, runtime.clone(), registry_core::Config::default()).await;
    let (h, upstream) = (start().await, start().await);
    let first = fill(&upstream).await;
    expect(200, upstream.send(create_request(BASE, "denied")).await);
    let rules = VirtualSettings {
        deny: vec!["alice/den*".to_owned()],
        minimum_age_hours: 2,
        ..VirtualSettings::default()
    };
    let all = connect(&h, &upstream.url(BASE), rules).await;
    assert!(
        expect(403, h.get(&resolve(&all, "main", "model.bin")).await)
            .text()
            .contains("minimum age")
    );
    h.forge.run_jobs().await;
    clock.advance(Duration::from_secs(3 * 3600));
    expect(200, h.get(&resolve(&all, "main", "model.bin")).await);
    commit(&upstream, "main", &[file("new", "text")]).await;
    expect(403, h.get(&resolve(&all, "main", "model.bin")).await);
    expect(200, h.get(&resolve(&all, &first, "model.bin")).await);
    assert!(
        expect(403, h.get(&format!("{all}/api/models/alice/denied")).await)
            .text()
            .contains("rules")
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn an_upstream_with_an_old_name_and_hashes_only_in_its_tree_is_checked() {
    let (h, upstream, id) = (
        Harness::start(ALL).await,
        StaticUpstream::start().await,
        "a".repeat(40),
    );
    let rules = VirtualSettings {
        deny: vec!["org/*".to_owned()],
        ..VirtualSettings::default()
    };
    let all = connect(&h, &upstream.url, rules).await;
    let paths = ["good.bin", "changed.bin", "../outside"];
    let info =
        json!({"id": "org/old", "sha": id, "siblings": paths.map(|it| json!({"rfilename": it}))});
    for revision in ["main", &id] {
        upstream.put(
            &format!("/api/models/old/revision/{revision}"),
            info.to_string(),
        );
    }
    let entry = |path: &str| json!({"type": "file", "path": path, "size": 8, "lfs": {"oid": sha256(path.as_bytes())}});
    upstream.put(
        &format!("/api/models/old/tree/{id}"),
        json!(paths.map(entry)).to_string(),
    );
    for path in paths {
        upstream.put(&format!("/old/resolve/{id}/{path}"), "good.bin");
    }
    let info = expect(200, h.get(&format!("{REMOTE}/api/models/old")).await).json();
    assert_eq!(
        column(&info["siblings"], "rfilename"),
        ["changed.bin", "good.bin"]
    );
    assert_eq!(
        expect(
            200,
            h.get(&format!("{REMOTE}/old/resolve/main/good.bin")).await
        )
        .body,
        b"good.bin"
    );
    let changed = expect(
        502,
        h.get(&format!("{REMOTE}/old/resolve/main/changed.bin"))
            .await,
    );
    assert!(changed.text().contains("checksum"));
    expect(
        403,
        h.get(&format!("{all}/old/resolve/main/good.bin")).await,
    );
}
