//! Comparing a head with its base: merge base, counts and conflicts.

use std::ops::ControlFlow;

use frontend_content::decode_path;
use git_id::ObjectId;
use git_pack::{Commit, Draft, ReadError, Signature};
use git_services::{
    ChangeError, ConflictStyle, DiffOptions, FileChange, LineOptions, MergeOptions, Services,
    diff_trees_with_cut, merge_commits, visit_changes,
};
use serde::{Deserialize, Serialize};

use crate::diff_start;
use crate::limits::{COUNTED_FILES, LISTED_CONFLICTS};

/// Whether git can merge a head into its base.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Mergeability {
    /// It merges without conflicts.
    Clean,
    /// It has conflicts.
    Conflicts,
    /// The base contains the head.
    UpToDate,
    /// They have no common ancestor.
    Unrelated,
    /// The merge exceeds the server's limits.
    TooLarge,
}

/// A file that cannot be merged.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FileConflict {
    /// Its path.
    pub path: String,
    /// The kind of conflict, such as "both sides changed the same lines".
    pub reason: String,
}

/// The comparison of one head commit with one base commit.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Analysis {
    /// The head commit.
    #[serde(with = "hex")]
    pub head: ObjectId,
    /// The tip of the base branch; for a merged pull request, its tip before the merge.
    #[serde(with = "hex")]
    pub base: ObjectId,
    /// The commit at which the diff starts. It is `base` if the histories are unrelated. After criss-cross
    /// merges it may be an ancestor of `base` only.
    #[serde(with = "hex")]
    pub merge_base: ObjectId,
    /// The number of the pull request's commits.
    pub commits: usize,
    /// The number of the base's commits that the head lacks.
    pub behind: usize,
    /// The number of changed files.
    pub changed_files: usize,
    /// The number of added lines.
    pub additions: u64,
    /// The number of removed lines.
    pub deletions: u64,
    /// Whether it can be merged.
    pub mergeability: Mergeability,
    /// The first [`LISTED_CONFLICTS`] files with conflicts.
    pub conflicts: Vec<FileConflict>,
    /// The number of all files with conflicts.
    pub conflict_count: usize,
    /// The commit for `refs/pull/N/merge`, in hexadecimal.
    pub(crate) test_merge: Option<String>,
    /// The head that was purged. The analysis is then empty, and its commits are one that still exists.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) purged_head: Option<ObjectId>,
}

impl Analysis {
    /// Compares two commits of one repository, `[base, head]`, and keeps no test merge.
    pub fn compare(
        services: &dyn Services,
        draft: &Draft,
        tips: [ObjectId; 2],
    ) -> Result<Self, ReadError> {
        let analysis = Self::compute(services, draft, tips, None)?;
        Ok(Self {
            test_merge: None,
            ..analysis
        })
    }

    /// Compares two commits and makes their test merge in `draft`. Counts that `previous` has for
    /// the same diff are reused.
    pub(crate) fn compute(
        services: &dyn Services,
        draft: &Draft,
        [base, head]: [ObjectId; 2],
        previous: Option<&Self>,
    ) -> Result<Self, ReadError> {
        let compared = services.compare(&base, &head)?;
        let mut analysis = Self {
            head,
            base,
            merge_base: compared.base.unwrap_or(base),
            commits: compared.ahead.len(),
            behind: compared.behind,
            changed_files: 0,
            additions: 0,
            deletions: 0,
            mergeability: Mergeability::UpToDate,
            conflicts: Vec::new(),
            conflict_count: 0,
            test_merge: None,
            purged_head: None,
        };
        let previous = previous.filter(|previous| previous.head == head);
        if !compared.ahead.is_empty() {
            analysis.mergeability = match analysis.merge(services, draft) {
                Ok(mergeability) => mergeability,
                Err(ChangeError::Read(error)) => return Err(error),
                Err(ChangeError::Unrelated) => Mergeability::Unrelated,
                Err(_) => Mergeability::TooLarge,
            };
            if analysis.mergeability == Mergeability::Clean
                && let Some(start) = diff_start::choose(services, base, head)?
            {
                analysis.merge_base = start;
            }
        } else if let Some(previous) = previous {
            // The head was merged into the base. The pull request keeps showing what it brought.
            (analysis.merge_base, analysis.commits) = (previous.merge_base, previous.commits);
        }
        match previous.filter(|previous| previous.merge_base == analysis.merge_base) {
            Some(previous) => {
                analysis.changed_files = previous.changed_files;
                (analysis.additions, analysis.deletions) = (previous.additions, previous.deletions);
            }
            None => analysis.count(services)?,
        }
        Ok(analysis)
    }

    fn merge(
        &mut self,
        services: &dyn Services,
        draft: &Draft,
    ) -> Result<Mergeability, ChangeError> {
        let (base, head) = (self.base, self.head);
        let options = MergeOptions {
            ours: "base",
            theirs: "head",
            style: ConflictStyle::Merge,
        };
        let mut merged = merge_commits(draft, &base, &head, &options, services.cancel())?;
        if !merged.is_clean() {
            merged
                .conflicts
                .dedup_by(|next, first| next.path == first.path);
            self.conflict_count = merged.conflicts.len();
            let listed = merged.conflicts.iter().take(LISTED_CONFLICTS);
            self.conflicts.extend(listed.map(|conflict| FileConflict {
                path: decode_path(&conflict.path),
                reason: conflict.kind.to_string(),
            }));
            return Ok(Mergeability::Conflicts);
        }
        // The commit depends only on its parents, so that every frontend makes the same one.
        let time = |id| Ok::<_, ReadError>(read_commit(services, id)?.committer.time);
        let signature = Signature {
            name: b"DevFlow Code".to_vec(),
            email: b"noreply@localhost".to_vec(),
            time: time(&base)?.max(time(&head)?).max(0),
            offset_minutes: 0,
        };
        let commit = draft.make_commit(&Commit {
            tree: merged.tree,
            parents: vec![base, head],
            author: signature.clone(),
            committer: signature,
            encoding: None,
            message: format!("Merge {head} into {base}\n").into_bytes(),
        })?;
        self.test_merge = Some(commit.to_string());
        Ok(Mergeability::Clean)
    }

    fn count(&mut self, services: &dyn Services) -> Result<(), ReadError> {
        let (objects, cancel) = (services.objects(), services.cancel());
        let [before, after] = self.trees(services)?;
        let (before, after, options) = (Some(&before), Some(&after), DiffOptions::default());
        // The page of the files says that they are cut.
        let (changes, is_cut) = diff_trees_with_cut(objects, before, after, &options, cancel)?;
        self.changed_files = if is_cut { 0 } else { changes.len() };
        if is_cut {
            let counted = visit_changes(objects, before, after, cancel, &mut |_| {
                self.changed_files += 1;
                Ok(ControlFlow::Continue(()))
            });
            if !matches!(counted, Err(ReadError::TooLarge(_))) {
                counted?;
            }
        }
        for change in changes.iter().take(COUNTED_FILES) {
            let diff = services.diff_file(change, &counts_only())?;
            self.additions += u64::from(diff.added);
            self.deletions += u64::from(diff.removed);
        }
        Ok(())
    }

    fn trees(&self, services: &dyn Services) -> Result<[ObjectId; 2], ReadError> {
        let tree = |id: &ObjectId| read_commit(services, id).map(|commit| commit.tree);
        Ok([tree(&self.merge_base)?, tree(&self.head)?])
    }

    /// Lists all changed files, without reading their lines. It fails with [`ReadError::TooLarge`] rather than omit one.
    pub fn changes(&self, services: &dyn Services) -> Result<Vec<FileChange>, ReadError> {
        if self.purged_head.is_some() {
            return Ok(Vec::new());
        }
        let [before, after] = self.trees(services)?;
        services.diff_trees(Some(&before), Some(&after), &DiffOptions::default())
    }

    /// Lists the pull request's commits, newest first.
    pub fn commit_ids(&self, services: &dyn Services) -> Result<Vec<ObjectId>, ReadError> {
        if self.purged_head.is_some() {
            return Ok(Vec::new());
        }
        // The base of a closed pull request may have been rewritten and pruned.
        let is_apart = self.mergeability != Mergeability::UpToDate;
        let start = match is_apart && services.objects().contains(&self.base) {
            true => self.base,
            false => self.merge_base,
        };
        Ok(services.compare(&start, &self.head)?.ahead)
    }

    /// Returns the commit of `refs/pull/N/merge`, if it merges without conflicts.
    pub fn test_merge(&self) -> Option<ObjectId> {
        self.test_merge.as_deref()?.parse().ok()
    }
}

/// Returns the options that count a file's changed lines without keeping them.
pub(crate) fn counts_only() -> LineOptions {
    LineOptions {
        most_bytes: 0,
        ..LineOptions::default()
    }
}

pub(crate) fn read_commit(services: &dyn Services, id: &ObjectId) -> Result<Commit, ReadError> {
    let (id, referrer) = (*id, None);
    let commit = services.objects().commit(&id)?;
    commit.ok_or(ReadError::Missing { id, referrer })
}

/// Stores an object id as text.
pub(crate) mod hex {
    use git_id::ObjectId;
    use serde::de::Error;
    use serde::{Deserialize, Deserializer, Serializer};

    pub(crate) fn serialize<S: Serializer>(id: &ObjectId, out: S) -> Result<S::Ok, S::Error> {
        out.collect_str(id)
    }

    pub(crate) fn deserialize<'de, D: Deserializer<'de>>(input: D) -> Result<ObjectId, D::Error> {
        String::deserialize(input)?
            .parse()
            .map_err(D::Error::custom)
    }
}
