//! One pass over new commits for any number of rules. All functions block.

use std::borrow::Cow;
use std::collections::{HashMap, HashSet};
use std::ops::ControlFlow;
use std::slice;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use domain::accounts::NO_REPLY_SUFFIX;
use frontend_content::{decode_path, read_decoded_commit};
use git_id::ObjectId;
use git_pack::{Header, Kind, Objects, ReadError};
use git_services::{FileChange, Mode, visit_changes};
use git_store::{NewCommit, NewCommits, SiteSigner};
use regex::Regex;

use super::offence::{Offence, Problem};
use super::signatures::Signatures;
use super::{PushRule, Test};
use crate::limits::MOVED_LARGE_FILES;

/// The earliest offence against one rule, by the new value of a ref.
pub(super) type Offences = HashMap<ObjectId, Arc<Offence>>;

/// New commits, and what is known about them.
pub(super) struct Scan<'a> {
    pub(super) new: &'a NewCommits,
    /// The values of the refs that `new` was found for, in the order of its tips.
    pub(super) values: &'a [ObjectId],
    pub(super) signatures: &'a Signatures,
    /// Whether the site merges a pull request.
    pub(super) is_merge: bool,
    pub(super) cancel: &'a AtomicBool,
}

impl Scan<'_> {
    /// Returns the offences against each rule.
    pub(super) fn run(&self, rules: &[Arc<PushRule>]) -> Result<Vec<Offences>, ReadError> {
        let commits = self.new.commits();
        // For each rule that fails anywhere, whether each commit breaks it.
        let mut failures = vec![Vec::new(); rules.len()];
        for commit in commits {
            for (failed, problem) in failures.iter_mut().zip(self.examine(commit, rules)?) {
                if problem.is_some() {
                    failed.resize(commits.len(), false);
                    failed[commit.index] = true;
                }
            }
        }
        let mut all = vec![Offences::new(); rules.len()];
        for ((rule, failed), offences) in rules.iter().zip(&failures).zip(&mut all) {
            if failed.is_empty() {
                continue;
            }
            let found = self.new.find_per_update(self.cancel, |it| {
                if !failed[it.index] {
                    return Ok(None);
                }
                let problem = self.examine(it, slice::from_ref(rule))?.pop().flatten();
                let commit = Some(it.id);
                Ok(problem.map(|problem| Arc::new(Offence { commit, problem })))
            })?;
            let found = self.values.iter().zip(found);
            offences.extend(found.filter_map(|(value, offence)| Some((*value, offence?))));
        }
        let others = self.values.iter().zip(self.new.tips());
        let others = others.filter(|(value, tip)| tip.is_none() && !value.is_null());
        for value in others.map(|it| *it.0).collect::<HashSet<_>>() {
            for (offences, problem) in all.iter_mut().zip(self.examine_object(value, rules)?) {
                let commit = None;
                offences
                    .extend(problem.map(|problem| (value, Arc::new(Offence { commit, problem }))));
            }
        }
        Ok(all)
    }

    /// Returns the first problem of a commit under each rule.
    fn examine(
        &self,
        commit: &NewCommit,
        rules: &[Arc<PushRule>],
    ) -> Result<Vec<Option<Problem>>, ReadError> {
        if self.cancel.load(Ordering::Relaxed) {
            return Err(ReadError::Cancelled);
        }
        let mut files = Files::new(self.new.objects(), rules);
        if rules.iter().any(|it| it.is_for_files()) {
            let mut visit = |change: &FileChange| files.visit(change);
            self.new.visit_changes(commit, self.cancel, &mut visit)?;
        }
        // A large file that only moves adds nothing to the repository. A submodule can name any id without having its content.
        if !files.large.is_empty() {
            self.new.visit_changes(commit, self.cancel, &mut |change| {
                if let Some(before) = &change.before
                    && before.mode != Mode::Submodule
                {
                    files.large.remove(&before.id);
                }
                Ok(ControlFlow::Continue(()))
            })?;
        }
        let (mut problems, mut texts) = (files.finish(), None);
        for (rule, problem) in rules.iter().zip(&mut problems) {
            *problem = match &rule.test {
                Test::Signatures => self
                    .signatures
                    .unverified
                    .contains(&commit.id)
                    .then_some(Problem::Commit),
                Test::LinearHistory => (commit.parents.len() > 1).then_some(Problem::Commit),
                Test::Message(_) | Test::Author(_) | Test::Committer(_) => {
                    if texts.is_none() {
                        // A site without an encryption key does not sign its merges.
                        let is_of_site =
                            self.is_merge || self.signatures.of_site.contains(&commit.id);
                        texts = Some(Texts::read(self.new.objects(), commit, is_of_site)?);
                    }
                    texts
                        .as_ref()
                        .and_then(|it| it.check(&rule.test, self.is_merge))
                }
                _ => continue,
            };
        }
        Ok(problems)
    }

    /// Like [`Self::examine`], for a ref to a tree or a blob.
    fn examine_object(
        &self,
        value: ObjectId,
        rules: &[Arc<PushRule>],
    ) -> Result<Vec<Option<Problem>>, ReadError> {
        let objects = self.new.objects();
        let mut files = Files::new(objects, rules);
        if rules.iter().any(|it| it.is_for_files()) {
            let id = objects.peel(&value)?.unwrap_or(value);
            let Header { kind, size } = header(objects, id)?;
            if kind == Kind::Tree {
                visit_changes(objects, None, Some(&id), self.cancel, &mut |it| {
                    files.visit(&it)
                })?;
            } else {
                files.large.insert(id, (size, None));
            }
        }
        Ok(files.finish())
    }
}

fn header(objects: &Objects, id: ObjectId) -> Result<Header, ReadError> {
    objects
        .header(&id)?
        .ok_or(ReadError::Missing { id, referrer: None })
}

/// The problems among the changed files of one commit or tree.
struct Files<'a> {
    objects: &'a Objects,
    rules: &'a [Arc<PushRule>],
    problems: Vec<Option<Problem>>,
    /// The lowest limit of a size.
    limit: Option<u64>,
    /// The size and path of the blobs above it.
    large: HashMap<ObjectId, (u64, Option<String>)>,
    /// The largest of those that `large` had no room for.
    overflow: Option<(u64, Option<String>)>,
}

impl<'a> Files<'a> {
    fn new(objects: &'a Objects, rules: &'a [Arc<PushRule>]) -> Self {
        let limits = rules.iter().filter_map(|rule| match rule.test {
            Test::FileSize(bytes) => Some(bytes),
            _ => None,
        });
        Self {
            objects,
            rules,
            problems: vec![None; rules.len()],
            limit: limits.min(),
            large: HashMap::new(),
            overflow: None,
        }
    }

    fn visit(&mut self, change: &FileChange) -> Result<ControlFlow<()>, ReadError> {
        let path = match str::from_utf8(change.path()) {
            Ok(path) => Cow::Borrowed(path),
            Err(_) => Cow::Owned(decode_path(change.path())),
        };
        let file = change
            .after
            .as_ref()
            .filter(|it| it.mode != Mode::Submodule);
        for (rule, problem) in self.rules.iter().zip(&mut self.problems) {
            let is_broken = match &rule.test {
                _ if problem.is_some() => false,
                Test::FilePaths {
                    paths,
                    allows_deletions,
                } => {
                    (change.after.is_some() || !allows_deletions)
                        && matches_path(paths, change, &path)
                }
                Test::Extensions(endings) => file.is_some() && has_ending(change.path(), endings),
                Test::PathLength(limit) => change.before.is_none() && path.chars().count() > *limit,
                _ => false,
            };
            if is_broken {
                *problem = Some(match change.after {
                    Some(_) => Problem::File(path.to_string()),
                    None => Problem::Deletion(path.to_string()),
                });
            }
        }
        if let Some((file, limit)) = file.zip(self.limit) {
            let size = header(self.objects, file.id)?.size;
            if size > limit {
                let found = (size, Some(path.into_owned()));
                if self.large.len() < MOVED_LARGE_FILES {
                    self.large.insert(file.id, found);
                } else {
                    self.overflow = self.overflow.take().max(Some(found));
                }
            }
        }
        Ok(ControlFlow::Continue(()))
    }

    fn finish(mut self) -> Vec<Option<Problem>> {
        if let Some((size, path)) = self.large.into_values().chain(self.overflow).max() {
            for (rule, problem) in self.rules.iter().zip(&mut self.problems) {
                if matches!(rule.test, Test::FileSize(limit) if size > limit) {
                    *problem = Some(Problem::LargeFile(path.clone(), size));
                }
            }
        }
        self.problems
    }
}

/// Tests a path as pages show it. A guessed encoding can swallow a dot or a letter, so the plain bytes are tested too.
fn matches_path(paths: &Regex, change: &FileChange, shown: &str) -> bool {
    paths.is_match(shown)
        || shown.as_bytes() != change.path()
            && paths.is_match(&String::from_utf8_lossy(change.path()))
}

fn has_ending(path: &[u8], endings: &[String]) -> bool {
    let name = path.rsplit(|byte| *byte == b'/').next().unwrap_or_default();
    let name = String::from_utf8_lossy(name).to_lowercase();
    endings.iter().any(|it| name.ends_with(it.as_str()))
}

/// A commit's message and addresses, in UTF-8.
struct Texts {
    message: String,
    author: String,
    committer: String,
    /// Whether the site wrote the message, for a merge or for a repository's first commit.
    is_generated: bool,
}

impl Texts {
    fn read(objects: &Objects, commit: &NewCommit, is_of_site: bool) -> Result<Self, ReadError> {
        let id = commit.id;
        let read = read_decoded_commit(objects, &id)?;
        let read = read.ok_or(ReadError::Missing { id, referrer: None })?;
        let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).trim_end().to_owned();
        Ok(Self {
            is_generated: is_of_site
                && SiteSigner::is_generated(&read.message, commit.parents.len()),
            message: text(&read.message),
            author: text(&read.author.email),
            committer: text(&read.committer.email),
        })
    }

    /// A generated message, and the address that the site puts into a merge, need not match a required pattern, because
    /// users do not choose them. A forbidden pattern always applies.
    fn check(&self, test: &Test, is_merge: bool) -> Option<Problem> {
        let is_given =
            |address: &str| (self.is_generated || is_merge) && address.ends_with(NO_REPLY_SUFFIX);
        let (pattern, text, is_exempt) = match test {
            Test::Message(it) => (it, &self.message, self.is_generated),
            Test::Author(it) => (it, &self.author, is_given(&self.author)),
            Test::Committer(it) => (it, &self.committer, is_given(&self.committer)),
            _ => return None,
        };
        let is_allowed = is_exempt && pattern.is_required() || pattern.allows(text);
        (!is_allowed).then(|| Problem::Text(text.lines().next().unwrap_or_default().to_owned()))
    }
}
