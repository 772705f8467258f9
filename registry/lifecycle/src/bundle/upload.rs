//! Receiving the content of a file outside a bundle, in pieces.

use chunking::{BlobId, DigestSet, Profile};
use frontend_core::permission::Write;
use frontend_core::request::BodyStream;
use platform_blobs::{BlobError, Expected, SessionOwner, WriteOptions};
use platform_db::{Failure, sql};
use registry_core::{Authorized, PackageKey};
use serde::{Deserialize, Serialize};

use crate::error::{Result, invalid};
use crate::module::Lifecycle;
use crate::rules::Access;
use crate::selection::CONTAINER;

/// The file that a piece belongs to.
#[derive(Debug, Deserialize, utoipa::IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct UploadQuery {
    /// The package's type.
    #[serde(rename = "type")]
    package_type: String,
    /// The package's name.
    name: String,
    /// The SHA-256 of the whole file.
    sha256: String,
    /// The length of the whole file.
    size: u64,
    /// The position of the body in the file. Without it, the request only asks what has arrived.
    offset: Option<u64>,
}

/// The progress of an upload.
#[derive(Debug, Serialize, Deserialize, utoipa::ToSchema)]
#[schema(as = PackageImportUpload)]
pub(crate) struct Received {
    /// The bytes that have arrived, which is the offset of the next piece.
    pub(crate) received: u64,
    /// Whether the file is stored, so that a bundle can leave it out.
    pub(crate) complete: bool,
}

impl Lifecycle {
    /// Returns the options with which publishing stores the package's content, and all hashes.
    pub(crate) fn write_options(
        &self,
        target: &Authorized<Write>,
        key: &PackageKey,
    ) -> WriteOptions {
        let mut options = self.registry.write_options(target);
        options.digests = DigestSet::CHECKSUMS;
        if key.package_type == CONTAINER {
            options.profile = Profile::ArchiveV1;
        }
        options
    }

    /// Whether a package has this content with all hashes, and will keep it for a while.
    pub(super) async fn has_content(
        &self,
        access: &Access,
        key: &PackageKey,
        digest: BlobId,
    ) -> Result<bool> {
        let query = sql!(
            "SELECT size FROM registry_blobs WHERE owner_id = $1 AND type = $2 AND sha256 = $3 \
             AND name_key = $4 AND md5 IS NOT NULL AND (expires IS NULL OR expires > $5)",
            access.owner().id,
            key.package_type,
            digest.to_string(),
            key.name.to_lowercase(),
            self.db
                .now()
                .plus(self.registry.config.unclaimed_blob_expiry / 2),
        );
        Ok(self.db.fetch_optional::<u64>(query).await?.is_some())
    }

    /// Appends a piece to a file, and stores the file when it is complete.
    pub(crate) async fn upload(
        &self,
        access: &Access,
        query: &UploadQuery,
        body: BodyStream,
    ) -> Result<Received> {
        let key = self.import_key(access, &query.package_type, &query.name)?;
        let digest: BlobId = (query.sha256.parse()).map_err(|error| invalid("sha256", error))?;
        let target = self.open(access, &key).await?;
        let mut options = self.write_options(&target, &key);
        if query.size > options.max_size {
            let limit = options.max_size;
            return Err(BlobError::TooLarge { limit }.into());
        }
        self.registry.check_quota(&target, query.size).await?;
        options.max_size = query.size;
        let owner = SessionOwner {
            scope: format!(
                "import:{}/{}/{}/{digest}",
                access.owner().id,
                key.package_type,
                key.name
            ),
            account: access.viewer().account().map_or(0, |account| account.0),
        };
        let mut session = self.blobs.named_session(&owner, options.domain).await?;
        let unchecked = Expected::default();
        if let Some(offset) = query.offset.filter(|_| session.size < query.size) {
            session = Box::pin(
                self.blobs
                    .append(&session, offset, &options, &unchecked, body),
            )
            .await?;
        }
        let (received, complete) = (session.size, session.size >= query.size);
        if complete {
            let expected = Expected {
                sha256: Some(digest),
                size: Some(query.size),
                ..unchecked
            };
            let joined = self.blobs.join_parts(&session, &options, &expected).await;
            // Pieces that do not add up to the file would fail every later attempt too.
            if joined
                .as_ref()
                .is_err_and(|error| error.failure() == Failure::Invalid)
            {
                self.blobs.cancel(&session).await?;
            }
            self.registry.add_blob(&target, &joined?).await?;
        }
        Ok(Received { received, complete })
    }
}
