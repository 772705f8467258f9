//! Decodes the text of commits for display.

use frontend_markup::text::{decode_labelled, decode_lossy};
use git_id::ObjectId;
use git_pack::{Commit, Objects, ReadError};

use crate::limits::MAX_COMMIT_TEXT_BYTES;

/// Converts an author's name or a message to UTF-8, truncated if it is oversized.
pub fn truncate_lossy(text: &[u8]) -> String {
    let text = decode_lossy(text);
    text[..text.floor_char_boundary(MAX_COMMIT_TEXT_BYTES)].to_owned()
}

/// Reads a commit, with its message, names and addresses converted to UTF-8.
pub fn read_decoded_commit(objects: &Objects, id: &ObjectId) -> Result<Option<Commit>, ReadError> {
    let Some(mut commit) = objects.commit(id)? else {
        return Ok(None);
    };
    let label = commit.encoding.take();
    for text in [
        &mut commit.message,
        &mut commit.author.name,
        &mut commit.author.email,
        &mut commit.committer.name,
        &mut commit.committer.email,
    ] {
        *text = decode_labelled(text, label.as_deref())
            .into_owned()
            .into_bytes();
    }
    Ok(Some(commit))
}
