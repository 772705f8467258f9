//! Commits and ref updates that the server makes on behalf of a user.
//!
//! The new objects are built in memory and then take the same path as a client's push. If another
//! push moves the branch in the meantime, the change is rebuilt on top of it.

use std::any::Any;
use std::fmt::Debug;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use bytes::Bytes;
use domain::lfs::StoreError;
use domain::{Action, DbError, Failure, Repository, RepositoryKey, Unit, Viewer};
use git_id::{ObjectId, RefName};
use git_pack::{Draft, DraftError, DraftPack, OpenError, PlanError, ReadError};
use git_serve::{
    CommitError, PushPackError, RefCommand, RefOutcome, RefRejection, RefSnapshot, RepositoryError,
    ServeError, push_pack,
};
use git_services::{ApplyError, CachedServices, ChangeError, Conflict, EditError, Services as _};
use storage_node_api::scope;
use tracing::Instrument as _;

use crate::limits::{SHOWN_CONFLICTS, WRITE_ATTEMPTS, WRITE_TIMEOUT};
use crate::{Authorization, EditedFiles, GitStore, PushOrigin, SiteSigner, View, ViewError};

/// Makes commits and ref updates in one repository on behalf of a viewer.
#[derive(Clone, Debug)]
pub struct CommitWriter {
    /// The store that has the repository.
    pub store: Arc<GitStore>,
    /// The viewer, whose permission is checked again right before the commit.
    pub viewer: Viewer,
    /// The repository.
    pub repository: Repository,
    /// The unit to which the viewer must be allowed to write.
    pub unit: Unit,
    /// The repository that must grant this permission, if it is another one: the base of a pull
    /// request whose author allows edits by maintainers.
    pub granted_by: Option<RepositoryKey>,
    /// On whose authority the refs are updated. Push checks see it.
    pub origin: PushOrigin,
    /// A value for the push check that knows its type: see [`IncomingPush::note`](crate::IncomingPush::note).
    pub note: Option<Arc<dyn Any + Send + Sync>>,
    /// Identifies the request in logs.
    pub session_id: String,
    /// Limits how many pushes run at once.
    pub admission: Arc<dyn WriteAdmission>,
}

/// Admission control for the pushes of a [`CommitWriter`].
#[async_trait]
pub trait WriteAdmission: Debug + Send + Sync {
    /// Waits for a permit to push a pack of this size. Dropping the permit releases it.
    async fn admit(&self, pack_bytes: u64) -> Result<Box<dyn Any + Send>, CommitWriteError>;
}

/// An update of one ref.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RefUpdate {
    /// The ref's full name.
    pub name: RefName,
    /// The value that the change was based on; `None` creates the ref.
    pub old: Option<ObjectId>,
    /// The new value; `None` deletes the ref.
    pub new: Option<ObjectId>,
}

/// A ref update and the objects that it needs.
#[derive(Debug)]
pub struct Change {
    /// The ref update.
    pub update: RefUpdate,
    /// A prebuilt pack. If `None`, the pack is built from the draft's new objects.
    pub pack: Option<DraftPack>,
}

impl From<RefUpdate> for Change {
    fn from(update: RefUpdate) -> Self {
        Self { update, pack: None }
    }
}

/// Updates of several refs, of which all or none take effect, and the objects that they need.
#[derive(Debug, Default)]
pub struct Changes {
    /// The ref updates. Without any, nothing is pushed.
    pub updates: Vec<RefUpdate>,
    /// A prebuilt pack. If `None`, the pack is built from the draft's new objects.
    pub pack: Option<DraftPack>,
}

/// An error from [`CommitWriter`].
#[derive(Debug, thiserror::Error)]
#[expect(missing_docs, reason = "the error messages describe the variants")]
pub enum CommitWriteError {
    #[error(transparent)]
    View(#[from] ViewError),
    #[error("{message}")]
    NotAdmitted { failure: Failure, message: String },
    #[error(transparent)]
    Edit(#[from] EditError),
    #[error(transparent)]
    Apply(#[from] ApplyError),
    #[error(transparent)]
    Change(#[from] ChangeError),
    #[error("there is no branch {name}")]
    BranchNotFound { name: String },
    #[error("the branch {name} exists already")]
    BranchExists { name: String },
    #[error("there is no tag {name}")]
    TagNotFound { name: String },
    #[error("the tag {name} exists already")]
    TagExists { name: String },
    #[error("{name:?} is not a valid branch or tag name: {reason}")]
    InvalidName {
        name: String,
        reason: git_id::RefNameError,
    },
    #[error("nothing would change")]
    NoChanges,
    #[error("it does not merge: {}; merge in a working copy, resolve this and push", format_conflicts(.conflicts))]
    Conflicts { conflicts: Vec<Conflict> },
    #[error("{name} keeps changing because of concurrent pushes; try again")]
    Busy { name: RefName },
    #[error("{0}")]
    Rejected(RefRejection),
    #[error("it takes too long; do it in a working copy and push the result")]
    TimedOut,
    #[error("the branch has commits of its own; merge instead, or without \"ff_only\"")]
    NotFastForward,
    #[error("there are too many objects to copy; fetch them to a working copy and push from there")]
    TooManyObjects,
    #[error("read another repository")]
    Open(#[from] OpenError),
    #[error("read another repository")]
    Plan(#[from] PlanError),
    #[error(transparent)]
    Push(#[from] PushPackError),
    #[error("prepare the signature of the commit")]
    Signing(#[source] DbError),
    #[error(transparent)]
    Lfs(#[from] StoreError),
}

/// Formats conflicts for an error message.
fn format_conflicts(conflicts: &[Conflict]) -> String {
    let shown = conflicts.iter().take(SHOWN_CONFLICTS);
    let mut text: Vec<String> = shown
        .map(|conflict| {
            format!(
                "{} ({})",
                String::from_utf8_lossy(&conflict.path),
                conflict.kind
            )
        })
        .collect();
    if conflicts.len() > SHOWN_CONFLICTS {
        text.push(format!("{} more", conflicts.len() - SHOWN_CONFLICTS));
    }
    text.join(", ")
}

impl From<ReadError> for CommitWriteError {
    fn from(error: ReadError) -> Self {
        ViewError::from(error).into()
    }
}

impl From<DraftError> for CommitWriteError {
    fn from(error: DraftError) -> Self {
        ChangeError::from(error).into()
    }
}

impl CommitWriteError {
    /// Classifies the error.
    pub fn failure(&self) -> Failure {
        match self {
            Self::View(error) => error.failure(),
            Self::Signing(error) => error.failure(),
            Self::Lfs(error) => error.failure(),
            Self::NotAdmitted { failure, .. } => *failure,
            Self::Edit(error) | Self::Apply(ApplyError::File(error)) => edit_failure(error),
            Self::Change(error) | Self::Apply(ApplyError::Change(error)) => change_failure(error),
            Self::Apply(ApplyError::DoesNotFit { .. })
            | Self::Conflicts { .. }
            | Self::BranchExists { .. }
            | Self::TagExists { .. }
            | Self::NotFastForward
            | Self::Busy { .. } => Failure::Conflict,
            Self::Apply(ApplyError::Malformed { .. })
            | Self::InvalidName { .. }
            | Self::NoChanges
            | Self::TimedOut
            | Self::TooManyObjects
            | Self::Push(PushPackError::Refused { .. }) => Failure::Invalid,
            Self::BranchNotFound { .. } | Self::TagNotFound { .. } => Failure::NotFound,
            Self::Open(_) | Self::Plan(_) => Failure::Internal,
            Self::Rejected(
                RefRejection::Declined { .. }
                | RefRejection::Deletion
                | RefRejection::CurrentBranchDeletion,
            ) => Failure::Forbidden,
            Self::Rejected(_) => Failure::Conflict,
            Self::Push(PushPackError::Failed(error)) => match error {
                ServeError::Commit(CommitError::Full)
                | ServeError::Repository(RepositoryError::Full) => Failure::Full,
                ServeError::Repository(RepositoryError::Lost) => Failure::Lost,
                ServeError::Commit(CommitError::Unknown { .. }) => Failure::Uncertain,
                ServeError::Commit(CommitError::NotStored { .. })
                | ServeError::Repository(RepositoryError::Unavailable { .. }) => {
                    Failure::Unavailable
                }
                _ => Failure::Internal,
            },
        }
    }
}

fn edit_failure(error: &EditError) -> Failure {
    match error {
        EditError::Change(error) => change_failure(error),
        EditError::Missing { .. } => Failure::NotFound,
        EditError::Changed { .. } => Failure::Conflict,
        EditError::Path { .. } | EditError::Exists { .. } | EditError::InTheWay { .. } => {
            Failure::Invalid
        }
    }
}

const fn change_failure(error: &ChangeError) -> Failure {
    match error {
        ChangeError::Read(_) => Failure::Internal,
        ChangeError::Unrelated => Failure::Conflict,
        ChangeError::Draft(_)
        | ChangeError::TooManyPaths { .. }
        | ChangeError::TooDeep { .. }
        | ChangeError::TooManyCommits { .. } => Failure::Invalid,
    }
}

/// The repository state from which a change is built.
pub struct EditContext<'a> {
    /// Operations on the repository's objects.
    pub services: &'a CachedServices<'a>,
    /// Collects the new objects, and signs the viewer's own commits.
    pub draft: &'a Draft,
    /// The current refs.
    pub refs: &'a RefSnapshot,
}

type Build = Arc<
    dyn Fn(&EditContext<'_>, &mut EditedFiles) -> Result<Changes, CommitWriteError> + Send + Sync,
>;

impl CommitWriter {
    /// Builds a change and pushes it.
    ///
    /// `build` computes the change from the repository's current state. It runs on a blocking
    /// thread, and runs again if the ref moves before the push.
    pub async fn write<W, C>(&self, build: W) -> Result<RefUpdate, CommitWriteError>
    where
        W: Fn(&EditContext<'_>) -> Result<C, CommitWriteError> + Send + Sync + 'static,
        C: Into<Change>,
    {
        let write = self.write_all(move |context| {
            let Change { update, pack } = build(context)?.into();
            let updates = vec![update];
            Ok(Changes { updates, pack })
        });
        write.await?.pop().ok_or(CommitWriteError::NoChanges)
    }

    /// Like [`Self::write`], for any number of refs in one atomic push.
    pub async fn write_all<W>(&self, build: W) -> Result<Vec<RefUpdate>, CommitWriteError>
    where
        W: Fn(&EditContext<'_>) -> Result<Changes, CommitWriteError> + Send + Sync + 'static,
    {
        self.write_with_retries(Arc::new(move |context, _| build(context)))
            .await
    }

    /// Like [`Self::write`], for files that a user changes. `build` makes its tree with
    /// [`EditedFiles`], so that they go to LFS if it tracks them.
    pub async fn write_files<W>(&self, build: W) -> Result<RefUpdate, CommitWriteError>
    where
        W: Fn(&EditContext<'_>, &mut EditedFiles) -> Result<RefUpdate, CommitWriteError>,
        W: Send + Sync + 'static,
    {
        let write = self.write_with_retries(Arc::new(move |context, edited| {
            Ok(Changes {
                updates: vec![build(context, edited)?],
                pack: None,
            })
        }));
        write.await?.pop().ok_or(CommitWriteError::NoChanges)
    }

    #[boxed::future]
    async fn write_with_retries(&self, build: Build) -> Result<Vec<RefUpdate>, CommitWriteError> {
        let mut attempt = 0;
        loop {
            attempt += 1;
            let (updates, pack, edited) = self.prepare(Arc::clone(&build)).await?;
            if updates.is_empty() {
                return Ok(updates);
            }
            let outcomes = self.push_edited(&updates, pack, edited, &[]).await?;
            let Some((index, rejection)) = cause(outcomes) else {
                return Ok(updates);
            };
            match rejection {
                RefRejection::StaleOldValue | RefRejection::Exists | RefRejection::Missing => {
                    if attempt == WRITE_ATTEMPTS {
                        let name = updates[index].name.clone();
                        return Err(CommitWriteError::Busy { name });
                    }
                }
                rejection => return Err(CommitWriteError::Rejected(rejection)),
            }
        }
    }

    async fn prepare(
        &self,
        build: Build,
    ) -> Result<(Vec<RefUpdate>, DraftPack, EditedFiles), CommitWriteError> {
        let view = View::open(&self.store, &self.repository).await?;
        let refs = view.snapshot();
        let signer = match self
            .viewer
            .user()
            .filter(|_| self.origin != PushOrigin::Server)
        {
            Some(user) => SiteSigner::for_user(&self.store.forge, user)
                .await
                .map_err(CommitWriteError::Signing)?,
            None => None,
        };
        let prepared = view.run(move |services| {
            let draft = services.draft().with_signer(signer);
            let context = EditContext {
                services,
                draft: &draft,
                refs: &refs,
            };
            let mut edited = EditedFiles::default();
            let Changes { updates, pack } = match build(&context, &mut edited) {
                Ok(changes) => changes,
                Err(error) => return Ok(Err(error)),
            };
            let tips: Vec<ObjectId> = updates.iter().filter_map(|update| update.new).collect();
            let pack = match pack {
                Some(pack) => pack,
                None => draft.pack(&tips, services.cancel)?,
            };
            Ok(Ok((updates, pack, edited)))
        });
        tokio::select! {
            prepared = prepared => prepared?,
            () = self.store.cache.runtime.clock.sleep(WRITE_TIMEOUT) => Err(CommitWriteError::TimedOut),
        }
    }

    /// Pushes one prepared update, without retries.
    #[boxed::future]
    pub async fn push(
        &self,
        update: &RefUpdate,
        pack: DraftPack,
    ) -> Result<RefOutcome, CommitWriteError> {
        self.push_with_options(update, pack, &[]).await
    }

    /// Like [`Self::push`], with push options for the checks and the event.
    #[boxed::future]
    pub async fn push_with_options(
        &self,
        update: &RefUpdate,
        pack: DraftPack,
        options: &[&str],
    ) -> Result<RefOutcome, CommitWriteError> {
        let (updates, edited) = (std::slice::from_ref(update), EditedFiles::default());
        let mut outcomes = self.push_edited(updates, pack, edited, options).await?;
        Ok(outcomes.pop().unwrap_or(Err(RefRejection::Commit)))
    }

    /// Pushes prepared updates atomically, without retries. Once started, the push runs to
    /// completion even if the caller is dropped.
    #[boxed::future]
    pub async fn push_all(
        &self,
        updates: &[RefUpdate],
        pack: DraftPack,
    ) -> Result<Vec<RefOutcome>, CommitWriteError> {
        self.push_edited(updates, pack, EditedFiles::default(), &[])
            .await
    }

    async fn push_edited(
        &self,
        updates: &[RefUpdate],
        pack: DraftPack,
        edited: EditedFiles,
        options: &[&str],
    ) -> Result<Vec<RefOutcome>, CommitWriteError> {
        // The push runs in a task of its own, where a read scope could not refuse it.
        scope::require_unscoped().await;
        let options = Vec::from_iter(options.iter().copied().map(str::to_owned));
        let bytes = pack.bytes.len() as u64 + edited.lfs_bytes();
        let permit = self.admission.admit(bytes).await?;
        let writer = self.clone();
        let null = ObjectId::null(self.repository.hash);
        let command = |update: &RefUpdate| RefCommand {
            name: update.name.clone(),
            old: update.old.unwrap_or(null),
            new: update.new.unwrap_or(null),
        };
        let commands = updates.iter().map(command).collect();
        let pushing = async move {
            let _permit = permit;
            let authorization = Authorization {
                forge: writer.store.forge.clone(),
                viewer: writer.viewer,
                repository: writer.granted_by.unwrap_or(writer.repository.key),
                unit: writer.unit,
                action: Action::Write,
                // Forces a linearizable permission check.
                read_at: Duration::ZERO,
                confirmation: None,
            };
            let repository = writer
                .store
                .open_for_push(&writer.repository, authorization)
                .with_origin(writer.origin)
                .with_note(writer.note)
                .with_edited(edited);
            let policy = writer.store.config.policy(writer.session_id);
            let pack = Bytes::from(pack.bytes);
            push_pack(&repository, &policy, pack, commands, options).await
        };
        let pushing = domain::audit::Actor::current().scope(domain::read_only::inherit(pushing));
        let pushed = tokio::spawn(pushing.in_current_span()).await;
        let pushed = pushed.map_err(|error| PushPackError::from(ServeError::Worker(error)))?;
        Ok(pushed?)
    }
}

/// Returns the position and the reason of the rejection that made an atomic push fail.
fn cause(outcomes: Vec<RefOutcome>) -> Option<(usize, RefRejection)> {
    let rejections = outcomes.into_iter().enumerate();
    rejections
        .filter_map(|(index, outcome)| match outcome.err()? {
            RefRejection::AtomicCause { reason } => Some((index, *reason)),
            rejection => Some((index, rejection)),
        })
        .min_by_key(|(_, rejection)| matches!(rejection, RefRejection::AtomicTransaction))
}
