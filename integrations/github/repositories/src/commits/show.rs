//! One commit with its changes.

use domain::{Repository, Slice};
use frontend_content::{CommitPatch, PatchFormat};
use frontend_core::permission::{Read, Repo};
use frontend_git_data::{Depth, GitData, Overlay};
use git_id::ObjectId;
use git_pack::Kind;
use git_services::CachedServices;
use git_store::View;
use github_core::{Context, Error, Media, Paging, Query, Result, ok};
use github_models::commit::{Commit, RawCommit};
use github_models::diff::{Diff, DiffEntry, DiffStats, too_large};
use serde::Serialize;

use crate::limits::MAX_FILES;
use crate::request::{OptionalPaging, Param, find_commit, open_nonempty};

/// The files of a response that is not paged.
pub(super) const ALL_FILES: Slice = Slice {
    limit: MAX_FILES,
    offset: 0,
};

#[derive(Serialize)]
struct DetailedCommit {
    #[serde(flatten)]
    commit: Option<Commit>,
    stats: DiffStats,
    files: Vec<DiffEntry>,
}

pub(crate) fn no_commit(name: &str) -> Error {
    Error::unprocessable(format!("No commit found for SHA: {name}"))
}

/// Finds a stored or pending commit, and the objects from which it can be read.
async fn find(
    cx: &Context,
    repo: &Repository,
    view: &View,
    name: &str,
) -> Result<(ObjectId, Overlay)> {
    let id = match find_commit(view, name).await? {
        Some(revision) => revision.tip,
        None => name.parse().map_err(|_| no_commit(name))?,
    };
    let overlay = GitData::new(&cx.state)
        .overlay(repo, view, vec![id], Depth::Everything)
        .await?;
    match view
        .read(move |_| Ok((overlay.header(&id)?, overlay)))
        .await?
    {
        (Some(header), overlay) if header.kind == Kind::Commit => Ok((id, overlay)),
        _ => Err(no_commit(name)),
    }
}

pub(super) async fn show(
    cx: Context,
    repo: Repo<Read>,
    Param(name): Param,
    Query(query): Query<OptionalPaging>,
    paging: Paging,
    media: Media,
) -> Result {
    let view = open_nonempty(&cx, &repo).await?;
    let (id, overlay) = find(&cx, &repo, &view, &name).await?;
    if media == Media::Sha {
        return Ok(media.respond(id.to_string()));
    }
    if matches!(media, Media::Diff | Media::Patch) {
        let format = if media == Media::Diff {
            PatchFormat::Diff
        } else {
            PatchFormat::Mail
        };
        let read = view.run(move |services| {
            CommitPatch::read(
                &CachedServices {
                    objects: overlay.objects(),
                    ..*services
                },
                &id,
                format,
            )
        });
        return match read.await? {
            CommitPatch::Text(text) => Ok(media.respond(text)),
            CommitPatch::TooLarge => Err(too_large()),
            CommitPatch::NotFound => Err(no_commit(&name)),
        };
    }
    let slice = if query.is_requested() {
        paging.slice()
    } else {
        ALL_FILES
    };
    let (urls, repository) = (cx.urls.clone(), Repository::clone(&repo));
    let read = view.run(move |services| {
        let services = CachedServices {
            objects: overlay.objects(),
            ..*services
        };
        let raw = RawCommit::read(overlay.objects(), &[id])?;
        let parent = raw
            .first()
            .and_then(|commit| commit.parents.first().copied());
        let diff = Diff::read(&services, parent, id)?;
        Ok((
            raw,
            diff.stats(MAX_FILES)?,
            diff.page(&urls, &repository, slice)?,
        ))
    });
    let (raw, stats, files) = read.await?;
    let commit = Commit::from_raw(&cx, &repo, raw).await?.pop();
    let model = DetailedCommit {
        commit,
        stats,
        files: files.items,
    };
    Ok(if query.is_requested() {
        paging.respond(&model, files.total)
    } else {
        ok(&model)
    })
}

/// Serves every commit's `comments_url`. Commits cannot be commented on, so the list is empty.
pub(super) async fn comments(
    cx: Context,
    repo: Repo<Read>,
    Param(name): Param,
    paging: Paging,
) -> Result {
    let view = View::open(&cx.state.git, &repo).await?;
    find_commit(&view, &name)
        .await?
        .ok_or_else(|| no_commit(&name))?;
    Ok(paging.respond(&[(); 0], 0))
}
