//! Committing changes to files.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use domain::lfs::LfsObject;
use frontend_content::{TreeNode, read_pointer};
use frontend_core::api::ApiError;
use frontend_core::new_commit::{NewCommit, branch_name};
use git_id::ObjectId;
use git_pack::{DraftError, Objects, ReadError};
use git_services::limits::DRAFT_BYTES;
use git_services::{FileAction, FileEdit, is_lfs_path};
use git_store::{CommitWriteError, CommitWriter, RefUpdate, View};

/// Makes one commit of file edits. Fails with `Busy` if the branch is not at `expected_head`.
#[boxed::future]
pub async fn commit_files(
    writer: &CommitWriter,
    commit: NewCommit,
    mut edits: Vec<FileEdit>,
    expected_head: Option<ObjectId>,
) -> Result<RefUpdate, CommitWriteError> {
    load_moved_objects(writer, &commit, &mut edits).await?;
    let write = writer.write_files(move |context, edited| {
        let update = commit.create(context, |tree| edited.edit(context, tree, edits.clone()))?;
        if expected_head.is_some() && update.old != expected_head {
            return Err(CommitWriteError::Busy { name: update.name });
        }
        Ok(update)
    });
    write.await
}

/// Gives their content to the LFS files that move to a path outside LFS, where a pointer would stay a
/// pointer in every checkout.
async fn load_moved_objects(
    writer: &CommitWriter,
    commit: &NewCommit,
    edits: &mut [FileEdit],
) -> Result<(), CommitWriteError> {
    let source = |edit: &FileEdit| match &edit.action {
        FileAction::Update {
            content: None,
            from,
        } => from.clone(),
        _ => None,
    };
    if !edits.iter().any(|edit| source(edit).is_some()) {
        return Ok(());
    }
    let view = View::open(&writer.store, &writer.repository).await?;
    let tip = match &commit.branch {
        Some(branch) => view.refs().get(&branch_name(branch)?).map(|tip| tip.id),
        None => view.refs().head_id(),
    };
    let mut budget = DRAFT_BYTES;
    for edit in edits {
        let (Some(tip), Some(from), to) = (tip, source(edit), edit.path.clone()) else {
            continue;
        };
        let read = view.read(move |objects| pointer_leaving_lfs(objects, &tip, &from, &to));
        let Some((blob, pointer)) = read.await? else {
            continue;
        };
        let too_large = DraftError::TooLarge { limit: DRAFT_BYTES };
        budget = budget.checked_sub(pointer.size).ok_or(too_large)?;
        if let FileAction::Update { content, .. } = &mut edit.action {
            *content = writer.read_lfs_object(pointer, pointer.size).await?;
            edit.expected.get_or_insert(blob);
        }
    }
    Ok(())
}

/// Returns the blob and the object of the pointer at `from`, if LFS tracks that path but not `to`.
fn pointer_leaving_lfs(
    objects: &Objects,
    commit: &ObjectId,
    from: &[u8],
    to: &[u8],
) -> Result<Option<(ObjectId, LfsObject)>, ReadError> {
    let Some(TreeNode { id: tree, .. }) = TreeNode::root(objects, commit)? else {
        return Ok(None);
    };
    let is_leaving = is_lfs_path(objects, &tree, from)? && !is_lfs_path(objects, &tree, to)?;
    let Some(file) = objects.entry_at_path(&tree, from)?.filter(|_| is_leaving) else {
        return Ok(None);
    };
    Ok(read_pointer(objects, &file.id)?.map(|pointer| (file.id, pointer)))
}

/// Decodes base64 that may contain line breaks.
pub fn decode_base64(content: &str) -> Result<Vec<u8>, ApiError> {
    let decoded = match content.contains(['\n', '\r']) {
        true => STANDARD.decode(content.replace(['\n', '\r'], "")),
        false => STANDARD.decode(content),
    };
    decoded.map_err(|error| ApiError::invalid(format!("content is not in base64: {error}")))
}
