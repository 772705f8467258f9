//! Sessions that are found by their owner, for protocols without an upload id.

use chunking::BlobId;
use platform_db::{SqlBuilder, sql};
use serde::Deserialize;
use storage_node_api::DedupDomain;
use storage_node_api::limits::MAX_ROWS;

use super::{SessionId, SessionOwner, UploadSession};
use crate::limits::SESSION_LOOKUP;
use crate::{BlobError, Blobs};

/// A part that a named session has received.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
pub struct SessionPart {
    /// The scope of the session's owner.
    pub scope: String,
    /// The part's offset in the whole.
    pub offset: u64,
    /// Its length in bytes.
    pub size: u64,
}

impl Blobs {
    /// Returns the one named session of `owner`. If there is none, returns an empty session that
    /// is saved with its first part.
    #[boxed::future]
    pub async fn named_session(
        &self,
        owner: &SessionOwner,
        domain: DedupDomain,
    ) -> Result<UploadSession, BlobError> {
        self.require_resident(domain).await?;
        let id = named_id(owner);
        match self.session(id, owner).await {
            Err(BlobError::UnknownSession) => Ok(UploadSession {
                unsaved: Some(owner.clone()),
                ..UploadSession::empty(id, domain)
            }),
            result => result,
        }
    }

    /// Lists the parts of the named sessions of the first [`SESSION_LOOKUP`] owners, up to
    /// [`MAX_ROWS`] parts.
    #[boxed::future]
    pub async fn named_session_parts(
        &self,
        owners: &[SessionOwner],
    ) -> Result<Vec<SessionPart>, BlobError> {
        let select = sql!(
            "SELECT u.scope, p.pos AS \"offset\", b.size FROM blob_uploads u \
             JOIN blob_upload_parts p ON p.upload_id = u.id JOIN blobs b ON b.id = p.blob_id"
        );
        let ids = owners.iter().take(SESSION_LOOKUP).map(named_id);
        let query = SqlBuilder::new(select)
            .push_in("WHERE u.id", ids)
            .push(sql!("LIMIT $1", MAX_ROWS))
            .build();
        Ok(self.0.db.fetch_all(query).await?)
    }
}

fn named_id(owner: &SessionOwner) -> SessionId {
    let digest = BlobId::of(format!("{} {}", owner.account, owner.scope).as_bytes());
    SessionId(std::array::from_fn(|index| digest.as_bytes()[index]))
}
