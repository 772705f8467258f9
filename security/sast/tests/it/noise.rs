//! Measures the findings in real repositories.

use std::path::Path;
use std::process::Command;

use scan_core::{ChangedFile, Finding, Severity, TextFile};

const COMMITS: &str = "-200";

fn git(repository: &Path, arguments: &[&str]) -> Option<Vec<u8>> {
    let mut command = Command::new("git");
    let output = command
        .arg("--git-dir")
        .arg(repository)
        .args(arguments)
        .output();
    output
        .ok()
        .filter(|it| it.status.success())
        .map(|it| it.stdout)
}

/// Returns the commits or paths that a command lists.
fn list(repository: &Path, arguments: &[&str]) -> Vec<String> {
    let output = git(repository, arguments).expect("git reads the repository");
    let output = String::from_utf8_lossy(&output);
    Vec::from_iter(output.split_terminator('\0').map(str::to_owned))
}

fn read(repository: &Path, commit: &str, path: &str) -> Option<TextFile> {
    let bytes = git(
        repository,
        &["cat-file", "blob", &format!("{commit}:{path}")],
    )?;
    TextFile::decode(path, &bytes).ok()
}

/// Prints and returns the findings in the files of a commit, on all lines or on the added ones.
fn scan(repository: &Path, commit: &str, is_whole: bool) -> Vec<Finding> {
    let command = if is_whole { "ls-tree" } else { "diff-tree" };
    let mut paths = list(repository, &[command, "-r", "-z", "--name-only", commit]);
    paths.retain(|path| scan_sast::applies_to(path));
    let mut all = Vec::new();
    for file in paths
        .iter()
        .filter_map(|path| read(repository, commit, path))
    {
        let skipped = |skipped| println!("{commit:.8} skipped {skipped}");
        let mut findings = scan_sast::scan(&file).map_err(skipped).unwrap_or_default();
        if !is_whole && !findings.is_empty() {
            let old = read(repository, &format!("{commit}^"), &file.path);
            let added = ChangedFile::compare(old, Some(file.clone())).added;
            findings.retain(|finding| added.contains(finding.line));
        }
        for it in &findings {
            let (place, code) = (
                format!("{}:{}", it.path, it.line),
                file.line(it.line).trim(),
            );
            println!(
                "{commit:.8} {} {} {place} {code:.160}",
                it.severity, it.rule
            );
        }
        all.extend(findings);
    }
    if is_whole {
        println!(
            "{}: {} findings in {} files",
            repository.display(),
            all.len(),
            paths.len()
        );
    }
    all
}

#[test]
#[ignore = "long: scans the repositories in SAST_HISTORIES and SAST_TREES"]
fn real_repositories_have_few_errors() {
    let [histories, trees] = ["SAST_HISTORIES", "SAST_TREES"].map(std::env::var_os);
    if histories.is_none() && trees.is_none() {
        return println!("SKIPPED: set SAST_HISTORIES or SAST_TREES to git directories");
    }
    for repository in histories
        .iter()
        .chain(&trees)
        .flat_map(std::env::split_paths)
    {
        scan(&repository, "HEAD", true);
    }
    for repository in histories.iter().flat_map(std::env::split_paths) {
        let commits = list(
            &repository,
            &["log", "-z", "--format=%H", "--no-merges", COMMITS],
        );
        let found = Vec::from_iter(commits.iter().flat_map(|it| scan(&repository, it, false)));
        let errors = found
            .iter()
            .filter(|it| it.severity >= Severity::High)
            .count();
        let (name, findings, commits) = (repository.display(), found.len(), commits.len());
        println!("{name}: {findings} findings, {errors} errors in {commits} commits");
        assert!(errors * 10 <= commits);
    }
}
