//! The search workload: clients push files with git, and every frontend's index must get them.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::Mutex;
use std::time::Duration;

use anyhow::{Context, ensure};
use rand::seq::IndexedRandom;
use serde_json::Value;

use super::background::{ensure_none, lock, repeat_during, retry, use_token};
use super::workload::{Door, Request, run_git, url};
use crate::checkers::Verdict;
use crate::harness::{ADMINISTRATOR, Git};

/// A later push repairs the index of a repository, so only its last push can show a missed one.
const PUSHES_PER_REPOSITORY: usize = 4;
/// The text that every file has, and no path.
const MARKER: &str = "searchable_";
const PAUSE: Duration = Duration::from_secs(1);

/// The state that the search clients share.
pub(super) struct Search {
    frontends: Vec<Door>,
    directory: PathBuf,
    /// Whether each push was acknowledged. The lock is held during a push.
    pushes: Mutex<Vec<bool>>,
}

impl Search {
    /// Prepares clients whose repositories lie below `directory`.
    pub(super) fn connect(mut frontends: Vec<Door>, directory: &Path) -> anyhow::Result<Self> {
        use_token(&mut frontends, "search", &["all"])?;
        Ok(Self {
            frontends,
            directory: directory.to_owned(),
            pushes: Mutex::default(),
        })
    }

    /// Runs the clients, in the calling thread's network, until `work` returns.
    pub(super) fn run_during<T>(&self, work: impl FnOnce() -> T) -> T {
        // Faults make any request fail. A push then has an unknown outcome.
        let round = || {
            if let Ok(number) = self.push() {
                let query = format!("{MARKER}{number}_");
                drop(self.any_frontend().and_then(|it| search(it, &query)));
            }
        };
        repeat_during(&self.frontends[0].load, PAUSE, round, work)
    }

    /// Judges the run once all faults are healed. The indexes get `timeout` to catch up.
    pub(super) fn judge(&self, timeout: Duration) -> Verdict {
        let last = retry(timeout, || self.push()).context("push after the last fault");
        Verdict::of("search", last.and_then(|_| retry(timeout, || self.check())))
    }

    /// Pushes a new file and returns its number. The first push to a repository creates it.
    fn push(&self) -> anyhow::Result<usize> {
        let mut pushes = lock(&self.pushes);
        let number = pushes.len();
        pushes.push(false);
        let (repository, file) = location(number);
        let git = Git::init(self.directory.join(&repository), false)?;
        git.commit(&file, &format!("def {MARKER}{number}_():\n    pass\n"))?;
        let frontend = self.any_frontend()?;
        let url = url(&frontend.base, &frontend.credentials, &repository);
        let output = run_git(&git, &["push", "--quiet", &url, "main"])?;
        let errors = String::from_utf8_lossy(&output.stderr);
        ensure!(output.status.success(), "git push: {errors}");
        pushes[number] = true;
        Ok(number)
    }

    fn check(&self) -> anyhow::Result<String> {
        let pushes = lock(&self.pushes).clone();
        for frontend in &self.frontends {
            let found = search(frontend, MARKER)?;
            ensure_none(&violations(&pushes, &found)).context(frontend.name.clone())?;
        }
        let count = pushes.iter().filter(|it| **it).count();
        Ok(format!(
            "every frontend finds each of {count} acknowledged pushes once"
        ))
    }

    fn any_frontend(&self) -> anyhow::Result<&Door> {
        let frontend = self.frontends.choose(&mut rand::rng());
        frontend.context("no frontend")
    }
}

/// A repository with its owner, and a path in it.
type Location = (String, String);

fn location(push: usize) -> Location {
    let repository = format!("{ADMINISTRATOR}/search-{}", push / PUSHES_PER_REPOSITORY);
    (repository, format!("file{push}.py"))
}

/// Returns all files that match a query.
fn search(frontend: &Door, query: &str) -> anyhow::Result<Vec<Location>> {
    let (mut found, mut cursor) = (Vec::new(), Some(0));
    while let Some(from) = cursor {
        let path = format!("/api/v1/search/code?q={query}&limit=50&cursor={from}");
        let page = frontend.call(&Request::get(&path))?;
        let text = |item: &Value, field: &str| item[field].as_str().unwrap_or("").to_owned();
        let items = page["items"].as_array().context("no items")?.iter();
        found.extend(items.map(|it| (text(it, "repository"), text(it, "path"))));
        cursor = page["next_cursor"].as_u64();
    }
    Ok(found)
}

fn violations(pushes: &[bool], found: &[Location]) -> Vec<String> {
    let pushed = BTreeSet::from_iter((0..pushes.len()).map(location));
    let (mut seen, mut violations) = (BTreeSet::new(), Vec::new());
    for file in found {
        if !seen.insert(file) {
            violations.push(format!("{} is found twice", file.1));
        } else if !pushed.contains(file) {
            violations.push(format!("{} was not pushed to {}", file.1, file.0));
        }
    }
    let acknowledged = (0..pushes.len()).filter(|&it| pushes[it]).map(location);
    let missing = acknowledged.filter(|it| !seen.contains(it));
    violations.extend(missing.map(|it| format!("{} of {} is not found", it.1, it.0)));
    violations
}

#[cfg(test)]
mod tests {
    use super::{location, violations};

    #[test]
    fn missing_doubled_and_invented_results_are_found() {
        let judge = |found: &[usize]| {
            let found = Vec::from_iter(found.iter().copied().map(location));
            violations(&[true, false], &found).concat()
        };
        assert_eq!(judge(&[0]) + &judge(&[1, 0]), "");
        assert_eq!(judge(&[1]), "file0.py of root-admin/search-0 is not found");
        assert_eq!(judge(&[0, 0]), "file0.py is found twice");
        assert!(judge(&[0, 2]).starts_with("file2.py was not pushed"));
    }
}
