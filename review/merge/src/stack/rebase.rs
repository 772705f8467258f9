//! Replays a stacked pull request's own commits on its new base.

use std::collections::HashSet;

use frontend_content::{decode_path, short_id};
use git_id::ObjectId;
use git_pack::{Draft, ReadError, Signature};
use git_services::{CachedServices, ChangeError, Integrated, Services, replay_commits};
use review_pulls::{Pull, Replacement, Restack};
use review_reviews::{Span, replay};

use crate::commit::{contains, tree};
use crate::requirements::list;

pub(super) enum Rebased {
    /// The branch has no commit that the base has replaced.
    Unneeded,
    /// The new head, and whether its changes are exactly the old ones.
    Done(ObjectId, bool),
    /// The reason, as a sentence.
    Stopped(String),
}

/// Returns why a move must stop for a commit that would travel with the branch without being its own: one that its diff
/// does not show, or one that the pull request below had at an `earlier` head and then dropped.
pub(super) fn foreign_commit(
    services: &dyn Services,
    onto: ObjectId,
    pull: &Pull,
    restack: &Restack,
    earlier: &[ObjectId],
) -> Result<Option<String>, ReadError> {
    let (head, parent) = (pull.head(), restack.parent);
    let mut own = services.compare(&onto, &head)?.ahead;
    let beyond = |tip: &ObjectId| -> Result<HashSet<ObjectId>, ReadError> {
        let tip = if services.objects().contains(tip) {
            tip
        } else {
            &onto
        };
        Ok(services.compare(tip, &head)?.ahead.into_iter().collect())
    };
    for it in &restack.replaced {
        let kept = beyond(&it.old)?;
        own.retain(|it| kept.contains(it));
    }
    let shown = beyond(&pull.analysis.merge_base)?;
    if let Some(id) = own.iter().find(|it| !shown.contains(*it)).map(short_id) {
        return Ok(Some(format!(
            "It builds on the commit {id}, which was not merged with #{parent}."
        )));
    }
    for tip in earlier.iter().filter(|_| !restack.is_requested) {
        let kept = beyond(tip)?;
        if let Some(id) = own.iter().find(|it| !kept.contains(*it)).map(short_id) {
            return Ok(Some(format!(
                "It still has the commit {id}, which was removed from #{parent}. Rebasing it here keeps that commit."
            )));
        }
    }
    Ok(None)
}

/// `onto` is the stored commit `root`, or the drafted result of the last replacement. History walks see only stored commits.
pub(super) fn rebase(
    services: &CachedServices<'_>,
    draft: &Draft,
    [root, onto, head]: [ObjectId; 3],
    replaced: &[Replacement],
    committer: &Signature,
) -> Result<Rebased, ReadError> {
    let mut own = services.compare(&root, &head)?.ahead;
    let (count, mut later, mut start) = (own.len(), onto, None);
    for it in replaced.iter().rev() {
        // A replacement that never reached the base drops nothing. Nor does one that the author has merged by hand.
        if !services.objects().contains(&it.old)
            || (later != it.new && !contains(services, later, it.new)?)
            || contains(services, head, it.new)?
        {
            continue;
        }
        let compared = services.compare(&it.old, &head)?;
        let beyond: HashSet<_> = compared.ahead.into_iter().collect();
        own.retain(|it| beyond.contains(it));
        (later, start) = (it.old, compared.base);
    }
    let Some(base) = start.filter(|_| own.len() < count) else {
        return Ok(Rebased::Unneeded);
    };
    let new = match replay_commits(draft, onto, &own, committer, services.cancel()) {
        Ok(Integrated::Done(new)) => new,
        Ok(Integrated::Conflicts { commit, merged }) => {
            let paths = list(merged.conflicts.iter().map(|it| decode_path(&it.path)));
            return Ok(Rebased::Stopped(format!(
                "The commit {} conflicts with the new base in {paths}.",
                short_id(&commit.unwrap_or(head))
            )));
        }
        Ok(_) => {
            return Ok(Rebased::Stopped(
                "The new base already has the changes of all its commits.".to_owned(),
            ));
        }
        Err(ChangeError::Read(error)) => return Err(error),
        Err(error) => {
            return Ok(Rebased::Stopped(format!(
                "It cannot be rebased here: {error}."
            )));
        }
    };

    let objects = draft.objects();
    let result = tree(objects, new)?;
    let drafted = CachedServices {
        objects,
        ..*services
    };
    let is_same = replay(&drafted, draft, Span { base, head }, onto)?
        .is_some_and(|it| it.is_clean && it.tree == result);
    for id in own.iter().filter(|_| !is_same) {
        if services
            .objects()
            .commit(id)?
            .is_some_and(|it| it.parents.len() > 1)
        {
            return Ok(Rebased::Stopped(format!(
                "A rebase could drop what the merge commit {} changed.",
                short_id(id)
            )));
        }
    }
    Ok(Rebased::Done(new, is_same))
}
