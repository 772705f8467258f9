//! Noise on the history of real repositories.

use std::collections::BTreeMap;
use std::path::Path;
use std::process::Command;

use scan_core::{ChangedFile, Level, TextFile};
use scan_quality::{Thresholds, analyze, applies_to};

fn git(repository: &Path, arguments: &[&str]) -> Vec<u8> {
    let output = Command::new("git")
        .arg("-C")
        .arg(repository)
        .args(arguments)
        .output()
        .unwrap();
    assert!(output.status.success(), "git {arguments:?}");
    output.stdout
}

fn changed_files(repository: &Path, commit: &str) -> Vec<ChangedFile> {
    let diff = git(
        repository,
        &["diff-tree", "-r", "-M", "--no-commit-id", commit],
    );
    let read = |path: &str, id: &str| {
        let exists = applies_to(path) && id.contains(|it| it != '0');
        TextFile::decode(
            path,
            &exists.then(|| git(repository, &["cat-file", "blob", id]))?,
        )
        .ok()
    };
    let diff = String::from_utf8_lossy(&diff);
    let files = diff.lines().map(|line| {
        let fields = Vec::from_iter(line.splitn(5, ' ').flat_map(|it| it.split('\t')));
        ChangedFile::compare(
            read(fields[5], fields[2]),
            read(fields[fields.len() - 1], fields[3]),
        )
    });
    files.collect()
}

#[test]
#[ignore = "long: reads 200 commits of each repository in REVIEW_REPOSITORIES"]
fn real_commits_have_few_errors() {
    let Some(repositories) = std::env::var_os("REVIEW_REPOSITORIES") else {
        return println!("SKIPPED: REVIEW_REPOSITORIES is not set");
    };
    for repository in std::env::split_paths(&repositories) {
        let log = git(&repository, &["log", "--no-merges", "-200", "--format=%h"]);
        let (log, mut counts, mut errors) = (String::from_utf8(log).unwrap(), BTreeMap::new(), 0);
        for commit in log.lines() {
            let analysis = analyze(
                &changed_files(&repository, commit),
                &[],
                &[],
                Thresholds::default(),
                &|_| true,
            );
            analysis
                .skipped
                .iter()
                .for_each(|it| println!("{commit} skipped {it}"));
            for it in analysis.findings {
                println!(
                    "{commit} {} {}:{} {} {:?}",
                    it.rule, it.path, it.line, it.title, it.description
                );
                errors += usize::from(it.severity.level() == Level::Error);
                for key in [it.severity.level().to_string(), it.rule] {
                    *counts.entry(key).or_insert(0) += 1;
                }
            }
        }
        println!(
            "{}: {} commits, {counts:?}",
            repository.display(),
            log.lines().count()
        );
        assert!(errors * 10 <= log.lines().count());
    }
}
