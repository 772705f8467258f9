//! Reads the versions of the file in the editor.

use domain::lfs::parse_pointer;
use frontend_code_ui::editing::{Current, MergedEdit, StoredText, TextEdit, Versions, find_rename};
use frontend_content::{TreeNode, decode_path, is_text, read_blob};
use frontend_ui::error::PageError;
use git_id::ObjectId;
use git_services::{Mode, is_lfs_path};
use git_store::{CommitWriter, View};

use crate::limits::MAX_EDITABLE_FILE_BYTES;

/// A path at the tip of a branch.
pub(super) struct EditedFile<'a> {
    pub(super) view: &'a View,
    pub(super) writer: &'a CommitWriter,
    /// `None` in an empty repository.
    pub(super) tip: Option<ObjectId>,
    pub(super) path: &'a str,
}

impl EditedFile<'_> {
    /// Returns what is at the path.
    pub(super) async fn node(&self) -> Result<Option<TreeNode>, PageError> {
        let Some(tip) = self.tip else { return Ok(None) };
        let path = self.path.to_owned();
        Ok(self
            .view
            .read(move |objects| TreeNode::find(objects, &tip, &path))
            .await?)
    }

    /// Reads a blob, or the LFS object that it stands for. Returns `None` if it cannot be edited.
    pub(super) async fn read(
        &self,
        id: ObjectId,
        path: &[u8],
    ) -> Result<Option<StoredText>, PageError> {
        let (tip, path) = (self.tip, path.to_vec());
        let read = self.view.read(move |objects| {
            let root = tip.map(|tip| TreeNode::root(objects, &tip));
            let is_lfs = match root.transpose()?.flatten() {
                Some(root) => is_lfs_path(objects, &root.id, &path)?,
                None => false,
            };
            Ok((read_blob(objects, &id, MAX_EDITABLE_FILE_BYTES)?, is_lfs))
        });
        let (mut content, is_lfs) = read.await?;
        if let Some(pointer) = content
            .as_deref()
            .and_then(parse_pointer)
            .filter(|_| is_lfs)
        {
            content = self
                .writer
                .read_lfs_object(pointer, MAX_EDITABLE_FILE_BYTES)
                .await?;
        }
        let content = content.filter(|content| is_text(content));
        Ok(content.and_then(|content| str::from_utf8(&content).ok().map(StoredText::utf8)))
    }

    /// Renders what an edit changes in the version that it started from.
    pub(super) async fn changes(
        &self,
        edit: &TextEdit,
        url: String,
    ) -> Result<maud::Markup, PageError> {
        let old = match edit.base {
            Some(base) => self.read(base, self.path.as_bytes()).await?,
            None => None,
        };
        let [old, new] = [
            &old.map(|it| it.editable()).unwrap_or_default(),
            &edit.content,
        ]
        .map(|it| it.replace("\r\n", "\n"));
        let path = edit.name.clone();
        Ok(self
            .view
            .read(move |_| Ok(frontend_code_ui::render_text_diff(&path, url, old, new)))
            .await?)
    }

    /// Merges an edit, and returns the file that the result replaces.
    pub(super) async fn merge(
        &self,
        edit: &TextEdit,
    ) -> Result<(MergedEdit, Option<TreeNode>), PageError> {
        let mut edit = edit.clone();
        edit.name = edit.name.trim_matches('/').to_owned();
        let node = self.follow(&edit).await?;
        let mut versions = Versions {
            base_name: self.path.to_owned(),
            ..Versions::default()
        };
        if let Some(node) = &node {
            versions.current = Some(Current {
                name: decode_path(&node.path),
                id: node.id,
                text: self.read(node.id, &node.path).await?,
            });
        }
        if let Some(base) = edit
            .base
            .filter(|base| node.as_ref().is_none_or(|it| it.id != *base))
        {
            versions.base = self.read(base, self.path.as_bytes()).await?;
        }
        let merged = self.view.read(move |_| Ok(edit.merge(&versions))).await?;
        Ok((merged, node))
    }

    /// Finds the file that an edit is about, also after a rename.
    async fn follow(&self, edit: &TextEdit) -> Result<Option<TreeNode>, PageError> {
        let node = self
            .node()
            .await?
            .filter(|it| !matches!(it.mode, Mode::Directory | Mode::Submodule));
        if edit.base.is_none() {
            return Ok(node.filter(|_| edit.name == self.path));
        }
        let Some((old, new)) = edit.commit.zip(self.tip).filter(|_| node.is_none()) else {
            return Ok(node);
        };
        let path = self.path.to_owned();
        let renamed = self
            .view
            .run(move |services| find_rename(services, [old, new], &path));
        Ok(renamed.await?.map(|it| TreeNode {
            id: it.id,
            mode: it.mode,
            path: it.path,
        }))
    }
}
