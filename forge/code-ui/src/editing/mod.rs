//! Merges an edit of a file or wiki page with what others have committed since the editor was opened.
//!
//! The form keeps the user's text and its base until the commit succeeds, and each submission merges
//! again. A resolution or confirmation names what it was given for, so it never covers a later change.

mod renames;
mod stored_text;
mod text_edit;

pub use renames::find_rename;
pub use stored_text::StoredText;
pub use text_edit::{Current, MERGED_MESSAGE, MergedEdit, SAVE_ATTEMPTS, TextEdit, Versions};
