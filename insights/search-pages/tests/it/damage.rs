//! A flipped bit in each file below a frontend's cache directory. This forge has all that write there.

use std::collections::BTreeSet;
use std::fs::{self, File, Permissions};
use std::os::unix::fs::{FileExt, PermissionsExt};
use std::path::{Path, PathBuf};
use std::time::Duration;

use platform_testkit::git::{git, run};
use platform_testkit::{TestForge, api};
use serde_json::json;

use super::site::Site;

/// The kinds of files that a frontend verifies, or never reads.
const KINDS: [&str; 20] = [
    "HEAD",
    "bitmap",
    "blob",
    "changes",
    "commit-graph",
    "config",
    "db",
    "db-wal",
    "edges",
    "idx",
    "lock",
    "mtimes",
    "multi-pack-index",
    "pack",
    "refused-domains",
    "rev",
    "sqlite",
    "sqlite-wal",
    "updates.idx",
    "updates.pack",
];

const REQUESTS: [&str; 5] = [
    "GET /repos/acme/zoo/raw/birds/pelican.py",
    "GET /repos/acme/zoo/contents/birds",
    "GET /repos/acme/zoo/commits?sha=main",
    "GET /repos/acme/zoo/issues?q=slow",
    "GET /search/code?q=feed_pelican",
];

fn files(directory: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(directory).into_iter().flatten().flatten();
    let below = entries.flat_map(|it| match it.path().is_dir() {
        true => files(&it.path()),
        false => vec![it.path()],
    });
    below.collect()
}

fn kind(cache: &Path, file: &Path) -> String {
    let name = file.file_name().unwrap().to_str().unwrap();
    let kind = match name.rsplit_once('.') {
        _ if file.starts_with(cache.join("blobs")) => "blob",
        Some((stem, extension)) if stem != "updates" => extension,
        _ => name,
    };
    kind.to_owned()
}

/// Flips a bit in place, unless the file is empty or has been replaced meanwhile.
fn flip(path: &Path) {
    let opened = fs::set_permissions(path, Permissions::from_mode(0o644))
        .and_then(|()| File::options().read(true).write(true).open(path));
    let Ok(file) = opened else { return };
    let (at, mut byte) = (file.metadata().unwrap().len() / 2, [0]);
    if file.read_exact_at(&mut byte, at).is_ok() {
        file.write_all_at(&[byte[0] ^ 4], at).unwrap();
    }
}

/// Returns what clients get, or nothing if one is told to try again.
async fn observe(site: &Site) -> Option<Vec<String>> {
    let forge = &site.forge;
    let (clone, mut seen) = (forge.path("clone"), Vec::new());
    // The second repository is one pack, which is sent unchanged.
    for repository in ["acme/zoo.git", "alice/secret.git"] {
        let _missing = fs::remove_dir_all(&clone);
        let url = forge.url("alice", repository);
        let cloned = run(forge.scratch.path(), &["clone", "-q", &url, "clone"]).await;
        if !cloned.status.success() {
            let message = String::from_utf8_lossy(&cloned.stderr);
            assert!(
                message.contains("was damaged on the server's disk; try again"),
                "{message}"
            );
            return None;
        }
        seen.push(git(&clone, &["log", "--all", "--patch"]).await);
    }
    site.code.update().await.ok()?;
    for line in REQUESTS {
        let response = forge.send(api::request("alice", line)).await;
        if response.status == 503 {
            return None;
        }
        assert_eq!(response.status, 200, "{line}: {}", response.text());
        if line.contains("/search/") {
            let found = response.json();
            (found["incomplete_results"] == false).then_some(())?;
            seen.push(found["items"].to_string());
        } else {
            seen.push(response.text());
        }
    }
    Some(seen)
}

async fn wait_for_metric(forge: &TestForge, text: &str) {
    while !forge.metrics().await.contains(text) {
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_flipped_bit_in_any_cached_file_is_repaired_and_changes_no_response() {
    let site = Site::start().await;
    for number in 0..3 {
        let text = "a line\n".repeat(100 + number);
        site.commit("acme/zoo", &[("lines", &text)], &["-m", "Add a line"])
            .await;
        site.push("acme/zoo", "main").await;
    }
    site.send(
        "POST /repos/acme/zoo/maintenance",
        json!({"extent": "full"}),
    )
    .await;
    let maintained = wait_for_metric(&site.forge, "maintained_total{outcome=\"replaced\"} 1");
    tokio::time::timeout(Duration::from_secs(60), maintained)
        .await
        .unwrap();
    site.commit("acme/zoo", &[("more", "more")], &["-m", "Add more"])
        .await;
    site.push("acme/zoo", "main").await;
    site.forge.run_jobs().await;
    let expected = observe(&site).await.unwrap();

    let (cache, mut kinds) = (site.forge.cache(), BTreeSet::new());
    for file in files(&cache) {
        let kind = kind(&cache, &file);
        assert!(
            KINDS.contains(&&*kind),
            "verify {file:?} when it is read, and list its kind"
        );
        flip(&file);
        let mut seen = None;
        for _ in 0..3 {
            if seen.is_none() {
                seen = observe(&site).await;
            }
        }
        assert_eq!(seen.as_ref(), Some(&expected), "{file:?}");
        kinds.insert(kind);
    }
    for kind in [
        "pack",
        "idx",
        "edges",
        "bitmap",
        "commit-graph",
        "db",
        "sqlite",
    ] {
        assert!(kinds.contains(kind), "{kind} is not among {kinds:?}");
    }
    let metrics = site.forge.metrics().await;
    let count = metrics
        .lines()
        .find_map(|it| it.strip_prefix("devflow_frontend_cache_corrupt_total "));
    assert!(count.unwrap().parse::<u64>().unwrap() > 0, "{count:?}");
}
