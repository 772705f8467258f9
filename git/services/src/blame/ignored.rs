//! The commits that a repository asks blame to skip.

use std::collections::HashSet;

use git_id::ObjectId;
use git_pack::{Objects, ReadError};

use crate::limits::IGNORE_REVS_BYTES;
use crate::tree::{RootFile, read_root_file};

/// The largest tag that is followed to its commit, which bounds the cost of a line.
const MAX_TAG_BYTES: u64 = 16 << 10;

/// The name of the file, in the root directory, that lists the commits to skip.
pub const IGNORE_REVS_FILE: &str = ".git-blame-ignore-revs";

/// The content of [`IGNORE_REVS_FILE`].
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct IgnoredRevisions {
    /// The listed commits. The repository need not have them.
    pub commits: HashSet<ObjectId>,
    /// The reason why the file or a part of it has no effect.
    pub problem: Option<IgnoreRevsProblem>,
}

/// A fault of [`IGNORE_REVS_FILE`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum IgnoreRevsProblem {
    /// It is larger than [`IGNORE_REVS_BYTES`], and is not read.
    TooLarge,
    /// Some lines are neither a full id nor a comment. The others apply.
    InvalidLines {
        /// The number of the first one, counted from 1.
        first: usize,
        /// How many there are.
        count: usize,
    },
}

impl IgnoredRevisions {
    /// Reads the file of a commit. Without one, nothing is ignored.
    ///
    /// # Errors
    ///
    /// An object is missing or damaged.
    pub fn read(objects: &Objects, commit: &ObjectId) -> Result<Self, ReadError> {
        let mut ignored = Self::default();
        let name = IGNORE_REVS_FILE.as_bytes();
        let mut text = match read_root_file(objects, commit, name, IGNORE_REVS_BYTES)? {
            RootFile::Content(text) => text,
            RootFile::Absent => return Ok(ignored),
            RootFile::TooLarge => {
                ignored.problem = Some(IgnoreRevsProblem::TooLarge);
                return Ok(ignored);
            }
        };
        // Windows PowerShell's `>>` writes UTF-16, even into a file that is in UTF-8.
        text.retain(|byte| *byte != 0);
        let text = String::from_utf8_lossy(&text).replace("\r\n", "\n");
        let (mut first, mut count) = (None, 0);
        for (index, line) in text.split(['\n', '\r']).enumerate() {
            let entry = line.split('#').next().unwrap_or_default();
            // This also removes byte order marks and other invisible characters.
            let entry = entry.trim_matches(|character: char| !character.is_ascii_graphic());
            match entry.to_ascii_lowercase().parse::<ObjectId>() {
                Ok(id) if id.kind() == objects.hash() => {
                    let is_tag = objects.header(&id)?.is_some_and(|it| {
                        it.kind == git_pack::Kind::Tag && it.size <= MAX_TAG_BYTES
                    });
                    let tag = if is_tag { objects.tag(&id)? } else { None };
                    ignored.commits.insert(tag.map_or(id, |tag| tag.target));
                }
                _ if entry.is_empty() => {}
                _ => {
                    first.get_or_insert(index + 1);
                    count += 1;
                }
            }
        }
        ignored.problem = first.map(|first| IgnoreRevsProblem::InvalidLines { first, count });
        Ok(ignored)
    }
}
