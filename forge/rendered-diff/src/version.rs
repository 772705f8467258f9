//! One of the two versions of a file.

use axum::body::{Body, to_bytes};
use domain::lfs::{LfsObject, parse_pointer};
use frontend_code_ui::{CodePage, Location};
use frontend_content::{TreeNode, blob_size, read_blob};
use frontend_ui::error::PageError;
use git_services::Side;
use http::{HeaderMap, Method, StatusCode};

/// A size from which no file is an LFS pointer.
const POINTER_BYTES: u64 = 1024;

pub(crate) struct Version {
    pub(crate) location: Location,
    pub(crate) entry: Side,
    /// The size in bytes; for an LFS pointer, that of its object.
    pub(crate) size: u64,
    pub(crate) storage: Storage,
}

#[derive(Clone, Copy)]
pub(crate) enum Storage {
    Git,
    Lfs(LfsObject),
    /// The file points to an LFS object that this repository does not have.
    Missing,
}

impl Version {
    /// Finds the file that the parameters `{side}` and `{side}_path` name. There is none without a
    /// path, as before a file was added.
    pub(crate) async fn find(page: &CodePage, side: &str) -> Result<Option<Self>, PageError> {
        let Some(path) = page.visitor.query(&format!("{side}_path")) else {
            return Ok(None);
        };
        let commit = page.query(side);
        if commit.is_empty() || !commit.bytes().all(|byte| byte.is_ascii_hexdigit()) {
            return Err(PageError::not_found());
        }
        let location = page.locate(&format!("commit/{commit}/{path}")).await?;
        let (tip, path) = (location.tip, location.path.clone());
        let read = page.view.read(move |objects| {
            let node = TreeNode::find(objects, &tip, &path)?;
            let Some(node) = node.filter(|node| node.mode.is_file()) else {
                return Ok(None);
            };
            let size = blob_size(objects, &node.id)?;
            let content = read_blob(objects, &node.id, POINTER_BYTES)?;
            Ok(Some((
                node,
                size,
                content.as_deref().and_then(parse_pointer),
            )))
        });
        let (node, size, pointer) = read.await?.ok_or_else(PageError::not_found)?;
        let lfs = &page.visitor.state().forge.lfs;
        let (size, storage) = match pointer {
            Some(pointer) => match lfs.find(page.repo.key, &[pointer.id]).await?.pop() {
                Some(object) => (object.size, Storage::Lfs(object)),
                None => (pointer.size, Storage::Missing),
            },
            None => (size, Storage::Git),
        };
        let TreeNode { id, mode, path } = node;
        Ok(Some(Self {
            location,
            entry: Side { path, mode, id },
            size,
            storage,
        }))
    }

    /// Returns the content, or `None` if it is missing or larger than `limit`.
    pub(crate) async fn read(
        &self,
        page: &CodePage,
        limit: u64,
    ) -> Result<Option<Vec<u8>>, PageError> {
        let (id, forge) = (self.entry.id, &page.visitor.state().forge);
        match self.storage {
            Storage::Git => {
                let read = page.view.read(move |it| read_blob(it, &id, limit));
                Ok(read.await?)
            }
            Storage::Lfs(object) if object.size <= limit => {
                let blob = forge.lfs.blob(&page.repo, object).await?;
                let headers = HeaderMap::new();
                let response = forge.blobs.serve(&blob, &Method::GET, &headers).await?;
                let size = usize::try_from(object.size).unwrap_or(0);
                let content = to_bytes(Body::new(response.into_body()), size).await;
                let message = "The LFS object could not be read. Try again later.";
                let unreadable = |_| PageError::new(StatusCode::SERVICE_UNAVAILABLE, message);
                Ok(Some(content.map_err(unreadable)?.into()))
            }
            Storage::Lfs(_) | Storage::Missing => Ok(None),
        }
    }
}
