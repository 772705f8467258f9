//! A rule's requirements for commits and files.

use std::ops::ControlFlow;
use std::sync::atomic::AtomicBool;

use domain::Viewer;
use frontend_content::CommitSignatures;
use frontend_core::AppState;
use git_id::ObjectId;
use git_pack::{Objects, ReadError};
use git_services::{FileChange, LogOptions, log, visit_changes};
use git_store::View;

use crate::limits::{INSPECTED_COMMITS, SHOWN_PATHS};
use crate::pattern::Pattern;
use crate::{BranchSettings, Protection, ProtectionError};

/// The violations in commits to be added to a branch. Only those that its rule forbids are checked.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Violations {
    /// A commit without a verified signature.
    pub unsigned_commit: Option<ObjectId>,
    /// A merge commit.
    pub merge_commit: Option<ObjectId>,
    /// The first few protected files that change.
    pub protected_files: Vec<String>,
}

/// A change of a branch.
pub(crate) struct Range {
    /// The commits whose history is not new.
    pub(crate) known: Vec<ObjectId>,
    /// The commit whose files are compared with those of `new`; `None` for no files.
    pub(crate) start: Option<ObjectId>,
    pub(crate) new: ObjectId,
}

/// The part of an inspection that reads objects.
pub(crate) struct Inspection {
    /// All but the unsigned commit, which [`Self::finish`] adds.
    pub(crate) violations: Violations,
    signatures: Option<CommitSignatures>,
    has_too_many_commits: bool,
    /// Whether files change, and only unprotected ones.
    pub(crate) is_unprotected: bool,
}

impl Inspection {
    /// Reads what the rule has requirements for. This blocks.
    pub(crate) fn read(
        objects: &Objects,
        rule: &BranchSettings,
        range: Range,
        cancel: &AtomicBool,
    ) -> Result<Self, ReadError> {
        let (protected_files, is_unprotected) = match_files(objects, rule, &range, cancel)?;
        let mut found = Self {
            violations: Violations {
                protected_files,
                ..Violations::default()
            },
            signatures: None,
            has_too_many_commits: false,
            is_unprotected,
        };
        if !rule.require_signed_commits && !rule.require_linear_history {
            return Ok(found);
        }
        let options = LogOptions {
            not: range.known,
            limit: INSPECTED_COMMITS,
            ..LogOptions::default()
        };
        let page = log(objects, &range.new, &options, cancel)?;
        found.has_too_many_commits = page.more;
        for id in page.commits.iter().filter(|_| rule.require_linear_history) {
            if objects.commit(id)?.is_some_and(|it| it.parents.len() > 1) {
                found.violations.merge_commit = Some(*id);
            }
        }
        if rule.require_signed_commits && !page.more {
            found.signatures = Some(CommitSignatures::read(objects, &page.commits)?);
        }
        Ok(found)
    }

    /// Traces the signatures to accounts.
    pub(crate) async fn finish(
        mut self,
        state: &AppState,
        viewer: &Viewer,
    ) -> Result<Violations, ProtectionError> {
        if self.has_too_many_commits {
            return Err(ProtectionError::TooManyCommits);
        }
        if let Some(signatures) = self.signatures {
            self.violations.unsigned_commit = signatures.first_unverified(state, viewer).await?;
        }
        Ok(self.violations)
    }
}

/// Returns the first few protected files that change, and whether files change and all of them are unprotected. A renamed
/// file counts under both names.
fn match_files(
    objects: &Objects,
    rule: &BranchSettings,
    range: &Range,
    cancel: &AtomicBool,
) -> Result<(Vec<String>, bool), ReadError> {
    let compile = |list: &str| Pattern::files(list).unwrap_or_default();
    let protected = compile(&rule.protected_file_patterns);
    let unprotected = compile(&rule.unprotected_file_patterns);
    if protected.is_empty() && unprotected.is_empty() {
        return Ok((Vec::new(), false));
    }
    let tree = |id: &ObjectId| objects.commit(id).map(|it| it.map(|commit| commit.tree));
    let before = range.start.as_ref().map(tree).transpose()?.flatten();
    let after = tree(&range.new)?;
    let is_in = |patterns: &[Pattern], path: &str| patterns.iter().any(|it| it.matches(path));
    let (mut files, mut has_changes, mut is_unprotected) = (Vec::new(), false, true);
    let mut visit = |change: FileChange| {
        let path = String::from_utf8_lossy(change.path());
        has_changes = true;
        is_unprotected = is_unprotected && is_in(&unprotected, &path);
        if files.len() < SHOWN_PATHS && is_in(&protected, &path) {
            files.push(path.into_owned());
        }
        let wants_files = !protected.is_empty() && files.len() < SHOWN_PATHS;
        Ok(match wants_files || is_unprotected {
            true => ControlFlow::Continue(()),
            false => ControlFlow::Break(()),
        })
    };
    match visit_changes(objects, before.as_ref(), after.as_ref(), cancel, &mut visit) {
        Err(ReadError::TooLarge(_)) => {
            // Any of the files that were not compared may be protected.
            if !protected.is_empty() && files.len() < SHOWN_PATHS {
                files.push("(too many files to check)".to_owned());
            }
            Ok((files, false))
        }
        walk => walk.map(|()| (files, has_changes && is_unprotected)),
    }
}

impl Protection {
    /// Checks the commits that `head` would add to the branch at `base` against the branch's rule, except for their
    /// [signatures](Self::unsigned_commits). Its files are compared with those of `start`. It runs no query, and reads
    /// nothing if the rule has no requirements for commits and files.
    #[boxed::future]
    pub async fn violations(
        &self,
        viewer: &Viewer,
        view: &View,
        rule: &BranchSettings,
        [start, base, head]: [ObjectId; 3],
    ) -> Result<Violations, ProtectionError> {
        if !rule.require_linear_history && rule.protected_file_patterns.is_empty() {
            return Ok(Violations::default());
        }
        let mut rule = rule.clone();
        rule.require_signed_commits = false;
        let read = view.run(move |services| {
            let (objects, cancel) = (services.objects, services.cancel);
            let range = Range {
                known: vec![base],
                start: Some(start),
                new: head,
            };
            Inspection::read(objects, &rule, range, cancel)
        });
        read.await?.finish(&self.state, viewer).await
    }

    /// Returns for each base and head a commit between them that has no verified signature.
    #[boxed::future]
    pub async fn unsigned_commits(
        &self,
        viewer: &Viewer,
        view: &View,
        ranges: Vec<[ObjectId; 2]>,
    ) -> Result<Vec<Option<ObjectId>>, ProtectionError> {
        let mut sets = Vec::new();
        for [base, head] in ranges {
            let read = view.run(move |services| {
                let options = LogOptions {
                    not: vec![base],
                    limit: INSPECTED_COMMITS,
                    ..LogOptions::default()
                };
                let page = log(services.objects, &head, &options, services.cancel)?;
                let read = || CommitSignatures::read(services.objects, &page.commits);
                (!page.more).then(read).transpose()
            });
            sets.push(read.await?.ok_or(ProtectionError::TooManyCommits)?);
        }
        Ok(CommitSignatures::first_unverified_of_each(sets, &self.state, viewer).await?)
    }
}
