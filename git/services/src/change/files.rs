use std::fmt;

use git_id::ObjectId;
use git_pack::{Draft, Kind};

use super::ChangeError;
use super::editor::{InTheWay, TreeEditor};
use crate::limits::DIFF_DEPTH;
use crate::merge::Version;
use crate::mode::Mode;

/// What is to be done with one file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FileEdit {
    /// Where the file is, or will be.
    pub path: Vec<u8>,
    /// What is done.
    pub action: FileAction,
    /// The content that the file must have now, for changes and deletions.
    pub expected: Option<ObjectId>,
}

/// What is done with a file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum FileAction {
    /// Makes a new file.
    Create {
        /// What is in it.
        content: Vec<u8>,
    },
    /// Changes a file, moves it, or both.
    Update {
        /// What is in it, if that changes.
        content: Option<Vec<u8>>,
        /// Where it is now, if it moves.
        from: Option<Vec<u8>>,
    },
    /// Writes a file, whether there is one or not.
    Write {
        /// What is in it.
        content: Vec<u8>,
    },
    /// Deletes a file.
    Delete,
}

/// Why files are not changed. Nothing was.
#[derive(Debug, thiserror::Error)]
pub enum EditError {
    /// The change cannot be made at all.
    #[error(transparent)]
    Change(#[from] ChangeError),
    /// A path that no file can have.
    #[error("{path} is not a valid file path: {reason}")]
    Path {
        /// The path.
        path: PathText,
        /// What is wrong with it.
        reason: &'static str,
    },
    /// A new file, where there is one.
    #[error("{path} exists already: to change it, send the sha that it has now")]
    Exists {
        /// The path.
        path: PathText,
    },
    /// A file that does not exist.
    #[error("there is no file {path}")]
    Missing {
        /// The path.
        path: PathText,
    },
    /// A file that has another content than the caller knows.
    #[error("{path} has changed: its sha is {actual} now; read it again and resend your change")]
    Changed {
        /// The path.
        path: PathText,
        /// What it has now.
        actual: ObjectId,
    },
    /// A file is where a directory would have to be, or the other way round.
    #[error("{path} is in the way")]
    InTheWay {
        /// What is there.
        path: PathText,
    },
}

/// A path as people read it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PathText(pub Vec<u8>);

impl fmt::Display for PathText {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?}", String::from_utf8_lossy(&self.0))
    }
}

impl From<InTheWay> for EditError {
    fn from(found: InTheWay) -> Self {
        Self::InTheWay {
            path: PathText(found.path),
        }
    }
}

/// Changes files of a tree, one after the other, and gives the new tree. All or nothing.
///
/// # Errors
///
/// See [`EditError`].
pub fn edit_files(
    draft: &Draft,
    tree: &ObjectId,
    edits: Vec<FileEdit>,
) -> Result<ObjectId, EditError> {
    let mut editor = TreeEditor::new(draft, tree)?;
    for edit in edits {
        check_path(&edit.path)?;
        apply(draft, &mut editor, edit)?;
    }
    Ok(editor.write()?)
}

/// Sets the entries at some paths to existing objects, replacing whatever is there, and returns the new tree.
/// `None` removes an entry. The caller has checked that the objects exist and fit their modes.
///
/// # Errors
///
/// See [`EditError`].
pub fn set_entries(
    draft: &Draft,
    tree: &ObjectId,
    entries: &[(Vec<u8>, Option<Version>)],
) -> Result<ObjectId, EditError> {
    let mut editor = TreeEditor::new(draft, tree)?;
    for (path, version) in entries {
        check_path(path)?;
        if version.is_none() && editor.get(path)?.is_none() {
            return Err(missing(path));
        }
        editor.remove(path)?;
        if let Some(version) = version {
            editor.put(path, *version)??;
        }
    }
    Ok(editor.write()?)
}

fn apply(draft: &Draft, editor: &mut TreeEditor<'_>, edit: FileEdit) -> Result<(), EditError> {
    let FileEdit {
        path,
        action,
        expected,
    } = edit;
    let make = |content| -> Result<ObjectId, ChangeError> { Ok(draft.make(Kind::Blob, content)?) };
    let there = editor.get(&path)?;
    let file = |id, mode| Version { mode, id };
    match action {
        FileAction::Create { content } => {
            if there.is_some() {
                return Err(EditError::Exists {
                    path: PathText(path),
                });
            }
            editor.put(&path, file(make(content)?, Mode::File))??;
        }
        FileAction::Write { content } => {
            let mode = existing(there, &path, expected)?.map_or(Mode::File, |version| version.mode);
            editor.put(&path, file(make(content)?, mode))??;
        }
        FileAction::Delete => {
            if existing(there, &path, expected)?.is_none() {
                return Err(missing(&path));
            }
            editor.remove(&path)?;
        }
        FileAction::Update { content, from } => {
            let from = from.filter(|from| *from != path);
            let source = from.as_ref().unwrap_or(&path);
            check_path(source)?;
            let old = existing(editor.get(source)?, source, expected)?;
            let old = old.ok_or_else(|| missing(source))?;
            if let Some(from) = &from {
                if there.is_some() {
                    return Err(EditError::Exists {
                        path: PathText(path),
                    });
                }
                editor.remove(from)?;
            }
            let new = match content {
                // A link that gets a content is a link with another target.
                Some(content) => file(make(content)?, old.mode),
                None => old,
            };
            editor.put(&path, new)??;
        }
    }
    Ok(())
}

fn missing(path: &[u8]) -> EditError {
    EditError::Missing {
        path: PathText(path.to_vec()),
    }
}

/// The file that is there, which must be one, with the content that the caller knows.
fn existing(
    there: Option<Version>,
    path: &[u8],
    expected: Option<ObjectId>,
) -> Result<Option<Version>, EditError> {
    let path = || PathText(path.to_vec());
    let Some(version) = there else {
        return Ok(None);
    };
    if matches!(version.mode, Mode::Directory | Mode::Submodule) {
        return Err(EditError::InTheWay { path: path() });
    }
    if expected.is_some_and(|expected| expected != version.id) {
        return Err(EditError::Changed {
            path: path(),
            actual: version.id,
        });
    }
    Ok(Some(version))
}

/// The longest path, in bytes, as most systems have it.
const PATH_BYTES: usize = 4096;

/// Refuses paths that git would not check out.
pub(super) fn check_path(path: &[u8]) -> Result<(), EditError> {
    let mut parts = path.split(|byte| *byte == b'/');
    let reason = if path.is_empty() {
        "it is empty"
    } else if path.len() > PATH_BYTES {
        "it is too long"
    } else if path.contains(&0) {
        "it has a NUL"
    } else if parts.clone().any(<[u8]>::is_empty) {
        "it has an empty part"
    } else if parts.clone().any(|part| part == b"." || part == b"..") {
        "it has a part that is \".\" or \"..\""
    } else if parts.clone().count() > DIFF_DEPTH {
        "it is nested too deep"
    } else if parts.any(|part| part.eq_ignore_ascii_case(b".git")) {
        "git keeps its own files there"
    } else {
        return Ok(());
    };
    Err(EditError::Path {
        path: PathText(path.to_vec()),
        reason,
    })
}
