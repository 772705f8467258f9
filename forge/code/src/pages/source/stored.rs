//! Reads the content of a file from git or from LFS.

use axum::body::{Body, to_bytes};
use domain::lfs::LfsObject;
use frontend_code_ui::CodePage;
use frontend_content::read_blob;
use frontend_ui::error::PageError;
use git_id::ObjectId;
use http::{HeaderMap, Method, StatusCode};

/// A file of the page's repository.
#[derive(Clone, Copy)]
pub(super) struct Stored {
    pub(super) blob: ObjectId,
    /// The object to which the blob points, once the repository is known to have it.
    pub(super) lfs: Option<LfsObject>,
}

impl Stored {
    /// Reads a file of at most `limit` bytes.
    pub(super) async fn read(self, page: &CodePage, limit: u64) -> Result<Vec<u8>, PageError> {
        let too_large =
            || PageError::new(StatusCode::UNPROCESSABLE_ENTITY, "The file is too large.");
        let Some(object) = self.lfs else {
            let id = self.blob;
            let content = page
                .view
                .read(move |objects| read_blob(objects, &id, limit));
            return content.await?.ok_or_else(too_large);
        };
        if object.size > limit {
            return Err(too_large());
        }
        let forge = &page.visitor.state().forge;
        let blob = forge.lfs.blob(&page.repo, object).await?;
        let response = forge
            .blobs
            .serve(&blob, &Method::GET, &HeaderMap::new())
            .await?;
        let size = usize::try_from(object.size).unwrap_or(0);
        let content = to_bytes(Body::new(response.into_body()), size).await;
        let message = "The LFS object could not be read. Try again later.";
        let unreadable = |_| PageError::new(StatusCode::SERVICE_UNAVAILABLE, message);
        content.map(Vec::from).map_err(unreadable)
    }
}
