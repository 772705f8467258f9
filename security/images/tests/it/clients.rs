//! Runs with the real skopeo and syft.

use std::collections::BTreeSet;

use serde_json::json;
use tokio::process::Command;

use crate::review_images::harness::{POLICY, Test, debian, rows};

#[tokio::test]
async fn skopeo_prints_the_refusal_and_can_still_push() {
    if Command::new("skopeo")
        .arg("--version")
        .output()
        .await
        .is_err()
    {
        return println!("SKIPPED: skopeo is not installed");
    }
    let t = Test::start().await;
    t.advise(&["CVE-1-1|Debian:12|openssl|HIGH|2"]).await;
    t.push_index("all", &[&t.push("v1", &[debian("1")]).await])
        .await;
    let (forge, login) = (&t.h.forge, format!("alice:{}", platform_testkit::PASSWORD));
    let copy = async |line: &str| {
        let line = line.replace('~', &format!("docker://{}/alice/app", forge.address));
        let mut skopeo = Command::new("skopeo");
        skopeo.args(["--insecure-policy", "copy", "--all"]);
        skopeo.args(["--src-tls-verify=false", "--dest-tls-verify=false"]);
        skopeo.args(["--src-creds", &login, "--dest-creds", &login]);
        skopeo.args(line.split(' ')).current_dir(forge.path(""));
        let output = skopeo.output().await.unwrap();
        (
            output.status.success(),
            String::from_utf8(output.stderr).unwrap(),
        )
    };
    let refusing = json!({"severity": "high"});
    t.send("alice", POLICY, refusing.clone(), 200).await;
    let (is_copied, message) = copy("~:all dir:refused").await;
    assert!(
        !is_copied && message.contains("CVE-1-1 in openssl. Use an updated image"),
        "{message}"
    );
    let accepting = json!({"severity": "high", "accepted": ["CVE-1-1"]});
    t.send("alice", POLICY, accepting, 200).await;
    let (is_copied, message) = copy("~:all dir:copy").await;
    assert!(is_copied, "{message}");
    t.send("alice", POLICY, refusing, 200).await;
    let (is_copied, message) = copy("dir:copy ~:again").await;
    assert!(is_copied, "{message}");
    t.get("again/scans").await;
}

#[tokio::test]
#[ignore = "long: needs syft and a real file system as a tar archive"]
async fn the_inventory_equals_that_of_syft() {
    let Some((syft, archive)) = std::env::var_os("SYFT").zip(std::env::var_os("IMAGE_LAYER"))
    else {
        return println!("SKIPPED: SYFT or IMAGE_LAYER is not set");
    };
    let (t, mut ours) = (Test::start().await, BTreeSet::new());
    t.push("v1", &[std::fs::read(&archive).unwrap()]).await;
    for page in 1.. {
        let items = rows(
            &t.get(&format!("v1/inventory?limit=50&page={page}")).await,
            &["name", "version"],
        );
        if items.is_empty() {
            break;
        }
        ours.extend(items);
    }
    let mut command = Command::new(syft);
    command.args(["-o=json", "--override-default-catalogers=image"]);
    command.arg(format!("file:{}", archive.display()));
    command.env("SYFT_CHECK_FOR_APP_UPDATE", "false");
    let mut report: serde_json::Value =
        serde_json::from_slice(&command.output().await.unwrap().stdout).unwrap();
    // syft takes every `package.json` for an installed package, also that of a sample in a gem.
    report["artifacts"].as_array_mut().unwrap().retain(|it| {
        let path = it["locations"][0]["path"].as_str().unwrap();
        it["type"] != "npm" || path.contains("node_modules/")
    });
    // syft leaves out Maven's group and an epoch of 0, and keeps Go's prefixes.
    let normalize = |row: String| {
        let (name, version) = row.split_once(' ').unwrap();
        let version = version
            .trim_start_matches(['v', 'g', 'o'])
            .trim_start_matches("0:");
        format!("{} {version}", name.rsplit(':').next().unwrap())
            .to_lowercase()
            .replace(['_', '.'], "-")
    };
    let ours = BTreeSet::from_iter(ours.into_iter().map(normalize));
    let theirs = BTreeSet::from_iter(
        rows(&report["artifacts"], &["name", "version"])
            .into_iter()
            .map(normalize),
    );
    println!("{} packages in common", ours.intersection(&theirs).count());
    assert_eq!(Vec::from_iter(ours.symmetric_difference(&theirs)), [""; 0]);
}
