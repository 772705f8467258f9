//! Comparing commits across the forks of a repository.

use domain::repositories::{Criterion, Filter};
use domain::{DbError, Repository, Slice, Viewer};
use frontend_core::AppState;
use frontend_core::api::ApiError;
use git_id::ObjectId;
use git_services::{Comparison, compare};
use git_store::{Borrowed, View};

/// Finds `owner`, `owner/name` or `owner:name` among a repository, its parent, its forks and its
/// parent's forks. The caller checks that the viewer may read its code.
#[boxed::future]
pub async fn find_related(
    state: &AppState,
    viewer: &Viewer,
    repo: &Repository,
    place: &str,
) -> Result<Option<Repository>, DbError> {
    let (owner, name) = place
        .split_once([':', '/'])
        .map_or((place, None), |(owner, name)| (owner, Some(name)));
    let repositories = &state.forge.repositories;
    let mut origins = vec![repo.clone()];
    origins.extend(
        repositories
            .visible(viewer, repo.fork_of.as_slice())
            .await?,
    );
    if let Some(found) = origins
        .iter()
        .find(|it| it.is_at(owner, name.unwrap_or(&it.name)))
    {
        return Ok(Some(found.clone()));
    }
    let mut criteria = vec![Criterion::Owner(owner.to_owned())];
    criteria.extend(name.map(|name| Criterion::Name(name.to_owned())));
    for origin in origins {
        let filter = Filter {
            fork_of: Some(origin.key),
            criteria: &criteria,
            ..Filter::default()
        };
        let first = Slice {
            limit: 1,
            offset: 0,
        };
        let mut found = repositories.list_uncounted(viewer, &filter, first).await?;
        if let Some(found) = found.pop() {
            return Ok(Some(found));
        }
    }
    Ok(None)
}

/// Compares the histories of two commits, reading the objects of both repositories as one store.
#[boxed::future]
pub async fn compare_across(
    base: &View,
    from: ObjectId,
    head: &View,
    to: ObjectId,
) -> Result<Comparison, ApiError> {
    let other = base.objects().await?;
    let borrow = head.run(move |services| Ok(Borrowed::new(services, &other)));
    let both = borrow.await??.objects;
    let read = head.run(move |services| compare(&both, &from, &to, services.cancel));
    Ok(read.await?)
}
