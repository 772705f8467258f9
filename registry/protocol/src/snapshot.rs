//! Reading the files of a tagged commit. All of it blocks.

use std::collections::BTreeSet;
use std::io::{BufReader, Read, Seek};
use std::sync::atomic::Ordering;

use git_id::ObjectId;
use git_pack::{Draft, Kind, ReadError, TreeEntry};
use git_services::{ArchiveOptions, CachedServices, Format, Mode, Services, archive};
use git_store::ViewError;
use platform_resources::{Disk, Purpose};
use runtime::Timestamp;

use crate::limits::{MAX_ATTRIBUTES_BYTES, MAX_TREE_DEPTH, MAX_TREE_ENTRIES};
use crate::{Error, OrInvalid, Result};

const ATTRIBUTES: &str = ".gitattributes";

/// Appended to each attributes file, so that an archive leaves nothing out.
const OVERRIDE: &[u8] = b" \n* -export-ignore";

/// The commit that a tag leads to.
#[derive(Debug)]
pub struct Snapshot<'a> {
    /// The tag's name without the prefix by which it was found.
    pub tag: &'a str,
    /// The time of the commit.
    pub time: Timestamp,
    tree: ObjectId,
    services: CachedServices<'a>,
    scratch: &'a Disk,
}

/// A file or a symbolic link in a [`Snapshot`].
#[derive(Debug)]
pub struct TreeFile {
    /// Its path below the directory that was listed. Bytes that are not UTF-8 are replaced.
    pub path: String,
    /// Its length as stored.
    pub size: u64,
    /// Whether it is a symbolic link.
    pub is_link: bool,
}

fn failed(error: impl Into<ViewError>) -> Error {
    Error::from(error.into())
}

impl<'a> Snapshot<'a> {
    pub(crate) fn open(
        services: CachedServices<'a>,
        scratch: &'a Disk,
        tag: &'a str,
        id: &ObjectId,
    ) -> Result<Option<Self>, ReadError> {
        let objects = services.objects;
        let id = objects.peel(id)?.unwrap_or(*id);
        if objects
            .header(&id)?
            .is_none_or(|it| it.kind != Kind::Commit)
        {
            return Ok(None);
        }
        Ok(objects.commit(&id)?.map(|commit| Self {
            tag,
            time: Timestamp(
                commit
                    .committer
                    .time
                    .max(0)
                    .cast_unsigned()
                    .saturating_mul(1000),
            ),
            tree: commit.tree,
            services,
            scratch,
        }))
    }

    fn entry(&self, path: &str) -> Result<Option<TreeEntry>> {
        (self
            .services
            .objects
            .entry_at_path(&self.tree, path.as_bytes()))
        .map_err(failed)
    }

    fn size(&self, id: &ObjectId) -> Result<u64> {
        Ok(self
            .services
            .objects
            .header(id)
            .map_err(failed)?
            .map_or(0, |it| it.size))
    }

    fn blob(&self, path: &str, id: &ObjectId, limit: u64) -> Result<Vec<u8>> {
        if self.services.cancel.load(Ordering::Relaxed) {
            return Err(failed(ReadError::Cancelled));
        }
        if self.size(id)? > limit {
            return Err(Error::too_large(path, limit));
        }
        let object = self.services.objects.read(id).map_err(failed)?;
        Ok(object
            .ok_or_else(|| Error::internal("a tree names a missing blob"))?
            .data)
    }

    /// Returns the stored bytes of a file, or the target of a link.
    pub fn read(&self, path: &str, limit: u64) -> Result<Option<Vec<u8>>> {
        let is_blob =
            |it: &TreeEntry| !matches!(Mode::of(it.mode), Mode::Directory | Mode::Submodule);
        let entry = self.entry(path)?.filter(is_blob);
        entry.map(|it| self.blob(path, &it.id, limit)).transpose()
    }

    /// Lists the files and links below a directory. The root is `""`.
    pub fn list(&self, directory: &str) -> Result<Vec<TreeFile>> {
        let tree = match self.entry(directory)? {
            _ if directory.is_empty() => self.tree,
            Some(entry) if Mode::of(entry.mode) == Mode::Directory => entry.id,
            _ => return Ok(Vec::new()),
        };
        let listing = self
            .services
            .list_tree(&tree, true, MAX_TREE_ENTRIES)
            .map_err(failed)?;
        let mut files = Vec::new();
        for entry in listing.entries {
            let path = String::from_utf8_lossy(&entry.path).into_owned();
            if listing.more || path.matches('/').count() > MAX_TREE_DEPTH {
                return Err(Error::invalid(format!(
                    "the tree has more than {MAX_TREE_ENTRIES} entries or {MAX_TREE_DEPTH} levels"
                )));
            }
            let is_link = entry.mode == Mode::Link;
            if is_link || entry.mode.is_file() {
                files.push(TreeFile {
                    path,
                    size: self.size(&entry.id)?,
                    is_link,
                });
            }
        }
        Ok(files)
    }

    /// Passes each of these files to `each` as a checkout has it, with the line endings that its
    /// attributes ask for. The paths start at the root, and must come from [`list`](Self::list).
    pub fn export(
        &self,
        paths: &BTreeSet<String>,
        mut each: impl FnMut(&str, &mut dyn Read) -> Result<()>,
    ) -> Result<()> {
        let draft = self.services.draft();
        let tree = self.prune(&draft, &self.tree, "", paths)?;
        let mut file = self
            .scratch
            .temporary(Purpose::Read)
            .map_err(Error::of_file)?;
        let options = ArchiveOptions::new(Format::Tar);
        archive(
            draft.objects(),
            &tree,
            &options,
            &mut file,
            self.services.cancel,
        )
        .map_err(failed)?;
        file.rewind().map_err(Error::internal)?;
        let mut tar = tar::Archive::new(BufReader::new(file));
        for entry in tar.entries().map_err(Error::internal)? {
            let mut entry = entry.map_err(Error::internal)?;
            let path = String::from_utf8_lossy(&entry.path_bytes()).into_owned();
            if !paths.contains(&path) {
                continue;
            }
            if path.rsplit('/').next() != Some(ATTRIBUTES) {
                each(&path, &mut entry)?;
                continue;
            }
            let mut text = Vec::new();
            entry.read_to_end(&mut text).map_err(Error::internal)?;
            // The override is one byte longer if its line ending was converted.
            let added = OVERRIDE.len() + usize::from(!text.ends_with(OVERRIDE));
            each(&path, &mut &text[..text.len().saturating_sub(added)])?;
        }
        Ok(())
    }

    /// Drafts a tree of only `paths` and the attributes files that apply to them.
    fn prune(
        &self,
        draft: &Draft,
        tree: &ObjectId,
        prefix: &str,
        paths: &BTreeSet<String>,
    ) -> Result<ObjectId> {
        const FAILED: &str = "the tree cannot be exported";
        let mut kept = Vec::new();
        for mut entry in self
            .services
            .objects
            .tree(tree)
            .map_err(failed)?
            .unwrap_or_default()
        {
            let mut path = format!("{prefix}{}", String::from_utf8_lossy(&entry.name));
            let mode = Mode::of(entry.mode);
            if mode == Mode::Directory {
                path.push('/');
                let next = paths.range(path.clone()..).next();
                if !next.is_some_and(|it| it.starts_with(&path)) {
                    continue;
                }
                entry.id = self.prune(draft, &entry.id, &path, paths)?;
            } else if mode.is_file() && entry.name == ATTRIBUTES.as_bytes() {
                let text = self.blob(&path, &entry.id, MAX_ATTRIBUTES_BYTES)?;
                check_attributes(&path, &text)?;
                let text = [&text, OVERRIDE].concat();
                entry.id = draft.make(Kind::Blob, text).or_invalid(FAILED)?;
            } else if !paths.contains(&path) {
                continue;
            }
            kept.push(entry);
        }
        draft.make_tree(kept).or_invalid(FAILED)
    }
}

/// Refuses the attributes by which git changes a file's content and this server does not.
fn check_attributes(path: &str, text: &[u8]) -> Result<()> {
    let text = String::from_utf8_lossy(text);
    let rules = text
        .lines()
        .filter(|line| !line.trim_start().starts_with('#'));
    let mut attributes = rules.flat_map(|line| line.split_whitespace().skip(1));
    match attributes.find(|it| *it == "ident" || it.starts_with("working-tree-encoding=")) {
        Some(attribute) => Err(Error::invalid(format!(
            "{path} sets {attribute}, which this server does not apply"
        ))),
        None => Ok(()),
    }
}
