use crate::limits::MAX_COMMIT_TEXT_BYTES;

/// Converts a commit's author name or message to UTF-8, truncated if it is oversized.
pub(crate) fn truncate_lossy(text: &[u8]) -> String {
    String::from_utf8_lossy(&text[..text.len().min(MAX_COMMIT_TEXT_BYTES)]).into_owned()
}
