//! `devflow purge`, for a secret finding of the real scanner.

use jepsen::harness::{ADMINISTRATOR, Git, Http};
use serde_json::json;

use crate::support::{Sandbox, wait_for};

#[test]
fn a_finding_is_previewed_and_purged_with_each_version_that_has_its_secret() {
    let sandbox = Sandbox::new();
    let variables = [
        ("DEVFLOW_CI__ACTIONS_UPSTREAM", ""),
        ("DEVFLOW_SECURITY__SCAN_DELAY", "0s"),
        ("DEVFLOW_ADVISORIES__MAX_AGE_DAYS", "0"),
    ];
    let server = sandbox.start(
        "serve --data @/data --http localhost:0 --ssh localhost:0",
        &variables,
        2,
    );
    let base = server.listener("http").unwrap();
    let (http, name) = (Http::new(base), format!("{ADMINISTRATOR}/app"));
    let call =
        |method, path: &str, body: Option<&_>| http.call(method, &format!("/api/v1/{path}"), body);
    call("POST", "user/repos", Some(&json!({"name": "app"}))).unwrap();
    let token = json!({"name": "t", "scopes": ["write:repository"]});
    let token = call(
        "POST",
        &format!("users/{ADMINISTRATOR}/tokens"),
        Some(&token),
    )
    .unwrap();
    std::fs::write(
        sandbox.root().join("token"),
        token["sha1"].as_str().unwrap(),
    )
    .unwrap();

    let (git, url) = (
        Git::init(sandbox.root().join("work"), false).unwrap(),
        Git::url(base, &format!("{name}.git")),
    );
    let secret = format!("TOKEN=ghp_{}\n", "k7Qm2Zr9Tb4W".repeat(3));
    let commits = [
        "PORT=1\n".to_owned(),
        secret.clone(),
        format!("PORT=2\n{secret}"),
    ];
    let commits = commits.map(|text| git.commit("prod.env", &text).unwrap().trim().to_owned());
    git.run(&["push", &url, "main"]).unwrap();
    let finding = wait_for("the finding", || {
        let findings = call("GET", &format!("repos/{name}/security/findings"), None).ok()?;
        Some(findings.get(0)?["id"].to_string().replace('"', ""))
    });

    let line = format!("purge {name} --url {base} --token-file @/token --finding {finding}");
    let refused = sandbox.output(&format!("{line} --yes"), &[]);
    let preview = String::from_utf8(refused.stdout).unwrap();
    assert_eq!(refused.status.code(), Some(1), "{preview}");
    for text in [
        "Versions of files to remove: 2",
        "  refs/heads/main",
        "git filter-repo --strip-blobs-with-ids",
    ] {
        assert!(preview.contains(text), "{preview}");
    }
    git.run(&[
        "push",
        "--force",
        &url,
        &format!("{}:refs/heads/main", commits[0]),
    ])
    .unwrap();
    let is_served =
        |commit: &String| call("GET", &format!("repos/{name}/git/commits/{commit}"), None).is_ok();
    assert!(sandbox.run(&line).contains("Nothing was changed") && commits.iter().all(is_served));

    let purged = sandbox.run(&format!("{line} --yes"));
    assert!(purged.contains("\ngone\nOut of reach:"), "{purged}");
    assert_eq!(commits.each_ref().map(is_served), [true, false, false]);
    assert!(git.run(&["push", &url, "main"]).is_err());
}
