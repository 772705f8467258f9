//! Retention rules: their conditions, the preview and the job.

use std::time::Duration;

use domain::organizations::NewOrganization;
use frontend_core::permission::Read;
use platform_testkit::Request;
use platform_testkit::api::call;
use registry_core::{Rollout, TagPatterns, VersionState};
use serde_json::{Value, json};

use crate::registry_lifecycle::harness::{DAY, Site};

const RULES: &str = "/retention/alice";

fn listed(preview: &Value) -> String {
    let versions = preview["versions"].as_array().unwrap().iter();
    Vec::from_iter(versions.map(|item| item["version"].as_str().unwrap())).join(" ")
}

pub(super) async fn preview(site: &Site, rule: Value) -> String {
    listed(&site.api("POST /retention/alice/preview", rule, 200).await)
}

/// Saves a rule and returns its path.
pub(super) async fn save(site: &Site, rule: Value) -> String {
    format!(
        "{RULES}/{}",
        site.api(&format!("POST {RULES}"), rule, 201).await["id"]
    )
}

async fn run(site: &Site, path: &str) -> Value {
    site.api(&format!("POST {path}/run"), Value::Null, 202)
        .await;
    site.forge.run_jobs().await;
    site.api(&format!("GET {path}"), Value::Null, 200).await
}

#[tokio::test]
async fn a_version_is_removed_if_it_meets_all_conditions() {
    let site = Site::start().await;
    site.publish("npm/web_ui", "1.0.0 1.1.0-rc.1 1.1.0").await;
    site.publish("pypi/web-api", "0.3 0.2").await;
    site.pass(20 * DAY).await;
    let access = site.open::<Read>("npm/web_ui").await;
    let used = site.registry.version(&access, "1.0.0").await.unwrap();
    site.registry.count_version(used.package_id, used.id);
    site.registry.flush_downloads().await;
    site.pass(10 * DAY).await;
    site.publish("npm/web_ui", "2.0.0-rc.1 2.0.0").await;
    site.publish_files("pypi/web-api", "0.3", &[("late", b"late")])
        .await;
    for (rule, expected) in [
        (
            json!({"keep_last": 1}),
            "0.2 1.0.0 1.1.0-rc.1 1.1.0 2.0.0-rc.1",
        ),
        (json!({"keep_last": 3, "type": "npm"}), "1.0.0 1.1.0-rc.1"),
        (json!({"keep_last": 1, "name": "WEB-*, other"}), "0.2"),
        (json!({"keep_last": 4, "name": "web_*"}), "1.0.0"),
        (json!({"keep_last": 1, "name": "web%"}), ""),
        (json!({"older_than_days": 29}), "0.2 1.0.0 1.1.0-rc.1 1.1.0"),
        (json!({"older_than_days": 31}), ""),
        (json!({"not_downloaded_days": 14}), "0.2 1.1.0-rc.1 1.1.0"),
        (json!({"remove_pattern": "*-RC.*"}), "1.1.0-rc.1 2.0.0-rc.1"),
        (json!({"keep_pattern": "0.* 1.*"}), "2.0.0-rc.1"),
        (
            json!({"keep_last": 1, "prereleases_only": true}),
            "1.1.0-rc.1",
        ),
        (
            json!({"keep_last": 1, "older_than_days": 7, "remove_pattern": "1.*", "keep_pattern": "1.0.*"}),
            "1.1.0-rc.1",
        ),
    ] {
        assert_eq!(preview(&site, rule.clone()).await, expected, "{rule}");
    }
    site.set_state("npm/web_ui", "2.0.0", VersionState::Yanked)
        .await;
    let rule = json!({"keep_last": 1, "type": "npm"});
    assert_eq!(preview(&site, rule).await, "1.0.0 1.1.0-rc.1");
}

#[tokio::test]
async fn an_unsafe_or_malformed_rule_is_refused() {
    let site = Site::start().await;
    for (rule, cause) in [
        (json!({}), "no condition"),
        (
            json!({"type": "npm", "name": "*", "prereleases_only": true, "keep_pattern": " , "}),
            "no condition",
        ),
        (json!({"keep_last": 0}), "keep_last"),
        (
            json!({"keep_last": 99_999_999_999_u64}),
            "the limit is 4294967295",
        ),
        (json!({"older_than_days": -1}), "older_than_days"),
        (json!({"older_than_days": 1, "keep_lst": 5}), "keep_lst"),
        (json!({"keep_pattern": "^v.*$"}), "only wildcard"),
        (json!({"keep_pattern": "v.+"}), "regular expression"),
        (json!({"keep_pattern": "1.* v.*"}), "regular expression"),
        (json!({"keep_last": 1, "name": "a\u{0}"}), "invalid name"),
        (json!({"keep_last": 1, "type": "cobol"}), "no package type"),
        (
            json!({"keep_last": 1, "type": "container", "prereleases_only": true}),
            "images have none",
        ),
    ] {
        for line in ["POST /retention/alice", "POST /retention/alice/preview"] {
            let error = site.api(line, rule.clone(), 422).await;
            assert!(
                error["message"].as_str().unwrap().contains(cause),
                "{error}"
            );
        }
    }
    assert_eq!(site.count("registry_rules").await, 0);
    for _ in 0..50 {
        save(&site, json!({"keep_last": 1})).await;
    }
    site.api("POST /retention/alice", json!({"keep_last": 1}), 422)
        .await;
}

#[tokio::test]
async fn a_run_removes_what_the_preview_lists_and_can_be_undone() {
    let site = Site::start().await;
    site.publish("npm/ui", "1.0.0 2.0.0 3.0.0 4.0.0 5.0.0")
        .await;
    site.set_alias("npm/ui", "lts", Some("2.0.0")).await;
    site.set_alias("npm/ui", "old", Some("4.0.0")).await;
    site.set_alias("npm/ui", "old", None).await;
    let (package, immutable) = (
        site.open("npm/ui").await,
        TagPatterns::new(["3.*"]).unwrap(),
    );
    site.registry
        .configure(&package, None, Some(&immutable))
        .await
        .unwrap();
    let path = save(&site, json!({"keep_last": 1})).await;
    let page = site
        .api(
            &format!("GET {path}/preview?limit=1&page=2"),
            Value::Null,
            200,
        )
        .await;
    assert_eq!(
        (listed(&page), &page["total"], &page["total_size"]),
        ("4.0.0".to_owned(), &json!(2), &json!(10))
    );
    let rule = run(&site, &path).await;
    assert_eq!(site.versions("ui").await, "2.0.0 3.0.0 5.0.0");
    assert_eq!(
        (&rule["removed"], &rule["removed_size"], &rule["running"]),
        (&json!(2), &json!(10), &json!(false))
    );
    assert!(
        rule["status"]["last_success_at"].is_string() && rule["status"]["last_error"].is_null()
    );
    let actors =
        site.texts("SELECT actor_name FROM audit_events WHERE action = 'package.delete_version'");
    assert_eq!(
        actors.await,
        vec![format!("retention rule {}", rule["id"]); 2]
    );
    call(
        &site.forge,
        "alice",
        "POST /packages/alice/npm/ui/-/deleted/1.0.0/restore",
        204,
    )
    .await;
    assert_eq!(site.versions("ui").await, "1.0.0 2.0.0 3.0.0 5.0.0");
}

#[tokio::test]
async fn images_go_with_their_parts_and_signatures() {
    let site = Site::start().await;
    let old = site.push_signed_index("1").await;
    site.push_image("latest", "base", None).await;
    site.push_image("2", "base", None).await;
    site.push_image("3", "replaced", None).await;
    site.push_signed_index("3").await;
    site.pass(DAY).await;
    let unfinished = site
        .push_image("", "the first platform of a push", None)
        .await;
    assert_eq!(
        preview(&site, json!({"keep_last": 1, "keep_pattern": "sha256:*"})).await,
        "1"
    );
    let untagged = preview(&site, json!({"remove_pattern": "sha256:*"})).await;
    assert!(
        untagged.starts_with("sha256:") && !untagged.contains(' '),
        "{untagged}"
    );
    run(&site, &save(&site, json!({"keep_last": 1})).await).await;
    assert_eq!(site.versions("app").await, "2 3 latest");
    // The index of 3 with two images and a signature, the image of latest, and the unfinished push.
    assert_eq!(
        site.count("registry_versions WHERE deletion IS NULL AND id = target_id")
            .await,
        6
    );
    for (image, status) in [(old, 404), (unfinished, 200)] {
        let path = format!(
            "/v2/alice/app/manifests/{}",
            image["digest"].as_str().unwrap()
        );
        assert_eq!(site.get(&path).await.status, status);
    }
}

#[tokio::test]
async fn a_rule_of_an_organization_runs_daily_in_batches_unless_it_is_paused() {
    let site = Site::start().await;
    let new = NewOrganization {
        name: "acme",
        ..NewOrganization::default()
    };
    site.forge
        .forge
        .organizations
        .create(&site.alice, new)
        .await
        .unwrap();
    let versions = Vec::from_iter((0..103).map(|n| format!("1.0.{n}")));
    site.publish("acme:npm/big", &versions.join(" ")).await;
    for n in 0..51 {
        site.publish(&format!("acme:npm/small-{n}"), "1.0.0 2.0.0")
            .await;
    }
    site.publish("npm/own", "1.0.0 2.0.0").await;
    let rule = site
        .api(
            "POST /retention/acme",
            json!({"keep_last": 1, "paused": true}),
            201,
        )
        .await;
    let path = format!("/retention/acme/{}", rule["id"]);
    site.api(&format!("POST {path}/run"), Value::Null, 409)
        .await;
    site.pass(2 * DAY).await;
    site.api(&format!("PUT {path}"), json!({"keep_last": 1}), 200)
        .await;
    site.pass(DAY / 2).await;
    assert_eq!(
        site.count("registry_versions WHERE deletion IS NOT NULL")
            .await,
        0
    );
    site.pass(DAY / 2 + Duration::from_secs(3600)).await;
    assert_eq!(
        site.api(&format!("GET {path}"), Value::Null, 200).await["removed"],
        153
    );
    assert_eq!(site.versions("big").await, "1.0.102");
    assert_eq!(site.versions("own").await, "1.0.0 2.0.0");
    site.publish("acme:npm/big", "2.0.0").await;
    site.pass(DAY).await;
    assert_eq!(site.versions("big").await, "2.0.0");
}

#[tokio::test]
async fn only_administrators_of_the_owner_reach_its_rules() {
    let site = Site::start().await;
    let path = save(&site, json!({"keep_last": 1})).await;
    let id = path.rsplit('/').next().unwrap();
    for line in [
        format!("GET /registry{path}"),
        format!("DELETE /registry/retention/bob/{id}"),
        "GET /registry/replication/alice".to_owned(),
        "POST /registry/import/alice".to_owned(),
    ] {
        call(&site.forge, "bob", &line, 404).await;
    }
    site.api(&format!("GET /replication/alice/{id}"), Value::Null, 404)
        .await;
    for (scopes, status) in [
        (&["write:package"][..], 403),
        (&["write:package", "write:user", "package-only:npm"], 404),
        (&["write:package", "write:user"], 200),
    ] {
        let token = site.forge.token(&site.alice, scopes).await;
        let request = Request::get("/api/v1/registry/retention/alice").token(&token);
        assert_eq!(site.forge.send(request).await.status, status, "{scopes:?}");
    }
    site.api(&format!("DELETE {path}"), Value::Null, 204).await;
    assert_eq!(
        site.api("GET /retention/alice", Value::Null, 200).await,
        json!([])
    );
    let actions = site
        .texts("SELECT action FROM audit_events WHERE action LIKE 'package%'")
        .await;
    assert_eq!(actions, ["package_rule.create", "package_rule.delete"]);
    let operations = platform_testkit::openapi::check(&site.forge).await;
    assert!(operations.contains(&"importPackages".to_owned()));
}

#[tokio::test]
async fn the_platforms_of_a_gem_count_as_one_version() {
    let site = Site::start().await;
    site.publish(
        "rubygems/native",
        "1.0.0 1.0.0-java 2.0.0 2.0.0-java 2.0.0-arm64-darwin",
    )
    .await;
    assert_eq!(
        preview(&site, json!({"keep_last": 1})).await,
        "1.0.0 1.0.0-java"
    );
}

#[tokio::test]
async fn a_kept_digest_outlives_its_tag() {
    let site = Site::start().await;
    let pinned = site.push_image("1", "pinned", None).await;
    site.push_image("2", "new", None).await;
    site.pass(DAY).await;
    let digest = pinned["digest"].as_str().unwrap();
    run(
        &site,
        &save(&site, json!({"keep_last": 1, "keep_pattern": digest})).await,
    )
    .await;
    for (reference, status) in [("1", 404), (digest, 200)] {
        assert_eq!(
            site.get(&format!("/v2/alice/app/manifests/{reference}"))
                .await
                .status,
            status
        );
    }
}

#[tokio::test]
async fn the_version_of_a_rollout_is_kept() {
    let site = Site::start().await;
    site.publish("npm/ui", "1.0.0 2.0.0 3.0.0 4.0.0").await;
    site.set_alias("npm/ui", "latest", Some("1.0.0")).await;
    let (registry, target) = (&site.registry, site.open("npm/ui").await);
    let rollouts = [Rollout {
        tag: "latest".to_owned(),
        from: "1.0.0".to_owned(),
        version: "2.0.0".to_owned(),
        percent: 10,
        by_address: false,
    }];
    let (none, batch) = Default::default();
    assert!(
        registry
            .replace_rollouts(&target, &none, &rollouts, batch)
            .await
            .unwrap()
    );
    assert_eq!(
        preview(&site, json!({"remove_pattern": "*"})).await,
        "3.0.0"
    );
}
