//! Upload sessions: a blob that arrives in parts, over several requests and frontends.
//!
//! Each part is a blob that the session references. A frontend that receives all parts in order hashes and joins
//! them as they arrive. Otherwise, completing the session reads them once.

mod complete;
mod joined;
mod named;
mod parts;

use std::fmt;
use std::str::FromStr;

use platform_db::{Statement, ToValue, Value, sql};
use runtime::Timestamp;
use storage_node_api::DedupDomain;

pub(crate) use self::joined::Joined;
pub use self::named::SessionPart;
use self::parts::{PART_COLUMNS, Part, PartRow};
use crate::reference::drop_references;
use crate::schema::domain_value;
use crate::{BlobError, Blobs};

/// The kind of the references that sessions hold on their parts.
pub(crate) const REFERENCE_KIND: &str = "upload";

/// The id of an upload session, written as 32 hexadecimal digits.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct SessionId([u8; 16]);

impl fmt::Display for SessionId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&hex::encode(self.0))
    }
}

impl FromStr for SessionId {
    type Err = BlobError;

    fn from_str(text: &str) -> Result<Self, BlobError> {
        let bytes = hex::FromHex::from_hex(text);
        bytes.map(Self).map_err(|_| BlobError::UnknownSession)
    }
}

impl ToValue for SessionId {
    fn to_value(&self) -> Value {
        Value::Text(self.to_string())
    }
}

/// The only caller to whom a session exists.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct SessionOwner {
    /// The target of the upload, prefixed by the feature's name, such as `oci:owner/image`.
    pub scope: String,
    /// The uploading account.
    pub account: i64,
}

/// An upload session as it was when it was read.
#[derive(Clone, Debug)]
pub struct UploadSession {
    /// Its id.
    pub id: SessionId,
    /// The domain of its parts and its result; it overrides that of the write options.
    pub domain: DedupDomain,
    /// The number of bytes received, which is the offset of the next part.
    pub size: u64,
    parts: u32,
    first_part: Option<Part>,
    /// The owner of a named session that has no row until its first part.
    unsaved: Option<SessionOwner>,
}

impl UploadSession {
    fn empty(id: SessionId, domain: DedupDomain) -> Self {
        Self {
            id,
            domain,
            size: 0,
            parts: 0,
            first_part: None,
            unsaved: None,
        }
    }

    fn insert(&self, owner: &SessionOwner, now: Timestamp) -> Statement {
        sql!(
            "INSERT INTO blob_uploads (id, scope, account, domain, size, parts, updated) \
             VALUES ($1, $2, $3, $4, 0, 0, $5) ON CONFLICT DO NOTHING",
            self.id,
            owner.scope,
            owner.account,
            domain_value(self.domain),
            now,
        )
    }
}

impl Blobs {
    /// Starts a session with a random id.
    #[boxed::future]
    pub async fn create_session(
        &self,
        owner: &SessionOwner,
        domain: DedupDomain,
    ) -> Result<UploadSession, BlobError> {
        self.require_resident(domain).await?;
        let mut id = [0; 16];
        self.0.runtime.random.fill(&mut id);
        let session = UploadSession::empty(SessionId(id), domain);
        let db = &self.0.db;
        db.execute(session.insert(owner, db.now())).await?;
        Ok(session)
    }

    /// Reads a session of `owner`.
    #[boxed::future]
    pub async fn session(
        &self,
        id: SessionId,
        owner: &SessionOwner,
    ) -> Result<UploadSession, BlobError> {
        #[derive(serde::Deserialize)]
        struct Row {
            domain: i64,
            received: u64,
            parts: u32,
            #[serde(flatten)]
            first_part: Option<PartRow>,
        }
        let query = sql!(
            format!(
                "SELECT u.domain, u.size AS received, u.parts, {PART_COLUMNS} FROM blob_uploads u \
                 LEFT JOIN blob_upload_parts p ON p.upload_id = u.id AND p.pos = 0 \
                 LEFT JOIN blobs b ON b.id = p.blob_id \
                 WHERE u.id = $1 AND u.scope = $2 AND u.account = $3"
            ),
            id,
            owner.scope,
            owner.account,
        );
        let row: Option<Row> = self.0.db.fetch_optional(query).await?;
        let row = row.ok_or(BlobError::UnknownSession)?;
        let domain = DedupDomain(row.domain.cast_unsigned());
        self.require_resident(domain).await?;
        Ok(UploadSession {
            size: row.received,
            parts: row.parts,
            first_part: row.first_part.map(|row| row.decode(domain)).transpose()?,
            ..UploadSession::empty(id, domain)
        })
    }

    /// Ends a session and gives up its parts.
    #[boxed::future]
    pub async fn cancel(&self, session: &UploadSession) -> Result<(), BlobError> {
        if session.unsaved.is_none() {
            let db = &self.0.db;
            db.execute(close_session(session.id, db.now())).await?;
        }
        Ok(())
    }

    /// Explains why a guard on a session's row failed.
    pub(crate) async fn session_conflict(&self, id: SessionId) -> BlobError {
        let query = sql!("SELECT size FROM blob_uploads WHERE id = $1", id);
        match self.0.db.fetch_optional(query).await {
            Ok(Some(expected)) => BlobError::WrongOffset { expected },
            Ok(None) => BlobError::UnknownSession,
            Err(error) => error.into(),
        }
    }
}

/// Returns the statements that delete a session and release its parts.
pub(crate) fn close_session(id: SessionId, now: Timestamp) -> Vec<Statement> {
    let references = sql!("kind = $1 AND holder = $2", REFERENCE_KIND, id);
    let mut statements = drop_references(&references, now);
    statements.extend([
        sql!("DELETE FROM blob_upload_parts WHERE upload_id = $1", id),
        sql!("DELETE FROM blob_uploads WHERE id = $1", id),
    ]);
    statements
}
