//! Finds the crates whose SQL has not passed on PostgreSQL, and runs their tests there.

use std::collections::BTreeSet;
use std::path::Path;
use std::process::Command;
use std::{fs, io};

use super::output::Counts;
use super::runner::{Runner, State};
use super::snapshot::hash;
use crate::files::{self, failed};
use crate::tables;

/// The suite that runs all crates on PostgreSQL.
pub(super) const SUITE: &str = "postgres";
const RECORDS: &str = "sql";
/// The latest commit whose SQL has passed that suite. CI compares with it where it has no recorded result.
pub(super) const LAST_FULL_PASS: &str = "5e4159c5";

/// The crate that translates every statement, so that all of its code counts as SQL.
const TRANSLATOR: &str = "platform-postgres";

/// The crates whose SQL is run by the tests of others, with those others.
pub(super) const TESTED_BY: &[(&str, &[&str])] = &[
    ("ci-checks", &["github-actions"]),
    ("ci-deployments", &["github-actions"]),
    ("ci-management", &["ci-settings", "github-actions"]),
    ("ci-proposals", &["devflow"]),
    ("ci-runs", &["ci-web", "github-actions"]),
    (
        "domain",
        &["frontend", "frontend-accounts", "frontend-orgs"],
    ),
    ("frontend-core", &["frontend-oauth"]),
    ("frontend-git-data", &["github-repositories"]),
    ("frontend-site", &["devflow"]),
    ("frontend-ui", &["frontend-home"]),
    ("github-bridge", &["devflow"]),
    ("github-ci-models", &["github-actions"]),
    (TRANSLATOR, &["platform-db", "tracker-core"]),
    (
        "registry-protocol",
        &["registry-infrastructure", "registry-management"],
    ),
    (
        "registry-upstream",
        &["registry-management", "registry-oci"],
    ),
    ("storage-node-api", &[TRANSLATOR]),
];

/// A crate that has SQL.
pub(super) struct Crate {
    pub(super) name: String,
    /// The hash of its name and its SQL, which stays the same when code moves within it.
    fingerprint: String,
    has_tests: bool,
}

impl Crate {
    /// Returns the crates whose tests run its SQL.
    pub(super) fn testers(&self) -> Result<Vec<&str>, String> {
        let name = self.name.as_str();
        let others = TESTED_BY
            .iter()
            .filter(|it| it.0 == name)
            .flat_map(|it| it.1);
        let testers = Vec::from_iter(others.copied().chain(self.has_tests.then_some(name)));
        match testers.is_empty() {
            true => Err(format!(
                "{name} has SQL but no tests: add it to TESTED_BY in {}",
                file!()
            )),
            false => Ok(testers),
        }
    }
}

/// Runs the tests of the crates whose SQL has no recorded pass and differs from `base`, if there are any.
pub(super) fn run_changed(runner: &Runner, base: &str) -> Result<Option<(State, Counts)>, String> {
    let mut changed = crates(&runner.root).map_err(failed("read the SQL in", &runner.root))?;
    let released = fingerprints_at(runner, base).unwrap_or_else(|error| {
        println!("dev: all SQL without a recorded pass counts as changed, because {base} cannot be read: {error}");
        BTreeSet::new()
    });
    changed.retain(|it| {
        !released.contains(&it.fingerprint) && runner.load(RECORDS, &it.fingerprint).is_none()
    });
    let mut testers = BTreeSet::new();
    for krate in &changed {
        println!("dev: the SQL of {} has changed", krate.name);
        testers.extend(krate.testers()?);
    }
    if testers.is_empty() {
        println!("dev: no SQL has changed");
        return Ok(None);
    }
    let suite = super::find(SUITE)?;
    let command = format!(
        "{} -p {}",
        suite.command,
        Vec::from_iter(testers).join(" -p ")
    );
    let (state, counts) = runner.run_command(suite, &command)?;
    if state.has_passed() {
        record(runner, &changed)?;
    }
    Ok(Some((state, counts)))
}

/// Records that all SQL of the checkout has passed.
pub(super) fn record_all(runner: &Runner) -> Result<(), String> {
    record(
        runner,
        &crates(&runner.root).map_err(failed("read the SQL in", &runner.root))?,
    )
}

fn record(runner: &Runner, crates: &[Crate]) -> Result<(), String> {
    crates
        .iter()
        .try_for_each(|it| runner.store(RECORDS, &it.fingerprint, "passed"))
}

fn fingerprints_at(runner: &Runner, revision: &str) -> io::Result<BTreeSet<String>> {
    let tree = runner.records.join(format!("tree-{}", std::process::id()));
    fs::create_dir_all(&tree)?;
    let mut extract = Command::new("sh");
    extract
        .args(["-c", r#"git archive "$0" | tar -x -C "$1""#, revision])
        .arg(&tree);
    let crates = match extract.current_dir(&runner.root).output()?.status.success() {
        true => crates(&tree),
        false => Err(io::Error::other(
            "git archive failed; is this a shallow clone?",
        )),
    };
    fs::remove_dir_all(&tree)?;
    Ok(crates?.into_iter().map(|it| it.fingerprint).collect())
}

/// Returns the name and the directory of each member of the workspace at `root`.
pub(super) fn members(root: &Path) -> io::Result<Vec<(String, String)>> {
    let between = |path: &str, start: &str, end: char| {
        let manifest = fs::read_to_string(root.join(path).join("Cargo.toml"))?;
        let value = manifest
            .split_once(start)
            .and_then(|it| it.1.split(end).next());
        value.map(str::to_owned).ok_or(io::Error::other(format!(
            "{path}/Cargo.toml lacks `{start}`"
        )))
    };
    let list = between(".", "members = [", ']')?;
    let paths = list.split('"').skip(1).step_by(2);
    paths
        .map(|path| Ok((between(path, "name = \"", '"')?, path.to_owned())))
        .collect()
}

/// Returns the members that have SQL.
pub(super) fn crates(root: &Path) -> io::Result<Vec<Crate>> {
    let mut crates = Vec::new();
    for (name, path) in members(root)? {
        let directory = root.join(&path);
        let code = files::list(&directory.join("src"))?
            .into_iter()
            .flat_map(fs::read_to_string)
            .collect::<Vec<_>>();
        let sql = match name.as_str() {
            TRANSLATOR => code.clone(),
            _ => tables::statements(root, &path)?,
        };
        if !sql.is_empty() {
            // Only asynchronous unit tests can reach a database.
            let has_tests = directory.join("tests").is_dir()
                || code.iter().any(|it| it.contains("#[tokio::test"));
            crates.push(Crate {
                fingerprint: hash((&name, sql)),
                name,
                has_tests,
            });
        }
    }
    Ok(crates)
}
