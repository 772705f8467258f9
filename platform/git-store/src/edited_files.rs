//! The files that a user changes without a git client. Git LFS's client would store some of them in
//! LFS, so the server does that.

use bytes::Bytes;
use chunking::BlobId;
use domain::lfs::{LfsObject, StoreError, parse_pointer};
use domain::{Forge, Repository};
use git_id::ObjectId;
use git_pack::{Kind, Objects, ReadError};
use git_services::limits::DRAFT_BYTES;
use git_services::{
    DiffOptions, FileEdit, Side, Version, diff_trees, edit_files, is_lfs_path, set_entries,
};
use sha2::{Digest, Sha256};

use crate::{CommitWriteError, CommitWriter, EditContext};

/// The changed files of a commit that the server makes for a user. A git push has none.
#[derive(Clone, Debug, Default)]
pub struct EditedFiles {
    /// Whether any file is added, changed or deleted.
    pub has_changes: bool,
    /// The files of which the commit has only a pointer. They are stored once the push checks pass.
    pub lfs: Vec<LfsFile>,
}

/// A file whose content goes to Git LFS.
#[derive(Clone, Debug)]
pub struct LfsFile {
    /// Its path.
    pub path: Vec<u8>,
    /// The object that its pointer names.
    pub object: LfsObject,
    /// Its content.
    pub content: Bytes,
}

impl EditedFiles {
    /// Applies edits to a tree, and returns the tree to commit.
    pub fn edit(
        &mut self,
        context: &EditContext<'_>,
        tree: &ObjectId,
        edits: Vec<FileEdit>,
    ) -> Result<ObjectId, CommitWriteError> {
        let edited = edit_files(context.draft, tree, edits)?;
        self.record(context, tree, &edited)
    }

    /// Records the changes between two trees, and returns the tree to commit: `after`, with pointers
    /// for the changed files that its attributes assign to LFS.
    pub fn record(
        &mut self,
        context: &EditContext<'_>,
        before: &ObjectId,
        after: &ObjectId,
    ) -> Result<ObjectId, CommitWriteError> {
        let (draft, cancel) = (context.draft, context.services.cancel);
        let options = DiffOptions {
            renames: false,
            ..DiffOptions::default()
        };
        let mut pointers = Vec::new();
        for change in diff_trees(draft.objects(), Some(before), Some(after), &options, cancel)? {
            self.has_changes = true;
            let is_new = !change.is_same_content();
            let Some(side) = change.after.filter(|side| is_new && side.mode.is_file()) else {
                continue;
            };
            let Some(file) = LfsFile::read(draft.objects(), after, &side)? else {
                continue;
            };
            let (mode, id) = (
                side.mode,
                draft.make(Kind::Blob, file.object.pointer().into())?,
            );
            pointers.push((side.path, Some(Version { mode, id })));
            self.lfs.push(file);
        }
        Ok(set_entries(draft, after, &pointers)?)
    }

    /// Returns the size of the files for LFS.
    pub(crate) fn lfs_bytes(&self) -> u64 {
        self.lfs.iter().map(|file| file.object.size).sum()
    }

    /// Adds the files for LFS to a repository.
    pub(crate) async fn store(
        &self,
        forge: &Forge,
        repository: &Repository,
    ) -> Result<(), StoreError> {
        for file in &self.lfs {
            let stored = forge
                .lfs
                .find_intact(repository.key, &[file.object.id])
                .await?;
            if !stored.is_empty() {
                continue;
            }
            let options = forge.lfs.write_options(repository).await?;
            let mut writer = forge.blobs.writer(&options, &file.object.into()).await?;
            writer.write(file.content.clone()).await?;
            forge.lfs.store(repository, &writer.finish().await?).await?;
        }
        Ok(())
    }
}

impl LfsFile {
    /// Reads a file of a tree if it belongs in LFS. As with git-lfs, empty files and pointers do not.
    fn read(objects: &Objects, tree: &ObjectId, side: &Side) -> Result<Option<Self>, ReadError> {
        let size = objects.header(&side.id)?.map_or(0, |header| header.size);
        // A larger file was pushed as an ordinary blob, and has only been moved.
        if !(1..=DRAFT_BYTES).contains(&size) || !is_lfs_path(objects, tree, &side.path)? {
            return Ok(None);
        }
        let content = objects.read(&side.id)?.map(|blob| blob.data);
        let content = content.filter(|content| parse_pointer(content).is_none());
        Ok(content.map(|content| Self {
            path: side.path.clone(),
            object: LfsObject {
                id: BlobId::from_bytes(Sha256::digest(&content).into()),
                size,
            },
            content: content.into(),
        }))
    }
}

impl CommitWriter {
    /// Reads the object that a pointer names. Returns `None` if the repository does not have it, or if
    /// it is larger than `limit` bytes.
    #[boxed::future]
    pub async fn read_lfs_object(
        &self,
        pointer: LfsObject,
        limit: u64,
    ) -> Result<Option<Vec<u8>>, StoreError> {
        let (forge, repository) = (&self.store.forge, &self.repository);
        let stored = forge.lfs.find(repository.key, &[pointer.id]).await?.pop();
        let Some(object) = stored.filter(|object| object.size <= limit) else {
            return Ok(None);
        };
        let blob = forge.lfs.blob(repository, object).await?;
        Ok(Some(forge.blobs.read_to_bytes(&blob, limit).await?.into()))
    }
}
