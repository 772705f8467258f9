//! Bringing a pull request's refs and row up to date with its branches.

use std::collections::HashSet;

use domain::permissions::{AccessLevel, Subject};
use domain::{AccountId, DbError, Repository, RepositoryKey, Unit};
use git_id::ObjectId;
use git_services::Services;
use git_store::{CommitWriteError, View};
use platform_db::scope;
use platform_db::{Batch, Guard, ReadPoint, sql};
use platform_jobs::Job;
use storage_node_api::event::Kind;
use storage_node_api::order::{Answer, Query};
use tracker_core::{Change, CloseReason, Topic};

use crate::error::Result;
use crate::follow::Fork;
use crate::lfs::CopyLfs;
use crate::limits::{PUSHED_COMMITS, PUSHER_EVENTS, SYNC_ATTEMPTS};
use crate::refs::{
    Analyzed, Input, analyze, analyze_only, head_update, keep_version, merge_update,
    released_versions, tip,
};
use crate::{Pull, PullError, Pulls, Refusal};

/// How much a synchronization stores.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Depth {
    /// A moved base is only analyzed; its job stores the result and writes the merge ref.
    Head,
    /// Everything. A refused head is tried again.
    All,
}

/// The current state of a pull request's branches.
struct Branches {
    view: View,
    /// The head's repository and its refs, unless it can no longer be followed.
    source: Option<(Repository, Option<View>)>,
    /// Why it may not be followed.
    stop_reason: Option<String>,
    base: Option<ObjectId>,
    head: Option<ObjectId>,
}

/// The accounts that moved a branch, as far as they are known.
#[derive(Default)]
struct Pushers {
    /// The one that made the last push.
    last: Option<AccountId>,
    /// The same, if it made all of the pushes.
    only: Option<AccountId>,
}

impl Pulls {
    /// Returns the pull request as of the current state of its branches, with its head in the base
    /// repository. If nothing moved, it only reads the refs. If the head cannot be copied, the pull
    /// request stays as it is stored and has a [`Pull::refusal`].
    #[boxed::future]
    pub async fn refresh(&self, repository: &Repository, pull: Pull) -> Result<Pull> {
        self.synchronize(repository, pull, Depth::Head, None).await
    }

    /// `actor` is recorded for what follows from an edit; by default it is the author.
    pub(crate) async fn synchronize(
        &self,
        repository: &Repository,
        mut pull: Pull,
        depth: Depth,
        actor: Option<AccountId>,
    ) -> Result<Pull> {
        if repository.archived.is_some() {
            return Ok(pull);
        }
        let actor = actor.unwrap_or(pull.issue.author_id);
        for _ in 0..SYNC_ATTEMPTS {
            let branches = self.branches(repository, &pull).await?;
            let has_arrived = |it: &&crate::Restack| {
                pull.is_open()
                    && it.planned
                        == Some(
                            branches
                                .head
                                .filter(|_| pull.refusal.is_none())
                                .unwrap_or(pull.head()),
                        )
            };
            if let Some(restack) = pull.restack.as_ref().filter(has_arrived)
                && scope::offline_age().is_none()
            {
                scope::require_unscoped().await;
                Box::pin(self.complete_restack(&pull, restack)).await?;
            } else if let Some(pull) =
                Box::pin(self.attempt(repository, &pull, branches, depth, actor)).await?
            {
                return Ok(pull);
            }
            pull = self.reload(&pull).await?;
        }
        Err(PullError::CHANGED)
    }

    /// Returns `None` if somebody else changed the refs or the row first.
    async fn attempt(
        &self,
        repository: &Repository,
        old: &Pull,
        branches: Branches,
        depth: Depth,
        actor: AccountId,
    ) -> Result<Option<Pull>> {
        let (refs, mut new) = (branches.view.refs(), old.clone());
        let mut tips = [old.analysis.base, old.head()];
        if old.is_open() {
            (new.has_base_branch, new.has_head_branch) =
                (branches.base.is_some(), branches.head.is_some());
            new.stop_reason.clone_from(&branches.stop_reason);
            tips = [
                branches.base.unwrap_or(tips[0]),
                branches.head.unwrap_or(tips[1]),
            ];
        }
        let refused = new.refusal.take().map(|refusal| refusal.head);
        if depth == Depth::Head && refused == Some(tips[1]) {
            return Ok(Some(old.clone()));
        }
        let is_retry = old.is_open() && refused.is_some();
        let flags = |pull: &Pull| {
            (
                pull.has_base_branch,
                pull.has_head_branch,
                pull.stop_reason.clone(),
            )
        };
        let is_deleted = old.is_open() && branches.source.is_some() && branches.head.is_none();
        let is_changed = flags(&new) != flags(old) || is_deleted || is_retry || old.needs_owners();
        let has_new_head = tips[1] != old.head() || head_update(refs, old).is_some();
        let has_new_base = tips[0] != old.analysis.base;
        if depth == Depth::Head && !has_new_head && !is_changed {
            if has_new_base {
                new.analysis = analyze_only(&branches.view, tips, new.analysis).await?;
            }
            return Ok(Some(new));
        }
        if scope::offline_age().is_some() {
            return Ok(Some(old.clone()));
        }
        let has_stale_refs =
            merge_update(refs, &new).is_some() || !released_versions(refs, &new).is_empty();
        if has_new_head || has_new_base || is_retry || has_stale_refs {
            scope::require_unscoped().await;
            match self.publish(repository, &branches, &mut new, tips).await {
                Ok(true) => {}
                Ok(false) => return Ok(None),
                Err(error) if error.is_refusal() => {
                    return self.refuse(&branches.view, old, tips[1], &error).await;
                }
                Err(error) => return Err(error),
            }
        }
        if !old.is_open() || (!is_changed && new.analysis == old.analysis) {
            return Ok(Some(new));
        }
        let mut batch = self.changes(repository, &branches, old, new, actor).await?;
        Topic::issue(&old.issue).touch(self.db(), &mut batch);
        match self.db().execute(batch).await {
            Ok(_) => Ok(Some(self.reload(old).await?)),
            Err(error) if error.failed_guard().is_some() => Ok(None),
            Err(error) => Err(error.into()),
        }
    }

    /// Stores that `head` was refused. Returns `None` if somebody else changed the row first.
    pub(crate) async fn refuse(
        &self,
        view: &View,
        old: &Pull,
        head: ObjectId,
        error: &PullError,
    ) -> Result<Option<Pull>> {
        let cause = match error {
            PullError::Write(CommitWriteError::TooManyObjects) => "they are too large".to_owned(),
            error => error.to_string(),
        };
        let reason = format!(
            "The newest commits of the head branch cannot be copied to this repository: {cause}. \
             To try again, push other commits, or close and reopen the pull request."
        );
        let mut new = old.clone();
        new.refusal = Some(Refusal { head, reason });
        if old.is_open() && !view.objects().await?.contains(&old.head()) {
            // Its first head was refused. It is empty for now, so that it names no missing object.
            let tips = [old.analysis.base, old.analysis.merge_base];
            new.analysis = analyze_only(view, tips, new.analysis).await?;
        }
        let save = new
            .save()?
            .push(sql!("AND revision = $1", old.revision))
            .build();
        match self.db().execute(save).await?.changed(0) {
            0 => Ok(None),
            _ => Ok(Some(self.reload(old).await?)),
        }
    }

    /// Reads the base repository's refs before the head's. A ref update that is based on the former
    /// then cannot replace a newer head by an older one.
    async fn branches(&self, repository: &Repository, pull: &Pull) -> Result<Branches> {
        let view = View::open(&self.state().git, repository).await?;
        let is_followed = pull.is_open() || head_update(view.refs(), pull).is_some();
        let (source, stop_reason) = match pull.is_from_fork() {
            false => (Some((repository.clone(), None)), None),
            true if !is_followed => (None, None),
            true => match self.open_fork(repository, pull).await? {
                Fork::Followed(fork) => (Some((fork.0, Some(fork.1))), None),
                Fork::Stopped(reason) => (None, Some(reason)),
                Fork::Deleted => (None, None),
            },
        };
        let refs = source
            .as_ref()
            .map(|(_, fork)| fork.as_ref().unwrap_or(&view).refs());
        // A fork may still have a purged head, which must not be copied again.
        let head = match refs.and_then(|refs| tip(refs, &pull.head_branch)) {
            Some(head) if head == pull.recorded_head() => Some(pull.head()),
            head => head,
        };
        Ok(Branches {
            base: tip(view.refs(), &pull.base_branch),
            head,
            source,
            stop_reason,
            view,
        })
    }

    /// Returns a repository if the pull request's author has this access to its code.
    pub(crate) async fn open_to_author(
        &self,
        pull: &Pull,
        key: RepositoryKey,
        level: AccessLevel,
    ) -> Result<Option<Repository>, DbError> {
        let (forge, author) = (&self.state().forge, pull.issue.author_id);
        let found = forge.repositories.by_key_as(Subject::Account(author), key);
        let Some(found) = found.await? else {
            return Ok(None);
        };
        if level == AccessLevel::Read && found.is_public() {
            return Ok(Some(found));
        }
        let author = forge
            .accounts
            .by_id(author, ReadPoint::Linearizable)
            .await?;
        let is_allowed =
            author.is_some_and(|user| found.rights_of(&user).level_on(Unit::Code) >= level);
        Ok(is_allowed.then_some(found))
    }

    /// Analyzes `tips` and writes the refs. Returns false if they were changed meanwhile.
    async fn publish(
        &self,
        repository: &Repository,
        branches: &Branches,
        pull: &mut Pull,
        tips: [ObjectId; 2],
    ) -> Result<bool> {
        let Branches { view, source, .. } = branches;
        let needs_head = tips[1] != pull.head() || head_update(view.refs(), pull).is_some();
        let fork = match source {
            Some((_, Some(fork))) if needs_head => Some(fork.objects().await?),
            _ => None,
        };
        let own = view.objects().await?;
        let has_head =
            own.contains(&tips[1]) || fork.as_ref().is_some_and(|fork| fork.contains(&tips[1]));
        let input = match pull.is_open() {
            true => Input::Moved(tips, pull.analysis.clone()),
            false => Input::Closed(pull.analysis.clone()),
        };
        let copies_head = fork.is_some();
        let analyzed = analyze(view, fork, vec![input]).await?;
        let written = self.write_analyzed(repository, view, pull, analyzed, has_head);
        match written.await {
            // Only the test merge can have exceeded the quota, so the branches are followed without it.
            Err(error) if error.is_refusal() && !copies_head => {
                let input = Input::Closed(pull.analysis.clone());
                let analyzed = analyze(view, None, vec![input]).await?;
                self.write_analyzed(repository, view, pull, analyzed, has_head)
                    .await
            }
            written => written,
        }
    }

    /// Gives `pull` its analysis and writes its refs; the head's only if `has_head`.
    async fn write_analyzed(
        &self,
        repository: &Repository,
        view: &View,
        pull: &mut Pull,
        mut analyzed: Analyzed,
        has_head: bool,
    ) -> Result<bool> {
        pull.analysis = analyzed.analyses.swap_remove(0);
        let head = head_update(view.refs(), pull).filter(|_| has_head);
        let mut updates = released_versions(view.refs(), pull);
        if analyzed.is_rewritten {
            updates.extend(
                head.as_ref()
                    .and_then(|it| keep_version(view.refs(), pull, it.old?)),
            );
        }
        updates.extend(head.into_iter().chain(merge_update(view.refs(), pull)));
        self.write_refs(repository, &updates, analyzed.pack).await
    }

    /// Returns the batch that stores `new` and records what happened since `old`.
    async fn changes(
        &self,
        repository: &Repository,
        branches: &Branches,
        old: &Pull,
        mut new: Pull,
        mut actor: AccountId,
    ) -> Result<Batch> {
        let (mut batch, mut changes) = (Batch::new(), Vec::new());
        let source = branches.source.as_ref().map(|(source, _)| source);
        if let Some(source) = source.filter(|_| branches.head != Some(old.head())) {
            let pushers = self.pushers(source, &new.head_branch, old.head(), branches.head);
            let pushers = pushers.await.unwrap_or_default();
            actor = pushers.last.unwrap_or(actor);
            if branches.head.is_some() {
                let (is_forced, commits) =
                    self.pushed_commits(repository, old.head(), &new).await?;
                batch.push(self.add_revision(&new, pushers.only, is_forced));
                let is_forced = is_forced || old.is_purged();
                let (old, new) = (old.recorded_head().to_string(), new.head().to_string());
                changes.push((
                    actor,
                    Change::HeadPushed {
                        old,
                        new,
                        is_forced,
                        commits,
                    },
                ));
            } else {
                let (branch, reason) = (new.head_branch.clone(), CloseReason::NotPlanned);
                changes.push((actor, Change::BranchDeleted { branch }));
                changes.push((
                    actor,
                    Change::Closed {
                        reason,
                        source: None,
                    },
                ));
                new.issue.is_closed = true;
            }
        }
        if new.is_from_fork() && (new.head() != old.head() || new.stop_reason != old.stop_reason) {
            CopyLfs::new(new.issue.id).enqueue(self.db(), &mut batch)?;
        }
        if new.needs_owners() {
            let owned = self.code_owners(repository, &new).await?;
            let requested = self.requested(&new).await?;
            let owners = new.take_owners(&owned, &requested).into_iter();
            changes.extend(owners.map(|reviewer| (actor, Change::ReviewRequested { reviewer })));
        }
        batch.push(new.save_if_unchanged()?.guarded(Guard::Rows(1)));
        if new.head() == old.head() {
            new.publish_merge_base(old.analysis.merge_base, self.db(), &mut batch)?;
        }
        for (actor, change) in changes {
            self.tracker.record(&mut batch, &old.issue, actor, change)?;
        }
        Ok(batch)
    }

    /// Returns whether the move from `old` was forced, and the newest commits that it brought.
    async fn pushed_commits(
        &self,
        repository: &Repository,
        old: ObjectId,
        pull: &Pull,
    ) -> Result<(bool, Vec<String>)> {
        let (view, analysis) = (
            View::open(&self.state().git, repository).await?,
            pull.analysis.clone(),
        );
        let read = view.run(move |services| {
            let (mut commits, mut is_forced) = (analysis.commit_ids(services)?, true);
            if services.objects.contains(&old) {
                let moved = services.compare(&old, &analysis.head)?;
                let new: HashSet<_> = moved.ahead.into_iter().collect();
                commits.retain(|commit| new.contains(commit));
                is_forced = moved.behind > 0;
            }
            let newest = commits.iter().take(PUSHED_COMMITS).rev();
            Ok((is_forced, newest.map(ObjectId::to_string).collect()))
        });
        Ok(read.await?)
    }

    /// Finds in the storage tier's recent events who moved a branch from `old` to `tip`, or deleted
    /// it. A request may notice a push before its event is delivered.
    async fn pushers(
        &self,
        repository: &Repository,
        branch: &str,
        old: ObjectId,
        tip: Option<ObjectId>,
    ) -> Option<Pushers> {
        let (storage, slot) = (&self.state().storage, repository.slot());
        let read = |after, limit| async move {
            let query = Query::Events { slot, after, limit };
            match storage.read(slot, ReadPoint::Linearizable, query).await {
                Ok(Answer::Events(page)) => Some(page),
                _ => None,
            }
        };
        let feed = read(0, 1).await?;
        let after = feed.last.saturating_sub(PUSHER_EVENTS.into());
        let after = after.max(feed.first_kept.saturating_sub(1));
        let events = read(after, PUSHER_EVENTS).await?.events.into_iter().rev();
        let events = events.filter(|event| event.repository == repository.storage);
        let pushes = events.filter_map(|event| {
            let Kind::Pushed { actor, changes, .. } = event.kind else {
                return None;
            };
            let change = changes
                .iter()
                .find(|change| change.name.as_branch() == Some(branch))?;
            let actor = i64::try_from(actor.0).ok().filter(|actor| *actor != 0);
            let new = change.new.map(|target| target.id);
            Some((actor.map(AccountId), change.old, new))
        });
        let mut pushes = pushes.skip_while(|(_, _, new)| *new != tip).peekable();
        let last = pushes.peek()?.0;
        let mut own = pushes.take_while(|(actor, _, _)| *actor == last);
        let only = last.filter(|_| own.any(|(_, before, _)| before == Some(old)));
        Some(Pushers { last, only })
    }
}
