//! Merges an edit with the current version of its page.

use frontend_code_ui::editing::{Current, MergedEdit, StoredText, TextEdit, Versions, find_rename};
use frontend_core::permission::Write;
use git_id::ObjectId;

use crate::context::Context;
use crate::error::WikiError;
use crate::index::Page;
use crate::limits::PAGE_BYTES;
use crate::name::{key, title_of_slug};
use crate::wiki::{Wiki, read_blob};

/// Merges an edit, and returns the page that the result replaces. The slug of a new page is empty.
pub(super) async fn merge(
    context: &Context<Write>,
    wiki: Option<&Wiki>,
    slug: &str,
    edit: &TextEdit,
) -> Result<(MergedEdit, Option<Page>), WikiError> {
    let mut edit = edit.clone();
    edit.name = edit.name.trim().to_owned();
    let mut versions = Versions {
        base_name: title_of_slug(slug),
        ..Versions::default()
    };
    let Some(wiki) = wiki.filter(|_| !slug.is_empty()) else {
        return Ok((edit.merge(&versions), None));
    };
    let mut page = wiki.index.by_slug(slug);
    if let Some(page) = page {
        versions.base_name.clone_from(&page.title);
    }
    if let Some(commit) = edit.commit.filter(|commit| *commit != wiki.commit)
        && let Some(old) = context.open(Some(commit)).await?
        && let Some(old) = old.index.by_slug(slug)
    {
        versions.base_name.clone_from(&old.title);
        if page.is_none() {
            let (commits, path) = ([commit, wiki.commit], old.path.clone());
            let renamed = wiki
                .view
                .run(move |services| find_rename(services, commits, &path))
                .await?;
            page = renamed.and_then(|file| {
                wiki.index
                    .pages()
                    .iter()
                    .find(|it| it.path.as_bytes() == file.path)
            });
        }
    }
    // A new page under another title does not replace one that was created at this address.
    let page = page.filter(|page| edit.base.is_some() || key(&page.title) == key(&edit.name));
    if let Some(page) = page {
        versions.current = Some(Current {
            name: page.title.clone(),
            id: page.blob,
            text: read(wiki, page.blob).await?,
        });
    }
    if let Some(base) = edit
        .base
        .filter(|base| page.is_none_or(|it| it.blob != *base))
    {
        versions.base = read(wiki, base).await?;
    }
    let merged = wiki.view.read(move |_| Ok(edit.merge(&versions))).await?;
    Ok((merged, page.cloned()))
}

async fn read(wiki: &Wiki, blob: ObjectId) -> Result<Option<StoredText>, WikiError> {
    let text = wiki.view.read(move |objects| {
        Ok(read_blob(objects, &blob, PAGE_BYTES as u64)?
            .and_then(|bytes| StoredText::decode(&bytes)))
    });
    Ok(text.await?)
}
