//! Turns commits, blobs and object ids into text for display.

use frontend_markup::text::{decode, decode_labelled, decode_lossy};
use git_id::ObjectId;
use git_pack::{Commit, Objects, ReadError};
use git_services::limits::DIFF_BYTES;
use git_services::{Mode, Side};

use crate::limits::MAX_COMMIT_TEXT_BYTES;
use crate::tree::read_blob;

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

/// Abbreviates an object id.
pub fn short_id(id: &ObjectId) -> String {
    let mut text = id.to_string();
    text.truncate(10);
    text
}

/// Reads and decodes one side of a change. Returns `None` if it is binary or too large.
pub fn read_text(objects: &Objects, side: Option<&Side>) -> Result<Option<String>, ReadError> {
    Ok(match side {
        None => Some(String::new()),
        Some(side) if side.mode == Mode::Submodule => {
            Some(format!("Subproject commit {}\n", side.id))
        }
        Some(side) => read_decoded(objects, &side.id)?,
    })
}

/// Reads and decodes a blob. Returns `None` if it is binary or too large for a diff.
pub fn read_decoded(objects: &Objects, blob: &ObjectId) -> Result<Option<String>, ReadError> {
    let content = read_blob(objects, blob, DIFF_BYTES)?;
    Ok(content.and_then(|content| Some(decode(&content)?.text.into_owned())))
}
