//! Keeping the pasted files that pages link to. A form, REST and git all change a wiki through a push.

use std::collections::HashSet;
use std::ops::ControlFlow;
use std::sync::Arc;

use domain::{AccountId, Unit};
use frontend_core::{AppState, SavedText};
use frontend_ui::CrossLinks;
use git_id::ObjectId;
use git_pack::ReadError;
use git_services::{LogOptions, Services, visit_changes};
use git_store::{View, ViewError};
use platform_db::Batch;
use platform_jobs::{JobError, Progress, RefsPushed};

use crate::limits::{COMMITS_PER_READ, PAGE_BYTES};
use crate::name::title_of_file;
use crate::wiki::{open_view, read_blob};

/// Keeps the pusher's uploads that the new and changed pages link to.
pub(crate) async fn keep(
    (state, links): (Arc<AppState>, CrossLinks),
    push: RefsPushed,
) -> Result<Progress, JobError> {
    let Some(repository) = state
        .forge
        .repositories
        .wiki_by_storage(push.repository)
        .await?
    else {
        return Ok(Progress::Done);
    };
    for update in push
        .updates
        .iter()
        .filter(|it| it.name.starts_with("refs/heads/"))
    {
        let [old, new] =
            [&update.old, &update.new].map(|id| id.as_deref().and_then(|id| id.parse().ok()));
        let Some((view, tip)) = open_view(&state.git, &repository, new)
            .await?
            .filter(|_| new.is_some())
        else {
            continue;
        };
        for blob in new_pages(&view, old, tip).await? {
            let Some(content) = view
                .read(move |objects| read_blob(objects, &blob, PAGE_BYTES as u64))
                .await?
            else {
                continue;
            };
            // A link is ASCII, so without its NUL bytes it is also found in UTF-16.
            let source = String::from_utf8_lossy(&content).replace('\0', "");
            let text = SavedText {
                author: Some(AccountId(push.actor.cast_signed())),
                repository: repository.key,
                unit: Unit::Wiki,
                is_draft: false,
                source: &source,
            };
            let statements = links.source().keep_uploads(text).await?;
            if !statements.is_empty() {
                state.forge.db.execute(Batch::from(statements)).await?;
            }
        }
    }
    Ok(Progress::Done)
}

/// Returns the versions of pages that a push adds, including those that only the history keeps.
async fn new_pages(
    view: &View,
    old: Option<ObjectId>,
    tip: ObjectId,
) -> Result<HashSet<ObjectId>, ViewError> {
    let commits = view.run(move |services| {
        let is_present = old
            .map_or(Ok(None), |id| services.objects.commit(&id))?
            .is_some();
        let range = LogOptions {
            not: Vec::from_iter(old.filter(|_| is_present)),
            limit: usize::MAX,
            ..LogOptions::default()
        };
        Ok(services.log(&tip, &range)?.commits)
    });
    let mut blobs = HashSet::new();
    for commits in commits.await?.chunks(COMMITS_PER_READ) {
        let commits = commits.to_vec();
        blobs.extend(
            view.run(move |services| changed_pages(services, &commits))
                .await?,
        );
    }
    Ok(blobs)
}

fn changed_pages(
    services: &dyn Services,
    commits: &[ObjectId],
) -> Result<Vec<ObjectId>, ReadError> {
    let (objects, mut blobs) = (services.objects(), Vec::new());
    for id in commits {
        let Some(commit) = objects.commit(id)? else {
            continue;
        };
        let parent = commit
            .parents
            .first()
            .map_or(Ok(None), |id| objects.commit(id))?;
        let (before, after) = (parent.map(|it| it.tree), Some(&commit.tree));
        visit_changes(
            objects,
            before.as_ref(),
            after,
            services.cancel(),
            &mut |change| {
                if title_of_file(&String::from_utf8_lossy(change.path())).is_some() {
                    blobs.extend(change.after.map(|it| it.id));
                }
                Ok(ControlFlow::Continue(()))
            },
        )?;
    }
    Ok(blobs)
}
