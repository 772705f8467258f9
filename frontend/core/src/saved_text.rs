//! The description of a text whose pasted files another module keeps.

use domain::{AccountId, RepositoryKey, Unit};

/// A wiki page, the notes of a release or the description of a milestone, which its author may save.
#[derive(Clone, Copy, Debug)]
pub struct SavedText<'a> {
    /// The account that saves it.
    pub author: Option<AccountId>,
    /// Its repository.
    pub repository: RepositoryKey,
    /// The unit whose readers see it.
    pub unit: Unit,
    /// Whether only the unit's writers see it.
    pub is_draft: bool,
    /// Its Markdown.
    pub source: &'a str,
}
