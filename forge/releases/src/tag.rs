//! The tag of a release.

use std::sync::Arc;

use domain::{Action, Unit};
use frontend_core::AppState;
use frontend_core::new_commit::signature;
use git_id::{ObjectId, RefName};
use git_pack::{Kind, Signature, Tag, not_reached};
use git_serve::RefSnapshot;
use git_store::{CommitWriteError, CommitWriter, RefUpdate, View};
use platform_db::{Batch, Guard, SqlBuilder, sql};
use platform_jobs::{JobError, Progress, RefsPushed};
use runtime::Timestamp;

use crate::change::recount;
use crate::error::ReleaseError;
use crate::limits::TAGS_PER_QUERY;
use crate::release::{Release, Scope, Selector};
use crate::store::ReleaseStore;

/// The fewest digits of an abbreviated commit id, as in git.
const MIN_ID_DIGITS: usize = 4;

/// The refs that an outsider's commit reaches only through someone who may push.
const TRUSTED_REFS: [&str; 2] = ["refs/heads/", "refs/tags/"];

/// Returns the object that a tag finally points to, if the tag exists.
pub(crate) fn tagged(refs: &RefSnapshot, tag: &str) -> Option<ObjectId> {
    let found = refs.get(&RefName::tag(tag).ok()?)?;
    Some(found.peeled.unwrap_or(found.id))
}

/// Resolves a branch, a tag or a commit id. Empty text stands for the default branch.
pub(crate) async fn resolve_target(view: &View, target: &str) -> Result<ObjectId, ReleaseError> {
    let refs = view.snapshot();
    if refs.refs().is_empty() {
        let message = "the repository is empty; push a commit first";
        return Err(ReleaseError::invalid("target_commitish", message));
    }
    let names = [
        RefName::branch(target),
        RefName::tag(target),
        RefName::new(target),
    ];
    let named = names.iter().flatten().find_map(|name| refs.get(name));
    let named = match target {
        "" => refs.head_id(),
        _ => named.map(|found| found.peeled.unwrap_or(found.id)),
    };
    let digits = target.to_ascii_lowercase();
    let is_id = is_commit_id(target);
    let commits = view.run(move |services| {
        let objects = services.objects;
        let mut candidates = Vec::from_iter(named);
        if named.is_none() && is_id && digits.len() <= objects.hash().len_hex() {
            candidates.extend(objects.packed_with_prefix(&digits));
        }
        let mut commits = Vec::new();
        for id in candidates {
            if objects
                .header(&id)?
                .is_some_and(|it| it.kind == Kind::Commit)
            {
                commits.push(id);
            }
        }
        if named.is_none() && !commits.is_empty() {
            // A tag must not bring back a commit that was force-pushed away.
            let tips = refs.tips().collect();
            let unreachable = not_reached(objects, tips, &commits, 1, services.cancel)?;
            commits.retain(|id| !unreachable.contains(id));
        }
        Ok(commits)
    });
    match commits.await?[..] {
        [commit] => Ok(commit),
        _ => Err(ReleaseError::UnknownTarget(target.to_owned())),
    }
}

fn may_push(writer: &CommitWriter) -> bool {
    writer
        .repository
        .allows(&writer.viewer, Action::Write, Unit::Code)
}

/// Resolves the target of a new tag. A tag starts trusted workflows, so an account that may not push
/// can choose only among the commits of branches and tags.
async fn authorize_target(
    writer: &CommitWriter,
    view: &View,
    target: &str,
) -> Result<ObjectId, ReleaseError> {
    let commit = resolve_target(view, target).await?;
    if may_push(writer) {
        return Ok(commit);
    }
    let refs = view.snapshot();
    let unreached = view.run(move |services| {
        let trusted = TRUSTED_REFS
            .into_iter()
            .flat_map(|prefix| refs.beginning_with(prefix));
        let tips = trusted.map(|entry| entry.id).collect();
        not_reached(services.objects, tips, &[commit], 1, services.cancel)
    });
    match unreached.await?.is_empty() {
        true => Ok(commit),
        false => Err(ReleaseError::UntrustedTarget(target.to_owned())),
    }
}

/// Checks the new target of a draft, which someone who may push could publish without a closer look.
/// A branch need not exist yet.
pub(crate) async fn check_draft_target(
    writer: &CommitWriter,
    target: &str,
) -> Result<(), ReleaseError> {
    if may_push(writer) || TRUSTED_REFS.iter().any(|prefix| target.starts_with(prefix)) {
        return Ok(());
    } else if target.starts_with("refs/") {
        return Err(ReleaseError::UntrustedTarget(target.to_owned()));
    } else if is_commit_id(target) {
        let view = View::open(&writer.store, &writer.repository).await?;
        authorize_target(writer, &view, target).await?;
    }
    Ok(())
}

fn is_commit_id(text: &str) -> bool {
    text.len() >= MIN_ID_DIGITS && text.bytes().all(|byte| byte.is_ascii_hexdigit())
}

/// Creates the release's tag at its target, unless the tag exists.
pub(crate) async fn ensure_tag(
    writer: &CommitWriter,
    release: &Release,
    now: i64,
) -> Result<(), ReleaseError> {
    let view = View::open(&writer.store, &writer.repository).await?;
    if tagged(view.refs(), &release.tag).is_some() {
        return Ok(());
    }
    let target = authorize_target(writer, &view, &release.target).await?;
    let name = tag_ref(&release.tag)?;
    let (tag, message) = (release.tag.clone(), release.tag_message.clone());
    let tagger = writer.viewer.user().map(|user| signature(user, now));
    let tagger: Signature = tagger.ok_or(ReleaseError::NotFound)?;
    let write = writer.write(move |context| {
        if context.refs.get(&name).is_some() {
            return Err(CommitWriteError::NoChanges);
        }
        let new = match message.trim() {
            "" => target,
            message => context.draft.make_tag(&Tag {
                target,
                target_kind: Kind::Commit,
                name: tag.clone().into_bytes(),
                tagger: tagger.clone(),
                message: format!("{message}\n").into_bytes(),
            })?,
        };
        Ok(RefUpdate {
            name: name.clone(),
            old: None,
            new: Some(new),
        })
    });
    match write.await {
        Ok(_) | Err(CommitWriteError::NoChanges) => Ok(()),
        Err(error) => Err(error.into()),
    }
}

/// Returns the time of a tag's commit, if it points to one.
pub(crate) async fn commit_time(
    writer: &CommitWriter,
    tag: &str,
) -> Result<Option<Timestamp>, ReleaseError> {
    let view = View::open(&writer.store, &writer.repository).await?;
    let Some(id) = tagged(view.refs(), tag) else {
        return Ok(None);
    };
    let commit = view.run(move |services| match services.objects.header(&id)? {
        Some(header) if header.kind == Kind::Commit => services.objects.commit(&id),
        _ => Ok(None),
    });
    let seconds = commit
        .await?
        .and_then(|it| u32::try_from(it.committer.time).ok());
    Ok(seconds.map(|seconds| Timestamp(u64::from(seconds) * 1000)))
}

/// Validates a tag name.
pub(crate) fn tag_ref(tag: &str) -> Result<RefName, ReleaseError> {
    if tag.is_empty() {
        return Err(ReleaseError::invalid(
            "tag_name",
            "a release needs a tag name",
        ));
    }
    RefName::tag(tag).map_err(|reason| {
        ReleaseError::invalid(
            "tag_name",
            format!("{tag:?} is not a valid tag name: {reason}"),
        )
    })
}

/// Turns the releases whose tags a push deleted back into drafts. They keep their notes and assets.
pub(crate) async fn unpublish_untagged(
    (state, store): (Arc<AppState>, ReleaseStore),
    push: RefsPushed,
) -> Result<Progress, JobError> {
    let deleted = push.updates.iter().filter(|update| update.new.is_none());
    let tags = deleted.filter_map(|update| update.name.strip_prefix("refs/tags/"));
    let tags: Vec<&str> = tags.collect();
    if tags.is_empty() {
        return Ok(Progress::Done);
    }
    let (db, repositories) = (&state.forge.db, &state.forge.repositories);
    let Some(repository) = repositories.by_storage(push.repository).await? else {
        return Ok(Progress::Done);
    };
    for tags in tags.chunks(TAGS_PER_QUERY) {
        let select = sql!(
            "SELECT id FROM releases WHERE repository_id = $1 AND is_draft = 0",
            repository.key
        );
        let select = SqlBuilder::new(select).push_in("AND tag", tags).build();
        for id in db.fetch_all(select).await? {
            let published = Scope {
                repository: repository.key,
                with_drafts: false,
            };
            let Some(release) = store.find(published, Selector::Id(id)).await? else {
                continue;
            };
            // The refs are read after the row, so the revision protects a release that is saved again.
            let refs = View::open(&state.git, &repository).await?.snapshot();
            if tagged(&refs, &release.tag).is_some() {
                continue;
            }
            let update = sql!(
                "UPDATE releases SET is_draft = 1, revision = revision + 1 WHERE id = $1 AND revision = $2",
                id,
                release.revision
            );
            let mut batch = Batch::from(vec![
                update.guarded(Guard::Rows(1)),
                recount(repository.key),
            ]);
            batch.extend(
                store
                    .share_pasted_files(repository.key, None, Some(&release), None)
                    .await?,
            );
            db.execute(batch).await?;
        }
    }
    Ok(Progress::Done)
}
