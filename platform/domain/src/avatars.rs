//! Uploaded avatars of users, organisations and repositories.
//!
//! An avatar is a blob with one reference per holder. The holder's row has the image's SHA-256, which
//! versions its URL. Images are stored as uploaded; only their headers are read.

use async_trait::async_trait;
use bytes::Bytes;
use imagesize::ImageType;
use platform_blobs::{BlobError, Blobs, Expected, Reference, WriteOptions};
use platform_db::{Batch, DbError, Guard, Statement, sql};
use platform_jobs::{JobError, Progress};

use crate::accounts::Owner;
use crate::audit::Event;
use crate::limits::{AVATAR_BYTES, AVATAR_PIXELS};
use crate::repositories::PurgeStep;
use crate::{Failure, Forge, Repository};

/// An account or repository that can have an avatar.
#[derive(Clone, Copy, Debug)]
pub enum AvatarHolder<'a> {
    /// A user or an organisation.
    Account(&'a Owner),
    /// A repository.
    Repository(&'a Repository),
}

/// An uploaded image.
#[derive(Clone, Debug)]
pub struct Avatar {
    /// Its media type.
    pub media_type: &'static str,
    /// Its content.
    pub bytes: Bytes,
}

/// An error from storing or removing an avatar.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum AvatarError {
    /// The content is no image of a supported format.
    #[error("an avatar must be a PNG, JPEG, GIF or WebP image")]
    Format,
    /// The file is over [`AVATAR_BYTES`].
    #[error("an avatar has at most {} MiB", AVATAR_BYTES >> 20)]
    TooLarge,
    /// The width or height is 0 or over [`AVATAR_PIXELS`].
    #[error("an avatar is 1 to {AVATAR_PIXELS} pixels wide and high")]
    Dimensions,
    /// The bytes could not be stored or read.
    #[error(transparent)]
    Blob(#[from] BlobError),
    /// The database could not be written.
    #[error(transparent)]
    Db(#[from] DbError),
}

impl AvatarError {
    /// Classifies the error.
    pub fn failure(&self) -> Failure {
        match self {
            Self::Format | Self::TooLarge | Self::Dimensions => Failure::Invalid,
            Self::Blob(error) => error.failure(),
            Self::Db(error) => error.failure(),
        }
    }
}

impl<'a> AvatarHolder<'a> {
    /// Returns the SHA-256 of the uploaded avatar, if there is one.
    pub fn version(self) -> Option<&'a str> {
        match self {
            Self::Account(account) => account.avatar.as_deref(),
            Self::Repository(repository) => repository.avatar.as_deref(),
        }
    }

    /// Returns the statements that drop the holder's reference to its image.
    pub(crate) fn release(self, blobs: &Blobs) -> Vec<Statement> {
        let Reference { kind, holder } = self.reference();
        blobs.release(kind, "$1", [holder.into()])
    }

    fn reference(self) -> Reference {
        match self {
            Self::Account(account) => Reference::new("account_avatar", account.id),
            Self::Repository(repository) => Reference::new("repository_avatar", repository.key),
        }
    }

    fn owner(self) -> &'a Owner {
        match self {
            Self::Account(account) => account,
            Self::Repository(repository) => &repository.owner,
        }
    }

    /// Returns a batch that replaces the holder's hash and drops its old reference.
    fn replace(self, forge: &Forge, action: &'static str, hash: Option<String>) -> Batch {
        let (update, event) = match self {
            Self::Account(account) => (
                sql!(
                    "UPDATE users SET avatar = $1, updated = updated + 1 \
                     WHERE id = $2 AND is_deleted = 0",
                    hash,
                    account.id,
                ),
                Event::new(action, &account.name).owner(account.id),
            ),
            Self::Repository(repository) => (
                sql!(
                    "UPDATE repositories SET avatar = $1 WHERE id = $2 AND state = 'active'",
                    hash,
                    repository.key,
                ),
                Event::for_repository(action, repository),
            ),
        };
        let mut batch = Batch::from(update.guarded(Guard::Rows(1)));
        batch.push(event.statement(&forge.db));
        batch.extend(self.release(&forge.blobs));
        batch
    }
}

impl Forge {
    /// Checks an image by its content and makes it the holder's avatar.
    #[boxed::future]
    pub async fn set_avatar(
        &self,
        holder: AvatarHolder<'_>,
        image: Bytes,
    ) -> Result<(), AvatarError> {
        inspect(&image)?;
        let (options, expected) = (
            WriteOptions::new(self.repositories.domain_of(&holder.owner().name)),
            Expected::default(),
        );
        let staged = self.blobs.put_bytes(&options, &expected, image).await?;
        let batch = holder.replace(self, "avatar.set", Some(staged.blob.digest.to_string()));
        let reference = holder.reference();
        self.blobs.commit(&staged, &reference, batch).await?;
        Ok(())
    }

    /// Removes the holder's uploaded avatar, if there is one.
    #[boxed::future]
    pub async fn remove_avatar(&self, holder: AvatarHolder<'_>) -> Result<(), AvatarError> {
        if holder.version().is_some() {
            let batch = holder.replace(self, "avatar.remove", None);
            self.db.execute(batch).await?;
        }
        Ok(())
    }

    /// Reads the holder's uploaded avatar. Without one, it does not touch the blob tables.
    #[boxed::future]
    pub async fn avatar(&self, holder: AvatarHolder<'_>) -> Result<Option<Avatar>, AvatarError> {
        if holder.version().is_none() {
            return Ok(None);
        }
        let Some(blob) = self.blobs.find_referenced(&holder.reference()).await? else {
            return Ok(None);
        };
        let bytes = self.blobs.read_to_bytes(&blob, AVATAR_BYTES as u64).await?;
        let media_type = inspect(&bytes)?;
        Ok(Some(Avatar { media_type, bytes }))
    }
}

/// Checks an image's format and size, and returns its media type.
fn inspect(image: &[u8]) -> Result<&'static str, AvatarError> {
    if image.len() > AVATAR_BYTES {
        return Err(AvatarError::TooLarge);
    }
    let media_type = match imagesize::image_type(image) {
        Ok(ImageType::Png) => "image/png",
        Ok(ImageType::Jpeg) => "image/jpeg",
        Ok(ImageType::Gif) => "image/gif",
        Ok(ImageType::Webp) => "image/webp",
        _ => return Err(AvatarError::Format),
    };
    let size = imagesize::blob_size(image).map_err(|_| AvatarError::Format)?;
    let fits = |pixels| (1..=AVATAR_PIXELS).contains(&pixels);
    match fits(size.width) && fits(size.height) {
        true => Ok(media_type),
        false => Err(AvatarError::Dimensions),
    }
}

/// Releases the avatar of a repository that is being erased.
#[derive(Debug)]
pub(crate) struct PurgeAvatar(pub(crate) Blobs);

#[async_trait]
impl PurgeStep for PurgeAvatar {
    async fn purge(&self, repository: &Repository) -> Result<Progress, JobError> {
        let Reference { kind, holder } = AvatarHolder::Repository(repository).reference();
        self.0.release_now(kind, &[holder]).await?;
        Ok(Progress::Done)
    }
}
