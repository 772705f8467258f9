//! The four real tools beside the built-in scanners, without a network.

use std::io::Write;
use std::path::Path;

use base64::Engine;
use review_findings::ScanStatus;
use review_sarif::{Config, ToolConfig, scanners};
use review_security::SecurityModule;
use review_testkit::Harness;

use crate::review_sarif::MAIN;

const RULES: &str = "rules: [{id: sql, languages: [python], severity: ERROR, message: SQL is concatenated, \
    metadata: {cwe: 'CWE-89: SQL injection'}, pattern: '$C.execute($A + $B)'}]";
const ADVISORY: &str = r#"{"id": "TEST-1", "aliases": ["CVE-2020-1234"], "modified": "2020-01-01T00:00:00Z",
    "affected": [{"package": {"ecosystem": "PyPI", "name": "left-pad"}, "versions": ["1.0.0"]}]}"#;
const CODE: &str = "from flask import request\ndef find(cursor):\n    \
    cursor.execute('SELECT * FROM t WHERE id = ' + request.args['id'])\n";

fn configure(data: &Path) -> Option<Config> {
    let paths = std::env::var_os("SCANNERS_PATH")?;
    let tool = |name: &str| {
        let mut programs = std::env::split_paths(&paths).map(|it| it.join(name));
        let program = Some(programs.find(|it| it.is_file())?);
        Some(ToolConfig {
            program,
            ..ToolConfig::default()
        })
    };
    let (mut semgrep, mut osv) = (tool("semgrep")?, tool("osv-scanner")?);
    std::fs::write(data.join("rules.yml"), RULES).unwrap();
    semgrep.args = vec![format!("--config={}/rules.yml", data.display())];
    std::fs::create_dir_all(data.join("osv-scanner/PyPI")).unwrap();
    let file = std::fs::File::create(data.join("osv-scanner/PyPI/all.zip"));
    let mut zip = zip::ZipWriter::new(file.unwrap());
    zip.start_file("TEST-1.json", zip::write::SimpleFileOptions::default())
        .unwrap();
    zip.write_all(ADVISORY.as_bytes()).unwrap();
    zip.finish().unwrap();
    let variable = "OSV_SCANNER_LOCAL_DB_CACHE_DIRECTORY".to_owned();
    osv.env.insert(variable, data.display().to_string());
    Some(Config {
        gitleaks: Some(tool("gitleaks")?),
        osv_scanner: Some(osv),
        trivy: Some(tool("trivy")?),
        semgrep: Some(semgrep),
    })
}

#[tokio::test]
#[ignore = "long: runs Semgrep, Trivy, gitleaks and osv-scanner"]
async fn real_tools_share_findings_with_the_built_in_scanners() {
    let data = tempfile::tempdir().unwrap();
    let Some(config) = configure(data.path()) else {
        return println!("SKIPPED: SCANNERS_PATH does not list the directories of all four tools");
    };
    let harness = Box::pin(Harness::start(move |findings, _| {
        let mut all = SecurityModule::new(findings).scanners();
        all.extend(scanners(&config, &[]));
        (all, Vec::new())
    }))
    .await;
    let noise = Vec::from_iter((1..=240_u32).map(|it| (it * it * 7919 % 251) as u8));
    let noise = base64::engine::general_purpose::STANDARD.encode(noise);
    let token = format!(
        "token = '{}_{}'\n",
        "ghp",
        &noise.replace(['+', '/'], "")[..36]
    );
    let body = Vec::from_iter((0..5).map(|it| &noise[it * 64..][..64])).join("\n");
    let key = format!(
        "-----BEGIN {0} KEY-----\n{body}\n-----END {0} KEY-----\n",
        "PRIVATE"
    );
    let files = [
        ("app.py", CODE),
        ("settings.py", &token),
        ("key.pem", &key),
        ("requirements.txt", "Left_Pad==1.0.0\n"),
        (
            "Dockerfile",
            "FROM alpine:3\nHEALTHCHECK CMD true\nUSER root\n",
        ),
        // Each of these would hide a finding.
        (".semgrepignore", "*.py\n"),
        (".gitleaks.toml", "title = 'no rules'\n"),
        (".trivyignore", "DS-0002\n"),
        ("osv-scanner.toml", "[[IgnoredVulns]]\nid = 'TEST-1'\n"),
    ];
    let commit = harness.commit("main", &files).await;
    harness.wait_for_scan(MAIN, &commit).await;
    let scans = harness
        .findings
        .scans(harness.repository().await.key, MAIN)
        .await
        .unwrap();
    assert!(
        scans.iter().all(|it| it.status == ScanStatus::Completed),
        "{scans:?}"
    );
    let mut found = Vec::from_iter(harness.stored(MAIN).await.into_iter().map(|mut it| {
        it.sources.sort();
        format!("{}:{} {}", it.path, it.line, it.sources.join(" "))
    }));
    found.sort();
    let expected = "Dockerfile:3 trivy, app.py:3 sast semgrep, key.pem:1 gitleaks secrets trivy, \
                    requirements.txt:1 osv-scanner, settings.py:1 gitleaks secrets trivy";
    assert_eq!(found.join(", "), expected);
}
