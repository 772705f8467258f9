//! What the defaults of 1.1.0 allowed ends with the upgrade. `generator/unsafe_defaults.sh` has set it up.

use std::path::Path;

use jepsen::harness::run;
use serde_json::Value;

use super::client::Client;
use super::forge::Forge;

/// Checks that `devflow doctor` reads the data before the upgrade, and names what the upgrade affects.
pub(super) fn check_doctor(directory: &Path) {
    let data = format!("--data={}", directory.join("data").display());
    let config = format!("--config={}", directory.join("devflow.toml").display());
    let report = run(None, &["doctor", "--json", &data, &config]).unwrap();
    let report: Value = serde_json::from_str(&report).unwrap();
    let findings = report["checks"].as_array().unwrap().iter();
    let findings = Vec::from_iter(findings.filter(|it| it["check"] == "upgrade"));
    assert!(
        findings.iter().all(|it| it["status"] == "notice"),
        "{findings:#?}"
    );
    for (effect, object) in [
        ("locked", "support/plans"),
        ("all matching", "lax/plans (branch rules"),
        ("revoked", "lax/site"),
        ("merge", "lax/all"),
    ] {
        let mut messages = findings.iter().filter_map(|it| it["message"].as_str());
        let is_named = messages.any(|it| it.contains(effect) && it.contains(object));
        assert!(is_named, "{object}: {findings:#?}");
    }
}

pub(super) fn check(forge: &Forge) {
    let status = |user: &str, path: &str, options: &[&str]| {
        let client = Client::new(forge, &["--oauth2-bearer", &forge.token(user)]);
        client.try_send(path, options).status
    };
    let fork = "/api/v1/repos/support/plans/raw/README.md";
    assert_eq!(status("support", fork, &[]), 403);
    assert_eq!(status("billing", fork, &[]), 403);

    let file = "/api/v1/repos/lax/plans/contents/upgraded.txt";
    let commit = ["--json", r#"{"content": "bmV3"}"#];
    assert_eq!(status("writer", file, &commit), 403);

    let artifact = "/api/registries/lax/all/com/example/lib";
    let pom = |version| format!("{artifact}/{version}/lib-{version}.pom");
    assert_eq!(status("owner", &pom("1.0"), &[]), 200);
    assert_eq!(status("owner", &pom("99.0"), &[]), 404);

    forge.wait_for("the revocation of a published token", || {
        (status("published", "/api/v1/user", &[]) == 401).then_some(())
    });
}
