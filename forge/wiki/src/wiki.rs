//! Reading a wiki.

use std::sync::Arc;

use domain::{Failure, Repository, Slice};
use git_id::ObjectId;
use git_pack::{Commit, Kind, Objects, ReadError};
use git_services::{LogOptions, Services as _};
use git_store::{GitStore, View};

use crate::error::WikiError;
use crate::index::{Index, Page};
use crate::limits::PAGE_BYTES;

/// A commit that changed a page.
#[derive(Clone, Debug)]
pub(crate) struct Revision {
    pub(crate) id: ObjectId,
    pub(crate) commit: Commit,
}

/// A wiki at one commit.
#[derive(Debug)]
pub(crate) struct Wiki {
    pub(crate) view: View,
    pub(crate) commit: ObjectId,
    pub(crate) index: Arc<Index>,
}

impl Wiki {
    /// Opens a repository's wiki at a commit, or at its default branch. Returns `None` if the wiki
    /// has no such commit.
    pub(crate) async fn open(
        git: &GitStore,
        repository: &Repository,
        commit: Option<ObjectId>,
    ) -> Result<Option<Self>, WikiError> {
        let Some((view, commit)) = open_view(git, repository, commit).await? else {
            return Ok(None);
        };
        let read = view.run(move |services| {
            let objects = services.objects;
            if objects
                .header(&commit)?
                .is_none_or(|it| it.kind != Kind::Commit)
            {
                return Ok(None);
            }
            let Some(Commit { tree, .. }) = objects.commit(&commit)? else {
                return Ok(None);
            };
            Index::read(services, &tree).map(Some)
        });
        Ok(read.await?.map(|index| Self {
            view,
            commit,
            index: Arc::new(index),
        }))
    }

    /// Reads a page's source.
    pub(crate) async fn read(&self, page: &Page) -> Result<Vec<u8>, WikiError> {
        let blob = page.blob;
        let content = self
            .view
            .read(move |objects| read_blob(objects, &blob, PAGE_BYTES as u64));
        content.await?.ok_or(WikiError::TooLarge)
    }

    /// Reads `_Sidebar` or `_Footer`, unless it is missing or too large.
    pub(crate) async fn fragment(
        &self,
        title: &str,
    ) -> Result<Option<(&Page, Vec<u8>)>, WikiError> {
        let Some(page) = self.index.by_title(title) else {
            return Ok(None);
        };
        match self.read(page).await {
            Err(WikiError::TooLarge) => Ok(None),
            content => Ok(Some((page, content?))),
        }
    }

    /// Lists the commits that changed a page's file, newest first.
    pub(crate) async fn history(
        &self,
        page: &Page,
        slice: Slice,
    ) -> Result<domain::Page<Revision>, WikiError> {
        let tip = self.commit;
        let options = LogOptions {
            path: page.path.clone().into_bytes(),
            skip: usize::try_from(slice.offset).unwrap_or(usize::MAX),
            limit: slice.limit as usize,
            ..LogOptions::default()
        };
        let history = self.view.run(move |services| {
            let mut items = Vec::new();
            for id in services.log(&tip, &options)?.commits {
                items.extend(
                    services
                        .objects
                        .commit(&id)?
                        .map(|commit| Revision { id, commit }),
                );
            }
            let total = services.count(&tip, &options.path)? as u64;
            Ok(domain::Page { items, total })
        });
        Ok(history.await?)
    }

    /// Returns the newest entry of a page's history, and the length of that.
    pub(crate) async fn newest_revision(
        &self,
        page: &Page,
    ) -> Result<domain::Page<Revision>, WikiError> {
        self.history(
            page,
            Slice {
                limit: 1,
                offset: 0,
            },
        )
        .await
    }

    /// Returns the commit that last changed each page. It is `None` if that is too far back.
    pub(crate) async fn last_changes(
        &self,
        pages: &[Page],
    ) -> Result<Vec<Option<Revision>>, WikiError> {
        let (tip, pages) = (self.commit, pages.to_vec());
        let changes = self.view.run(move |services| {
            let last_change = |page: &Page| {
                let (directory, name) = page.path.rsplit_once('/').unwrap_or(("", &page.path));
                let changes = services.last_changes(&tip, directory.as_bytes())?;
                let mut changes = changes.iter().flat_map(|changes| changes.iter());
                let change = changes.find(|change| change.entry.name == name.as_bytes());
                let Some(id) = change.and_then(|change| change.commit) else {
                    return Ok(None);
                };
                Ok(services
                    .objects
                    .commit(&id)?
                    .map(|commit| Revision { id, commit }))
            };
            pages.iter().map(last_change).collect()
        });
        Ok(changes.await?)
    }
}

/// Opens the wiki's git repository and picks the commit. Returns `None` if either is missing.
pub(crate) async fn open_view(
    git: &GitStore,
    repository: &Repository,
    commit: Option<ObjectId>,
) -> Result<Option<(View, ObjectId)>, WikiError> {
    match View::open(git, &repository.wiki()).await {
        Ok(view) => Ok(commit.or(view.refs().head_id()).map(|id| (view, id))),
        Err(error) if error.failure() == Failure::NotFound => Ok(None),
        Err(error) => Err(error.into()),
    }
}

/// Reads a blob, unless it is larger than `limit`.
pub(crate) fn read_blob(
    objects: &Objects,
    id: &ObjectId,
    limit: u64,
) -> Result<Option<Vec<u8>>, ReadError> {
    if objects.header(id)?.is_none_or(|header| header.size > limit) {
        return Ok(None);
    }
    Ok(objects.read(id)?.map(|object| object.data))
}
