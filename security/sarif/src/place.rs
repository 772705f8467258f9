//! Turning entries into findings at the lines of a commit. Everything here blocks.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};
use std::sync::atomic::Ordering;

use git_id::ObjectId;
use git_pack::{Objects, ReadError};
use git_services::{DiffOptions, FileChange, Services};
use review_findings::{Extent, Report, Scope, Target, new_lines, read_file};
use scan_core::{Category, ChangedFile, Finding, LineSet, TextFile};
use scan_dependencies::{Package, is_lockfile, parse_lockfile};

use crate::limits::FILE_BYTES;
use crate::parse::{Analysis, Entry};

/// The most absolute paths from which the workspace's directory is derived.
const SAMPLED_PATHS: usize = 500;
/// The first lines of a result, of which a pull request must change one. Some results span a whole block.
const LEADING_LINES: u32 = 10;

pub(crate) fn tree_of(objects: &Objects, commit: &ObjectId) -> Result<ObjectId, ReadError> {
    let missing = ReadError::Missing {
        id: *commit,
        referrer: None,
    };
    Ok(objects.commit(commit)?.ok_or(missing)?.tree)
}

/// Returns the merge base of a pull request.
fn base_of(target: &Target) -> Option<ObjectId> {
    target.base.filter(|_| target.scope != Scope::DefaultBranch)
}

/// Lists the changes of a pull request, or all files of the default branch.
pub(crate) fn changes(
    services: &dyn Services,
    target: &Target,
) -> Result<Vec<FileChange>, ReadError> {
    let before = base_of(target)
        .map(|base| tree_of(services.objects(), &base))
        .transpose()?;
    let after = tree_of(services.objects(), &target.commit)?;
    services.diff_trees(before.as_ref(), Some(&after), &DiffOptions::for_scan())
}

/// Returns the directory below which the most absolute paths are in a tree, with a final slash. One answer
/// for all paths keeps `/work/node_modules/a/package.json` from becoming `package.json`.
fn workspace(
    objects: &Objects,
    tree: &ObjectId,
    entries: &[Entry],
) -> Result<Option<String>, ReadError> {
    let paths = BTreeSet::from_iter(
        entries
            .iter()
            .map(|it| &it.path)
            .filter(|it| it.starts_with('/')),
    );
    let mut votes = BTreeMap::<&str, usize>::new();
    for path in paths.iter().step_by(paths.len() / SAMPLED_PATHS + 1) {
        for (slash, _) in path.match_indices('/') {
            let (directory, rest) = path.split_at(slash + 1);
            if objects.entry_at_path(tree, rest.as_bytes())?.is_some() {
                *votes.entry(directory).or_default() += 1;
            }
        }
    }
    let best = votes
        .into_iter()
        .max_by_key(|(path, votes)| (*votes, std::cmp::Reverse(path.len())));
    Ok(best.map(|(path, _)| path.to_owned()))
}

/// Returns a form of a package on which tools agree: Go's `v` and Python's separators are left out.
fn package_key(name: &str, version: &str) -> String {
    format!(
        "{}@{}",
        name.replace(['_', '.'], "-"),
        version.trim_start_matches('v')
    )
    .to_lowercase()
}

fn packages(file: Option<&TextFile>) -> HashMap<String, Package> {
    let packages = file
        .filter(|file| is_lockfile(&file.path))
        .and_then(|file| parse_lockfile(file).ok());
    let keyed = packages.into_iter().flatten().rev();
    keyed
        .map(|it| (package_key(&it.name, &it.version), it))
        .collect()
}

/// One file that has results.
#[derive(Default)]
struct Site {
    /// Its text, unless it is missing, binary or too large.
    file: Option<TextFile>,
    packages: HashMap<String, Package>,
    /// The anchors of the secrets that the built-in rules find, by line.
    secrets: HashMap<u32, String>,
    /// The line in `file` of each line that the tool saw, if it saw another version.
    moved: Option<HashMap<u32, u32>>,
    /// The lines that a pull request adds and the packages from before, unless the whole file counts.
    change: Option<(LineSet, HashMap<String, Package>)>,
}

impl Site {
    /// Prepares `file` for results that name the lines of `seen`.
    fn follow(&mut self, seen: Option<TextFile>) {
        let kept = |file: &Option<TextFile>, changed: &LineSet| {
            let lines = 1..=file.as_ref().map_or(0, TextFile::line_count);
            Vec::from_iter(lines.filter(|line| !changed.contains(*line)))
        };
        if seen != self.file {
            let diff = ChangedFile::compare(seen, self.file.clone());
            let pairs = kept(&diff.old, &diff.removed)
                .into_iter()
                .zip(kept(&diff.new, &diff.added));
            self.moved = Some(pairs.collect());
        }
    }

    /// Returns the line and the anchor of a package, unless a pull request leaves it alone.
    fn locate_package(
        &self,
        (name, version): &(String, String),
        line: u32,
    ) -> Option<(u32, String)> {
        let key = package_key(name, version);
        let anchor = |name, version| format!("{name}@{version}").to_lowercase();
        match (self.packages.get(&key), &self.change) {
            (Some(_), Some((_, before))) if before.contains_key(&key) => None,
            (Some(known), _) => Some((known.line, anchor(&known.name, &known.version))),
            (None, None) => Some((line, anchor(name, version))),
            (None, Some((added, _))) => {
                let file = self.file.as_ref()?;
                let line = added
                    .lines()
                    .find(|line| file.line(*line).contains(version.as_str()))?;
                Some((line, anchor(name, version)))
            }
        }
    }

    /// Returns the finding of an entry, unless it is outside a pull request's changes.
    fn locate(&self, entry: Entry) -> Option<Finding> {
        let (mut line, mut extent) = (entry.lines.0, entry.lines.1 - entry.lines.0);
        let mut finding = Finding {
            description: entry.description,
            remediation: entry.remediation,
            path: entry.path,
            cwe: entry.cwe,
            advisory: entry.advisory,
            url: entry.url,
            is_marked: entry.is_suppressed,
            ..Finding::new(entry.rule, entry.category, entry.severity, entry.title)
        };
        if let Some(package) = &entry.package {
            ((line, finding.anchor), extent) = (self.locate_package(package, line)?, 0);
        } else {
            if let Some(moved) = self.moved.as_ref().filter(|_| line > 0) {
                line = *moved.get(&line)?;
            }
            if let Some((added, _)) = &self.change {
                added.first_in(line..=line.saturating_add(extent.min(LEADING_LINES - 1)))?;
            }
            match self
                .file
                .as_ref()
                .filter(|file| (1..=file.line_count()).contains(&line))
            {
                Some(file) => finding = finding.at(file, line),
                None => finding.anchor = line.to_string(),
            }
            // The anchor of a private key includes its body, which Trivy reports without the header line.
            let header = line.saturating_sub(extent.min(1));
            let own = self.secrets.get(&line).or(self.secrets.get(&header));
            if let Some(anchor) = own.filter(|_| finding.category == Category::Secret) {
                finding.anchor.clone_from(anchor);
            }
        }
        (finding.line, finding.end_line) = (line, line.saturating_add(extent));
        Some(finding)
    }
}

/// Returns the report for a target from the analysis of the commit `analysed`, which is the target's commit
/// or a test merge of it.
pub(crate) fn place(
    services: &dyn Services,
    target: &Target,
    analysed: ObjectId,
    analysis: Analysis,
) -> Result<Report, ReadError> {
    let (objects, base, mut report) = (services.objects(), base_of(target), Report::default());
    let read = |commit: &ObjectId, path: &str| {
        read_file(objects, commit, path, FILE_BYTES).map(|file| file.and_then(Result::ok))
    };
    let mut old_paths = HashMap::new();
    for change in base
        .map(|_| changes(services, target))
        .transpose()?
        .unwrap_or_default()
    {
        let [old, new] =
            [change.before, change.after].map(|side| String::from_utf8(side?.path).ok());
        old_paths.extend(new.map(|new| (new, old)));
    }
    let (mut missing, mut variants) = (0, HashMap::new());
    for ((path, seen), entries) in by_file(objects, analysed, analysis.entries)? {
        let is_missing = objects
            .entry_at_path(&tree_of(objects, &seen)?, path.as_bytes())?
            .is_none();
        missing += if is_missing { entries.len() } else { 0 };
        let mut site = Site::default();
        match (base, old_paths.get(&path)) {
            (None, _) => site.file = read(&seen, &path)?,
            (Some(_), None) => continue,
            (Some(base), Some(old_path)) => {
                site.file = read(&target.commit, &path)?;
                site.follow(read(&seen, &path)?);
                if let Some(old_path) = old_path {
                    let diff = ChangedFile::compare(read(&base, old_path)?, site.file.clone());
                    site.change = Some((new_lines(&diff), packages(diff.old.as_ref())));
                }
            }
        }
        site.packages = packages(site.file.as_ref());
        if entries.iter().any(|it| it.category == Category::Secret) {
            let secrets = site.file.iter().flat_map(scan_secrets::scan);
            site.secrets = secrets.map(|it| (it.line, it.anchor)).collect();
        }
        for entry in entries {
            if services.cancel().load(Ordering::Relaxed) {
                return Err(ReadError::Cancelled);
            }
            let column = entry.column;
            let Some(mut finding) = site.locate(entry) else {
                continue;
            };
            separate(&mut finding, column, &mut variants);
            if base.is_none() && seen != target.commit {
                report.commits.insert(finding.fingerprint(), seen);
            }
            report.findings.push(finding);
        }
    }
    if missing > 0 {
        report.warnings.push(format!(
            "Results that name no file of the commit: {missing}."
        ));
    }
    if analysis.is_incomplete {
        report
            .warnings
            .push("The tool did not finish, so no finding was marked as fixed.".to_owned());
        (report.is_partial, report.extent) = (true, Extent::Paths(HashSet::new()));
    }
    Ok(report)
}

/// Groups entries by their path in the repository and the commit whose lines they name.
fn by_file(
    objects: &Objects,
    analysed: ObjectId,
    entries: Vec<Entry>,
) -> Result<BTreeMap<(String, ObjectId), Vec<Entry>>, ReadError> {
    let workspace =
        workspace(objects, &tree_of(objects, &analysed)?, &entries)?.unwrap_or_default();
    let mut files = BTreeMap::<_, Vec<_>>::new();
    for mut entry in entries {
        entry.path = entry
            .path
            .strip_prefix(&workspace)
            .unwrap_or(&entry.path)
            .to_owned();
        let is_commit = |id: &ObjectId| matches!(objects.commit(id), Ok(Some(_)));
        let seen = entry
            .commit
            .parse()
            .ok()
            .filter(is_commit)
            .unwrap_or(analysed);
        files
            .entry((entry.path.clone(), seen))
            .or_default()
            .push(entry);
    }
    Ok(files)
}

/// Gives a different result of the same rule on the same line its own anchor. Findings that other tools
/// can match stay as they are.
fn separate(
    finding: &mut Finding,
    column: u32,
    variants: &mut HashMap<String, HashMap<(u32, String), usize>>,
) {
    if finding.cwe.is_none() && finding.advisory.is_none() && finding.category != Category::Secret {
        let known = variants.entry(finding.fingerprint()).or_default();
        let next = known.len();
        let number = *known
            .entry((column, finding.description.clone()))
            .or_insert(next);
        if number > 0 {
            finding.anchor = format!("{number}#{}", finding.anchor);
        }
    }
}
