//! What retention must keep: images by content, used and default versions, and all that a preview did not show.

use platform_testkit::{Browser, Request};
use registry_core::{Config, Deletions};
use serde_json::{Value, json};

use super::harness::{ALL_FORMATS, DAY, Site};
use super::retention::{preview, save};

/// The types whose clients take the highest version even if it is a pre-release.
const TAKE_PRERELEASES: [&str; 5] = ["alpine", "conda", "debian", "maven", "rpm"];

/// A package type, and two files that are for different clients.
const TARGETS: [(&str, &str, &str); 9] = [
    (
        "alpine",
        "a-1.v3.x86.apk in /v3/main",
        "a-2.v3.armv7.apk in /v3/main",
    ),
    (
        "arch",
        "a-1-1-any.pkg.tar.zst in /core",
        "a-2-1-any.pkg.tar.zst in /testing",
    ),
    ("conan", "conanmanifest.txt", "conanfile.py"),
    ("conda", "osx-64/a-1-0.conda", "linux-64/a-2-0.conda"),
    ("cran", "windows+4.5+a_1.0.zip", "a_2.0.tar.gz"),
    (
        "debian",
        "a_1_all.deb in /jammy/main",
        "a_2_all.deb in /noble/main",
    ),
    (
        "pypi",
        "a-1-cp39-abi3-win32.whl",
        "a-2-cp312-abi3-win32.whl",
    ),
    (
        "rpm",
        "a-1-1.aarch64.rpm in /el9",
        "a-2-1.x86_64.rpm in /el9",
    ),
    ("vagrant", "libvirt.box", "virtualbox.box"),
];

#[tokio::test]
async fn the_default_versions_of_every_type_stay() {
    let site = Site::start_serving(ALL_FORMATS.as_slice(), false, Config::default()).await;
    for format in ALL_FORMATS.iter() {
        let (kind, package) = (format.name(), format!("{}/demo", format.name()));
        // The last release is a backport, and only a pre-release is newer.
        site.publish(&package, "2.0.0 1.5.0").await;
        let spellings = ["3.0.0-rc.1", "3.0.0rc1", "3.0.0~rc1", "3.0.0_rc1"];
        let prerelease = (spellings.into_iter())
            .find(|it| format.is_prerelease(it) && format.compare_versions(it, "2.0.0").is_gt());
        let mut expected = "1.5.0".to_owned();
        if let Some(version) = prerelease {
            site.publish(&package, version).await;
            if !TAKE_PRERELEASES.contains(&kind) {
                expected = format!("{expected} {version}");
            }
        }
        let rule = json!({"type": kind, "remove_pattern": "*"});
        assert_eq!(preview(&site, rule).await, expected, "{kind}");
    }
    for (kind, old, new) in TARGETS {
        for (version, file) in [("0.1", old), ("1.0", old), ("2.0", new)] {
            let files = [(file, version.as_bytes())];
            site.publish_files(&format!("{kind}/a"), version, &files)
                .await;
        }
        let rule = json!({"type": kind, "name": "a", "keep_last": 1});
        assert_eq!(preview(&site, rule).await, "0.1", "{kind}");
    }
    site.publish("rubygems/a", "0.1-java 1.0-java 2.0").await;
    let rule = json!({"type": "rubygems", "name": "a", "keep_last": 1});
    assert_eq!(preview(&site, rule).await, "0.1-java");
}

#[tokio::test]
async fn the_tags_of_an_image_count_once_and_moving_tags_take_no_place() {
    let site = Site::start().await;
    for build in ["a", "b", "c", "d", "e"] {
        let layer = build.repeat(10_000);
        for tag in [build, &format!("commit-{build}"), "latest"] {
            site.push_image(tag, &layer, None).await;
        }
    }
    site.push_image("stable", &"a".repeat(10_000), None).await;
    let path = save(&site, json!({"keep_last": 2})).await;
    let shown = site
        .api(&format!("GET {path}/preview"), Value::Null, 200)
        .await;
    let totals = ["total", "total_versions", "total_tags"].map(|it| shown[it].clone());
    assert_eq!(json!(totals), json!([4, 2, 4]));
    assert_eq!(shown["total_size"].as_u64().unwrap() / 10_000, 2);
    site.api(
        &format!("POST {path}/run"),
        json!({"plan": shown["plan"]}),
        202,
    )
    .await;
    site.forge.run_jobs().await;
    assert_eq!(
        site.versions("app").await,
        "a commit-a commit-d commit-e d e latest stable"
    );
    let rule = site.api(&format!("GET {path}"), Value::Null, 200).await;
    let totals = ["removed", "removed_tags", "removed_size"].map(|it| rule[it].clone());
    assert_eq!(json!(totals), json!([2, 4, shown["total_size"]]));
}

#[tokio::test]
async fn a_check_of_a_version_keeps_it_from_every_rule_but_is_no_download() {
    let site = Site::start().await;
    for (name, kind) in [("images", "container"), ("jvm", "maven")] {
        let registry = json!({"name": name, "type": kind, "kind": "virtual"});
        site.api("POST /registries/alice", registry, 201).await;
    }
    let cached = site.push_image("cached", "cached", None).await;
    for tag in ["running", "virtual", "pushed", "unused"] {
        site.push_image(tag, tag, None).await;
    }
    site.publish("alice:maven/org:lib", "0-SNAPSHOT 1-SNAPSHOT 2-SNAPSHOT 3")
        .await;
    site.pass(40 * DAY).await;
    let manifest =
        |method: &str, tag: &str| Request::new(method, &format!("/v2/alice/app/manifests/{tag}"));
    let token = site
        .get("/v2/token?scope=repository:alice/app:pull,push")
        .await;
    let bearer = format!("Bearer {}", token.json()["token"].as_str().unwrap());
    let etag = cached["digest"].to_string();
    let metadata = Request::get("/api/packages/alice/maven/org/lib/1-SNAPSHOT/maven-metadata.xml");
    let virtual_tag = Request::new("HEAD", "/v2/alice/images/app/manifests/virtual");
    let virtual_metadata =
        Request::get("/api/registries/alice/jvm/org/lib/0-SNAPSHOT/maven-metadata.xml");
    for (request, status) in [
        (manifest("HEAD", "running").by("alice"), 200),
        (
            manifest("GET", "cached")
                .by("alice")
                .header("If-None-Match", &etag),
            304,
        ),
        (
            manifest("HEAD", "pushed").header("Authorization", &bearer),
            200,
        ),
        (metadata.by("alice"), 200),
        (virtual_tag.by("alice"), 200),
        (virtual_metadata.by("alice"), 200),
    ] {
        assert_eq!(site.forge.send(request).await.status, status);
    }
    let (by_use, by_count) = (json!({"not_downloaded_days": 30}), json!({"keep_last": 1}));
    let unused = "pushed unused 2-SNAPSHOT";
    for rule in [
        by_use.clone(),
        json!({"older_than_days": 30}),
        json!({"remove_pattern": "*"}),
    ] {
        assert_eq!(preview(&site, rule).await, unused);
    }
    assert_eq!(site.count("registry_versions WHERE downloads > 0").await, 0);
    for (days, total, kept) in [(6, 2, 5), (2, 7, 0)] {
        site.pass(days * DAY).await;
        let shown = site
            .api("POST /retention/alice/preview", by_count.clone(), 200)
            .await;
        assert_eq!([&shown["total"], &shown["kept_in_use"]], [total, kept]);
    }
    assert_eq!(preview(&site, by_use).await, unused);
}

#[tokio::test]
async fn the_purge_of_a_run_covers_only_what_that_run_deleted() {
    let site = Site::start().await;
    site.publish("npm/ui", "1.0.0 2.0.0 3.0.0 4.0.0").await;
    let path = save(&site, json!({"keep_last": 1})).await;
    // The clock stands still, so all deletions have the same time.
    site.delete("npm/ui", "1.0.0").await;
    site.api(&format!("POST {path}/run"), Value::Null, 202)
        .await;
    site.forge.run_jobs().await;
    let package = site.open("npm/ui").await;
    site.registry
        .restore_version(&package, "2.0.0")
        .await
        .unwrap();
    site.delete("npm/ui", "2.0.0").await;

    let run = site.api(&format!("GET {path}"), Value::Null, 200).await["run_id"].as_i64();
    site.forge.account("admin", true).await;
    let admin = Browser::sign_in(&site.forge, "admin").await;
    let page = admin.page("/alice/-/package-rules").await;
    assert!(
        page.contains(&format!("/purge?retention_run={}", run.unwrap())),
        "{page}"
    );
    let selection = Deletions {
        retention_run: run,
        ..Deletions::default()
    };
    site.registry
        .end_undelete_windows(&selection)
        .await
        .unwrap();
    site.registry.purge_due().await.unwrap();
    let left = site.texts("SELECT version FROM registry_versions").await;
    assert_eq!(left, ["1.0.0", "2.0.0", "4.0.0"]);
}

#[tokio::test]
async fn a_run_removes_the_plan_that_was_shown_or_asks_again() {
    let site = Site::start().await;
    for package in ["npm/api", "npm/ui", "npm/web"] {
        site.publish(package, "1.0.0 2.0.0").await;
    }
    site.set_alias("npm/web", "lts", Some("1.0.0")).await;
    let path = save(&site, json!({"keep_last": 1})).await;
    let (show, run) = (format!("GET {path}/preview"), format!("POST {path}/run"));
    let stale = site.api(&show, Value::Null, 200).await;
    site.publish("npm/ui", "3.0.0").await;
    site.set_alias("npm/ui", "lts", Some("2.0.0")).await;
    site.publish("npm/api", "3.0.0").await;
    site.api(&run, json!({"plan": stale["plan"]}), 409).await;
    site.api(&run, json!({"plans": "a typo"}), 422).await;
    assert_eq!(
        site.count("registry_versions WHERE deletion IS NOT NULL")
            .await,
        0
    );

    // The packages change again, perhaps before the job starts.
    let shown = site.api(&show, Value::Null, 200).await;
    site.api(&run, json!({"plan": shown["plan"]}), 202).await;
    site.publish("npm/api", "4.0.0").await;
    site.set_alias("npm/ui", "lts", None).await;
    site.set_alias("npm/web", "lts", None).await;
    site.forge.run_jobs().await;
    assert_eq!(site.versions("api").await, "3.0.0 4.0.0");
    assert!(site.versions("ui").await.ends_with("2.0.0 3.0.0"));
    assert_eq!(site.versions("web").await, "1.0.0 2.0.0");
}
