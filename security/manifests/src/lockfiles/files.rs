//! The files of a commit, for manifests that refer to other files.

use std::cell::{Cell, RefCell};
use std::collections::{BTreeSet, HashMap};
use std::rc::Rc;

use scan_core::{SkipReason, Skipped, TextFile};

use super::Parsed;

/// The most bytes of manifests, other than lockfiles, that are kept in memory.
const KEPT_BYTES: usize = 64 << 20;

/// The files of one commit.
pub struct Files<'a> {
    pub(super) paths: &'a BTreeSet<String>,
    load: &'a dyn Fn(&str) -> Result<TextFile, Skipped>,
    kept: RefCell<HashMap<String, Rc<TextFile>>>,
    kept_bytes: Cell<usize>,
    consulted: RefCell<BTreeSet<String>>,
}

impl<'a> Files<'a> {
    /// Creates the set. `load` is called only for one of `paths`.
    pub fn new(
        paths: &'a BTreeSet<String>,
        load: &'a dyn Fn(&str) -> Result<TextFile, Skipped>,
    ) -> Self {
        Self {
            paths,
            load,
            kept: RefCell::default(),
            kept_bytes: Cell::new(0),
            consulted: RefCell::default(),
        }
    }

    /// Returns the paths that were read or looked for since the last call, whether or not they exist.
    pub fn take_consulted(&self) -> BTreeSet<String> {
        self.consulted.take()
    }

    pub(super) fn has(&self, path: &str) -> bool {
        self.consulted.borrow_mut().insert(path.to_owned());
        self.paths.contains(path)
    }

    /// Reads a file without keeping it.
    pub(super) fn load(&self, path: &str) -> Result<TextFile, Skipped> {
        if !self.has(path) {
            return Err(Skipped::new(path, SkipReason::Unresolved).because("no such file"));
        }
        let mut file = (self.load)(path)?;
        // Gradle and pip end a line, and so a comment, at a lone carriage return.
        if file.text().contains('\r') {
            file = TextFile::new(path, &file.text().replace('\r', "\n"));
        }
        super::refuse_conflict(&file)?;
        Ok(file)
    }

    /// Reads a file and keeps it.
    pub(super) fn get(&self, path: &str) -> Result<Rc<TextFile>, Skipped> {
        if self.has(path)
            && let Some(file) = self.kept.borrow().get(path)
        {
            return Ok(Rc::clone(file));
        }
        let file = Rc::new(self.load(path)?);
        let total = self.kept_bytes.get() + file.text().len();
        if total > KEPT_BYTES {
            let detail = format!("the manifests together exceed {} MiB", KEPT_BYTES >> 20);
            return Err(Skipped::new(path, SkipReason::TooLarge).because(detail));
        }
        self.kept_bytes.set(total);
        self.kept
            .borrow_mut()
            .insert(path.to_owned(), Rc::clone(&file));
        Ok(file)
    }

    /// Like [`Self::get`], with a parser's type of error.
    pub(super) fn require(&self, path: &str) -> Parsed<Rc<TextFile>> {
        self.get(path).map_err(|it| it.to_string().into())
    }

    /// Returns the file of this name that is beside `path`, or nearest above it.
    pub(super) fn nearest(&self, path: &str, name: &str) -> Option<String> {
        ancestors(path)
            .map(|it| format!("{it}{name}"))
            .find(|it| self.has(it))
    }

    /// Returns the paths that start with a prefix.
    pub(super) fn below<'b>(&'b self, prefix: &'b str) -> impl Iterator<Item = &'b String> {
        self.paths
            .range(prefix.to_owned()..)
            .take_while(move |it| it.starts_with(prefix))
    }
}

/// Splits a path after its last slash.
pub(super) fn split(path: &str) -> (&str, &str) {
    path.split_at(path.rfind('/').map_or(0, |at| at + 1))
}

/// Returns the directories above a file, the nearest first. All but the root end with a slash.
pub(super) fn ancestors(path: &str) -> impl Iterator<Item = &str> {
    path.rmatch_indices('/')
        .map(|(at, _)| &path[..=at])
        .chain([""])
}

/// Resolves a reference in the file at `path`, unless it leaves the repository. `/` is the repository's root.
pub(super) fn join(path: &str, reference: &str) -> Option<String> {
    let directory = if reference.starts_with('/') {
        ""
    } else {
        split(path).0
    };
    let mut segments = Vec::new();
    for segment in directory.split('/').chain(reference.split(['/', '\\'])) {
        match segment {
            "" | "." => {}
            ".." => _ = segments.pop()?,
            name => segments.push(name),
        }
    }
    Some(segments.join("/"))
}
