//! Saving and deleting pages. Each change is one commit on the wiki's default branch.

use frontend_core::new_commit::{NewCommit, now, signature};
use frontend_core::permission::Write;
use git_id::ObjectId;
use git_services::{EditError, FileAction, FileEdit, PathText, edit_files};
use git_store::CommitWriteError;

use crate::context::Context;
use crate::error::WikiError;
use crate::index::{Index, Page};
use crate::limits::{MESSAGE_BYTES, PAGE_BYTES};
use crate::name::{check_title, file_name};

/// A new version of a page.
#[derive(Clone, Copy, Debug)]
pub(crate) struct PageEdit<'a> {
    /// The page to change or rename; `None` creates one.
    pub(crate) page: Option<&'a Page>,
    /// The blob that the edit is based on. The edit fails if the page has changed since.
    pub(crate) base: Option<ObjectId>,
    pub(crate) title: &'a str,
    /// The source; `None` keeps it.
    pub(crate) content: Option<&'a [u8]>,
    /// The commit message; may be empty.
    pub(crate) message: &'a str,
}

/// Saves a page, creating the wiki if needed. Returns the commit, or `None` if nothing changed.
pub(crate) async fn save(
    context: &Context<Write>,
    edit: PageEdit<'_>,
) -> Result<Option<ObjectId>, WikiError> {
    let (title, path) = match edit.page {
        Some(page) if page.title == edit.title.trim() => (page.title.as_str(), page.path.clone()),
        page => {
            let title = check_title(edit.title)?;
            let directory = page.map_or("", Page::directory);
            (title, format!("{directory}{}", file_name(title)))
        }
    };
    if edit
        .content
        .is_some_and(|content| content.len() > PAGE_BYTES)
    {
        let message = format!("a page has at most {} MiB", PAGE_BYTES >> 20);
        return Err(WikiError::invalid("content", message));
    }
    let content = edit.content.map(<[u8]>::to_vec);
    let (action, summary) = match edit.page {
        None => {
            let content = content.unwrap_or_default();
            (FileAction::Create { content }, format!("Add {title}"))
        }
        Some(page) => {
            let from = Some(page.path.clone().into_bytes());
            let summary = match page.path == path {
                true => format!("Update {title}"),
                false => format!("Rename {} to {title}", page.title),
            };
            (FileAction::Update { content, from }, summary)
        }
    };
    let message = Some(edit.message.trim()).filter(|message| !message.is_empty());
    let old_path = edit.page.map(|page| page.path.clone());
    let claimed_title = (old_path.as_ref() != Some(&path)).then(|| title.to_owned());
    let file = FileEdit {
        path: path.into_bytes(),
        action,
        expected: edit.base,
    };
    let is_taken = move |index: &Index| {
        let other = claimed_title
            .as_ref()
            .and_then(|title| index.by_title(title));
        other.is_some_and(|other| Some(&other.path) != old_path.as_ref())
    };
    commit(context, file, message.unwrap_or(&summary), is_taken).await
}

/// Deletes a page, unless it has another blob than `expected`.
pub(crate) async fn delete(
    context: &Context<Write>,
    page: &Page,
    expected: Option<ObjectId>,
) -> Result<(), WikiError> {
    let file = FileEdit {
        path: page.path.clone().into_bytes(),
        action: FileAction::Delete,
        expected,
    };
    let message = format!("Delete {}", page.title).replace(char::is_control, " ");
    commit(context, file, &message, |_| false).await.map(drop)
}

/// Commits one file edit, unless `is_taken` finds its title in the tree that it is applied to.
async fn commit(
    context: &Context<Write>,
    file: FileEdit,
    message: &str,
    is_taken: impl Fn(&Index) -> bool + Send + Sync + 'static,
) -> Result<Option<ObjectId>, WikiError> {
    if message.len() > MESSAGE_BYTES || message.contains('\0') {
        let problem = format!("a message has at most {MESSAGE_BYTES} bytes and no NUL characters");
        return Err(WikiError::invalid("message", problem));
    }
    let (state, writer) = (&context.state, context.writer());
    let author = signature(writer.viewer.user().ok_or(WikiError::NotFound)?, now(state));
    let commit = NewCommit::on_default_branch(author, message);
    state
        .forge
        .repositories
        .ensure_wiki(&writer.repository)
        .await?;
    let write = writer.write(move |context| {
        commit.create(context, |tree| {
            let has_commits = context.refs.head_id().is_some();
            if has_commits && is_taken(&Index::read(context.services, tree)?) {
                let path = PathText(file.path.clone());
                return Err(EditError::Exists { path }.into());
            }
            let new = edit_files(context.draft, tree, vec![file.clone()])?;
            (new != *tree)
                .then_some(new)
                .ok_or(CommitWriteError::NoChanges)
        })
    });
    match write.await {
        Ok(update) => Ok(update.new),
        Err(CommitWriteError::NoChanges) => Ok(None),
        Err(CommitWriteError::Edit(EditError::Exists { .. } | EditError::InTheWay { .. })) => Err(
            WikiError::invalid("title", "a page with this title already exists"),
        ),
        Err(CommitWriteError::Edit(EditError::Changed { .. } | EditError::Missing { .. })) => {
            Err(WikiError::Conflict)
        }
        Err(error) => Err(error.into()),
    }
}
