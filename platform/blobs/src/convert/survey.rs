//! Estimates what converting an archive would save, and finds similar archives, without storing anything.
//!
//! The first of several similar archives saves nothing by itself. So each leaves a sample of its chunks and of its
//! anchors, by which the next one finds it.

use std::collections::{BTreeSet, HashSet};

use bytes::Bytes;
use chunking::{ChunkId, Cutter, Profile};
use platform_db::{DbError, SqlBuilder, Statement, sql};
use platform_recipes::{AnchorFinder, Unpacker};
use runtime::run_blocking;
use serde::Deserialize;
use zstd::bulk::Compressor;

use super::unpack::{Stop, Unpacking};
use super::{Row, Stage};
use crate::limits::{PATCHED_MAX_BYTES, SAMPLED_CHUNKS};
use crate::{BlobError, Blobs};

/// The profile of contents and recipes.
pub(super) const PROFILE: Profile = Profile::GenericV1;

/// Contents of its own must leave at most this share of an archive's size.
const WORTHWHILE: f64 = 0.95;

/// An archive is related to another that has this share of its anchors.
const RELATED: f64 = 0.25;

/// Patches are tried if new chunks would take more than this share of an archive's size.
const PATCHED_FROM: f64 = 0.1;

/// Patches may take at most this share. Beyond it, the archive waits for a closer relative.
const PATCHED_UP_TO: f64 = 0.5;

/// The distinct chunks and the anchors of an archive's contents.
#[derive(Default)]
struct Contents {
    /// The starts of the chunks' ids.
    ids: HashSet<i64>,
    bytes: u64,
    compressed_bytes: u64,
    anchors: AnchorFinder,
    /// Its default level is that of the nodes.
    compressor: Compressor<'static>,
}

impl Contents {
    fn add(&mut self, chunk: &Bytes) {
        self.bytes += chunk.len() as u64;
        if self.bytes <= PATCHED_MAX_BYTES {
            self.anchors.push(chunk);
            self.anchors.keep_smallest(SAMPLED_CHUNKS);
        }
        let id = i64::from_le_bytes(ChunkId::of(chunk).as_bytes().as_chunks().0[0]);
        if self.ids.insert(id) {
            let compressed = self.compressor.compress(chunk);
            let length = compressed.map_or(chunk.len(), |it| it.len());
            self.compressed_bytes += length.min(chunk.len()) as u64;
        }
    }

    /// Returns the samples of the chunks and of the anchors.
    fn samples(self) -> [Vec<i64>; 2] {
        let chunks = BTreeSet::from_iter(self.ids).into_iter();
        let anchors = self.anchors.finish();
        let anchors = anchors.hashes().filter(|_| self.bytes <= PATCHED_MAX_BYTES);
        [
            chunks.take(SAMPLED_CHUNKS).collect(),
            anchors.take(SAMPLED_CHUNKS).map(u64::cast_signed).collect(),
        ]
    }
}

/// Another archive that has a sampled chunk or anchor.
#[derive(Deserialize)]
struct Holder {
    blob_id: i64,
    has_recipe: bool,
    is_patched: bool,
}

struct Sample {
    values: Vec<i64>,
    /// One for each value that another archive has.
    holders: Vec<Holder>,
}

impl Sample {
    async fn look_up(blobs: &Blobs, row: &Row, values: Vec<i64>) -> Result<Self, DbError> {
        let select = "SELECT s.blob_id, CASE WHEN r.blob_id IS NULL THEN 0 ELSE 1 END AS has_recipe, \
            CASE WHEN r.base_id IS NULL THEN 0 ELSE 1 END AS is_patched \
            FROM blob_samples s LEFT JOIN blob_recipes r ON r.blob_id = s.blob_id WHERE s.domain = $1 AND s.blob_id <> $2";
        let mut query = SqlBuilder::new(sql!(select, row.domain, row.id));
        let query = query.push_in("AND s.chunk", &values).build();
        let holders = blobs.0.db.fetch_all(query).await?;
        Ok(Self { values, holders })
    }

    /// Returns the statement that makes a blob the holder of the values, unless it has been collected.
    fn store(&self, row: &Row) -> Option<Statement> {
        let (first, rest) = self.values.split_first()?;
        let mut insert = SqlBuilder::new(sql!(
            "INSERT INTO blob_samples (domain, chunk, blob_id) SELECT b.domain, s.chunk, b.id \
             FROM blobs b CROSS JOIN (SELECT CAST($1 AS BIGINT) AS chunk",
            first
        ));
        for value in rest {
            insert.push(sql!("UNION ALL SELECT CAST($1 AS BIGINT)", value));
        }
        let end = ") AS s WHERE b.id = $1 ON CONFLICT (domain, chunk) DO UPDATE SET blob_id = excluded.blob_id";
        Some(insert.push(sql!(end, row.id)).build())
    }

    /// Returns the share of the values that such archives have.
    fn share(&self, counts: impl Fn(&Holder) -> bool) -> f64 {
        self.holders.iter().filter(|it| counts(it)).count() as f64 / self.values.len().max(1) as f64
    }
}

pub(super) struct Survey {
    /// The size of the archive, and that of its distinct chunks as nodes store them.
    size: f64,
    compressed_bytes: f64,
    chunks: Sample,
    anchors: Sample,
}

impl Survey {
    #[boxed::future]
    pub(super) async fn take(blobs: &Blobs, row: &Row) -> Result<Self, Stop> {
        let (blob, tasks) = (
            row.blob().map_err(BlobError::from)?,
            &*blobs.0.runtime.tasks,
        );
        let mut unpacking = Unpacking::new(blobs, &blob, Unpacker::without_recipe(blob.size));
        let (mut cutter, mut contents) = (Cutter::new(PROFILE), Contents::default());
        while let Some(output) = unpacking.next().await? {
            let cut = move || {
                cutter.push(output.contents.into(), |it| contents.add(&it));
                (cutter, contents)
            };
            let cut = run_blocking(tasks, "survey blob", cut).await;
            (cutter, contents) = cut.map_err(BlobError::from)?;
        }
        let finish = move || {
            cutter.finish(|it| contents.add(&it));
            (contents.compressed_bytes, contents.samples())
        };
        let finished = run_blocking(tasks, "survey blob", finish).await;
        let (compressed_bytes, [chunks, anchors]) = finished.map_err(BlobError::from)?;
        let (chunks, anchors) = (
            Sample::look_up(blobs, row, chunks),
            Sample::look_up(blobs, row, anchors),
        );
        let (chunks, anchors) = tokio::try_join!(chunks, anchors).map_err(BlobError::from)?;
        Ok(Self {
            size: row.size as f64,
            compressed_bytes: compressed_bytes as f64,
            chunks,
            anchors,
        })
    }

    /// Estimates the bytes of contents that no converted archive has stored yet.
    pub(super) fn new_bytes(&self) -> u64 {
        let stored = self.chunks.share(|it| it.has_recipe && !it.is_patched);
        (self.compressed_bytes * (1.0 - stored)) as u64
    }

    /// Returns the most similar converted archive, if patches are worth a try.
    pub(super) fn relative(&self) -> Option<i64> {
        let converted = self.anchors.holders.iter().filter(|it| it.has_recipe);
        let shares = converted.map(|it| {
            (
                self.anchors.share(|other| other.blob_id == it.blob_id),
                it.blob_id,
            )
        });
        let (share, id) = shares.max_by(|a, b| a.0.total_cmp(&b.0))?;
        (share >= RELATED && self.new_bytes() as f64 > self.size * PATCHED_FROM).then_some(id)
    }

    /// Returns whether a recipe with patches is small enough.
    pub(super) fn patches_pay(&self, recipe_bytes: u64) -> bool {
        recipe_bytes as f64 <= self.size * PATCHED_UP_TO
    }

    /// Returns whether contents of its own save space, even if only one other archive shares their chunks, or can
    /// become patches against them.
    pub(super) fn contents_pay(&self, recipe_bytes: u64) -> bool {
        let related = self.anchors.share(|it| !it.has_recipe);
        let patched = match self.patches_pay((self.compressed_bytes * (1.0 - related)) as u64) {
            true => related,
            false => 0.0,
        };
        let shared = self.chunks.share(|it| !it.is_patched).max(patched);
        self.compressed_bytes * (1.0 - shared / 2.0) + recipe_bytes as f64 <= self.size * WORTHWHILE
    }

    /// Returns the statements that let later archives find this one. The chunks of a patched archive are not stored, so it
    /// leaves those to others.
    pub(super) fn store_samples(&self, row: &Row, is_patched: bool) -> Vec<Statement> {
        let samples = [(!is_patched).then_some(&self.chunks), Some(&self.anchors)];
        let samples = samples.into_iter().flatten();
        samples.filter_map(|it| it.store(row)).collect()
    }

    /// Returns the statement that has the similar archives examined again.
    pub(super) fn wake_similar(&self) -> Statement {
        let update = "UPDATE blobs SET stage = $1 WHERE stage + 0 = $2";
        let holders = self.chunks.holders.iter().chain(&self.anchors.holders);
        let ids = BTreeSet::from_iter(holders.map(|it| it.blob_id));
        let mut update = SqlBuilder::new(sql!(update, Stage::Waiting, Stage::Unique));
        update.push_in("AND id", ids).build()
    }
}
