//! Copies a repository's files from a backup, which has each either whole or as a recipe.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use chunking::{BlobId, Manifest};
use futures_util::future::BoxFuture;
use platform_blobs::{BlobError, BlobWriter, Expected, StagedBlob, WriteOptions, read_index};
use runtime::run_blocking;
use storage_node_api::content::batches;
use storage_node_api::limits::PUT_BATCH_BYTES;

use super::rows::Copier;
use super::snapshot::{Row, Snapshot, text};
use super::{RestoreError, Result};

/// The recipe and the contents of each converted file.
pub(super) type Recipes = BTreeMap<BlobId, [BlobId; 2]>;

const FILES: &str = "SELECT oid FROM (SELECT oid, repository_id FROM lfs_objects \
    UNION ALL SELECT sha256, repository_id FROM release_assets \
    UNION ALL SELECT sha256, repository_id FROM issue_attachments) WHERE repository_id IN own_repository";

/// Returns the blobs that the selected repository may need.
pub(super) fn needed(snapshot: &Snapshot) -> Result<(BTreeSet<BlobId>, Recipes)> {
    let id = |row: &Row, column| text(row, column).parse::<BlobId>().ok();
    let select =
        format!("SELECT sha256, recipe, contents FROM blob_recipes WHERE sha256 IN ({FILES})");
    let recipe = |row: &Row| {
        Some((
            id(row, "sha256")?,
            [id(row, "recipe")?, id(row, "contents")?],
        ))
    };
    let recipes: Recipes = snapshot
        .query(&select, &[])?
        .iter()
        .filter_map(recipe)
        .collect();
    let files = snapshot.query(FILES, &[])?;
    let files = files.iter().filter_map(|row| id(row, "oid"));
    Ok((
        files.chain(recipes.values().flatten().copied()).collect(),
        recipes,
    ))
}

impl Copier<'_> {
    /// Copies a file into the blob service, which checks its digest.
    pub(super) async fn stage(&self, sha256: &str, options: &WriteOptions) -> Result<StagedBlob> {
        let missing = || RestoreError::MissingContent(format!("the file {sha256}"));
        let digest: BlobId = sha256.parse().map_err(|_| missing())?;
        let expected = Expected {
            sha256: Some(digest),
            ..Expected::default()
        };
        let mut writer = self.forge.blobs.writer(options, &expected).await?;
        let manifest = |id: &BlobId| self.selection.manifests.get(id).ok_or_else(missing);
        if let Ok(whole) = manifest(&digest) {
            for chunks in batches(&whole.chunks, PUT_BATCH_BYTES) {
                for bytes in self.backup.read(chunks).await? {
                    writer.write(bytes).await?;
                }
            }
        } else {
            let [recipe, contents] = self.recipes.get(&digest).ok_or_else(missing)?;
            let (recipe, contents) = (manifest(recipe)?, manifest(contents)?);
            Box::pin(self.restore(recipe, contents, &mut writer)).await?;
        }
        Ok(self.forge.blobs.stage(&writer.finish().await?).await?)
    }

    async fn restore(
        &self,
        recipe: &Manifest,
        contents: &Manifest,
        writer: &mut BlobWriter,
    ) -> Result<()> {
        let index = read_index(recipe.length, &|range| self.read(recipe, range)).await?;
        for checkpoint in index.covering(&(0..index.original_length())) {
            let recipe = self.read(recipe, checkpoint.recipe.clone()).await?;
            let contents = self.read(contents, checkpoint.contents.clone()).await?;
            let restore = move || platform_recipes::restore(&recipe, &contents);
            let restored = run_blocking(&*self.forge.db.runtime().tasks, "restore file", restore);
            let bytes = restored.await.map_err(BlobError::from)?;
            writer.write(bytes.map_err(BlobError::from)?.into()).await?;
        }
        Ok(())
    }

    fn read<'a>(&'a self, blob: &'a Manifest, range: Range<u64>) -> BoxFuture<'a, Result<Vec<u8>>> {
        Box::pin(async move {
            let located = blob.locate(range).map(|it| (*it.chunk, it.range));
            let (chunks, ranges): (Vec<_>, Vec<_>) = located.unzip();
            let mut bytes = Vec::new();
            for (chunk, range) in self.backup.read(&chunks).await?.iter().zip(ranges) {
                bytes.extend_from_slice(&chunk[range.start as usize..range.end as usize]);
            }
            Ok(bytes)
        })
    }
}
