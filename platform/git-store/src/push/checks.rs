//! Checks that modules run on every push, including commits that the server makes.

use std::error::Error;
use std::fmt::Debug;
use std::path::PathBuf;
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Mutex, PoisonError};

use async_trait::async_trait;
use domain::audit::{Actor, Event};
use domain::{Repository, Viewer};
use futures_util::future::join_all;
use git_pack::Objects;
use git_serve::{CommitError, Push, RefCommand, RefOutcome, RefRejection, RefSnapshot};
use tokio::sync::OnceCell;

use super::new_commits::{NewCommits, NewCommitsError};
use super::overrides::Override;
use super::session::{PushContext, UploadState};
use crate::refs::VersionedRefs;
use crate::view::CancelOnDrop;
use crate::{CacheError, EditedFiles, PackCache};

static NO_EDITS: EditedFiles = EditedFiles {
    has_changes: false,
    lfs: Vec::new(),
};

/// A rule for ref updates, such as branch protection, secret scanning or a quota.
#[async_trait]
pub trait PushCheck: Debug + Send + Sync {
    /// Returns one verdict for each of `push.updates`, in order. It runs after the pushed objects
    /// were verified and before anything is visible. An error fails the whole push.
    async fn check(&self, push: &IncomingPush<'_>) -> Result<Vec<Verdict>, CheckError>;
}

/// The reason why a check could not reach a verdict.
pub type CheckError = Box<dyn Error + Send + Sync>;

/// A check's decision about one ref update.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// The check has no objection.
    Allow,
    /// The update is rejected with this message, which the pusher sees.
    Deny(String),
}

/// On whose authority refs are updated.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum PushOrigin {
    /// A user's own change: a git push, the web editor or REST.
    #[default]
    Client,
    /// The merge of a pull request whose requirements have been checked.
    Merge,
    /// A user's return of refs to earlier values. It brings no objects, and has a client's rules.
    Restore,
    /// Refs that the server keeps, such as `refs/pull/*`. The viewer needs no permission.
    Server,
}

/// A push that is about to be committed.
#[derive(Debug)]
pub struct IncomingPush<'a> {
    /// The pusher.
    pub actor: &'a Viewer,
    /// On whose authority the refs are updated.
    pub origin: PushOrigin,
    /// The repository pushed to. A push that creates it is checked twice: first against a
    /// preview that is not stored.
    pub repository: &'a Repository,
    /// The ref updates.
    pub updates: &'a [RefCommand],
    /// The values of `git push --push-option`.
    pub options: &'a [String],
    /// The files that the server has changed for the pusher.
    pub edited: &'a EditedFiles,
    cache: &'a Arc<PackCache>,
    /// `None` if the repository does not exist yet.
    target: Option<&'a PushContext>,
    push: &'a Push,
    overrides: Mutex<Vec<Override>>,
    /// The new commits, and the refs that they were compared with.
    new_commits: OnceCell<(Arc<NewCommits>, Arc<RefSnapshot>)>,
}

impl<'a> IncomingPush<'a> {
    /// Describes a push to a repository that does not exist yet.
    pub(super) fn first(
        cache: &'a Arc<PackCache>,
        actor: &'a Viewer,
        repository: &'a Repository,
        push: &'a Push,
    ) -> Self {
        Self {
            actor,
            origin: PushOrigin::Client,
            repository,
            updates: &push.commands,
            options: &push.options,
            edited: &NO_EDITS,
            cache,
            target: None,
            overrides: Mutex::default(),
            new_commits: OnceCell::new(),
            push,
        }
    }

    /// Returns whether the repository is a preview, which has no refs to read.
    pub fn is_preview(&self) -> bool {
        self.target.is_none()
    }

    /// Returns whether the pusher has no write access, and acts as a maintainer of a pull request from
    /// this repository.
    pub fn is_delegated(&self) -> bool {
        self.target.is_some_and(|PushContext { pusher, .. }| {
            pusher.delegated.is_some() || pusher.authorization.repository != self.repository.key
        })
    }

    /// Returns the [note](crate::CommitWriter::note) of the server's own push, if it has this type.
    pub fn note<T: 'static>(&self) -> Option<&T> {
        self.target?.pusher.note.as_deref()?.downcast_ref()
    }

    /// Shows a line to a git client, whatever the verdicts. Other pushers do not see it.
    pub fn notify(&self, line: &str) {
        self.push.messages.add(line);
    }

    /// Starts an audit event of the pusher.
    pub fn event(&self, action: &'static str) -> Event {
        Event::for_git(
            action,
            self.repository,
            self.actor,
            Actor::current().address,
        )
    }

    /// Reports that an update, or with `None` the whole push, passes a check only through an exemption.
    /// The event is recorded if that takes effect. The push fails if the event cannot be stored.
    pub fn report_override(&self, update: Option<&RefCommand>, event: Event) {
        let mut overrides = self
            .overrides
            .lock()
            .unwrap_or_else(PoisonError::into_inner);
        overrides.push(Override::new(update, event));
    }

    /// Returns the size of the pushed pack; 0 if there is none.
    pub fn pack_bytes(&self) -> u64 {
        self.push.pack.as_ref().map_or(0, |pack| pack.bytes)
    }

    /// Returns the file of the pushed pack, which needs no other pack to be read.
    pub fn pack_path(&self) -> Option<PathBuf> {
        self.push.pack.as_ref().map(|pack| pack.pack.clone())
    }

    /// Opens the repository's objects together with the quarantined ones. Reading them blocks.
    #[boxed::future]
    pub async fn objects(&self) -> Result<Objects, CheckError> {
        let cache = self.cache;
        let objects = match self.target {
            Some(target) => cache.objects(&target.entry, target.seen_version()).await?,
            None => Objects::empty(self.repository.hash),
        };
        let Some(pack) = self.pack_path() else {
            return Ok(objects);
        };
        let open = move || objects.with_pack(&pack);
        Ok(cache.blocking("open a quarantined pack", open).await??)
    }

    /// Returns the commits that the push adds. The first check that asks finds them for all.
    #[boxed::future]
    pub async fn new_commits(&self) -> Result<Arc<NewCommits>, CheckError> {
        let find = || self.find_new_commits();
        Ok(Arc::clone(&self.new_commits.get_or_try_init(find).await?.0))
    }

    /// Returns the refs that [`Self::new_commits`] was compared with. Unlike the old values of the
    /// updates, they are not the client's claim.
    #[boxed::future]
    pub async fn refs_before(&self) -> Result<Arc<RefSnapshot>, CheckError> {
        let find = || self.find_new_commits();
        Ok(Arc::clone(&self.new_commits.get_or_try_init(find).await?.1))
    }

    /// Examines the new commits on a blocking thread. The flag is set if the future is dropped.
    /// A check that returns the error of an exceeded limit refuses the push with its message.
    pub async fn read_new_commits<T: Send + 'static>(
        &self,
        work: impl FnOnce(&NewCommits, &AtomicBool) -> Result<T, NewCommitsError> + Send + 'static,
    ) -> Result<T, CheckError> {
        let (new, guard) = (self.new_commits().await?, CancelOnDrop::default());
        let cancel = Arc::clone(&guard.cancel);
        let read = move || {
            let result = work(&new, &cancel);
            // The work may have taken an error for an absence.
            (!new.objects().is_damaged()).then_some(result)
        };
        let result = self.cache.blocking("read new commits", read).await?;
        Ok(result.ok_or(CacheError::Damaged)??)
    }

    #[boxed::future]
    async fn find_new_commits(&self) -> Result<(Arc<NewCommits>, Arc<RefSnapshot>), CheckError> {
        let Some(target) = self.target else {
            let refs = VersionedRefs {
                version: 0,
                snapshot: Arc::new(RefSnapshot::new(None, Vec::new())),
            };
            return self.compare_with(&refs).await;
        };
        let cached = target.entry.refs();
        if let Some(refs) = cached.filter(|refs| refs.version >= target.seen_version()) {
            let found = self.compare_with(&refs).await?;
            // A stored commit may have got a branch through another frontend.
            if !found.0.has_stored() {
                return Ok(found);
            }
        }
        let refs = self.cache.refs(&target.entry).await?;
        self.compare_with(&refs).await
    }

    #[boxed::future]
    async fn compare_with(
        &self,
        refs: &VersionedRefs,
    ) -> Result<(Arc<NewCommits>, Arc<RefSnapshot>), CheckError> {
        let stored = match self.target {
            Some(target) => self.cache.objects(&target.entry, refs.version).await?,
            None => Objects::empty(self.repository.hash),
        };
        let (pack, updates) = (self.pack_path(), self.updates.to_vec());
        let (refs, guard) = (Arc::clone(&refs.snapshot), CancelOnDrop::default());
        let cancel = Arc::clone(&guard.cancel);
        let find = move || {
            let objects = match pack {
                Some(pack) => stored.with_pack(&pack)?,
                None => stored.clone(),
            };
            let new = NewCommits::of_push(objects, &stored, &refs, &updates, &cancel)?;
            Ok::<_, NewCommitsError>((Arc::new(new), refs))
        };
        Ok(self.cache.blocking("find new commits", find).await??)
    }
}

impl PushContext {
    /// Runs the push checks and commits the updates that all of them allow.
    pub(super) async fn check_and_commit(
        &self,
        mut push: Push,
        upload: UploadState,
    ) -> Result<Vec<RefOutcome>, CommitError> {
        let (actor, repository) = (&self.pusher.authorization.viewer, &self.pusher.repository);
        let incoming = IncomingPush {
            target: Some(self),
            origin: self.pusher.origin,
            edited: &self.pusher.edited,
            ..IncomingPush::first(&self.cache, actor, repository, &push)
        };
        let rejections = run_checks(&self.pusher.checks, &incoming).await?;
        drop(incoming.new_commits);
        let overrides = incoming
            .overrides
            .into_inner()
            .unwrap_or_else(PoisonError::into_inner);
        let rejected = rejections.iter().flatten().count();
        let mut committed = if rejected > 0 && (push.atomic || rejected == rejections.len()) {
            Vec::new().into_iter()
        } else {
            let mut is_allowed = rejections.iter().map(Option::is_none);
            push.commands.retain(|_| is_allowed.next() == Some(true));
            // The objects came for rejected updates, and would otherwise bypass the checks.
            if rejected > 0 && push.commands.iter().all(|command| command.new.is_null()) {
                push.pack = None;
            }
            // The LFS objects must exist before the commit that points to them.
            let forge = &self.pusher.authorization.forge;
            let stored = Box::pin(self.pusher.edited.store(forge, repository)).await;
            stored.map_err(|error| CommitError::NotStored {
                source: error.into(),
            })?;
            self.commit_overriding(push, upload, overrides)
                .await?
                .into_iter()
        };
        let outcome = |rejection: Option<RefRejection>| match rejection {
            Some(rejection) => Err(rejection),
            None => committed
                .next()
                .unwrap_or(Err(RefRejection::AtomicTransaction)),
        };
        Ok(rejections.into_iter().map(outcome).collect())
    }
}

/// Turns the error of a push that is too large to check into a refusal, since a retry would not help.
fn refuse_excess(error: CheckError, updates: &[RefCommand]) -> Result<Vec<Verdict>, CheckError> {
    let excess = error.downcast_ref::<NewCommitsError>();
    let Some(message) = excess.filter(|it| it.is_excess()).map(ToString::to_string) else {
        return Err(error);
    };
    Ok(vec![Verdict::Deny(message); updates.len()])
}

/// Returns the first objection to each update.
pub(super) async fn run_checks(
    checks: &[Arc<dyn PushCheck>],
    push: &IncomingPush<'_>,
) -> Result<Vec<Option<RefRejection>>, CommitError> {
    let not_stored = |source| CommitError::NotStored { source };
    let mut rejections = vec![None; push.updates.len()];
    // Concurrently, because each query of a check may cross regions.
    let results = join_all(checks.iter().map(|check| check.check(push))).await;
    for (check, verdicts) in checks.iter().zip(results) {
        let verdicts = verdicts.or_else(|error| refuse_excess(error, push.updates));
        let verdicts = verdicts.map_err(not_stored)?;
        if verdicts.len() != rejections.len() {
            let message = format!("{check:?} did not return one verdict per ref");
            return Err(not_stored(message.into()));
        }
        for (rejection, verdict) in rejections.iter_mut().zip(verdicts) {
            if let Verdict::Deny(message) = verdict {
                // The protocol's report has one line per ref.
                let message = message.replace(char::is_control, " ");
                rejection.get_or_insert(RefRejection::Declined { message });
            }
        }
    }
    Ok(rejections)
}
