//! Committing changes to files.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use frontend_core::api::ApiError;
use frontend_core::new_commit::NewCommit;
use git_id::ObjectId;
use git_services::{FileEdit, edit_files};
use git_store::{CommitWriteError, CommitWriter, RefUpdate};

/// Makes one commit of file edits. Fails with `Busy` if the branch is not at `expected_head`.
#[boxed::future]
pub async fn commit_files(
    writer: &CommitWriter,
    commit: NewCommit,
    edits: Vec<FileEdit>,
    expected_head: Option<ObjectId>,
) -> Result<RefUpdate, CommitWriteError> {
    let write = writer.write(move |context| {
        let update = commit.create(context, |tree| {
            Ok(edit_files(context.draft, tree, edits.clone())?)
        })?;
        if expected_head.is_some() && update.old != expected_head {
            return Err(CommitWriteError::Busy { name: update.name });
        }
        Ok(update)
    });
    write.await
}

/// Decodes base64 that may contain line breaks.
pub fn decode_base64(content: &str) -> Result<Vec<u8>, ApiError> {
    let decoded = match content.contains(['\n', '\r']) {
        true => STANDARD.decode(content.replace(['\n', '\r'], "")),
        false => STANDARD.decode(content),
    };
    decoded.map_err(|error| ApiError::invalid(format!("content is not in base64: {error}")))
}
