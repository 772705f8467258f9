//! Examining one blob, and replacing it by its recipe.

use chunking::{DigestSet, Digests};
use futures_util::TryStreamExt;
use platform_db::{Guard, ReadPoint, SqlBuilder, Statement, sql};
use platform_recipes::{DamagedRecipe, SIGNATURE_BYTES, Unpacker, is_archive};
use storage_node_api::OwnerId;

use super::base::Base;
use super::survey::{PROFILE, Survey};
use super::unpack::{Stop, Unpacking};
use super::{REFERENCE_KIND, Row, Stage, forget_recipes};
use crate::recipe::Recipe;
use crate::schema::digest_value;
use crate::source::Source;
use crate::{
    Blob, BlobContent, BlobError, BlobWriter, Blobs, Expected, Reference, StagedBlob, WriteOptions,
};

impl Row {
    pub(super) fn set_stage(&self, stage: Stage) -> Statement {
        let update = "UPDATE blobs SET stage = $2 WHERE id = $1 AND stage + 0 = $3";
        sql!(update, self.id, stage, Stage::Waiting)
    }
}

impl Blobs {
    /// Converts a blob if that pays. Returns a statement that remains to be run, if there is one.
    #[boxed::future]
    pub(super) async fn examine(&self, row: &Row) -> Result<Option<Statement>, BlobError> {
        let blob = row.blob()?;
        if let Some(recipe) = Recipe::find(self, &blob, ReadPoint::Linearizable).await? {
            match self.verify(&recipe, &blob).await {
                Ok(()) => {
                    let exists =
                        "SELECT blob_id FROM blob_recipes WHERE blob_id = $1 AND recipe = $2";
                    let exists = sql!(exists, row.id, digest_value(recipe.digest()));
                    self.drop_original(row, vec![exists.guarded(Guard::Rows(1))])
                        .await?;
                }
                Err(error) => {
                    tracing::warn!(blob = row.sha256, %error, "replacing a recipe that does not restore its blob");
                    self.drop_recipe(row).await?;
                }
            }
            return Ok(None);
        }
        let source = Source::whole(self, &blob);
        let start = source.fetch_whole(0..SIGNATURE_BYTES as u64).await?;
        if is_archive(&start.concat()) {
            match self.replace(row, &blob).await {
                Ok(()) => return Ok(None),
                Err(Stop::Unsupported(reason)) => {
                    tracing::debug!(blob = row.sha256, %reason, "an archive stays whole");
                }
                Err(Stop::Failed(BlobError::Recipe(error))) => {
                    tracing::warn!(blob = row.sha256, %error, "an archive stays whole");
                }
                Err(Stop::Failed(error)) => return Err(error),
            }
        }
        Ok(Some(row.set_stage(Stage::Whole)))
    }

    #[boxed::future]
    async fn replace(&self, row: &Row, blob: &Blob) -> Result<(), Stop> {
        let survey = Survey::take(self, row).await?;
        let (attach, is_patched) = match self.write_patches(row, blob, &survey).await? {
            Some(attach) => (Some(attach), true),
            None => (self.write_contents(row, blob, &survey).await?, false),
        };
        let mut batch = survey.store_samples(row, is_patched);
        if let Some(attach) = attach {
            batch.push(survey.wake_similar());
            batch.extend(attach);
            return Ok(self.drop_original(row, batch).await?);
        }
        batch.push(row.set_stage(Stage::Unique));
        self.0.db.execute(batch).await.map_err(BlobError::from)?;
        Ok(())
    }

    /// Stores and verifies a recipe against the contents of a similar archive, if that pays. Returns the statements that attach it.
    #[boxed::future]
    async fn write_patches(
        &self,
        row: &Row,
        blob: &Blob,
        survey: &Survey,
    ) -> Result<Option<Vec<Statement>>, Stop> {
        let Some(relative) = survey.relative() else {
            return Ok(None);
        };
        let base = Base::of(self, blob.domain, relative).await;
        let base = base
            .inspect_err(|error| tracing::warn!(blob = row.sha256, %error, "cannot read a base"));
        let Ok(Some(base)) = base else {
            return Ok(None);
        };
        let mut recipe = self.part_writer(blob).await?;
        let mut unpacking = Unpacking::new(self, blob, Unpacker::new(blob.size));
        while let Some(output) = unpacking.next().await? {
            let output = unpacking.patch(output, &base).await?;
            recipe.write(output.recipe.into()).await?;
            if !survey.patches_pay(recipe.size()) {
                return Ok(None);
            }
        }
        let (recipe, contents) = (recipe.finish().await?, base.contents.blob);
        let (id, mut statements) = (base.id, vec![base.guard()]);
        drop(base.anchors);
        let sources = [Source::written(self, &recipe), base.contents];
        self.verify(&Recipe::new(self, *blob, sources), blob)
            .await?;
        let recipe = self.stage_verified(&recipe).await?;
        statements.push(insert_recipe(row, [&recipe.blob, &contents], 0, Some(id)));
        statements.extend(attach_part(row, &recipe));
        statements.extend(self.link(&contents, &Reference::new(REFERENCE_KIND, row.id)));
        Ok(Some(statements))
    }

    /// Like [`Self::write_patches`], with contents of its own.
    #[boxed::future]
    async fn write_contents(
        &self,
        row: &Row,
        blob: &Blob,
        survey: &Survey,
    ) -> Result<Option<Vec<Statement>>, Stop> {
        if !survey.contents_pay(0) {
            return Ok(None);
        }
        let (mut recipe, mut contents) =
            (self.part_writer(blob).await?, self.part_writer(blob).await?);
        let mut unpacking = Unpacking::new(self, blob, Unpacker::new(blob.size));
        while let Some(output) = unpacking.next().await? {
            recipe.write(output.recipe.into()).await?;
            contents.write(output.contents.into()).await?;
            if !survey.contents_pay(recipe.size()) {
                return Ok(None);
            }
        }
        let (recipe, contents) = (recipe.finish().await?, contents.finish().await?);
        let sources = [&recipe, &contents].map(|it| Source::written(self, it));
        self.verify(&Recipe::new(self, *blob, sources), blob)
            .await?;
        let parts = [
            self.stage_verified(&recipe).await?,
            self.stage_verified(&contents).await?,
        ];
        let blobs = parts.each_ref().map(|it| &it.blob);
        let mut statements = vec![insert_recipe(row, blobs, survey.new_bytes(), None)];
        statements.extend(parts.iter().flat_map(|it| attach_part(row, it)));
        Ok(Some(statements))
    }

    async fn part_writer(&self, blob: &Blob) -> Result<BlobWriter, BlobError> {
        let options = WriteOptions {
            profile: PROFILE,
            ..WriteOptions::new(blob.domain)
        };
        self.writer(&options, &Expected::default()).await
    }

    /// Stages a part after its verification, which may outlast the grace period.
    ///
    /// Fails if the same bytes were stored before in other chunks than those that have been verified.
    async fn stage_verified(&self, part: &BlobContent) -> Result<StagedBlob, BlobError> {
        let staged = self.stage(part).await?;
        match Source::whole(self, &staged.blob).manifest().await?.chunks == part.chunks() {
            true => Ok(staged),
            false => Err(DamagedRecipe::Mismatch.into()),
        }
    }

    /// Restores a blob from the storage tier, past all caches, and compares its SHA-256.
    #[boxed::future]
    async fn verify(&self, recipe: &Recipe, blob: &Blob) -> Result<(), BlobError> {
        let mut hasher = self.hasher(Digests::new(DigestSet::SHA256));
        let mut pieces = recipe.restore(0..blob.size);
        while let Some(piece) = pieces.try_next().await? {
            hasher.update(piece).await?;
        }
        match hasher.into_state().await?.finish().sha256 == Some(*blob.digest.as_bytes()) {
            true => Ok(()),
            false => Err(DamagedRecipe::Mismatch.into()),
        }
    }

    /// Releases a blob's recipe, so that its next conversion writes a new one.
    #[boxed::future]
    pub(super) async fn drop_recipe(&self, row: &Row) -> Result<(), BlobError> {
        // The present manifest may belong to an owner that has a tombstone, if an upload was killed.
        self.make_whole(row).await?;
        let unused = "UPDATE blobs SET used = $3 WHERE id = $1 AND owner = $2";
        let mut batch = vec![sql!(unused, row.id, row.owner, row.used).guarded(Guard::Rows(1))];
        batch.extend(forget_recipes(
            &sql!("FROM blobs WHERE id = $1", row.id),
            self.0.db.now(),
        ));
        self.0.db.execute(batch).await?;
        Ok(())
    }

    /// Stores a blob again, as an upload would. It keeps its recipe for the time when it is unused again.
    #[boxed::future]
    pub(super) async fn make_whole(&self, row: &Row) -> Result<(), BlobError> {
        let blob = row.blob()?;
        self.copy(&blob, &WriteOptions::new(blob.domain)).await?;
        Ok(())
    }

    /// Hands the blob's owner record to collection, together with `rest`, unless the blob has been used, collected or made
    /// part of a recipe meanwhile. The row gets a new owner, so that the tombstone cannot remove a later upload.
    #[boxed::future]
    async fn drop_original(&self, row: &Row, rest: Vec<Statement>) -> Result<(), BlobError> {
        let owner = OwnerId::random(&*self.0.runtime.random).to_string();
        let update = "UPDATE blobs SET stage = $2, owner = $3 WHERE id = $1 AND owner = $4 AND used = $5 AND";
        let update = sql!(update, row.id, Stage::Converted, owner, row.owner, row.used);
        let update = SqlBuilder::new(update).push(self.is_due()).build();
        let tombstone = sql!(
            "INSERT INTO blob_tombstones (id, sha256, slot, owner) SELECT $2, sha256, slot, $3 FROM blobs WHERE id = $1",
            row.id,
            self.new_row_id(),
            row.owner,
        );
        let mut batch = vec![update.guarded(Guard::Rows(1)), tombstone];
        batch.extend(rest);
        match self.0.db.execute(batch).await {
            Ok(_) => _ = self.0.metrics.converted.inc(),
            // A later run decides again.
            Err(error) if error.failed_guard() == Some(0) => {}
            Err(error) => return Err(error.into()),
        }
        Ok(())
    }
}

fn insert_recipe(
    row: &Row,
    [recipe, contents]: [&Blob; 2],
    new_bytes: u64,
    base: Option<i64>,
) -> Statement {
    sql!(
        "INSERT INTO blob_recipes (blob_id, domain, sha256, recipe, recipe_size, contents, contents_size, added, base_id) \
         VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9)",
        row.id,
        row.domain,
        row.sha256,
        digest_value(recipe.digest),
        recipe.size,
        digest_value(contents.digest),
        contents.size,
        new_bytes + recipe.size,
        base,
    )
}

/// Returns the statements that reference a recipe or contents. They fail if the part is not whole, or is the blob itself.
fn attach_part(row: &Row, part: &StagedBlob) -> Vec<Statement> {
    let mut statements = part.attach(&Reference::new(REFERENCE_KIND, row.id));
    let keep_whole = "UPDATE blobs SET stage = $2 WHERE id = $1 AND stage + 0 < $3";
    let keep_whole = sql!(keep_whole, part.row, Stage::Whole, Stage::Converted);
    statements.push(keep_whole.guarded(Guard::Rows(1)));
    statements
}
