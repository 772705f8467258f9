//! `devflow scan`: scanning a local repository without a server. All functions block.

use std::ffi::OsStr;
use std::fs;
use std::io::{self, Write};
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::atomic::AtomicBool;

use git_id::{HashKind, ObjectId};
use git_pack::{Objects, OpenError, ReadError};
use git_services::{FileChange, Mode, Side};
use scan_core::{ChangedFile, Finding, SecretPattern, Severity, SkipReason, Skipped, TextFile};
use scan_secrets::{CustomRules, InvalidRule, Secrets};
use serde::Serialize;

use crate::commits::{CommitScan, FILE_BYTES, Limits, Outcome, read_side};
use crate::languages::unsupported_language;
use crate::sast::weaknesses;

const HOOK: &str = "#!/bin/sh\nexec devflow scan --staged\n";

const LIMITS: Limits = Limits {
    commits: usize::MAX,
    pause_bytes: u64::MAX,
    max_bytes: u64::MAX,
};

/// An error of a local scan.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// Git failed.
    #[error("git {0} failed: {1}")]
    Git(String, String),
    /// A file could not be read or written.
    #[error("{}: {}", .0.display(), .1)]
    File(PathBuf, io::Error),
    /// A directory has nothing to scan.
    #[error("{} has no files that git tracks or would add; name the files to scan", .0.display())]
    Empty(PathBuf),
    /// Another hook is installed.
    #[error("{} exists; add the line `devflow scan --staged || exit` to it", .0.display())]
    HookExists(PathBuf),
    /// A custom rule is invalid.
    #[error("git config: {0}")]
    Rule(InvalidRule),
    /// The objects could not be opened.
    #[error(transparent)]
    Open(#[from] OpenError),
    /// An object could not be read.
    #[error(transparent)]
    Read(#[from] ReadError),
}

/// A finding, as it is printed.
#[derive(Debug, Serialize)]
pub struct Problem {
    /// Its severity.
    pub severity: Severity,
    rule: String,
    title: String,
    description: String,
    remediation: String,
    cwe: Option<u32>,
    path: String,
    line: u32,
    /// In a scan of the history, the commit that adds it.
    commit: Option<String>,
}

/// The result of a local scan.
#[derive(Debug, Default, Serialize)]
pub struct LocalReport {
    /// The problems.
    pub findings: Vec<Problem>,
    /// The files that were left out.
    pub skipped: Vec<Skipped>,
    /// Whether the search for secrets stopped at the limit of findings.
    pub is_partial: bool,
    /// The findings of workflows, until they are folded.
    #[serde(skip)]
    automation: Vec<Finding>,
}

impl LocalReport {
    /// Returns the report as lines for a terminal.
    pub fn lines(&self) -> impl Iterator<Item = String> {
        let findings = self.findings.iter().map(|it| {
            let commit = it
                .commit
                .as_ref()
                .map_or(String::new(), |id| format!("{id:.10}:"));
            let (path, line, severity) = (&it.path, it.line, it.severity);
            format!(
                "{commit}{path}:{line}: {severity}: {} [{}]",
                it.title, it.rule
            )
        });
        let skipped = self.skipped.iter().map(|file| format!("skipped {file}"));
        let end = if self.is_partial {
            ", stopped at the limit"
        } else {
            ""
        };
        let total = format!("findings: {}{end}", self.findings.len());
        skipped
            .chain(findings)
            .chain([total])
            .map(|line| line.replace(char::is_control, "\u{fffd}"))
    }

    fn add(&mut self, finding: Finding, commit: Option<ObjectId>) {
        // A local scan is no gate, so a comment is enough.
        if finding.is_marked {
            return;
        }
        let Finding {
            severity,
            rule,
            title,
            description,
            remediation,
            cwe,
            path,
            line,
            ..
        } = finding;
        let commit = commit.map(|id| id.to_string());
        self.findings.push(Problem {
            severity,
            rule,
            title,
            description,
            remediation,
            cwe,
            path,
            line,
            commit,
        });
    }

    fn add_weaknesses(&mut self, change: &ChangedFile, is_whole: bool) {
        if let Some(language) = change
            .new
            .as_ref()
            .and_then(|it| unsupported_language(&it.path))
        {
            let skipped = Skipped::new(change.path(), SkipReason::UnsupportedLanguage);
            self.skipped.push(skipped.because(language));
        }
        match weaknesses(change, is_whole) {
            Ok(findings) if scan_sast::is_automation(change.path()) => {
                self.automation.extend(findings)
            }
            Ok(findings) => findings.into_iter().for_each(|it| self.add(it, None)),
            Err(skipped) => self.skipped.push(skipped),
        }
    }

    fn finish(mut self) -> Self {
        let mut findings = std::mem::take(&mut self.automation);
        scan_sast::fold_unpinned(&mut findings);
        findings.into_iter().for_each(|it| self.add(it, None));
        self
    }

    fn of(outcome: Outcome) -> Self {
        let skipped = outcome.skipped.into_values().collect();
        let mut report = Self {
            findings: Vec::new(),
            skipped,
            is_partial: outcome.is_cut,
            automation: Vec::new(),
        };
        for (finding, commit) in outcome.secrets {
            report.add(finding, (!commit.is_null()).then_some(commit));
        }
        report
    }
}

/// Runs git, and returns its output without the final line feed.
fn git(directory: &Path, line: &str) -> Result<Vec<u8>, Error> {
    let failed = |cause: &str| Error::Git(line.to_owned(), cause.trim().to_owned());
    let output = Command::new("git")
        .current_dir(directory)
        .args(line.split(' '))
        .output();
    let mut output = output.map_err(|error| failed(&error.to_string()))?;
    output.stdout.pop_if(|last| *last == b'\n');
    match output.status.success() {
        true => Ok(output.stdout),
        false => Err(failed(&String::from_utf8_lossy(&output.stderr))),
    }
}

fn git_path(directory: &Path, options: &str) -> Result<PathBuf, Error> {
    let path = git(directory, &format!("rev-parse {options}"))?;
    Ok(directory.join(OsStr::from_bytes(&path)))
}

fn objects(directory: &Path) -> Result<Objects, Error> {
    let name = git(directory, "rev-parse --show-object-format")?;
    let hash = HashKind::from_name(&String::from_utf8_lossy(&name)).unwrap_or_default();
    Ok(Objects::open_directory(
        hash,
        &git_path(directory, "--git-path objects")?,
    )?)
}

/// Reads the custom rules from git's configuration, which no commit can change.
fn custom_rules(directory: &Path) -> Result<CustomRules, Error> {
    let listed = match git(directory, "config --list -z") {
        // Named files can be scanned without git.
        Err(_) if git(directory, "--version").is_err() => Vec::new(),
        listed => listed?,
    };
    let (mut patterns, mut paths) = (Vec::new(), Vec::new());
    for entry in String::from_utf8_lossy(&listed).split('\0') {
        match entry.split_once('\n') {
            Some(("devflow.secretpattern", line)) => {
                let invalid = |cause: &str| {
                    Error::Rule(InvalidRule::Pattern(line.to_owned(), cause.to_owned()))
                };
                patterns.push(SecretPattern::parse(line).map_err(invalid)?);
            }
            Some(("devflow.secretallowedpath", path)) => paths.push(path.to_owned()),
            _ => {}
        }
    }
    CustomRules::new(&patterns, &paths).map_err(Error::Rule)
}

fn at(path: &Path) -> impl Fn(io::Error) -> Error {
    |error| Error::File(path.to_owned(), error)
}

/// Searches the commits of all refs for secrets.
pub fn scan_history(directory: &Path) -> Result<LocalReport, Error> {
    let rules = custom_rules(directory)?;
    let (objects, cancel) = (objects(directory)?, AtomicBool::new(false));
    let listed = git(directory, "rev-list --all --parents")?;
    let commits = listed.split(|byte| *byte == b'\n').filter_map(|line| {
        let mut ids = line
            .split(|byte| *byte == b' ')
            .filter_map(|id| ObjectId::from_hex(id).ok());
        Some((ids.next()?, ids.collect()))
    });
    let scan = CommitScan::new(&objects, &rules, LIMITS, &cancel);
    Ok(LocalReport::of(
        scan.commits(&Vec::from_iter(commits), Vec::new())?,
    ))
}

/// Scans what the staged changes add.
pub fn scan_staged(directory: &Path) -> Result<LocalReport, Error> {
    let rules = custom_rules(directory)?;
    let (objects, cancel) = (objects(directory)?, AtomicBool::new(false));
    let listed = git(
        directory,
        "diff --cached --raw -z --no-abbrev --no-relative --find-renames",
    )?;
    let (mut fields, mut changes) = (listed.split(|byte| *byte == 0), Vec::new());
    // Each entry is `:MODE MODE ID ID STATUS` and a path, or two paths for a rename.
    while let (Some(entry), Some(old)) = (fields.next(), fields.next()) {
        let entry = String::from_utf8_lossy(entry);
        let words = Vec::from_iter(entry.trim_start_matches(':').split(' '));
        let new = if entry.contains(" R") {
            fields.next()
        } else {
            Some(old)
        };
        let side = |index: usize, path: Option<&[u8]>| {
            let mode = Mode::of(u32::from_str_radix(words.get(index)?, 8).ok()?);
            let id = words
                .get(index + 2)?
                .parse()
                .ok()
                .filter(|id: &ObjectId| !id.is_null())?;
            Some(Side {
                path: path?.to_vec(),
                mode,
                id,
            })
        };
        changes.push(FileChange {
            before: side(0, Some(old)),
            after: side(1, new),
            similarity: None,
        });
    }
    let mut scan = CommitScan::new(&objects, &rules, LIMITS, &cancel);
    scan.changes(ObjectId::null(objects.hash()), &changes)?;
    let mut report = LocalReport::of(scan.outcome);
    let read = |side: &Option<Side>| match side {
        Some(side) => read_side(&objects, side).map(|file| file.and_then(Result::ok)),
        None => Ok(None),
    };
    let is_code = |path: &str| scan_sast::applies_to(path) || unsupported_language(path).is_some();
    for change in changes
        .iter()
        .filter(|it| is_code(&String::from_utf8_lossy(it.path())))
    {
        report.add_weaknesses(
            &ChangedFile::compare(read(&change.before)?, read(&change.after)?),
            false,
        );
    }
    Ok(report.finish())
}

/// Scans files, and in directories the files that git does not ignore. No paths mean the whole working tree.
pub fn scan_paths(directory: &Path, paths: &[PathBuf]) -> Result<LocalReport, Error> {
    let (root, paths) = match git_path(directory, "--show-toplevel") {
        Ok(root) if paths.is_empty() => (root.clone(), vec![root]),
        Err(error) if paths.is_empty() => return Err(error),
        root => (
            root.unwrap_or_else(|_| directory.to_owned()),
            paths.to_vec(),
        ),
    };
    let (root, mut files) = (root.canonicalize().map_err(at(&root))?, Vec::new());
    for named in &paths {
        let path = directory.join(named).canonicalize().map_err(at(named))?;
        if !path.is_dir() {
            files.push(path);
            continue;
        }
        let listed = git(&path, "ls-files -z --cached --others --exclude-standard")?;
        let names = listed
            .strip_suffix(&[0])
            .ok_or_else(|| Error::Empty(named.clone()))?;
        files.extend(
            names
                .split(|byte| *byte == 0)
                .map(|name| path.join(OsStr::from_bytes(name))),
        );
    }
    files.sort();
    files.dedup();
    let mut report = LocalReport::default();
    let (rules, cancel) = (custom_rules(directory)?, AtomicBool::new(false));
    // Links, submodules and deleted files have no content of their own.
    for path in files.iter().filter(|it| it.is_file() && !it.is_symlink()) {
        let name = path.strip_prefix(&root).unwrap_or(path).to_string_lossy();
        let file = match path.metadata().map_err(at(path))?.len() > FILE_BYTES {
            true => Err(Skipped::new(&name, SkipReason::TooLarge)),
            false => TextFile::decode(&name, &fs::read(path).map_err(at(path))?),
        };
        match file {
            Ok(file) => {
                rules
                    .find(&file, &cancel)
                    .into_iter()
                    .filter(|_| !rules.allows(&name))
                    .flat_map(Secrets::into_findings)
                    .for_each(|it| report.add(it, None));
                report.add_weaknesses(&ChangedFile::compare(None, Some(file)), true);
            }
            Err(skipped) => report.skipped.push(skipped),
        }
    }
    Ok(report.finish())
}

/// Installs the pre-commit hook, unless there is another one. Returns its path.
pub fn install_hook(directory: &Path) -> Result<PathBuf, Error> {
    let hooks = git_path(directory, "--git-path hooks")?;
    fs::create_dir_all(&hooks).map_err(at(&hooks))?;
    let path = hooks.join("pre-commit");
    match fs::File::options()
        .write(true)
        .create_new(true)
        .mode(0o777)
        .open(&path)
    {
        Err(error) if error.kind() == io::ErrorKind::AlreadyExists => {
            if !fs::read(&path).is_ok_and(|hook| hook == HOOK.as_bytes()) {
                return Err(Error::HookExists(path));
            }
        }
        file => file
            .and_then(|mut it| it.write_all(HOOK.as_bytes()))
            .map_err(at(&path))?,
    }
    Ok(path)
}
