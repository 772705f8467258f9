//! The rows of the index.

/// The bits of a file's or a content's flags.
pub(crate) mod flags {
    /// It is prose or data.
    pub(crate) const NOT_CODE: i64 = 1;
    pub(crate) const TEST: i64 = 2;
    pub(crate) const VENDORED: i64 = 4;
    pub(crate) const GENERATED: i64 = 8;
    /// Its content is not stored.
    pub(crate) const UNSEARCHED: i64 = 16;
}

/// The number of tiers. Results are ordered by tier first.
pub(crate) const TIERS: i64 = 5;

/// Returns the tier of a file: source, prose and data, tests, vendored, generated.
pub(super) fn tier(flags: i64) -> i64 {
    let ranked = flags & !flags::UNSEARCHED;
    (i64::BITS - ranked.leading_zeros()).into()
}

/// The identity of a content.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct BlobKey {
    /// The blob's object id.
    pub object: Vec<u8>,
    /// Whatever else determines its definitions, such as the file's extension.
    pub variant: String,
}

/// The text of a blob.
#[derive(Clone, Debug, Default)]
pub struct Content {
    /// The decoded text.
    pub text: String,
    /// Its definitions.
    pub symbols: Vec<Symbol>,
    /// Whether the text shows that a program wrote it.
    pub is_generated: bool,
}

/// A definition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Symbol {
    /// Its name.
    pub name: String,
    /// The kind of the definition.
    pub kind: String,
    /// The type or module that it belongs to.
    pub container: Option<String>,
    /// The line of its name, from 1.
    pub line: u32,
}

/// The new state of a path.
#[derive(Clone, Debug)]
pub struct FileChange {
    /// The path.
    pub path: String,
    /// The file, or `None` if it was removed.
    pub file: Option<NewFile>,
}

/// A file to store. Its content must be in the index.
#[derive(Clone, Debug)]
pub struct NewFile {
    /// Its content.
    pub blob: BlobKey,
    /// Its language.
    pub language: Option<String>,
    /// The inputs of its rank.
    pub kind: FileKind,
}

/// The properties of a file that lower its rank.
#[derive(Clone, Copy, Debug, Default)]
pub struct FileKind {
    /// Whether it is prose or data.
    pub is_not_code: bool,
    /// Whether it is a test or an example.
    pub is_test: bool,
    /// Whether it is a copy of another project's code.
    pub is_vendored: bool,
    /// Whether a program wrote it.
    pub is_generated: bool,
}

impl FileKind {
    pub(super) fn flags(self) -> i64 {
        (i64::from(self.is_not_code) * flags::NOT_CODE)
            | (i64::from(self.is_test) * flags::TEST)
            | (i64::from(self.is_vendored) * flags::VENDORED)
            | (i64::from(self.is_generated) * flags::GENERATED)
    }
}

/// The commit at which a repository is indexed.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RepositoryState {
    /// The caller's id of the repository.
    pub id: i64,
    /// The caller's text by which it notices changes.
    pub stamp: String,
    /// The commit's id; empty if there is none.
    pub commit: Vec<u8>,
    /// The id of the commit's tree.
    pub tree: Vec<u8>,
    /// Whether some of its files were left out.
    pub is_truncated: bool,
    /// Whether [`Index::export`](crate::Index::export) includes it.
    pub is_exportable: bool,
}

/// Counts of a repository's files.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Totals {
    /// The files that are found only by their paths.
    pub unsearched: u64,
}
