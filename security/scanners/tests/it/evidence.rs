//! A comparison with gitleaks.

#![expect(clippy::print_stdout, reason = "the output is the result")]

use std::collections::BTreeMap;
use std::path::Path;
use std::process::Command;

use serde_json::Value;

use crate::review_security::import;
use crate::review_security::samples::{SAMPLES, expand};

/// Prints the places that only one tool reports. Returns how many we report.
fn compare(repository: &Path) -> usize {
    let arguments = "git --redact --exit-code 0 --report-format json --report-path -".split(' ');
    let output = Command::new("gitleaks")
        .args(arguments)
        .arg(repository)
        .output()
        .unwrap();
    let theirs: Value = serde_json::from_slice(&output.stdout).unwrap();
    let ours = serde_json::json!(
        review_security::local::scan_history(repository)
            .unwrap()
            .findings
    );
    let mut places = BTreeMap::<String, [Option<String>; 2]>::new();
    for (index, findings, [commit, path, line, rule]) in [
        (0, &ours, ["commit", "path", "line", "severity"]),
        (1, &theirs, ["Commit", "File", "StartLine", "RuleID"]),
    ] {
        for it in findings.as_array().unwrap() {
            let place = format!("{}:{}:{}", it[commit], it[path], it[line]);
            places.entry(place.replace('"', "")).or_default()[index] = Some(it[rule].to_string());
        }
    }
    let mut counts = BTreeMap::new();
    for (place, tools) in &places {
        let side = match tools {
            [Some(_), Some(_)] => "both",
            [Some(_), None] => "only ours",
            _ => "only gitleaks",
        };
        println!(
            "{side}\t{place}\t{}",
            String::from_iter(tools.iter().flatten().cloned())
        );
        *counts.entry(side).or_insert(0) += 1;
    }
    println!("{}: {counts:?}", repository.display());
    ours.as_array().unwrap().len()
}

#[tokio::test]
#[ignore = "long: runs gitleaks on whole histories"]
async fn histories_beside_gitleaks() {
    if Command::new("gitleaks").arg("version").output().is_err() {
        return println!("SKIPPED: gitleaks is not installed");
    }
    let planted = tempfile::tempdir().unwrap();
    platform_testkit::git::git(planted.path(), &["init", "-q"]).await;
    let samples = SAMPLES.lines().map(|line| line.split_once(' ').unwrap());
    let files = samples.zip(1..).flat_map(|((rule, template), seed)| {
        [expand(template, seed) + "\n", String::new()].map(|text| (format!("{rule}.py"), text))
    });
    import(planted.path(), files);
    assert_eq!(compare(planted.path()), SAMPLES.lines().count());
    for paths in std::env::var_os("SECRET_HISTORIES").iter() {
        std::env::split_paths(paths).for_each(|path| _ = compare(&path));
    }
}
