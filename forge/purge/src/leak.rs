//! Resolving what an administrator names to the objects that have leaked.

use std::collections::{BTreeMap, BTreeSet, HashSet};
use std::sync::atomic::AtomicBool;

use chunking::BlobId;
use domain::Repository;
use domain::lfs::{LfsObject, POINTER_BYTES, parse_pointer};
use domain::limits::LFS_BATCH;
use git_id::{HashKind, ObjectId, RefName};
use git_pack::{Draft, Kind, Objects, ReadError};
use git_services::{FileChange, Mode, Side, select_changes};
use git_store::{Reach, Selection, View};
use platform_db::{Db, DbError, Statement};
use platform_jobs::JobError;
use serde::Deserialize;
use utoipa::ToSchema;

use crate::PurgeModule;
use crate::error::PurgeError;
use crate::limits::{BLOCKED_OBJECTS, ID_DIGITS, NAMED_ITEMS};
use crate::objects::{ObjectKind, ObjectList, WHOLE_PURGE, git_rows, lfs_rows};
use crate::schema::PurgeId;

/// The content to purge. At least one list must have an entry, and all together at most 100.
#[derive(Clone, Debug, Default, Deserialize, ToSchema)]
#[serde(default)]
pub(crate) struct PurgeOption {
    /// The ids of commits or annotated tags. The files that only they have added are purged too.
    pub(crate) commits: Vec<String>,
    /// The paths of files or directories. Every version is purged.
    pub(crate) paths: Vec<String>,
    /// The ids of single versions of files.
    pub(crate) blobs: Vec<String>,
    /// The SHA-256 of LFS objects.
    pub(crate) lfs_objects: Vec<String>,
    /// The ids of secret findings. Every version of the file that has the secret is purged.
    pub(crate) secret_findings: Vec<i64>,
    /// Whether the commits, paths and blobs are those of the wiki instead of the code.
    pub(crate) wiki: bool,
}

impl PurgeOption {
    /// Returns the git repository that has the content.
    pub(crate) fn subject(&self, repository: &Repository) -> Repository {
        match self.wiki {
            true => repository.wiki(),
            false => repository.clone(),
        }
    }
}

/// The objects that are removed from every target, and refused afterwards.
#[derive(Clone, Debug, Default)]
pub(crate) struct Leak {
    pub(crate) commits: HashSet<ObjectId>,
    /// It includes the pointers of `lfs`, also if the repository does not have them.
    pub(crate) blobs: HashSet<ObjectId>,
    pub(crate) lfs: Vec<LfsObject>,
}

impl Leak {
    pub(crate) async fn load(db: &Db, purge: PurgeId) -> Result<Self, DbError> {
        let list = |kind| ObjectList(purge, WHOLE_PURGE, kind);
        Ok(Self {
            commits: list(ObjectKind::Commit).git_ids(db).await?,
            blobs: list(ObjectKind::Blob).git_ids(db).await?,
            lfs: list(ObjectKind::Lfs).lfs_objects(db).await?,
        })
    }

    pub(crate) fn insert(&self, purge: PurgeId) -> Vec<Statement> {
        let list = |kind| ObjectList(purge, WHOLE_PURGE, kind);
        let statements = [
            list(ObjectKind::Commit).insert(&git_rows(&self.commits)),
            list(ObjectKind::Blob).insert(&git_rows(&self.blobs)),
            list(ObjectKind::Lfs).insert(&lfs_rows(&self.lfs)),
        ];
        statements.concat()
    }

    pub(crate) fn ids(&self) -> Vec<ObjectId> {
        self.commits.union(&self.blobs).copied().collect()
    }

    pub(crate) fn selection(&self) -> Selection {
        Selection::Objects(self.ids())
    }

    fn add_lfs(&mut self, hash: HashKind, objects: Vec<LfsObject>) {
        for object in objects {
            self.blobs.extend(pointer_id(hash, &object));
            if !self.lfs.contains(&object) {
                self.lfs.push(object);
            }
        }
    }

    fn check_size(&self) -> Result<(), PurgeError> {
        match self.commits.len() + self.blobs.len() + self.lfs.len() > BLOCKED_OBJECTS {
            true => Err(PurgeError::TooManyObjects),
            false => Ok(()),
        }
    }
}

/// A request with the objects that it names.
#[derive(Debug)]
pub(crate) struct Resolved {
    pub(crate) leak: Leak,
    pub(crate) reach: Reach,
    /// The refs that users must rewrite first.
    pub(crate) user_refs: Vec<RefName>,
    /// The files that named commits add, and that stay because other commits have them.
    pub(crate) kept_paths: BTreeSet<String>,
}

fn blob_id(hash: HashKind, content: Vec<u8>) -> Option<ObjectId> {
    let draft = Draft::new(&Objects::empty(hash), POINTER_BYTES as u64);
    draft.make(Kind::Blob, content).ok()
}

/// Returns the id of an LFS object's pointer, as git-lfs writes it.
pub(crate) fn pointer_id(hash: HashKind, object: &LfsObject) -> Option<ObjectId> {
    blob_id(hash, object.pointer().into())
}

/// Returns the wanted files of a commit that none of its parents has at that path.
pub(crate) fn added_files(
    objects: &Objects,
    commit: &ObjectId,
    is_wanted: &dyn Fn(&ObjectId) -> bool,
    cancel: &AtomicBool,
) -> Result<BTreeMap<Vec<u8>, ObjectId>, ReadError> {
    let Some(commit) = objects.commit(commit)? else {
        return Ok(BTreeMap::new());
    };
    let added_since = |parent: Option<&ObjectId>| {
        let parent = parent.map(|id| objects.commit(id)).transpose()?.flatten();
        let before = parent.map(|parent| parent.tree);
        let is_added = |it: &FileChange| {
            let is_file = |side: &Side| side.mode != Mode::Submodule && is_wanted(&side.id);
            !it.is_same_content() && it.after.as_ref().is_some_and(is_file)
        };
        let (before, after) = (before.as_ref(), Some(&commit.tree));
        let changes = select_changes(objects, before, after, usize::MAX, cancel, &is_added)?;
        let files = changes.into_iter().filter_map(|it| it.after);
        Ok::<_, ReadError>(BTreeMap::from_iter(files.map(|side| (side.path, side.id))))
    };
    let mut added = added_since(commit.parents.first())?;
    for parent in commit.parents.iter().skip(1) {
        let others = added_since(Some(parent))?;
        added.retain(|path, _| others.contains_key(path));
    }
    Ok(added)
}

/// Finds the only object of one of `kinds` whose id begins with `text`.
fn find_object(
    objects: &Objects,
    text: &str,
    kinds: &[Kind],
) -> Result<Option<ObjectId>, ReadError> {
    if text.len() < ID_DIGITS {
        return Ok(None);
    }
    let mut found = Vec::new();
    for id in objects.packed_with_prefix(&text.to_ascii_lowercase()) {
        if objects
            .header(&id)?
            .is_some_and(|it| kinds.contains(&it.kind))
        {
            found.push(id);
        }
    }
    Ok(found.pop().filter(|_| found.is_empty()))
}

fn unknown(field: &'static str, noun: &'static str, value: &impl ToString) -> PurgeError {
    let value = value.to_string();
    PurgeError::Unknown { field, noun, value }
}

async fn find_objects(
    view: &View,
    texts: &[String],
    kinds: &'static [Kind],
    (field, noun): (&'static str, &'static str),
) -> Result<Vec<ObjectId>, PurgeError> {
    let mut ids = Vec::new();
    for text in texts {
        let digits = text.trim().to_owned();
        let found = view.read(move |objects| find_object(objects, &digits, kinds));
        ids.push(found.await?.ok_or_else(|| unknown(field, noun, text))?);
    }
    Ok(ids)
}

impl PurgeModule {
    /// Finds the named objects and everything that holds them.
    pub(crate) async fn resolve(
        &self,
        repository: &Repository,
        request: &PurgeOption,
    ) -> Result<Resolved, PurgeError> {
        let texts = [
            &request.commits,
            &request.paths,
            &request.blobs,
            &request.lfs_objects,
        ];
        match texts.iter().map(|it| it.len()).sum::<usize>() + request.secret_findings.len() {
            0 => return Err(PurgeError::Empty),
            1..=NAMED_ITEMS => {}
            _ => return Err(PurgeError::TooManyItems),
        }
        let (git, hash) = (&self.state.git, repository.hash);
        let view = View::open(git, repository).await?;
        let (kinds, field) = (&[Kind::Commit, Kind::Tag], ("commits", "commit"));
        let commits = find_objects(&view, &request.commits, kinds, field).await?;
        let mut leak = Leak {
            commits: commits.iter().copied().collect(),
            ..Leak::default()
        };
        let (blobs_by_id, lfs) = Box::pin(self.find_by_id(repository, &view, request)).await?;
        leak.blobs.extend(blobs_by_id);
        leak.add_lfs(hash, lfs);
        // Any project has empty files, and they reveal nothing.
        let empty = blob_id(hash, Vec::new());
        for path in &request.paths {
            let mut files = git.find_files(repository, path.trim_matches('/')).await?;
            files.retain(|id| Some(*id) != empty);
            if files.is_empty() || path.trim_matches('/').is_empty() {
                return Err(unknown("paths", "file with content at", path));
            }
            leak.blobs.extend(files);
        }
        leak.check_size()?;
        let lfs = self.pointed_to(repository, &view, leak.blobs.clone());
        leak.add_lfs(hash, Box::pin(lfs).await?);
        let reach = git.find_holders(repository, &leak.selection()).await?;

        let added = view.run(move |services| {
            let mut files = Vec::new();
            for commit in &commits {
                files.extend(added_files(
                    services.objects,
                    commit,
                    &|_| true,
                    services.cancel,
                )?);
            }
            Ok(files)
        });
        let (mut dropped, mut kept_paths) = (HashSet::new(), BTreeSet::new());
        for (path, id) in added.await? {
            match reach.blobs.contains(&id) {
                _ if Some(id) == empty => false,
                true => dropped.insert(id),
                false => kept_paths.insert(String::from_utf8_lossy(&path).into_owned()),
            };
        }
        leak.blobs.extend(&dropped);
        leak.check_size()?;
        let mut lfs = Box::pin(self.pointed_to(repository, &view, dropped)).await?;
        lfs.retain(|object| reach.lfs.contains(object));
        leak.add_lfs(hash, lfs);
        leak.check_size()?;
        let user_refs = self.user_refs(repository, &reach.refs).await;
        Ok(Resolved {
            user_refs: user_refs.map_err(PurgeError::Step)?,
            leak,
            reach,
            kept_paths,
        })
    }

    /// Finds the named blobs, LFS objects and findings. The first result includes the pointers of the second.
    async fn find_by_id(
        &self,
        repository: &Repository,
        view: &View,
        request: &PurgeOption,
    ) -> Result<(BTreeSet<ObjectId>, Vec<LfsObject>), PurgeError> {
        let blobs = find_objects(view, &request.blobs, &[Kind::Blob], ("blobs", "blob")).await?;
        let (mut blobs, mut lfs) = (BTreeSet::from_iter(blobs), Vec::new());
        for text in &request.lfs_objects {
            let id = text.trim().trim_start_matches("sha256:").parse::<BlobId>();
            let ids = Vec::from_iter(id.ok().filter(|_| !repository.is_wiki()));
            let found = self.state.forge.lfs.find(repository.key, &ids).await?.pop();
            let object = found.ok_or_else(|| unknown("lfs_objects", "LFS object", text))?;
            blobs.extend(pointer_id(repository.hash, &object));
            lfs.push(object);
        }
        for id in &request.secret_findings {
            let files = match &self.findings {
                Some(findings) if !repository.is_wiki() => findings.files(repository, *id).await,
                _ => Ok(Vec::new()),
            };
            let files = files.map_err(PurgeError::Step)?;
            if files.is_empty() {
                return Err(unknown("secret_findings", "file of the secret finding", id));
            }
            blobs.extend(files);
        }
        Ok((blobs, lfs))
    }

    /// Returns the repository's LFS objects to which some of `blobs` point.
    async fn pointed_to(
        &self,
        repository: &Repository,
        view: &View,
        blobs: HashSet<ObjectId>,
    ) -> Result<Vec<LfsObject>, PurgeError> {
        let pointers = view.read(move |objects| {
            let mut pointers = Vec::new();
            for id in &blobs {
                if objects
                    .header(id)?
                    .is_some_and(|it| it.size < POINTER_BYTES as u64)
                {
                    pointers.extend(objects.read(id)?.and_then(|it| parse_pointer(&it.data)));
                }
            }
            Ok(pointers)
        });
        Ok(self.stored_lfs(repository, &pointers.await?).await?)
    }

    /// Returns those objects that the repository has. Anyone can write a pointer, so one alone must neither remove an
    /// object nor reveal that another repository holds it.
    pub(crate) async fn stored_lfs(
        &self,
        repository: &Repository,
        objects: &[LfsObject],
    ) -> Result<Vec<LfsObject>, DbError> {
        let mut stored = Vec::new();
        // A wiki has none, and its key would find those of the code.
        if repository.is_wiki() {
            return Ok(stored);
        }
        for objects in objects.chunks(LFS_BATCH) {
            let ids = Vec::from_iter(objects.iter().map(|object| object.id));
            stored.extend(self.state.forge.lfs.find(repository.key, &ids).await?);
        }
        Ok(stored)
    }

    /// Returns those of `refs` that no step releases.
    pub(crate) async fn user_refs(
        &self,
        repository: &Repository,
        refs: &[RefName],
    ) -> Result<Vec<RefName>, JobError> {
        let mut own = HashSet::new();
        if !refs.is_empty() {
            for step in self.steps_for(repository) {
                own.extend(step.own_refs(repository, refs).await?);
            }
        }
        Ok(refs
            .iter()
            .filter(|it| !own.contains(*it))
            .cloned()
            .collect())
    }
}
