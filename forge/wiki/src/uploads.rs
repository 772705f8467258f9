//! Keeping the pasted files that pages link to. A form, REST and git all change a wiki through a push.

use std::collections::HashSet;
use std::sync::Arc;

use domain::{AccountId, Unit};
use frontend_core::{AppState, SavedText};
use frontend_ui::CrossLinks;
use platform_db::Batch;
use platform_jobs::{JobError, Progress, RefsPushed};

use crate::error::WikiError;
use crate::wiki::Wiki;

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
        let Some(wiki) = Wiki::open(&state.git, &repository, new)
            .await?
            .filter(|_| new.is_some())
        else {
            continue;
        };
        let before = Wiki::open(&state.git, &repository, old)
            .await?
            .filter(|_| old.is_some());
        let known: HashSet<_> = before
            .iter()
            .flat_map(|it| it.index.pages())
            .map(|it| it.blob)
            .collect();
        for page in wiki.index.pages() {
            if known.contains(&page.blob) {
                continue;
            }
            let content = match wiki.read(page).await {
                Err(WikiError::TooLarge) => continue,
                content => content?,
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
