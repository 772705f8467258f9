//! Creating, moving and deleting refs, each as one push.

use std::collections::HashSet;

use git_id::{ObjectId, RefName};
use git_pack::{Kind, ReadError};
use git_serve::RefRejection;
use git_services::Services;
use git_store::{Changes, CommitWriteError, CommitWriter, EditContext, RefUpdate, View};

use crate::{Depth, GitData, GitDataError, Overlay};

#[derive(Clone, Copy, PartialEq, Eq)]
enum Move {
    Create,
    FastForward,
    Force,
}

/// One of several changes of refs. The null id stands for an absent ref.
#[derive(Debug)]
pub struct RefChange {
    /// The full name.
    pub name: String,
    /// The value that the ref must have.
    pub before: Option<ObjectId>,
    /// Its new value.
    pub after: ObjectId,
    /// Whether it may lose commits.
    pub force: bool,
}

impl GitData {
    /// Creates a ref, given by its full name, at a stored or pending object.
    #[boxed::future]
    pub async fn create_ref(
        &self,
        writer: &CommitWriter,
        name: &str,
        target: ObjectId,
    ) -> Result<RefUpdate, GitDataError> {
        let name = full_name(name)?;
        self.move_ref(writer, name, target, Move::Create).await
    }

    /// Moves a ref. Without `force` it must not lose commits.
    #[boxed::future]
    pub async fn update_ref(
        &self,
        writer: &CommitWriter,
        name: &str,
        target: ObjectId,
        force: bool,
    ) -> Result<RefUpdate, GitDataError> {
        let name = RefName::new(name).map_err(|_| GitDataError::RefNotFound)?;
        let kind = if force {
            Move::Force
        } else {
            Move::FastForward
        };
        self.move_ref(writer, name, target, kind).await
    }

    /// Changes all refs or none.
    #[boxed::future]
    pub async fn update_refs(
        &self,
        writer: &CommitWriter,
        changes: Vec<RefChange>,
    ) -> Result<(), GitDataError> {
        let (repository, present) = (&writer.repository, |id: ObjectId| {
            (!id.is_null()).then_some(id)
        });
        let names = changes
            .iter()
            .map(|it| full_name(&it.name))
            .collect::<Result<Vec<_>, _>>()?;
        let targets = Vec::from_iter(changes.iter().filter_map(|it| present(it.after)));
        let view = View::open(&self.state.git, repository).await?;
        let overlay = self
            .overlay(repository, &view, targets.clone(), Depth::Everything)
            .await?;
        let taken = Vec::from_iter(overlay.pending.keys().copied());
        let write = writer.write_all(move |context| {
            let mut updates = Vec::new();
            for (name, it) in names.iter().cloned().zip(&changes) {
                let (old, new) = (context.refs.get(&name).map(|it| it.id), present(it.after));
                return Err(CommitWriteError::Rejected(match (old, new) {
                    _ if it.before.is_some_and(|it| present(it) != old) => {
                        RefRejection::StaleOldValue
                    }
                    _ if old == new => continue,
                    (_, Some(new)) if !overlay.objects().contains(&new) => {
                        RefRejection::MissingObjects
                    }
                    (Some(old), Some(new))
                        if !it.force && !reaches(context.services, &overlay, new, old)? =>
                    {
                        RefRejection::NonFastForward
                    }
                    _ => {
                        updates.push(RefUpdate { name, old, new });
                        continue;
                    }
                }));
            }
            let pack = Some(overlay.draft.pack(&targets, context.services.cancel)?);
            Ok(Changes { updates, pack })
        });
        write.await.map_err(ref_error)?;
        if let Err(error) = self.store.mark_pushed(repository.key, &taken).await {
            tracing::warn!(%error, "pushed objects count as pending until they expire");
        }
        Ok(())
    }

    /// Deletes a ref.
    #[boxed::future]
    pub async fn delete_ref(
        &self,
        writer: &CommitWriter,
        name: &str,
    ) -> Result<RefUpdate, GitDataError> {
        let name = RefName::new(name).map_err(|_| GitDataError::RefNotFound)?;
        let write = writer.write(move |context| match context.refs.get(&name) {
            Some(entry) => Ok(RefUpdate {
                name: name.clone(),
                old: Some(entry.id),
                new: None,
            }),
            None => Err(CommitWriteError::Rejected(RefRejection::Missing)),
        });
        write.await.map_err(ref_error)
    }

    #[boxed::future]
    async fn move_ref(
        &self,
        writer: &CommitWriter,
        name: RefName,
        target: ObjectId,
        kind: Move,
    ) -> Result<RefUpdate, GitDataError> {
        let repository = &writer.repository;
        let view = View::open(&self.state.git, repository).await?;
        let overlay = self
            .overlay(repository, &view, vec![target], Depth::Everything)
            .await?;
        let taken = Vec::from_iter(overlay.pending.keys().copied());
        let unchanged = RefUpdate {
            name: name.clone(),
            old: Some(target),
            new: Some(target),
        };
        let write =
            writer.write_all(move |context| prepare(context, &overlay, &name, target, kind));
        let update = write.await.map_err(ref_error)?.pop();
        if let Err(error) = self.store.mark_pushed(repository.key, &taken).await {
            tracing::warn!(%error, "pushed objects count as pending until they expire");
        }
        Ok(update.unwrap_or(unchanged))
    }
}

fn prepare(
    context: &EditContext<'_>,
    overlay: &Overlay,
    name: &RefName,
    target: ObjectId,
    kind: Move,
) -> Result<Changes, CommitWriteError> {
    let old = context.refs.get(name).map(|entry| entry.id);
    let rejection = match (kind, old) {
        (Move::Create, Some(_)) => RefRejection::Exists,
        (Move::FastForward | Move::Force, None) => RefRejection::Missing,
        _ if old == Some(target) => return Ok(Changes::default()),
        _ if !overlay.objects().contains(&target) => RefRejection::MissingObjects,
        (Move::FastForward, Some(old)) if !reaches(context.services, overlay, target, old)? => {
            RefRejection::NonFastForward
        }
        _ => {
            return Ok(Changes {
                updates: vec![RefUpdate {
                    name: name.clone(),
                    old,
                    new: Some(target),
                }],
                pack: Some(overlay.draft.pack(&[target], context.services.cancel)?),
            });
        }
    };
    Err(CommitWriteError::Rejected(rejection))
}

/// Returns whether the history of `new`, which may be pending, contains the stored commit `old`.
fn reaches(
    services: &dyn Services,
    overlay: &Overlay,
    new: ObjectId,
    old: ObjectId,
) -> Result<bool, ReadError> {
    let (stored, all) = (services.objects(), overlay.objects());
    let (new, old) = (
        all.peel(&new)?.unwrap_or(new),
        stored.peel(&old)?.unwrap_or(old),
    );
    let headers = [all.header(&new)?, stored.header(&old)?];
    if headers.map(|header| header.map(|it| it.kind)) != [Some(Kind::Commit); 2] {
        return Ok(false);
    }
    let (mut open, mut seen) = (vec![new], HashSet::new());
    while let Some(id) = open.pop() {
        if !seen.insert(id) {
            continue;
        }
        if !stored.contains(&id) {
            open.extend(
                all.commit(&id)?
                    .into_iter()
                    .flat_map(|commit| commit.parents),
            );
        } else if id == old || services.merge_bases(&old, &id)?.contains(&old) {
            return Ok(true);
        }
    }
    Ok(false)
}

fn ref_error(error: CommitWriteError) -> GitDataError {
    match error {
        CommitWriteError::Rejected(RefRejection::Exists) => GitDataError::RefExists,
        CommitWriteError::Rejected(RefRejection::Missing) => GitDataError::RefNotFound,
        CommitWriteError::Rejected(RefRejection::MissingObjects) => GitDataError::ObjectNotFound,
        CommitWriteError::Rejected(RefRejection::NonFastForward) => GitDataError::NotFastForward,
        error => error.into(),
    }
}

fn full_name(name: &str) -> Result<RefName, GitDataError> {
    let parsed = RefName::new(name)
        .ok()
        .filter(|_| name.starts_with("refs/"));
    parsed.ok_or_else(|| GitDataError::InvalidName(name.to_owned()))
}
