//! New objects that are made here instead of being received.
//!
//! What a merge, a rebase or an edit makes is kept in memory on top of the stored objects, where it can be
//! read like them. In the end it becomes a pack, which goes into a repository as that of any push does:
//! nothing here stores anything, and who forgets a draft leaves no trace.

mod encode;
mod sign;

use std::collections::HashSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use git_id::ObjectId;

use crate::Kind;
use crate::entry::{Representation, deflate, push_header};
use crate::hashing::{Checksum, object_id};
use crate::objects::{Drafts, Loaded, Objects, ReadError};
use crate::parse::{Commit, EntryKind, RawEntries, Tag, TreeEntry, commit_links, tag_target};
use encode::{encode_commit, encode_tag, encode_tree};
pub use sign::CommitSigner;
use sign::encode_signed;

/// Stored objects and new ones on top of them.
#[derive(Debug)]
pub struct Draft {
    objects: Objects,
    max_bytes: u64,
    signer: Option<Arc<dyn CommitSigner>>,
}

/// Why an object is not made.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum DraftError {
    /// There are too many new bytes already.
    #[error("the change makes more than {limit} bytes of new objects")]
    TooLarge {
        /// The most that is allowed.
        limit: u64,
    },
    /// Its content was made to collide with another under SHA-1.
    #[error("the content was made to collide with another under SHA-1")]
    Collision,
}

/// New objects as a pack.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DraftPack {
    /// The pack, with its checksum at the end.
    pub bytes: Vec<u8>,
    /// How many objects are in it.
    pub objects: u32,
}

impl Draft {
    /// Begins without new objects. Those that are made may have `max_bytes` together.
    pub fn new(stored: &Objects, max_bytes: u64) -> Self {
        Self {
            objects: stored.with_drafts(Arc::new(Drafts::default())),
            max_bytes,
            signer: None,
        }
    }

    /// Sets the signer of new commits.
    #[must_use]
    pub fn with_signer(self, signer: Option<Arc<dyn CommitSigner>>) -> Self {
        Self { signer, ..self }
    }

    /// Returns the signer of new commits.
    pub fn signer(&self) -> Option<Arc<dyn CommitSigner>> {
        self.signer.clone()
    }

    /// All objects, stored and new. [`History`](crate::History) knows the stored ones only.
    pub const fn objects(&self) -> &Objects {
        &self.objects
    }

    /// Makes an object, if there is none with that content yet, and gives its name.
    ///
    /// # Errors
    ///
    /// See [`DraftError`].
    pub fn make(&self, kind: Kind, data: Vec<u8>) -> Result<ObjectId, DraftError> {
        let id = object_id(self.objects.hash(), kind, &data).map_err(|_| DraftError::Collision)?;
        if self.objects.contains(&id) || self.objects.draft(id, kind, data, self.max_bytes) {
            return Ok(id);
        }
        Err(DraftError::TooLarge {
            limit: self.max_bytes,
        })
    }

    /// Makes a tree of entries in any order, whose names must differ.
    ///
    /// # Errors
    ///
    /// See [`DraftError`].
    pub fn make_tree(&self, mut entries: Vec<TreeEntry>) -> Result<ObjectId, DraftError> {
        self.make(Kind::Tree, encode_tree(&mut entries))
    }

    /// Makes a commit.
    ///
    /// # Errors
    ///
    /// See [`DraftError`].
    pub fn make_commit(&self, commit: &Commit) -> Result<ObjectId, DraftError> {
        let data = match &self.signer {
            Some(signer) => encode_signed(commit, self.objects.hash(), signer.as_ref()),
            None => encode_commit(commit),
        };
        self.make(Kind::Commit, data)
    }

    /// Makes an annotated tag.
    ///
    /// # Errors
    ///
    /// See [`DraftError`].
    pub fn make_tag(&self, tag: &Tag) -> Result<ObjectId, DraftError> {
        self.make(Kind::Tag, encode_tag(tag))
    }

    /// The new objects that these reach, each whole. What was made on the way and is not needed stays out.
    ///
    /// # Errors
    ///
    /// [`ReadError::Cancelled`] if that is asked for.
    pub fn pack(&self, tips: &[ObjectId], cancel: &AtomicBool) -> Result<DraftPack, ReadError> {
        let nothing = DraftPack {
            bytes: b"PACK\0\0\0\x02\0\0\0\0".to_vec(),
            objects: 0,
        };
        self.append(nothing, tips, cancel)
    }

    /// The same in one pack with what another has, which comes first.
    ///
    /// # Errors
    ///
    /// [`ReadError::Cancelled`] if that is asked for.
    pub fn pack_after(
        &self,
        mut first: DraftPack,
        tips: &[ObjectId],
        cancel: &AtomicBool,
    ) -> Result<DraftPack, ReadError> {
        let sum = self.objects.hash().len_bytes();
        first.bytes.truncate(first.bytes.len().saturating_sub(sum));
        self.append(first, tips, cancel)
    }

    /// Appends to a pack without its checksum.
    fn append(
        &self,
        pack: DraftPack,
        tips: &[ObjectId],
        cancel: &AtomicBool,
    ) -> Result<DraftPack, ReadError> {
        let DraftPack {
            mut bytes,
            mut objects,
        } = pack;
        let mut open = tips.to_vec();
        let mut seen = HashSet::new();
        while let Some(id) = open.pop() {
            if !seen.insert(id) {
                continue;
            }
            let Some(object) = self.objects.drafted(&id) else {
                continue;
            };
            if cancel.load(Ordering::Relaxed) {
                return Err(ReadError::Cancelled);
            }
            objects += 1;
            let representation = Representation::Whole(object.kind);
            push_header(&mut bytes, &representation, object.data.len() as u64);
            deflate(&object.data, &mut bytes);
            self.references(&object, &mut open);
        }
        bytes[8..12].copy_from_slice(&objects.to_be_bytes());
        let mut sum = Checksum::new(self.objects.hash());
        sum.update(&bytes);
        bytes.extend_from_slice(sum.finish().as_bytes());
        Ok(DraftPack { bytes, objects })
    }

    /// What an object refers to. Those that are made here are well-formed, or the check of the push says so.
    fn references(&self, object: &Loaded, into: &mut Vec<ObjectId>) {
        let hash = self.objects.hash();
        match object.kind {
            Kind::Blob => {}
            Kind::Tag => into.extend(tag_target(&object.data, hash).map(|(target, _)| target)),
            Kind::Commit => {
                if let Some(links) = commit_links(&object.data, hash) {
                    into.push(links.tree);
                    into.extend(links.parents());
                }
            }
            Kind::Tree => {
                let entries = RawEntries::new(&object.data, hash).flatten();
                let own = entries.filter(|entry| entry.kind() != EntryKind::Submodule);
                into.extend(own.map(|entry| entry.object_id()));
            }
        }
    }
}
