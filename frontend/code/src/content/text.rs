use crate::limits::COMMIT_TEXT_BYTES;

/// A name or message out of a commit as a client reads it: of one that was made to fill memory, the beginning.
pub(crate) fn truncate_lossy(text: &[u8]) -> String {
    String::from_utf8_lossy(&text[..text.len().min(COMMIT_TEXT_BYTES)]).into_owned()
}
