use std::collections::HashSet;
use std::io::Write;
use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use git_id::ObjectId;
use git_pack::{Draft, Objects, ReadError};

use crate::archive::{ArchiveError, ArchiveOptions, archive};
use crate::blame::{BlameError, BlamedLines, blame};
use crate::cache::{Cache, Cached, Key};
use crate::cancel;
use crate::change::{ChangeError, Integrated, Integration, integrate};
use crate::diff::{
    DiffOptions, FileChange, FileDiff, LineOptions, diff_file, diff_trees, select_changes,
};
use crate::history::{
    Comparison, LastChange, LogOptions, LogPage, compare, count, last_changes, log, merge_bases,
};
use crate::languages::{LanguageSize, languages};
use crate::limits::DRAFT_BYTES;
use crate::merge::{Conflict, ConflictStyle, MergeOptions, merge_commits};
use crate::search::{Found, SearchError, SearchOptions, search};
use crate::tree::{TreeListing, list_tree};

/// What can be asked of a repository's objects. Every method may block for long, and ends early, with
/// [`ReadError::Cancelled`], once nobody waits for it any more.
pub trait Services {
    /// The objects themselves.
    fn objects(&self) -> &Objects;

    /// Set once nobody waits any more.
    fn cancel(&self) -> &AtomicBool;

    /// See [`last_changes`].
    ///
    /// # Errors
    ///
    /// An object is missing or damaged, or nobody waits any more.
    fn last_changes(
        &self,
        commit: &ObjectId,
        path: &[u8],
    ) -> Result<Option<Arc<[LastChange]>>, ReadError>;

    /// See [`count`].
    ///
    /// # Errors
    ///
    /// An object is missing or damaged, or nobody waits any more.
    fn count(&self, tip: &ObjectId, path: &[u8]) -> Result<usize, ReadError>;

    /// See [`languages`](fn@languages).
    ///
    /// # Errors
    ///
    /// An object is missing or damaged, or nobody waits any more.
    fn languages(&self, tree: &ObjectId) -> Result<Arc<[LanguageSize]>, ReadError>;

    /// What stands against merging one commit into another; nothing if it can be merged. The merge itself is
    /// forgotten: see [`Services::integrate`].
    ///
    /// # Errors
    ///
    /// See [`ChangeError`].
    fn conflicts(&self, ours: &ObjectId, theirs: &ObjectId)
    -> Result<Arc<[Conflict]>, ChangeError>;

    /// Where new objects are made on top of those that are stored.
    fn draft(&self) -> Draft {
        Draft::new(self.objects(), DRAFT_BYTES)
    }

    /// See [`integrate`].
    ///
    /// # Errors
    ///
    /// See [`ChangeError`].
    fn integrate(
        &self,
        draft: &Draft,
        wanted: &Integration<'_>,
    ) -> Result<Integrated, ChangeError> {
        integrate(draft, wanted, self.cancel())
    }

    /// See [`archive`](fn@archive).
    ///
    /// # Errors
    ///
    /// See [`ArchiveError`].
    fn archive(
        &self,
        treeish: &ObjectId,
        options: &ArchiveOptions,
        out: &mut dyn Write,
    ) -> Result<(), ArchiveError> {
        archive(self.objects(), treeish, options, out, self.cancel())
    }

    /// See [`list_tree`].
    ///
    /// # Errors
    ///
    /// An object is missing or damaged, or nobody waits any more.
    fn list_tree(
        &self,
        tree: &ObjectId,
        recursive: bool,
        limit: usize,
    ) -> Result<TreeListing, ReadError> {
        list_tree(self.objects(), tree, recursive, limit, self.cancel())
    }

    /// See [`log`].
    ///
    /// # Errors
    ///
    /// An object is missing or damaged, or nobody waits any more.
    fn log(&self, tip: &ObjectId, options: &LogOptions) -> Result<LogPage, ReadError> {
        log(self.objects(), tip, options, self.cancel())
    }

    /// See [`compare`].
    ///
    /// # Errors
    ///
    /// An object is missing or damaged, or nobody waits any more.
    fn compare(&self, from: &ObjectId, to: &ObjectId) -> Result<Comparison, ReadError> {
        compare(self.objects(), from, to, self.cancel())
    }

    /// See [`merge_bases`].
    ///
    /// # Errors
    ///
    /// An object is missing or damaged, or nobody waits any more.
    fn merge_bases(&self, one: &ObjectId, other: &ObjectId) -> Result<Vec<ObjectId>, ReadError> {
        merge_bases(self.objects(), one, other, self.cancel())
    }

    /// See [`diff_trees`].
    ///
    /// # Errors
    ///
    /// An object is missing or damaged, the work was cancelled, or the list would be incomplete.
    fn diff_trees(
        &self,
        before: Option<&ObjectId>,
        after: Option<&ObjectId>,
        options: &DiffOptions,
    ) -> Result<Vec<FileChange>, ReadError> {
        diff_trees(self.objects(), before, after, options, self.cancel())
    }

    /// Lists the first changes, at any depth and without renames. See [`select_changes`].
    ///
    /// # Errors
    ///
    /// An object is missing or damaged, the work was cancelled, or the trees exceed a limit.
    fn first_changes(
        &self,
        before: Option<&ObjectId>,
        after: Option<&ObjectId>,
        limit: usize,
    ) -> Result<Vec<FileChange>, ReadError> {
        select_changes(self.objects(), before, after, limit, self.cancel(), &|_| {
            true
        })
    }

    /// See [`blame`](fn@blame).
    ///
    /// # Errors
    ///
    /// See [`BlameError`].
    fn blame(
        &self,
        commit: &ObjectId,
        path: &[u8],
        lines: Option<Range<u32>>,
        ignored: &HashSet<ObjectId>,
    ) -> Result<Vec<BlamedLines>, BlameError> {
        blame(self.objects(), commit, path, lines, ignored, self.cancel())
    }

    /// See [`search`](fn@search).
    ///
    /// # Errors
    ///
    /// See [`SearchError`].
    fn search(&self, tree: &ObjectId, options: &SearchOptions) -> Result<Found, SearchError> {
        search(self.objects(), tree, options, self.cancel())
    }

    /// See [`diff_file`].
    ///
    /// # Errors
    ///
    /// An object is missing or damaged, or nobody waits any more.
    fn diff_file(&self, change: &FileChange, options: &LineOptions) -> Result<FileDiff, ReadError> {
        cancel::check(self.cancel())?;
        diff_file(self.objects(), change, options)
    }
}

/// The services over a set of objects, for one who waits. Results that never change are shared through a
/// cache, but only with those who have the objects.
#[derive(Clone, Copy, Debug)]
pub struct CachedServices<'a> {
    /// The objects.
    pub objects: &'a Objects,
    /// Results that are known.
    pub cache: &'a Cache,
    /// Set once nobody waits any more.
    pub cancel: &'a AtomicBool,
}

impl Services for CachedServices<'_> {
    fn objects(&self) -> &Objects {
        self.objects
    }

    fn cancel(&self) -> &AtomicBool {
        self.cancel
    }

    fn last_changes(
        &self,
        commit: &ObjectId,
        path: &[u8],
    ) -> Result<Option<Arc<[LastChange]>>, ReadError> {
        let key = Key::LastChanges(*commit, path.to_vec());
        if let Some(Cached::LastChanges(known)) = self.known(commit, &key) {
            return Ok(Some(known));
        }
        let Some(changes) = last_changes(self.objects, commit, path, self.cancel)? else {
            return Ok(None);
        };
        let changes: Arc<[LastChange]> = changes.into();
        self.cache.put(key, Cached::LastChanges(changes.clone()));
        Ok(Some(changes))
    }

    fn count(&self, tip: &ObjectId, path: &[u8]) -> Result<usize, ReadError> {
        let key = Key::Count(*tip, path.to_vec());
        if let Some(Cached::Count(known)) = self.known(tip, &key) {
            return Ok(known);
        }
        let options = LogOptions {
            path: path.to_vec(),
            ..LogOptions::default()
        };
        let count = count(self.objects, tip, &options, self.cancel)?;
        self.cache.put(key, Cached::Count(count));
        Ok(count)
    }

    fn languages(&self, tree: &ObjectId) -> Result<Arc<[LanguageSize]>, ReadError> {
        let key = Key::Languages(*tree);
        if let Some(Cached::Languages(known)) = self.known(tree, &key) {
            return Ok(known);
        }
        let sizes: Arc<[LanguageSize]> = languages(self.objects, tree, self.cancel)?.into();
        self.cache.put(key, Cached::Languages(sizes.clone()));
        Ok(sizes)
    }

    fn conflicts(
        &self,
        ours: &ObjectId,
        theirs: &ObjectId,
    ) -> Result<Arc<[Conflict]>, ChangeError> {
        let key = Key::Conflicts(*ours, *theirs);
        if let Some(Cached::Conflicts(known)) = self.known(ours, &key)
            && self.objects.contains(theirs)
        {
            return Ok(known);
        }
        let options = MergeOptions {
            ours: "ours",
            theirs: "theirs",
            style: ConflictStyle::Merge,
        };
        let merged = merge_commits(&self.draft(), ours, theirs, &options, self.cancel)?;
        let conflicts: Arc<[Conflict]> = merged.conflicts.into();
        self.cache.put(key, Cached::Conflicts(conflicts.clone()));
        Ok(conflicts)
    }
}

impl CachedServices<'_> {
    fn known(&self, id: &ObjectId, key: &Key) -> Option<Cached> {
        self.objects
            .contains(id)
            .then(|| self.cache.get(key))
            .flatten()
    }
}
