//! Imports of other registries.

mod comparison;
mod fake;
mod formats;
mod real;

use std::time::Duration;

use http::StatusCode;
use platform_testkit::{Browser, Request, api};
use serde_json::{Value, json};

use self::fake::{Files, Server, TIME};
use crate::integrations_import::samples::{self, MANIFEST, digest};
use crate::integrations_import::{World, fields, with};

const IMPORTS: &str = "/registry/imports/alice";
const START: &str = "POST /registry/imports/alice";

fn request(server: &Server, service: &str, path: &str) -> Value {
    json!({"source": format!("{}{path}", server.url), "service": service, "auth_username": "u", "auth_token": "p"})
}

impl World {
    /// Runs an import until it has finished or failed, and returns its report.
    async fn import_registry(&self, request: &Value) -> Value {
        let started = self.send("alice", START, request.clone(), 202).await;
        self.end_of(&started).await
    }

    async fn end_of(&self, import: &Value) -> Value {
        loop {
            self.forge.run_jobs().await;
            let report = self.get(&format!("{IMPORTS}/{}", import["id"])).await;
            if report["state"] != "waiting" {
                return report;
            }
            self.clock.advance(Duration::from_secs(20));
        }
    }

    async fn items(&self, report: &Value, outcome: &str, pointers: &str) -> String {
        let path = format!(
            "{IMPORTS}/{}/items?limit=50&outcome={outcome}",
            report["id"]
        );
        fields(&self.get(&path).await, pointers)
    }

    async fn package_text(&self, path: &str) -> String {
        let (status, body) = self
            .fetch("alice", &format!("/api/packages/alice/{path}"))
            .await;
        format!("{status} {}", String::from_utf8_lossy(&body))
    }
}

/// Serves a raw repository with a damaged and a lost file, and returns the intact files.
fn faulty_nexus(server: &Server) -> Files {
    let names = [
        "raw/changing",
        "raw/damaged",
        "raw/lost",
        "raw/same",
        "raw/taken",
        "raw/unhashed",
    ];
    let files = Files::from_iter(names.map(|it| (it, b"one".to_vec())));
    server.nexus(&files, &[("cocoapods", "hosted"), ("npm", "proxy")]);
    server.put("/nexus/repository/raw/damaged", 200, &[], "two");
    server.put("/nexus/repository/raw/lost", 500, &[], "");
    files
}

#[tokio::test]
async fn the_report_names_what_is_left_out_and_a_second_run_brings_the_rest() {
    let (world, server) = (World::start().await, Server::start().await);
    let mut files = faulty_nexus(&server);
    let own = Request::new("PUT", "/api/packages/alice/generic/raw/taken").by("alice");
    assert_eq!(
        world
            .forge
            .send(own.body("text/plain", "ours"))
            .await
            .status,
        201
    );
    let request = request(&server, "nexus", "/nexus/");
    let report = world.import_registry(&request).await;
    assert_eq!(
        fields(&report, "/state /complete /counts/generic/copied"),
        "finished false 2"
    );
    let left_out = world.items(&report, "left_out", "/name /reason").await;
    for expected in [
        "format cocoapods",
        "damaged the file's SHA-1",
        "lost the source is unavailable: 500",
        "taken the file exists here",
    ] {
        assert!(left_out.contains(expected), "{left_out}");
    }
    assert_eq!(world.items(&report, "skipped", "/name").await, "npm");
    assert_eq!(
        world.items(&report, "unverified", "/name").await,
        "raw/unhashed"
    );
    assert!(
        world
            .package_text("generic/raw/damaged")
            .await
            .starts_with("404")
    );
    assert_eq!(
        world
            .fetch("bob", "/api/packages/alice/generic/raw/same")
            .await
            .0,
        404
    );

    files[0].1 = b"two".to_vec();
    files.push(("raw/new/a b.txt", b"new".to_vec()));
    server.nexus(&files, &[]);
    server.content().requests.clear();
    let report = world.import_registry(&request).await;
    assert_eq!(
        world.items(&report, "copied", "/name").await,
        "raw/changing, raw/damaged, raw/lost, raw/new/a b.txt"
    );
    assert_eq!(world.items(&report, "left_out", "/name").await, "raw/taken");
    assert!(
        !server
            .content()
            .requests
            .iter()
            .any(|it| it.ends_with("/same"))
    );
    assert_eq!(world.package_text("generic/raw/changing").await, "200 two");
    assert_eq!(world.package_text("generic/raw/taken").await, "200 ours");
}

async fn assert_bad_requests_are_refused(world: &World, valid: &Value) {
    for (change, cause) in [
        (json!({"auth_token": "wrong"}), "401"),
        (json!({"auth_username": ""}), "needs a user name"),
        (json!({"only": ["rwa"]}), "no repository \"rwa\""),
        (json!({"service": "artifactory"}), "check the address"),
        (json!({"source": "nexus"}), "https://"),
    ] {
        let refusal = world
            .send("alice", START, with(valid.clone(), change), 422)
            .await;
        assert!(fields(&refusal, "/message").contains(cause), "{refusal}");
    }
    world.send("bob", START, valid.clone(), 404).await;
}

#[tokio::test]
async fn an_import_continues_after_its_credentials_ended_and_widens_no_audience() {
    let (world, server) = (World::start().await, Server::start().await);
    let mut files = Files::from_iter(["raw/a", "raw/b"].map(|it| (it, b"one".to_vec())));
    server.nexus(&files, &[]);
    let private = request(&server, "nexus", "/nexus");
    assert_bad_requests_are_refused(&world, &private).await;

    server.put("/nexus/repository/raw/b", 429, &[("retry-after", "5")], "");
    let public = with(private.clone(), json!({"visibility": "public"}));
    let started = world.send("alice", START, public.clone(), 202).await;
    world.forge.run_jobs().await;
    world.send("alice", START, private.clone(), 409).await;
    server.content().outage = Some(StatusCode::UNAUTHORIZED);
    let summary = "/state /run /counts/generic/copied /counts/generic/left_out";
    assert_eq!(
        fields(&world.end_of(&started).await, summary),
        "failed 1 1 0"
    );
    server.content().outage = None;
    server.nexus(&files, &[]);
    assert_eq!(
        fields(&world.import_registry(&public).await, summary),
        "finished 1 2 0"
    );

    files.push(("raw/secret", b"secret".to_vec()));
    server.nexus(&files, &[]);
    let (browser, page) = (
        Browser::sign_in(&world.forge, "alice").await,
        "/alice/-/package-imports",
    );
    let address = format!("{}/nexus/repository/raw", server.url);
    browser
        .submit(
            page,
            page,
            &[("address", &address), ("username", "u"), ("secret", "p")],
        )
        .await;
    assert_eq!(
        fields(&world.end_of(&started).await, summary),
        "finished 2 0 1"
    );
    let text = browser
        .get(&format!("{page}/{}", started["id"]))
        .await
        .text();
    assert!(
        text.contains("raw/secret") && text.contains("more visible"),
        "{text}"
    );

    api::call(
        &world.forge,
        "alice",
        &format!("DELETE {IMPORTS}/{}", started["id"]),
        204,
    )
    .await;
    world.forge.run_jobs().await;
    assert_eq!(world.get(IMPORTS).await, json!([]));
    assert_eq!(
        world.fetch("", "/api/packages/alice/generic/raw/b").await.0,
        200
    );
}

/// Serves a Harbor with one image. Returns the digests of a signature and of an untagged manifest.
fn harbor(server: &Server, base: &str) -> [String; 2] {
    let (api, page, image) = (
        "/api/v2.0/projects",
        "?page=1&page_size=100",
        samples::image(),
    );
    let manifest: Value = serde_json::from_slice(&image.manifest).unwrap();
    let subject = json!({"mediaType": MANIFEST, "digest": digest(&image.manifest), "size": image.manifest.len()});
    let [signature, untagged] = [
        json!({"subject": subject}),
        json!({"annotations": {"a": "b"}}),
    ]
    .map(|change| {
        let content = with(manifest.clone(), change).to_string().into_bytes();
        server.manifest(base, "unlisted", MANIFEST, &content);
        digest(&content)
    });
    server.image(base);
    server.json("/v2/", json!({}));
    server.json(
        &format!("{base}/referrers/{}", digest(&image.manifest)),
        json!({"manifests": [{"digest": signature}]}),
    );
    server.json(
        &format!("{api}{page}"),
        json!([{"name": "team"}, {"name": "hub", "registry_id": 1}]),
    );
    server.json(
        &format!("{api}/team/repositories{page}"),
        json!([{"name": "team/web/app"}]),
    );
    let artifacts =
        json!([{"tags": [{"name": "v1"}], "push_time": TIME}, {"digest": untagged, "tags": null}]);
    server.json(
        &format!("{api}/team/repositories/web%252Fapp/artifacts{page}"),
        artifacts,
    );
    [signature, untagged]
}

#[tokio::test]
async fn harbor_images_come_with_signatures_and_follow_moved_tags() {
    let (world, server, image) = (
        World::start().await,
        Server::start().await,
        samples::image(),
    );
    let base = "/v2/team/web/app";
    let [signature, untagged] = harbor(&server, base);
    let refusal = world
        .send("alice", START, request(&server, "oci", ""), 422)
        .await;
    assert!(refusal.to_string().contains("use the service harbor"));

    let whole = request(&server, "harbor", "");
    let report = world.import_registry(&whole).await;
    assert_eq!(world.items(&report, "left_out", "/name /reason").await, "");
    assert_eq!(
        fields(
            &report,
            "/complete /counts/container/copied /counts/repository/skipped"
        ),
        "true 3 1"
    );
    let pull = async |reference: &str| {
        world
            .fetch(
                "alice",
                &format!("/v2/alice/team/web/app/manifests/{reference}"),
            )
            .await
    };
    assert_eq!(
        (pull(&signature).await.0, pull(&untagged).await.0),
        (200, 200)
    );
    assert_eq!(pull("v1").await.1, image.index);

    server.manifest(base, "v1", MANIFEST, &image.manifest);
    let report = world.import_registry(&whole).await;
    assert_eq!(
        world.items(&report, "copied", "/name").await,
        "team/web/app:v1"
    );
    assert_eq!(pull("v1").await.1, image.manifest);

    // Without the record of the earlier runs, the tag counts as somebody else's.
    api::call(
        &world.forge,
        "alice",
        &format!("DELETE {IMPORTS}/{}", report["id"]),
        204,
    )
    .await;
    server.image(base);
    let report = world.import_registry(&whole).await;
    assert!(
        world
            .items(&report, "left_out", "/reason")
            .await
            .contains("already names")
    );
    assert_eq!(pull("v1").await.1, image.manifest);
}
