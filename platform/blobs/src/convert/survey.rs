//! Estimates what converting an archive would save, without storing anything.
//!
//! The first of several similar archives saves nothing by itself. So each leaves a sample of its chunks, by which the
//! next one finds it.

use std::collections::{BTreeSet, HashSet};

use bytes::Bytes;
use chunking::{ChunkId, Cutter, Profile};
use platform_db::{SqlBuilder, Statement, sql};
use platform_recipes::Unpacker;
use runtime::run_blocking;

use super::unpack::{Stop, Unpacking};
use super::{Row, Stage};
use crate::limits::SAMPLED_CHUNKS;
use crate::{BlobError, Blobs};

/// The profile of contents and recipes.
pub(super) const PROFILE: Profile = Profile::GenericV1;

/// The nodes' default level of compression.
const ZSTD_LEVEL: i32 = 3;

/// A conversion must leave at most this share of an archive's size.
const WORTHWHILE: f64 = 0.95;

/// The distinct chunks of an archive's contents.
#[derive(Default)]
struct Chunks {
    /// The starts of their ids.
    ids: HashSet<i64>,
    compressed_bytes: u64,
}

impl Chunks {
    fn add(&mut self, chunk: &Bytes) {
        let id = i64::from_le_bytes(ChunkId::of(chunk).as_bytes().as_chunks().0[0]);
        if self.ids.insert(id) {
            let compressed = zstd::bulk::compress(chunk, ZSTD_LEVEL);
            let length = compressed.map_or(chunk.len(), |it| it.len());
            self.compressed_bytes += length.min(chunk.len()) as u64;
        }
    }
}

pub(super) struct Survey {
    compressed_bytes: u64,
    /// The smallest ids of its chunks.
    sample: Vec<i64>,
    /// For each of them that another archive has, that archive and whether it has a recipe.
    shared: Vec<(i64, bool)>,
}

impl Survey {
    #[boxed::future]
    pub(super) async fn take(blobs: &Blobs, row: &Row) -> Result<Self, Stop> {
        let (blob, inner) = (row.blob().map_err(BlobError::from)?, &blobs.0);
        let unpacker = Box::new(Unpacker::without_recipe(blob.size));
        let mut unpacking = Unpacking::start(blobs, &blob, unpacker).await?;
        let (mut cutter, mut chunks) = (Cutter::new(PROFILE), Chunks::default());
        while let Some(output) = unpacking.next().await? {
            let cut = move || {
                cutter.push(output.contents.into(), |it| chunks.add(&it));
                (cutter, chunks)
            };
            let cut = run_blocking(&*inner.runtime.tasks, "survey blob", cut).await;
            (cutter, chunks) = cut.map_err(BlobError::from)?;
        }
        cutter.finish(|it| chunks.add(&it));
        let sample = BTreeSet::from_iter(chunks.ids).into_iter();
        let sample = Vec::from_iter(sample.take(SAMPLED_CHUNKS));
        let select = "SELECT s.blob_id, CASE WHEN r.blob_id IS NULL THEN 0 ELSE 1 END AS has_recipe \
            FROM blob_samples s LEFT JOIN blob_recipes r ON r.blob_id = s.blob_id WHERE s.domain = $1 AND s.blob_id <> $2";
        let mut query = SqlBuilder::new(sql!(select, row.domain, row.id));
        let shared = inner
            .db
            .fetch_all(query.push_in("AND s.chunk", &sample).build());
        Ok(Self {
            compressed_bytes: chunks.compressed_bytes,
            shared: shared.await.map_err(BlobError::from)?,
            sample,
        })
    }

    /// Returns the size of the contents without the share that this many sampled chunks stand for.
    fn bytes_without(&self, chunks: f64) -> f64 {
        self.compressed_bytes as f64 * (1.0 - chunks / self.sample.len().max(1) as f64)
    }

    /// Returns whether a recipe of this size saves space, even if only two archives share the common chunks.
    pub(super) fn pays(&self, row: &Row, recipe_bytes: u64) -> bool {
        let contents = self.bytes_without(self.shared.len() as f64 / 2.0);
        contents + recipe_bytes as f64 <= row.size as f64 * WORTHWHILE
    }

    /// Estimates the bytes of contents that no converted archive has stored yet.
    pub(super) fn new_bytes(&self) -> u64 {
        self.bytes_without(self.shared.iter().filter(|it| it.1).count() as f64) as u64
    }

    /// Returns the statement that lets later archives find this one, unless it has been collected.
    pub(super) fn store_sample(&self, row: &Row) -> Option<Statement> {
        let (first, rest) = self.sample.split_first()?;
        let mut insert = SqlBuilder::new(sql!(
            "INSERT INTO blob_samples (domain, chunk, blob_id) SELECT b.domain, s.chunk, b.id \
             FROM blobs b CROSS JOIN (SELECT CAST($1 AS BIGINT) AS chunk",
            first
        ));
        for chunk in rest {
            insert.push(sql!("UNION ALL SELECT CAST($1 AS BIGINT)", chunk));
        }
        let end = ") AS s WHERE b.id = $1 ON CONFLICT (domain, chunk) DO UPDATE SET blob_id = excluded.blob_id";
        Some(insert.push(sql!(end, row.id)).build())
    }

    /// Returns the statement that has the similar archives examined again.
    pub(super) fn wake_similar(&self) -> Statement {
        let update = "UPDATE blobs SET stage = $1 WHERE stage + 0 = $2";
        let ids = BTreeSet::from_iter(self.shared.iter().map(|it| it.0));
        let mut update = SqlBuilder::new(sql!(update, Stage::Waiting, Stage::Unique));
        update.push_in("AND id", ids).build()
    }
}
