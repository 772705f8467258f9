//! The protected and unprotected files of a branch rule.

use std::ops::ControlFlow;
use std::sync::atomic::AtomicBool;

use git_id::ObjectId;
use git_pack::{Objects, ReadError};
use git_services::{FileChange, visit_changes};
use git_store::{View, ViewError};

use crate::BranchSettings;
use crate::limits::SHOWN_PATHS;
use crate::pattern::Pattern;

/// Returns the first few protected files that change, and whether files change and all of them are unprotected. A renamed
/// file counts under both names. Without `start`, all files of `new` count. This blocks.
pub(crate) fn match_files(
    objects: &Objects,
    rule: &BranchSettings,
    start: Option<ObjectId>,
    new: ObjectId,
    cancel: &AtomicBool,
) -> Result<(Vec<String>, bool), ReadError> {
    let compile = |list: &str| Pattern::files(list).unwrap_or_default();
    let protected = compile(&rule.protected_file_patterns);
    let unprotected = compile(&rule.unprotected_file_patterns);
    if protected.is_empty() && unprotected.is_empty() {
        return Ok((Vec::new(), false));
    }
    let tree = |id: &ObjectId| objects.commit(id).map(|it| it.map(|commit| commit.tree));
    let before = start.as_ref().map(tree).transpose()?.flatten();
    let after = tree(&new)?;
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

impl BranchSettings {
    /// Returns the first few protected files that differ between two commits. It reads nothing if no file is protected.
    #[boxed::future]
    pub async fn changed_protected_files(
        &self,
        view: &View,
        [start, head]: [ObjectId; 2],
    ) -> Result<Vec<String>, ViewError> {
        if self.protected_file_patterns.is_empty() {
            return Ok(Vec::new());
        }
        let rule = self.clone();
        let read = view.run(move |it| match_files(it.objects, &rule, Some(start), head, it.cancel));
        Ok(read.await?.0)
    }
}
