//! Finding the secrets that commits add. All functions block.

use std::collections::{BTreeMap, HashSet};
use std::hash::{BuildHasher, RandomState};
use std::ops::ControlFlow;
use std::sync::atomic::{AtomicBool, Ordering};

use frontend_content::decode_path;
use git_id::ObjectId;
use git_pack::{Objects, ReadError};
use git_services::{FileChange, Link, Range, Side, visit_changes};
use review_findings::limits::FINDINGS_PER_REPORT;
use scan_core::{Finding, Severity, SkipReason, Skipped, TextFile};
use scan_secrets::CustomRules;

/// The largest file that is searched for secrets.
pub(crate) const FILE_BYTES: u64 = 2 << 20;

/// The number of bytes that a compared path counts as.
const PATH_COST: u64 = 256;

/// The most skipped files that are remembered.
const SKIPPED_FILES: usize = 10_000;

/// The most commits that are listed at once.
const LISTED_COMMITS: usize = 2_000_000;

/// The most blobs without secrets that are remembered.
const CLEAN_BLOBS: usize = 200_000;

/// The number of findings from which the search of a push keeps only those that can block it.
const PUSH_WARNINGS: usize = 1000;

/// The limits of one scan.
#[derive(Clone, Copy)]
pub(crate) struct Limits {
    pub(crate) commits: usize,
    /// The bytes after which no further commit is started.
    pub(crate) pause_bytes: u64,
    /// The bytes after which the scan is cut, even within a commit.
    pub(crate) max_bytes: u64,
}

impl Limits {
    /// The limits of a search that a gate depends on. Every version of a file counts in full.
    pub(crate) const WHOLE: Self = Self::of_bytes(256 << 30);

    /// Returns the limits of a search that reads this many bytes, in as many commits as fit in memory.
    pub(crate) const fn of_bytes(bytes: u64) -> Self {
        let commits = (bytes / PATH_COST) as usize;
        Self {
            commits: if commits < LISTED_COMMITS {
                commits
            } else {
                LISTED_COMMITS
            },
            pause_bytes: bytes,
            max_bytes: bytes,
        }
    }
}

/// The result of a scan.
#[derive(Default)]
pub(crate) struct Outcome {
    /// The findings, each with the commit that adds it, the newest first.
    pub(crate) secrets: Vec<(Finding, ObjectId)>,
    pub(crate) skipped: BTreeMap<String, Skipped>,
    /// The tips of the commits that were not started.
    pub(crate) rest: Vec<ObjectId>,
    /// Whether it stopped within a commit.
    pub(crate) is_cut: bool,
}

impl Outcome {
    /// Returns whether a limit left some of the commits unread.
    pub(crate) fn is_partial(&self) -> bool {
        self.is_cut || !self.rest.is_empty()
    }
}

/// Reads one side of a change, if it is a regular file.
pub(crate) fn read_side(
    objects: &Objects,
    side: &Side,
) -> Result<Option<Result<TextFile, Skipped>>, ReadError> {
    if !side.mode.is_file() {
        return Ok(None);
    }
    let path = decode_path(&side.path);
    if objects
        .header(&side.id)?
        .is_some_and(|it| it.size > FILE_BYTES)
    {
        return Ok(Some(Err(Skipped::new(&path, SkipReason::TooLarge))));
    }
    Ok(Some(match objects.read(&side.id)? {
        Some(blob) => TextFile::decode(&path, &blob.data),
        None => Err(Skipped::new(&path, SkipReason::Unparsable).because("not in this clone")),
    }))
}

fn missing(id: ObjectId) -> ReadError {
    ReadError::Missing { id, referrer: None }
}

/// The changes in which secrets are searched.
enum Changes<'a> {
    Listed(&'a [FileChange]),
    /// Those between the trees of a commit's parents and its own. They are streamed, so their number needs no memory.
    Trees {
        before: &'a [ObjectId],
        after: ObjectId,
        /// For a merge, the hashes of the paths that differ from every parent.
        shared: Option<HashSet<u64>>,
    },
}

/// One side of a change.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Version {
    Old,
    New,
}

impl Version {
    /// Returns this side. Content that stayed the same has no new one.
    fn of(self, change: &FileChange) -> Option<&Side> {
        match self {
            Self::Old => change.before.as_ref(),
            Self::New => change.after.as_ref().filter(|_| !change.is_same_content()),
        }
    }
}

/// A scan in progress.
pub(crate) struct CommitScan<'a> {
    objects: &'a Objects,
    cancel: &'a AtomicBool,
    rules: &'a CustomRules,
    limits: Limits,
    is_push: bool,
    bytes: u64,
    /// The blobs without secrets, which are not read again. Some rules depend on the path, so each has its hash.
    clean: HashSet<(ObjectId, u64)>,
    /// Hashes paths with a random key, so that a pusher cannot make two collide.
    hasher: RandomState,
    /// The hashes of the secrets in all files that were added or changed.
    seen: HashSet<u64>,
    /// The hashes of the secrets that are not reported.
    ignored: HashSet<u64>,
    pub(crate) outcome: Outcome,
}

impl<'a> CommitScan<'a> {
    pub(crate) fn new(
        objects: &'a Objects,
        rules: &'a CustomRules,
        limits: Limits,
        cancel: &'a AtomicBool,
    ) -> Self {
        Self {
            objects,
            cancel,
            rules,
            limits,
            is_push: false,
            bytes: 0,
            clean: HashSet::new(),
            hasher: RandomState::new(),
            seen: HashSet::new(),
            ignored: HashSet::new(),
            outcome: Outcome::default(),
        }
    }

    /// Leaves out the findings that a pusher is not shown, so that they cannot end the search.
    pub(crate) fn for_push(mut self) -> Self {
        self.is_push = true;
        self
    }

    fn least_severity(&self) -> Severity {
        match self.is_push {
            false => Severity::Info,
            true if self.outcome.secrets.len() < PUSH_WARNINGS => Severity::Medium,
            true => Severity::High,
        }
    }

    /// Stops reporting the secrets that were seen so far.
    pub(crate) fn ignore_seen(&mut self) {
        self.ignored.extend(self.seen.drain());
    }

    /// Scans the commits of a range.
    pub(crate) fn range(self, range: &Range) -> Result<Outcome, ReadError> {
        let (commits, rest) = range.list(self.objects, self.limits.commits, self.cancel)?;
        self.commits(&commits, rest)
    }

    /// Scans listed commits. `rest` has the tips of the commits after them.
    pub(crate) fn commits(
        mut self,
        commits: &[Link],
        mut rest: Vec<ObjectId>,
    ) -> Result<Outcome, ReadError> {
        for (index, (commit, parents)) in commits.iter().enumerate() {
            if self.outcome.is_cut || self.bytes > self.limits.pause_bytes {
                let left = &commits[index..];
                let reached: HashSet<_> = left.iter().flat_map(|link| &link.1).collect();
                rest.extend(left.iter().map(|link| link.0));
                rest.retain(|id| !reached.contains(id));
                break;
            }
            self.commit(*commit, parents)?;
        }
        self.outcome.rest = rest;
        Ok(self.outcome)
    }

    /// Scans the files of a commit that differ from those of every parent.
    pub(crate) fn commit(
        &mut self,
        commit: ObjectId,
        parents: &[ObjectId],
    ) -> Result<(), ReadError> {
        let objects = self.objects;
        let tree = |id: &ObjectId| {
            objects
                .commit(id)?
                .map(|it| it.tree)
                .ok_or_else(|| missing(*id))
        };
        let after = tree(&commit)?;
        let before = parents.iter().map(tree).collect::<Result<Vec<_>, _>>()?;
        let mut changes = Changes::Trees {
            before: &before,
            after,
            shared: None,
        };
        self.spend(PATH_COST * before.len().max(1) as u64)?;
        let searched =
            (self.find_shared(&mut changes)).and_then(|()| self.search(commit, &changes));
        match searched {
            Err(ReadError::TooLarge(_)) => {
                self.outcome.is_cut = true;
                Ok(())
            }
            searched => searched,
        }
    }

    /// Scans listed changes.
    pub(crate) fn changes(
        &mut self,
        commit: ObjectId,
        changes: &[FileChange],
    ) -> Result<(), ReadError> {
        self.search(commit, &Changes::Listed(changes))
    }

    /// Limits the changes of a merge to the paths that differ from every parent.
    fn find_shared(&mut self, changes: &mut Changes<'_>) -> Result<(), ReadError> {
        let Changes::Trees {
            before,
            after,
            shared,
        } = changes
        else {
            return Ok(());
        };
        let (objects, cancel, is_merge) = (self.objects, self.cancel, before.len() > 1);
        for parent in before.iter().filter(|_| is_merge) {
            let mut paths = HashSet::new();
            visit_changes(
                objects,
                Some(parent),
                Some(&*after),
                cancel,
                &mut |change| {
                    let path = self.hasher.hash_one(change.path());
                    if shared.as_ref().is_none_or(|it| it.contains(&path)) {
                        paths.insert(path);
                    }
                    self.spend(PATH_COST)?;
                    Ok(self.flow())
                },
            )?;
            *shared = Some(paths);
        }
        Ok(())
    }

    /// Calls `visit` for the new or the old version of each change, until the scan is cut.
    fn visit(
        &mut self,
        changes: &Changes<'_>,
        version: Version,
        visit: &mut dyn FnMut(&mut Self, &Side) -> Result<(), ReadError>,
    ) -> Result<(), ReadError> {
        let (before, after, shared) = match changes {
            Changes::Listed(changes) => {
                let mut sides = changes.iter().filter_map(|it| version.of(it));
                return sides.try_for_each(|side| visit(self, side));
            }
            Changes::Trees {
                before,
                after,
                shared,
            } => (*before, after, shared.as_ref()),
        };
        let parents = match version {
            Version::Old => before.len(),
            Version::New if shared.is_some_and(HashSet::is_empty) => 0,
            // What differs from every parent differs from the first.
            Version::New => 1,
        };
        let (objects, cancel) = (self.objects, self.cancel);
        for index in 0..parents {
            visit_changes(
                objects,
                before.get(index),
                Some(after),
                cancel,
                &mut |change| {
                    if version == Version::New && shared.is_none() {
                        self.spend(PATH_COST)?;
                    }
                    let is_included = change.after.is_none()
                        || shared
                            .is_none_or(|it| it.contains(&self.hasher.hash_one(change.path())));
                    if is_included && let Some(side) = version.of(&change) {
                        visit(self, side)?;
                    }
                    Ok(self.flow())
                },
            )?;
        }
        Ok(())
    }

    fn flow(&self) -> ControlFlow<()> {
        match self.outcome.is_cut {
            true => ControlFlow::Break(()),
            false => ControlFlow::Continue(()),
        }
    }

    /// Reports the secrets that are in the new side of a change and in the old side of none, so that moving
    /// a secret does not add it.
    fn search(&mut self, commit: ObjectId, changes: &Changes<'_>) -> Result<(), ReadError> {
        let mut earlier = None;
        self.visit(changes, Version::New, &mut |scan, side| {
            let Some(file) = scan.read(side)? else {
                return Ok(());
            };
            let secrets = scan.rules.find(&file, scan.cancel);
            let mut secrets = secrets.ok_or(ReadError::Cancelled)?;
            if secrets.is_empty() {
                scan.remember_clean(side);
                return Ok(());
            }
            if !scan.is_push {
                scan.seen.extend(secrets.hashes());
            }
            let known = match earlier.take() {
                Some(known) => known,
                None => scan.earlier_secrets(changes)?,
            };
            if scan.outcome.is_cut {
                return Ok(());
            }
            secrets.remove(earlier.insert(known));
            secrets.remove(&scan.ignored);
            for finding in secrets.into_findings() {
                // Placing a finding reads the lines above it.
                scan.bytes += u64::from(finding.line);
                if finding.severity >= scan.least_severity() {
                    scan.outcome.secrets.push((finding, commit));
                }
            }
            Ok(())
        })
    }

    fn earlier_secrets(&mut self, changes: &Changes<'_>) -> Result<HashSet<u64>, ReadError> {
        let mut hashes = HashSet::new();
        self.visit(changes, Version::Old, &mut |scan, side| {
            if let Some(file) = scan.read(side)? {
                let secrets = scan.rules.find(&file, scan.cancel);
                let secrets = secrets.ok_or(ReadError::Cancelled)?;
                if secrets.is_empty() {
                    scan.remember_clean(side);
                }
                hashes.extend(secrets.hashes());
            }
            Ok(())
        })?;
        Ok(hashes)
    }

    fn remember_clean(&mut self, side: &Side) {
        if self.clean.len() >= CLEAN_BLOBS {
            self.clean.clear();
        }
        self.clean.insert(self.key(side));
    }

    fn key(&self, side: &Side) -> (ObjectId, u64) {
        (side.id, self.hasher.hash_one(&side.path))
    }

    /// Reads a file that may have secrets, if the limits allow it.
    fn read(&mut self, side: &Side) -> Result<Option<TextFile>, ReadError> {
        if self.outcome.is_cut
            || self.clean.contains(&self.key(side))
            || self.rules.allows(&decode_path(&side.path))
        {
            return Ok(None);
        }
        let size = self.objects.header(&side.id)?.map_or(0, |it| it.size);
        if !self.spend(if size > FILE_BYTES { 0 } else { size })? {
            return Ok(None);
        }
        Ok(read_side(self.objects, side)?
            .transpose()
            .unwrap_or_else(|skipped| {
                self.remember_clean(side);
                if self.outcome.skipped.len() < SKIPPED_FILES {
                    self.outcome.skipped.insert(skipped.path.clone(), skipped);
                }
                None
            }))
    }

    /// Counts bytes, and returns whether the scan may continue.
    fn spend(&mut self, bytes: u64) -> Result<bool, ReadError> {
        if self.cancel.load(Ordering::Relaxed) {
            return Err(ReadError::Cancelled);
        }
        self.bytes += bytes;
        self.outcome.is_cut |=
            self.bytes > self.limits.max_bytes || self.outcome.secrets.len() >= FINDINGS_PER_REPORT;
        Ok(!self.outcome.is_cut)
    }
}
