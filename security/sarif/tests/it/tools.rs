//! Outside tools.

use std::path::Path;
use std::time::Duration;

use review_findings::{ScanStatus, Scope};
use review_sarif::{Config, ToolConfig};

use crate::review_sarif::{MAIN, hit, log, start, summary};

/// Returns a tool that runs a shell script. The script is written by another process, because a file that
/// this one has open for writing cannot be run.
fn script(path: &Path, text: &str) -> Option<ToolConfig> {
    let write = r#"printf '#!/bin/sh\n%s\n' "$2" > "$1" && chmod +x "$1""#;
    let mut shell = std::process::Command::new("sh");
    assert!(
        shell
            .args(["-c", write, "sh"])
            .arg(path)
            .arg(text)
            .status()
            .unwrap()
            .success()
    );
    Some(ToolConfig {
        program: Some(path.to_owned()),
        ..ToolConfig::default()
    })
}

#[tokio::test]
async fn a_tool_sees_only_regular_files_and_no_settings_of_the_repository() {
    let directory = tempfile::tempdir().unwrap();
    // The message lists the files, and a variable that cargo gives to tests. The project's first commit
    // may be scanned too, so the script fails on it.
    let report = log(
        "Semgrep",
        &[
            hit("r", "file://SOURCE/src/a.py", 1, "FILES"),
            hit("r", "README.md", 1, "x"),
        ],
    );
    let text = format!(
        "for source; do :; done; test -d $source/src || exit 1\n\
         files=$(cd $source && find . ! -type d | sort | xargs)\n\
         echo '{report}' | sed \"s|SOURCE|$source|; s|FILES|$files$CARGO_PKG_NAME|\""
    );
    let semgrep = script(&directory.path().join("semgrep"), &text);
    let harness = start(Config {
        semgrep,
        ..Config::default()
    })
    .await;
    std::os::unix::fs::symlink("README.md", harness.work.join("link")).unwrap();
    let files = [
        ("src/a.py", "a\n"),
        ("src/.semgrepignore", "*"),
        ("trivy.yaml", ""),
    ];
    harness
        .wait_for_scan(MAIN, &harness.commit("main", &files).await)
        .await;
    assert_eq!(
        summary(&harness, MAIN).await,
        ["open r README.md:1", "open r src/a.py:1"]
    );
    assert_eq!(
        harness.stored(MAIN).await[1].description,
        "./README.md ./src/a.py"
    );
    let head = harness.commit("topic", &[("src/a.py", "b\n")]).await;
    let scope = Scope::Pull(harness.open("bob", "topic").await);
    harness.wait_for_scan(scope, &head).await;
    assert_eq!(summary(&harness, scope).await, ["open r src/a.py:1"]);
    assert_eq!(harness.stored(scope).await[0].description, "./src/a.py");
}

#[tokio::test]
async fn a_failed_tool_gives_a_failed_scan_and_leaves_no_process() {
    let directory = tempfile::tempdir().unwrap();
    let path = |name| directory.path().join(name);
    let flood = format!(
        "sh -c 'sleep 3600; :' {} & head -c 70000000 /dev/zero; wait",
        path("child").display()
    );
    let slow = script(&path("slow"), "sleep 3600");
    let config = Config {
        gitleaks: Some(ToolConfig {
            program: Some(path("missing")),
            ..ToolConfig::default()
        }),
        osv_scanner: script(&path("broken"), "echo no database >&2; exit 127"),
        semgrep: script(&path("flood"), &flood),
        trivy: slow.map(|tool| ToolConfig {
            timeout: Duration::from_millis(50),
            ..tool
        }),
    };
    let harness = start(config).await;
    harness
        .wait_for_scan(MAIN, &harness.commit("main", &[]).await)
        .await;
    let scans = harness
        .findings
        .scans(harness.repository().await.key, MAIN)
        .await
        .unwrap();
    assert_eq!(scans.len(), 4);
    for (scan, cause) in scans
        .iter()
        .zip(["not installed", "127", "exceeds 64 MiB", "time limit"])
    {
        // A late event of the push may have queued the scan again, which keeps its warning.
        assert!(
            scan.status != ScanStatus::Completed && scan.warnings[0].contains(cause),
            "{scan:?}"
        );
    }
    let child = path("child").display().to_string();
    for _ in 0..6000 {
        let processes = std::fs::read_dir("/proc").unwrap().flatten();
        let mut commands =
            processes.filter_map(|it| std::fs::read_to_string(it.path().join("cmdline")).ok());
        if !commands.any(|it| it.contains(&child)) {
            return;
        }
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
    panic!("the tool's child is still running");
}

#[tokio::test]
async fn a_tool_gets_no_private_file_or_network_and_reports_marked_lines() {
    let [programs, data, other] = [(); 3].map(|()| tempfile::tempdir().unwrap());
    let [rules, key] = [data.path().join("rules"), other.path().join("key")];
    std::fs::write(&rules, "rules").unwrap();
    std::fs::write(&key, "key").unwrap();
    let report = log("Semgrep", &[hit("r", "a.py", 1, "SEEN")]);
    let text = format!(
        "for source; do :; done; echo changed > {rules}\n\
         seen=$( (cat {rules} {key}; echo; cat $source/a.py; tail -n +3 /proc/net/dev | cut -d: -f1 | grep -x ' *lo\\|.*eth.*\\| *en.*') | xargs)\n\
         echo '{report}' | sed \"s|SEEN|$seen|\"",
        rules = rules.display(),
        key = key.display()
    );
    let semgrep = script(&programs.path().join("semgrep"), &text).map(|tool| ToolConfig {
        args: vec![format!("--config={}", rules.display())],
        ..tool
    });
    let harness = start(Config {
        semgrep,
        ..Config::default()
    })
    .await;
    let head = harness
        .commit("topic", &[("a.py", "run() # nosemgrep\n")])
        .await;
    let scope = Scope::Pull(harness.open("bob", "topic").await);
    harness.wait_for_scan(scope, &head).await;
    assert_eq!(summary(&harness, scope).await, ["open r a.py:1"]);
    assert_eq!(
        harness.stored(scope).await[0].description,
        "rules run() # nose_grep lo"
    );
    harness.push("main").await;
    harness.wait_for_scan(Scope::DefaultBranch, &head).await;
    // The tool reports its finding for the first commit too, which has no such line.
    let mut found = summary(&harness, Scope::DefaultBranch).await;
    found.retain(|it| !it.starts_with("fixed"));
    assert_eq!(found, ["dismissed r a.py:1"]);
}
