//! The model of files, directories, symbolic links and submodules.

use domain::Repository;
use frontend_content::limits::{MAX_JSON_FILE_BYTES, MAX_SYMLINK_BYTES};
use frontend_content::{
    TreeNode, blob_size, decode_path, read_blob, read_pointer, read_submodule_urls,
};
use git_id::ObjectId;
use git_pack::{Objects, ReadError};
use git_services::Mode;
use github_core::{Urls, encode_path};
use serde::Serialize;

use super::encode_base64;
use crate::limits::MAX_DIRECTORY_ENTRIES;

#[derive(Serialize)]
pub(super) struct Content {
    r#type: &'static str,
    name: String,
    path: String,
    sha: String,
    size: u64,
    url: String,
    html_url: Option<String>,
    git_url: Option<String>,
    download_url: Option<String>,
    #[serde(rename = "_links")]
    links: Links,
    #[serde(flatten)]
    pub(super) details: Option<Details>,
}

#[derive(Serialize)]
struct Links {
    #[serde(rename = "self")]
    own: String,
    git: Option<String>,
    html: Option<String>,
}

/// The fields that an entry has only when it is requested itself.
#[derive(Serialize)]
#[serde(untagged)]
pub(super) enum Details {
    File {
        encoding: &'static str,
        content: String,
    },
    Directory {
        entries: Vec<Content>,
    },
    Link {
        target: String,
    },
    Submodule {
        submodule_git_url: String,
    },
}

/// A commit of a repository, and the name by which addresses refer to it.
pub(super) struct Source {
    pub(super) urls: Urls,
    pub(super) signer: Option<github_core::UrlSigner>,
    pub(super) repo: Repository,
    pub(super) revision: String,
    pub(super) commit: ObjectId,
}

impl Source {
    /// Describes a node as a directory lists it.
    pub(super) fn entry(&self, objects: &Objects, node: &TreeNode) -> Result<Content, ReadError> {
        let Self {
            urls,
            repo,
            revision,
            ..
        } = self;
        let path = decode_path(&node.path);
        let (kind, place) = match node.mode {
            Mode::Submodule => ("submodule", None),
            Mode::Directory => (
                "dir",
                Some(("trees", urls.tree_html(repo, revision, &path))),
            ),
            Mode::Link => (
                "symlink",
                Some(("blobs", urls.blob_html(repo, revision, &path))),
            ),
            Mode::File | Mode::Executable => (
                "file",
                Some(("blobs", urls.blob_html(repo, revision, &path))),
            ),
        };
        let (collection, html_url) = place.unzip();
        let is_blob = collection == Some("blobs");
        let git_url =
            collection.map(|name| urls.repo_api(repo, format!("/git/{name}/{}", node.id)));
        let url = urls.repo_api(
            repo,
            format!(
                "/contents/{}?ref={}",
                encode_path(&path),
                encode_path(revision)
            ),
        );
        Ok(Content {
            r#type: kind,
            name: path.rsplit('/').next().unwrap_or_default().to_owned(),
            sha: node.id.to_string(),
            size: if is_blob {
                blob_size(objects, &node.id)?
            } else {
                0
            },
            download_url: match node.mode.is_file() && read_pointer(objects, &node.id)?.is_some() {
                _ if is_blob && self.signer.is_some() => self.signer.as_ref().map(|it| {
                    it.sign(
                        repo,
                        &format!("/media/{}?ref={}", encode_path(&path), self.commit),
                    )
                }),
                true => Some(urls.media(repo, revision, &path)),
                false => is_blob.then(|| urls.raw(repo, revision, &path)),
            },
            links: Links {
                own: url.clone(),
                git: git_url.clone(),
                html: html_url.clone(),
            },
            path,
            url,
            html_url,
            git_url,
            details: None,
        })
    }

    /// Describes a node with its content or its entries.
    pub(super) fn detailed(
        &self,
        objects: &Objects,
        node: &TreeNode,
    ) -> Result<Content, ReadError> {
        let details = match node.mode {
            Mode::File | Mode::Executable => {
                match read_blob(objects, &node.id, MAX_JSON_FILE_BYTES)? {
                    Some(data) => Details::File {
                        encoding: "base64",
                        content: encode_base64(&data),
                    },
                    None => Details::File {
                        encoding: "none",
                        content: String::new(),
                    },
                }
            }
            Mode::Directory => {
                let children = objects
                    .tree(&node.id)?
                    .into_iter()
                    .flatten()
                    .take(MAX_DIRECTORY_ENTRIES);
                let entries = children.map(|child| self.entry(objects, &node.join(&child)));
                Details::Directory {
                    entries: entries.collect::<Result<_, _>>()?,
                }
            }
            Mode::Link => {
                let target = read_blob(objects, &node.id, MAX_SYMLINK_BYTES)?;
                Details::Link {
                    target: decode_path(&target.unwrap_or_default()),
                }
            }
            Mode::Submodule => {
                let url = read_submodule_urls(objects, &self.commit)?.remove(&node.path);
                Details::Submodule {
                    submodule_git_url: decode_path(&url.unwrap_or_default()),
                }
            }
        };
        Ok(Content {
            details: Some(details),
            ..self.entry(objects, node)?
        })
    }
}
