//! Git's strict checks of single objects. Message ids are those of git-fsck(1).
//!
//! A check finds every problem of an object, so that an accepted one cannot hide another.
//! [`FsckPolicy`] decides which of them refuse a pack.
//!
//! Whether referenced objects exist is not judged here but by
//! [`crate::check_connected`].

mod commit;
mod config;
mod dot_names;
mod gitmodules;
mod headers;
mod policy;
mod problem;
pub(crate) mod submodules;
mod tag;
mod tree;
mod url;

use git_id::{HashKind, ObjectId};

pub(crate) use policy::FsckWarnings;
pub use policy::{FsckPolicy, FsckWarning, UnknownCheck};
pub(crate) use problem::Problems;
pub use problem::{FsckProblem, Severity};

use crate::Kind;

/// The longest line of a `.gitattributes` file, git's limit.
const MAX_ATTRIBUTES_LINE: usize = 2048;

/// The largest `.gitattributes` file in bytes, git's limit.
const MAX_ATTRIBUTES_BYTES: u64 = 100 << 20;

/// The largest `.gitmodules` file in bytes that is looked into.
const MAX_MODULES_BYTES: u64 = 100 << 20;

/// What a blob is, by the name that some tree gives it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) enum SpecialFile {
    Modules,
    Attributes,
}

impl SpecialFile {
    /// What to report if the blob is not there.
    pub(crate) const fn missing(self) -> FsckProblem {
        match self {
            Self::Modules => FsckProblem::GitmodulesMissing,
            Self::Attributes => FsckProblem::GitattributesMissing,
        }
    }

    /// What to report if it is something else than a blob.
    pub(crate) const fn not_a_blob(self) -> FsckProblem {
        match self {
            Self::Modules => FsckProblem::GitmodulesBlob,
            Self::Attributes => FsckProblem::GitattributesBlob,
        }
    }

    /// What to report if it is larger than [`SpecialFile::limit`].
    pub(crate) const fn too_large(self) -> FsckProblem {
        match self {
            Self::Modules => FsckProblem::GitmodulesLarge,
            Self::Attributes => FsckProblem::GitattributesLarge,
        }
    }

    /// The most bytes such a file may have.
    pub(crate) const fn limit(self) -> u64 {
        match self {
            Self::Modules => MAX_MODULES_BYTES,
            Self::Attributes => MAX_ATTRIBUTES_BYTES,
        }
    }
}

/// Checks an object other than a blob. Blobs that trees name `.gitmodules` or
/// `.gitattributes` are handed to `special`, to be checked by [`check_special`].
pub(crate) fn check_object(
    kind: Kind,
    data: &[u8],
    hash: HashKind,
    special: &mut dyn FnMut(SpecialFile, ObjectId),
) -> Problems {
    let mut problems = Problems::default();
    let parsed = match kind {
        Kind::Blob => Ok(()),
        Kind::Tree => tree::check_tree(data, hash, special, &mut problems),
        Kind::Commit => commit::check_commit(data, hash, &mut problems),
        Kind::Tag => tag::check_tag(data, hash, &mut problems),
    };
    problems.add_error(parsed);
    problems
}

/// Checks the content of a blob that has a special name.
pub(crate) fn check_special(file: SpecialFile, data: &[u8]) -> Problems {
    let mut problems = Problems::default();
    match file {
        SpecialFile::Modules => gitmodules::check_gitmodules(data, &mut problems),
        SpecialFile::Attributes => {
            let text = data.split(|byte| *byte == 0).next().unwrap_or_default();
            let mut lines = text.split(|byte| *byte == b'\n');
            let has_long_line = lines.any(|line| line.len() >= MAX_ATTRIBUTES_LINE);
            problems.add_if(has_long_line, FsckProblem::GitattributesLineLength);
        }
    }
    problems
}
