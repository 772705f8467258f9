//! Reads files and directories into their REST model.

use std::cell::OnceCell;
use std::collections::HashMap;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use frontend_core::api::ApiError;
use frontend_core::request::encode_path;
use git_id::ObjectId;
use git_pack::{Objects, ReadError, TreeEntry};
use git_services::{LastChange, LogOptions, Mode, Services};
use git_store::View;
use serde::Serialize;
use utoipa::ToSchema;

use crate::limits::{MAX_JSON_FILE_BYTES, MAX_SYMLINK_BYTES};
use crate::model::commit::{RepoUrls, format_date};
use crate::model::contents::{ContentLinks, Contents};
use crate::revision::{Expected, Revision};
use crate::text::{read_decoded_commit, truncate_lossy};
use crate::tree::{TreeNode, decode_path, read_pointer, read_submodule_urls};

/// Reads a file or a directory. Returns `None` if the revision has nothing at the path.
#[boxed::future]
pub async fn read_path(
    view: &View,
    urls: RepoUrls,
    revision: &str,
    path: &str,
    details: ContentsDetails,
) -> Result<Option<PathContents>, ApiError> {
    if path.is_empty() && view.refs().refs().is_empty() {
        return Ok(Some(PathContents::Directory(Vec::new())));
    }
    let revision = Revision::resolve(view, revision, Expected::Commit).await?;
    let reader = ContentsReader {
        path: path.trim_matches('/').to_owned(),
        revision,
        urls,
        details,
        submodules: OnceCell::new(),
    };
    Ok(view.run(move |services| reader.read(services)).await?)
}

/// The optional parts of [`Contents`].
#[derive(Clone, Copy, Debug, Default)]
pub struct ContentsDetails {
    /// The content of a single file, and the LFS object that it points to.
    pub content: bool,
    /// The LFS objects that files point to.
    pub lfs: bool,
    /// The id and the dates of the last commit.
    pub commit: bool,
    /// The message of the last commit.
    pub message: bool,
}

impl ContentsDetails {
    /// The parts that `GET contents/{path}` returns.
    pub const STANDARD: Self = Self {
        content: true,
        lfs: false,
        commit: true,
        message: false,
    };
}

/// A file with its content, or the entries of a directory.
#[derive(Debug, Serialize, ToSchema)]
#[serde(untagged)]
pub enum PathContents {
    /// Anything but a directory.
    File(Box<Contents>),
    /// The entries of a directory.
    Directory(Vec<Contents>),
}

/// Reads the contents at a path of a revision.
struct ContentsReader {
    path: String,
    revision: Revision,
    urls: RepoUrls,
    details: ContentsDetails,
    /// The URLs of submodules by path, read when the first one is met.
    submodules: OnceCell<HashMap<Vec<u8>, Vec<u8>>>,
}

impl ContentsReader {
    fn read(&self, services: &dyn Services) -> Result<Option<PathContents>, ReadError> {
        let objects = services.objects();
        let tip = &self.revision.tip;
        let Some(node) = TreeNode::find(objects, tip, &self.path)? else {
            return Ok(None);
        };
        let path = node.path.as_slice();
        let entry = (node.mode != Mode::Directory).then(|| TreeEntry {
            mode: node.mode.bits(),
            name: Vec::new(),
            id: node.id,
        });
        match entry {
            Some(entry) => {
                let options = LogOptions {
                    path: path.to_vec(),
                    limit: 1,
                    ..LogOptions::default()
                };
                let commit = services.log(tip, &options)?.commits.first().copied();
                let change = LastChange { entry, commit };
                let file = self.to_model(objects, &self.path, &change, self.details.content)?;
                Ok(Some(PathContents::File(Box::new(file))))
            }
            None => {
                let Some(changes) = services.last_changes(tip, path)? else {
                    return Ok(None);
                };
                let mut entries = Vec::with_capacity(changes.len());
                for change in changes.iter() {
                    let name = decode_path(&change.entry.name);
                    let path = match self.path.as_str() {
                        "" => name,
                        directory => format!("{directory}/{name}"),
                    };
                    entries.push(self.to_model(objects, &path, change, false)?);
                }
                Ok(Some(PathContents::Directory(entries)))
            }
        }
    }

    fn to_model(
        &self,
        objects: &Objects,
        path: &str,
        change: &LastChange,
        with_content: bool,
    ) -> Result<Contents, ReadError> {
        let id = &change.entry.id;
        let mode = Mode::of(change.entry.mode);
        let size = match mode {
            Mode::Submodule | Mode::Directory => 0,
            _ => objects.header(id)?.map_or(0, |header| header.size),
        };
        let content = match mode.is_file() && with_content {
            true => read_base64(objects, id, size)?,
            false => None,
        };
        let target = match mode {
            Mode::Link if size <= MAX_SYMLINK_BYTES => objects.read(id)?.map(|link| link.data),
            _ => None,
        };
        let pointer = match mode.is_file() {
            true => read_pointer(objects, id)?,
            false => None,
        };
        let route = if pointer.is_some() { "media" } else { "raw" };
        let pointer = pointer.filter(|_| with_content || self.details.lfs);
        let last_commit = change.commit.filter(|_| self.details.commit);
        let commit = match &last_commit {
            Some(commit) => objects.commit(commit)?,
            None => None,
        };
        let revision = encode_path(&self.revision.name);
        let encoded = encode_path(path);
        let (api, page) = (&self.urls.api, &self.urls.page);
        let self_url = Some(format!("{api}/contents/{encoded}?ref={revision}"));
        let html = Some(format!("{page}/src/{}/{encoded}", self.revision_path()));
        let git = git_url(api, mode, id);
        let download = mode
            .is_file()
            .then(|| format!("{api}/{route}/{encoded}?ref={revision}"));
        Ok(Contents {
            name: path.rsplit('/').next().unwrap_or_default().to_owned(),
            path: path.to_owned(),
            sha: id.to_string(),
            last_commit_sha: last_commit.map(|commit| commit.to_string()),
            last_committer_date: commit.as_ref().map(|commit| format_date(&commit.committer)),
            last_author_date: commit.as_ref().map(|commit| format_date(&commit.author)),
            last_commit_message: self.message(objects, change)?,
            kind: kind_name(mode),
            size,
            encoding: content.as_ref().map(|_| "base64"),
            content,
            target: target.map(|target| decode_path(&target)),
            url: self_url.clone(),
            html_url: html.clone(),
            git_url: git.clone(),
            download_url: download,
            submodule_git_url: match mode {
                Mode::Submodule => self.submodule_url(objects, path)?,
                _ => None,
            },
            links: ContentLinks {
                self_url,
                git,
                html,
            },
            lfs_oid: pointer.as_ref().map(|object| object.id.to_string()),
            lfs_size: pointer.as_ref().map(|object| object.size),
        })
    }

    fn message(&self, objects: &Objects, change: &LastChange) -> Result<Option<String>, ReadError> {
        let Some(id) = change.commit.filter(|_| self.details.message) else {
            return Ok(None);
        };
        Ok(read_decoded_commit(objects, &id)?.map(|commit| truncate_lossy(&commit.message)))
    }

    fn submodule_url(&self, objects: &Objects, path: &str) -> Result<Option<String>, ReadError> {
        let urls = match self.submodules.get() {
            Some(urls) => urls,
            None => {
                let urls = read_submodule_urls(objects, &self.revision.tip)?;
                self.submodules.get_or_init(|| urls)
            }
        };
        let url = urls.get(path.as_bytes());
        Ok(url.map(|url| String::from_utf8_lossy(url).into_owned()))
    }

    /// Returns the revision as page URLs write it, such as `branch/main`.
    fn revision_path(&self) -> String {
        let (kind, name) = self.revision.page_name();
        format!("{}/{}", kind.as_str(), encode_path(&name))
    }
}

/// Reads the file at a path of a revision, with its content. Returns `None` if there is no file.
pub fn read_file(
    services: &dyn Services,
    revision: &Revision,
    urls: &RepoUrls,
    path: String,
) -> Result<Option<Contents>, ReadError> {
    let reader = ContentsReader {
        path,
        revision: revision.clone(),
        urls: urls.clone(),
        details: ContentsDetails::STANDARD,
        submodules: OnceCell::new(),
    };
    Ok(match reader.read(services)? {
        Some(PathContents::File(contents)) => Some(*contents),
        Some(PathContents::Directory(_)) | None => None,
    })
}

fn kind_name(mode: Mode) -> &'static str {
    match mode {
        Mode::Directory => "dir",
        Mode::Submodule => "submodule",
        Mode::Link => "symlink",
        Mode::File | Mode::Executable => "file",
    }
}

fn git_url(api: &str, mode: Mode, id: &ObjectId) -> Option<String> {
    match mode {
        Mode::Submodule => None,
        Mode::Directory => Some(format!("{api}/git/trees/{id}")),
        Mode::File | Mode::Executable | Mode::Link => Some(format!("{api}/git/blobs/{id}")),
    }
}

/// Reads a blob as base64. Returns `None` if it is too large for a JSON response.
pub fn read_base64(
    objects: &Objects,
    id: &ObjectId,
    size: u64,
) -> Result<Option<String>, ReadError> {
    if size > MAX_JSON_FILE_BYTES {
        return Ok(None);
    }
    Ok(objects.read(id)?.map(|blob| STANDARD.encode(blob.data)))
}
