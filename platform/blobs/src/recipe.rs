//! Restoring a converted blob from its recipe and its contents, which are blobs of their own and always whole.

use std::ops::Range;

use bytes::Bytes;
use chunking::BlobId;
use futures_util::future::{BoxFuture, try_join};
use futures_util::stream::{self, BoxStream};
use futures_util::{StreamExt, TryFutureExt, TryStreamExt};
use platform_db::{ReadPoint, sql};
use platform_recipes::{Checkpoint, DamagedRecipe, Index, UnpackedSegment};
use runtime::run_blocking;
use tokio::sync::OnceCell;

use crate::limits::RESTORED_AT_ONCE;
use crate::schema::{digest_value, domain_value, from_hex};
use crate::source::Source;
use crate::spool::slice;
use crate::{Blob, BlobError, BlobWriter, Blobs};

/// The last bytes of a recipe that are read first. They hold the index of a file of about 400 MB.
const TAIL_BYTES: u64 = 16 << 10;

/// Reads a range of a stored recipe.
pub type RecipePart<'a, E> = dyn Fn(Range<u64>) -> BoxFuture<'a, Result<Vec<u8>, E>> + Sync + 'a;

/// Reads the index of a recipe of `size` bytes.
pub async fn read_index<E: From<BlobError>>(
    size: u64,
    read: &RecipePart<'_, E>,
) -> Result<Index, E> {
    let mut tail = read(size.saturating_sub(TAIL_BYTES)..size).await?;
    let length = Index::length(&tail).map_err(BlobError::from)?;
    if length > TAIL_BYTES {
        tail = read(size.saturating_sub(length)..size).await?;
    }
    Ok(Index::decode(&tail).map_err(BlobError::from)?)
}

#[derive(Debug)]
pub(crate) struct Recipe {
    blobs: Blobs,
    blob: Blob,
    recipe: Source,
    contents: Source,
    index: OnceCell<Index>,
}

impl Recipe {
    pub(crate) fn new(blobs: &Blobs, blob: Blob, [recipe, contents]: [Source; 2]) -> Self {
        Self {
            blobs: blobs.clone(),
            blob,
            recipe,
            contents,
            index: OnceCell::new(),
        }
    }

    #[boxed::future]
    pub(crate) async fn find(
        blobs: &Blobs,
        blob: &Blob,
        point: ReadPoint,
    ) -> Result<Option<Self>, BlobError> {
        let query = sql!(
            "SELECT r.recipe, r.recipe_size, r.contents, r.contents_size FROM blob_recipes r \
             JOIN blobs b ON b.id = r.blob_id WHERE r.domain = $1 AND r.sha256 = $2 AND b.size = $3",
            domain_value(blob.domain),
            digest_value(blob.digest),
            blob.size,
        );
        let row: Option<(String, u64, String, u64)> =
            blobs.0.db.at(point).fetch_optional(query).await?;
        let Some((recipe, recipe_size, contents, contents_size)) = row else {
            return Ok(None);
        };
        let part = |digest: &str, size| {
            from_hex(digest).map(|it| Blob::new(blob.domain, BlobId::from_bytes(it), size))
        };
        let parts = [part(&recipe, recipe_size)?, part(&contents, contents_size)?];
        let parts = parts.map(|it| Source::whole(blobs, &it));
        Ok(Some(Self::new(blobs, *blob, parts)))
    }

    pub(crate) fn digest(&self) -> BlobId {
        self.recipe.blob.digest
    }

    /// Streams the verified bytes of a range.
    pub(crate) fn restore(&self, range: Range<u64>) -> BoxStream<'_, Result<Bytes, BlobError>> {
        let pieces = self.index().map_ok(move |index| {
            let checkpoints = index.covering(&range).to_vec();
            let restores = stream::iter(checkpoints);
            restores
                .map(move |it| self.restore_segment(it, range.clone()))
                .buffered(RESTORED_AT_ONCE)
        });
        let counted = pieces.try_flatten_stream().inspect_err(|error| {
            if matches!(error, BlobError::Recipe(_)) {
                self.blobs.0.metrics.damaged_recipes.inc();
            }
        });
        counted.boxed()
    }

    #[boxed::future]
    pub(crate) async fn copy_to(&self, writer: &mut BlobWriter) -> Result<(), BlobError> {
        let mut pieces = self.restore(0..self.blob.size);
        while let Some(piece) = pieces.try_next().await? {
            writer.write(piece).await?;
        }
        Ok(())
    }

    #[boxed::future]
    async fn index(&self) -> Result<&Index, BlobError> {
        let read = |range| read_range(&self.recipe, range);
        let load = || read_index(self.recipe.blob.size, &read);
        let index = self.index.get_or_try_init(load).await?;
        match index.original_length() == self.blob.size {
            true => Ok(index),
            false => Err(DamagedRecipe::Malformed.into()),
        }
    }

    #[boxed::future]
    async fn restore_segment(
        &self,
        checkpoint: Checkpoint,
        wanted: Range<u64>,
    ) -> Result<Bytes, BlobError> {
        let (recipe, contents) = try_join(
            self.recipe.fetch_whole(checkpoint.recipe),
            self.contents.fetch_whole(checkpoint.contents),
        )
        .await?;
        let inner = &self.blobs.0;
        let restore = move || {
            let segment = UnpackedSegment::new(&join(recipe), &join(contents))?;
            segment.restore()
        };
        let bytes = run_blocking(&*inner.runtime.tasks, "restore blob", restore).await??;
        if checkpoint.original.start + bytes.len() as u64 != checkpoint.original.end {
            return Err(DamagedRecipe::Malformed.into());
        }
        inner.metrics.restored_bytes.inc_by(bytes.len() as u64);
        Ok(slice(&bytes.into(), checkpoint.original.start, &wanted))
    }
}

fn read_range(source: &Source, range: Range<u64>) -> BoxFuture<'_, Result<Vec<u8>, BlobError>> {
    Box::pin(source.fetch_whole(range).map_ok(join))
}

/// Concatenates pieces, and frees them.
pub(crate) fn join(pieces: Vec<Bytes>) -> Vec<u8> {
    pieces.concat()
}
