//! Creating blobs, trees, commits and tags.

use std::collections::HashSet;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use domain::quotas::QuotaKind;
use frontend_core::new_commit::{now, signature};
use git_id::{ObjectId, RefName};
use git_pack::{Commit, CommitSigner, Draft, Kind, Object, Objects, Tag, check_tree_paths};
use git_services::{Mode, Version, set_entries};
use git_store::{CommitWriteError, CommitWriter, SiteSigner, View};
use platform_blobs::WriteOptions;

use crate::limits::{MAX_ENTRIES, MAX_NEW_OBJECTS, MAX_PENDING_BYTES};
use crate::overlay::references;
use crate::{Depth, GitData, GitDataError, Overlay};

/// A change to one path of a tree.
#[derive(Debug)]
pub struct EntryChange {
    /// The path, which may have several parts.
    pub path: String,
    /// The new entry; `None` removes the present one.
    pub entry: Option<(Mode, EntryContent)>,
}

/// The target of a tree entry.
#[derive(Debug)]
pub enum EntryContent {
    /// An existing object, or the commit of a submodule.
    Object(ObjectId),
    /// A new blob.
    Blob(Vec<u8>),
}

/// A signature that the client made.
#[derive(Debug)]
struct ClientSignature(String);

impl CommitSigner for ClientSignature {
    fn sign(&self, _: &Commit, _: &[u8]) -> Option<String> {
        Some(self.0.clone())
    }
}

type Build = Box<dyn FnOnce(&mut Overlay) -> Result<ObjectId, GitDataError> + Send>;

/// The id of a new object, and an overlay from which it can be read.
type Created = Result<(ObjectId, Overlay), GitDataError>;

impl GitData {
    /// Creates a blob.
    #[boxed::future]
    pub async fn create_blob(
        &self,
        writer: &CommitWriter,
        view: &View,
        content: Vec<u8>,
    ) -> Created {
        let build: Build = Box::new(move |overlay| Ok(overlay.draft.make(Kind::Blob, content)?));
        self.create(writer, view, Vec::new(), Depth::Headers, build)
            .await
    }

    /// Creates a tree by changing `base`, which is a tree or a commit; by default the empty tree.
    #[boxed::future]
    pub async fn create_tree(
        &self,
        writer: &CommitWriter,
        view: &View,
        base: Option<ObjectId>,
        changes: Vec<EntryChange>,
    ) -> Created {
        if changes.len() > MAX_ENTRIES {
            return Err(GitDataError::TooManyObjects);
        }
        let mut inputs = Vec::from_iter(base);
        inputs.extend(changes.iter().filter_map(|change| match change.entry {
            Some((mode, EntryContent::Object(id))) if mode != Mode::Submodule => Some(id),
            _ => None,
        }));
        let build: Build = Box::new(move |overlay| build_tree(overlay, base, changes));
        self.create(writer, view, inputs, Depth::Trees, build).await
    }

    /// Creates a commit. Without a signature of the client, the site signs it if its author and
    /// committer are the writer's default identity, and rules cannot take it for one that the site generated.
    #[boxed::future]
    pub async fn create_commit(
        &self,
        writer: &CommitWriter,
        view: &View,
        commit: Commit,
        client_signature: Option<String>,
    ) -> Created {
        if commit.parents.len() > MAX_ENTRIES {
            return Err(GitDataError::TooManyObjects);
        }
        let signer: Option<Arc<dyn CommitSigner>> = match (client_signature, writer.viewer.user()) {
            (Some(text), _) => Some(Arc::new(ClientSignature(text))),
            (None, Some(user))
                if !SiteSigner::is_generated(&commit.message, commit.parents.len()) =>
            {
                let own = signature(user, now(&self.state));
                SiteSigner::for_committer(&self.state.forge, &own, false).await?
            }
            (None, _) => None,
        };
        let inputs = [commit.parents.clone(), vec![commit.tree]].concat();
        let build: Build = Box::new(move |overlay| {
            overlay.require(commit.tree, Kind::Tree)?;
            for parent in &commit.parents {
                overlay.require(*parent, Kind::Commit)?;
            }
            // Only headers were loaded, so the new draft loses nothing.
            let draft = Draft::new(overlay.objects(), MAX_PENDING_BYTES);
            overlay.draft = Arc::new(draft.with_signer(signer));
            Ok(overlay.draft.make_commit(&commit)?)
        });
        self.create(writer, view, inputs, Depth::Headers, build)
            .await
    }

    /// Creates the object of an annotated tag, without a ref.
    #[boxed::future]
    pub async fn create_tag(&self, writer: &CommitWriter, view: &View, tag: Tag) -> Created {
        let name = String::from_utf8_lossy(&tag.name).into_owned();
        if let Err(reason) = RefName::tag(&name) {
            return Err(CommitWriteError::InvalidName { name, reason }.into());
        }
        let inputs = vec![tag.target];
        let build: Build = Box::new(move |overlay| {
            overlay.require(tag.target, tag.target_kind)?;
            Ok(overlay.draft.make_tag(&tag)?)
        });
        self.create(writer, view, inputs, Depth::Headers, build)
            .await
    }

    /// Builds an object on top of `inputs`, and stores what is new.
    #[boxed::future]
    async fn create(
        &self,
        writer: &CommitWriter,
        view: &View,
        inputs: Vec<ObjectId>,
        depth: Depth,
        build: Build,
    ) -> Created {
        let (repository, owner) = (&writer.repository, &writer.repository.owner);
        let mut overlay = self.overlay(repository, view, inputs, depth).await?;
        let work = move |stored: &Objects| {
            let id = build(&mut overlay)?;
            Ok::<_, GitDataError>((id, new_objects(stored, &overlay, id)?, overlay))
        };
        let (id, objects, overlay) = view.read(|stored| Ok(work(stored))).await??;
        if !objects.is_empty() {
            let bytes = objects.iter().map(|(_, it)| it.data.len() as u64).sum();
            self.state
                .forge
                .quotas
                .check(owner, QuotaKind::Git, bytes)
                .await?;
            let _permit = writer.admission.admit(bytes).await?;
            let options = WriteOptions::new(self.state.dedup_domain(&owner.name));
            self.store.insert(repository.key, &options, objects).await?;
        }
        Ok((id, overlay))
    }
}

fn build_tree(
    overlay: &Overlay,
    base: Option<ObjectId>,
    changes: Vec<EntryChange>,
) -> Result<ObjectId, GitDataError> {
    let draft = &overlay.draft;
    let base = match base {
        None => draft.make_tree(Vec::new())?,
        Some(id) if overlay.require(id, Kind::Commit).is_ok() => overlay
            .objects()
            .commit(&id)?
            .map_or(id, |commit| commit.tree),
        Some(id) => id,
    };
    overlay.require(base, Kind::Tree)?;
    let mut entries = Vec::new();
    for EntryChange { path, entry } in changes {
        let version = entry.map(|(mode, content)| check_entry(overlay, mode, content));
        entries.push((path.into_bytes(), version.transpose()?));
    }
    let tree = set_entries(draft, &base, &entries).map_err(CommitWriteError::from)?;
    check_tree_paths(draft.objects(), tree, &AtomicBool::new(false))?;
    Ok(tree)
}

/// Checks that an entry's object fits its mode.
fn check_entry(
    overlay: &Overlay,
    mode: Mode,
    content: EntryContent,
) -> Result<Version, GitDataError> {
    let id = match content {
        EntryContent::Object(id)
            if mode == Mode::Submodule && id.kind() == overlay.objects().hash() =>
        {
            return Ok(Version { mode, id });
        }
        EntryContent::Object(id) => id,
        EntryContent::Blob(data) => overlay.draft.make(Kind::Blob, data)?,
    };
    let kind = match mode {
        Mode::Directory => Kind::Tree,
        Mode::Submodule => Kind::Commit,
        Mode::File | Mode::Executable | Mode::Link => Kind::Blob,
    };
    overlay.require(id, kind)?;
    Ok(Version { mode, id })
}

/// Returns the objects that `root` reaches and that are neither stored nor pending.
fn new_objects(
    stored: &Objects,
    overlay: &Overlay,
    root: ObjectId,
) -> Result<Vec<(ObjectId, Object)>, GitDataError> {
    let (mut open, mut seen, mut found) = (vec![root], HashSet::new(), Vec::new());
    while let Some(id) = open.pop() {
        if stored.contains(&id) || overlay.pending.contains_key(&id) || !seen.insert(id) {
            continue;
        }
        if found.len() == MAX_NEW_OBJECTS {
            return Err(GitDataError::TooManyObjects);
        }
        if let Some(object) = overlay.objects().read(&id)? {
            open.extend(references(overlay.objects(), &id, object.kind)?);
            found.push((id, object));
        }
    }
    Ok(found)
}
