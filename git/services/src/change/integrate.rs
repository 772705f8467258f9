use std::collections::{HashMap, HashSet};
use std::sync::atomic::AtomicBool;

use git_id::ObjectId;
use git_pack::{Commit, Draft, Signature};

use super::ChangeError;
use super::pick::{Picked, cherry_pick, read};
use crate::history::{compare, merge_bases};
use crate::limits::PICKED_COMMITS;
use crate::merge::{MergeOptions, MergedTree, merge_on};

/// How the commits of one branch get into another, as Gitea has it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum MergeStyle {
    /// A merge commit, even if the branch is only ahead.
    Merge,
    /// One new commit with all that changed.
    Squash,
    /// Each commit put on top; merges among them are left out.
    Rebase,
    /// The same, and a merge commit that shows where they begin and end.
    RebaseMerge,
    /// The branch's tip itself, if it is only ahead.
    FastForward,
}

/// A branch that is to get into another.
#[derive(Clone, Debug)]
pub struct Integration<'a> {
    /// How.
    pub style: MergeStyle,
    /// The tip of the branch that gets the commits.
    pub onto: ObjectId,
    /// The tip of the branch that has them.
    pub tip: ObjectId,
    /// Who wrote the merge, or of a squashed branch the change.
    pub author: Signature,
    /// Who does it now.
    pub committer: Signature,
    /// What the merge or the squashed commit says.
    pub message: Vec<u8>,
    /// What the branches are called at conflicts.
    pub options: MergeOptions<'a>,
}

/// What became of it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Integrated {
    /// The new tip.
    Done(ObjectId),
    /// Everything is there already.
    UpToDate,
    /// The branch is not only ahead, but that was wanted.
    NotFastForward,
    /// It does not fit.
    Conflicts {
        /// The commit that does not, where they are put on top one by one.
        commit: Option<ObjectId>,
        /// Both sides.
        merged: MergedTree,
    },
}

/// Makes the commits that bring one branch into another.
///
/// # Errors
///
/// See [`ChangeError`].
pub fn integrate(
    draft: &Draft,
    wanted: &Integration<'_>,
    cancel: &AtomicBool,
) -> Result<Integrated, ChangeError> {
    let Integration { onto, tip, .. } = wanted;
    let bases = merge_bases(draft.objects(), onto, tip, cancel)?;
    if bases.contains(tip) {
        return Ok(Integrated::UpToDate);
    }
    match wanted.style {
        MergeStyle::FastForward if bases.contains(onto) => Ok(Integrated::Done(*tip)),
        MergeStyle::FastForward => Ok(Integrated::NotFastForward),
        MergeStyle::Merge | MergeStyle::Squash => {
            let merged = merge_on(draft, [onto, tip], bases, &wanted.options, cancel)?;
            if !merged.is_clean() {
                return Ok(Integrated::Conflicts {
                    commit: None,
                    merged,
                });
            }
            if wanted.style == MergeStyle::Merge {
                return wanted.commit(draft, merged.tree, vec![*onto, *tip]);
            }
            if merged.tree == read(draft, onto)?.tree {
                return Ok(Integrated::UpToDate);
            }
            wanted.commit(draft, merged.tree, vec![*onto])
        }
        MergeStyle::Rebase => rebase(draft, wanted, cancel),
        MergeStyle::RebaseMerge => match rebase(draft, wanted, cancel)? {
            Integrated::Done(rebased) => {
                let tree = read(draft, &rebased)?.tree;
                wanted.commit(draft, tree, vec![*onto, rebased])
            }
            other => Ok(other),
        },
    }
}

impl Integration<'_> {
    fn commit(
        &self,
        draft: &Draft,
        tree: ObjectId,
        parents: Vec<ObjectId>,
    ) -> Result<Integrated, ChangeError> {
        let commit = Commit {
            tree,
            parents,
            author: self.author.clone(),
            committer: self.committer.clone(),
            encoding: None,
            message: self.message.clone(),
        };
        Ok(Integrated::Done(draft.make_commit(&commit)?))
    }
}

/// Puts the commits of a branch on top of another one by one. Those that fit as they are stay what they are, and
/// those whose change is there already are left out, as `git rebase` does.
fn rebase(
    draft: &Draft,
    wanted: &Integration<'_>,
    cancel: &AtomicBool,
) -> Result<Integrated, ChangeError> {
    let ahead = compare(draft.objects(), &wanted.onto, &wanted.tip, cancel)?.ahead;
    replay_commits(draft, wanted.onto, &ahead, &wanted.committer, cancel)
}

/// Replays commits, given newest first, as `git rebase --onto` does. Merge commits are left out.
pub fn replay_commits(
    draft: &Draft,
    onto: ObjectId,
    ahead: &[ObjectId],
    committer: &Signature,
    cancel: &AtomicBool,
) -> Result<Integrated, ChangeError> {
    if ahead.len() > PICKED_COMMITS {
        return Err(ChangeError::TooManyCommits {
            limit: PICKED_COMMITS,
        });
    }
    let mut at = onto;
    for id in oldest_first(draft, ahead)? {
        let commit = read(draft, &id)?;
        if commit.parents.len() > 1 {
            continue;
        }
        if commit.parents == [at] {
            at = id;
            continue;
        }
        match cherry_pick(draft, &at, &id, committer, cancel)? {
            Picked::Made(new) => at = new,
            Picked::Nothing => {}
            Picked::Conflicts(merged) => {
                return Ok(Integrated::Conflicts {
                    commit: Some(id),
                    merged,
                });
            }
        }
    }
    Ok(match at == onto {
        true => Integrated::UpToDate,
        false => Integrated::Done(at),
    })
}

/// Commits, each after its parents; lines of history are not mixed.
fn oldest_first(draft: &Draft, commits: &[ObjectId]) -> Result<Vec<ObjectId>, ChangeError> {
    let all: HashSet<&ObjectId> = commits.iter().collect();
    let mut parents = HashMap::new();
    let mut children: HashMap<ObjectId, usize> = HashMap::new();
    for id in commits {
        let mut own = read(draft, id)?.parents;
        own.retain(|parent| all.contains(parent));
        for parent in &own {
            *children.entry(*parent).or_default() += 1;
        }
        parents.insert(*id, own);
    }
    let is_tip = |id: &&ObjectId| !children.contains_key(*id);
    let mut open: Vec<ObjectId> = commits.iter().filter(is_tip).rev().copied().collect();
    let mut order = Vec::with_capacity(commits.len());
    while let Some(id) = open.pop() {
        order.push(id);
        for parent in parents.remove(&id).unwrap_or_default() {
            let left = children.entry(parent).or_default();
            *left = left.saturating_sub(1);
            if *left == 0 {
                open.push(parent);
            }
        }
    }
    order.reverse();
    Ok(order)
}
