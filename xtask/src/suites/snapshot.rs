//! The content of a checkout, as one hash per file.

use std::collections::BTreeMap;
use std::fs;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::path::{Path, PathBuf};
use std::process::Command;

use super::suite::Suite;

/// The files that git does not ignore, whether committed or not.
pub(super) struct Snapshot(BTreeMap<PathBuf, String>);

impl Snapshot {
    pub(super) fn read(root: &Path) -> Result<Self, String> {
        let names = git_paths(root, "ls-files -z --cached --others --exclude-standard")?;
        let hashed = names.into_iter().filter_map(|name| {
            let path = root.join(&name);
            let content = fs::read_link(&path)
                .map(hash)
                .or_else(|_| fs::read(&path).map(hash));
            Some((name, content.ok()?))
        });
        Ok(Self(hashed.collect()))
    }

    /// Returns the hash of everything except the documents that the suite does not watch.
    pub(super) fn code_hash(&self, suite: &Suite) -> String {
        let is_document = |file: &Path| {
            file.extension().is_some_and(|it| it == "md")
                && (file.starts_with("docs") || file.iter().count() == 1)
        };
        self.hash_of(suite, |file| !is_document(file) || suite.watches(file))
    }

    pub(super) fn watched_hash(&self, suite: &Suite) -> String {
        self.hash_of(suite, |file| suite.watches(file))
    }

    fn hash_of(&self, suite: &Suite, is_included: impl Fn(&Path) -> bool) -> String {
        hash((
            suite.command,
            Vec::from_iter(self.0.iter().filter(|it| is_included(it.0))),
        ))
    }
}

/// Hashes a value. Another Rust release may hash differently, which only makes suites run again.
pub(super) fn hash(value: impl Hash) -> String {
    let mut hasher = DefaultHasher::new();
    value.hash(&mut hasher);
    format!("{:016x}", hasher.finish())
}

/// Runs a git command that lists paths with `-z`.
pub(super) fn git_paths(root: &Path, arguments: &str) -> Result<Vec<PathBuf>, String> {
    let output = Command::new("git")
        .args(arguments.split(' '))
        .current_dir(root)
        .output();
    let output = output.map_err(|error| format!("run git: {error}"))?;
    if !output.status.success() {
        return Err(format!(
            "git {arguments}: {}",
            String::from_utf8_lossy(&output.stderr).trim()
        ));
    }
    Ok(String::from_utf8_lossy(&output.stdout)
        .split_terminator('\0')
        .map(PathBuf::from)
        .collect())
}
