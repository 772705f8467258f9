//! The test fixture.

use std::convert::Infallible;
use std::sync::Arc;
use std::sync::atomic::Ordering::SeqCst;

use bytes::Bytes;
use futures_util::{FutureExt, Stream, stream};
use platform_blobs::{
    Blob, BlobError, Blobs, Config, Expected, Metrics, Reference, SCHEMA, StagedBlob, WriteOptions,
};
use platform_db::{Batch, Db, sql};
use runtime::{ManualClock, Random, Runtime, SeededRandom};
use storage_node_api::backup::SlotSpan;
use storage_node_api::order::{Answer, Query};
use storage_node_api::{DedupDomain, Metadata, Order, ReadPoint};

use crate::probe::Probe;

pub(crate) const DOMAIN: DedupDomain = DedupDomain(0);
pub(crate) const MIB: usize = 1 << 20;

pub(crate) struct World {
    pub(crate) blobs: Blobs,
    pub(crate) db: Db,
    pub(crate) storage: Arc<Probe>,
    pub(crate) clock: ManualClock,
}

impl World {
    pub(crate) async fn new() -> Self {
        let (runtime, clock) = Runtime::simulated(7);
        let memory = platform_postgres::testing::storage(runtime.clone());
        for schema in [platform_jobs::SCHEMA, SCHEMA] {
            let migrations = schema.numbered();
            let migrated = memory.migrate_module(schema.module, &migrations).await;
            migrated.unwrap();
        }
        let storage = Arc::new(Probe::new(memory));
        let db = Db::new(storage.clone(), runtime);
        Self {
            blobs: Blobs::new(db.clone(), Config::default(), Metrics::default()),
            db,
            storage,
            clock,
        }
    }

    /// Starts another frontend's service on the same storage.
    pub(crate) fn instance(&self, config: Config) -> (Blobs, Metrics) {
        let metrics = Metrics::default();
        let blobs = Blobs::new(self.db.clone(), config, metrics.clone());
        (blobs, metrics)
    }

    pub(crate) async fn stage(&self, content: &Bytes) -> Result<StagedBlob, BlobError> {
        let (options, expected) = (options(), Expected::default());
        let staging = self.blobs.put_bytes(&options, &expected, content.clone());
        staging.boxed().await
    }

    pub(crate) async fn attach(&self, staged: &StagedBlob, name: &str) -> Result<Blob, BlobError> {
        let reference = holder(name);
        self.blobs.commit(staged, &reference, Batch::new()).await?;
        Ok(staged.blob)
    }

    pub(crate) async fn store(&self, content: &Bytes, name: &str) -> Result<Blob, BlobError> {
        self.attach(&self.stage(content).await?, name).await
    }

    pub(crate) async fn unlink(&self, blob: &Blob, name: &str) {
        let statements = self.blobs.unlink(blob, &holder(name));
        self.db.execute(statements).await.unwrap();
    }

    /// Reads a blob from the storage tier, past any cache.
    pub(crate) async fn fetch(&self, blob: &Blob) -> Result<Bytes, BlobError> {
        let (blobs, _) = self.instance(Config::default());
        blobs.read_to_bytes(blob, u64::MAX).await
    }

    /// Lets the grace period pass and returns the number of owner records collected.
    pub(crate) async fn collect_after_grace(&self) -> u64 {
        self.clock.advance(Config::default().grace);
        self.blobs.collect().boxed().await.unwrap().blobs
    }

    /// Counts the owner records in the storage tier.
    pub(crate) async fn owner_records(&self) -> usize {
        let storage = &self.storage.inner;
        let mut count = 0;
        for group in storage.map().await.unwrap().groups {
            let (first, last) = (group.first, group.last);
            let slots = SlotSpan { first, last };
            let query = Query::Owners { slots, after: None };
            match storage.read(first, ReadPoint::Linearizable, query).await {
                Ok(Answer::Owners(owners)) => count += owners.len(),
                other => panic!("{other:?}"),
            }
        }
        count
    }

    /// Asserts that neither the storage tier nor any table has anything left.
    pub(crate) async fn assert_empty(&self) {
        assert_eq!(self.owner_records().await, 0);
        for table in [
            "blobs",
            "blob_recipes",
            "blob_references",
            "blob_samples",
            "blob_tombstones",
            "blob_uploads",
            "blob_upload_parts",
        ] {
            let count = sql!(format!("SELECT count(*) FROM {table}"));
            assert_eq!(self.db.fetch_one(count).await, Ok(0_u64), "{table}");
        }
    }

    /// Returns and resets the counts of reads, writes and fetched bytes.
    pub(crate) fn take_counts(&self) -> [u64; 3] {
        let probe = &self.storage;
        [&probe.reads, &probe.writes, &probe.fetched_bytes].map(|count| count.swap(0, SeqCst))
    }
}

pub(crate) fn options() -> WriteOptions {
    WriteOptions::new(DOMAIN)
}

pub(crate) fn holder(name: &str) -> Reference {
    Reference::new("test", name)
}

pub(crate) fn content(seed: u64, len: usize) -> Bytes {
    let mut bytes = vec![0; len];
    SeededRandom::new(seed).fill(&mut bytes);
    bytes.into()
}

pub(crate) fn body(bytes: &[u8]) -> impl Stream<Item = Result<Bytes, Infallible>> + use<> {
    let pieces = bytes.chunks(100_000).map(Bytes::copy_from_slice);
    stream::iter(pieces.map(Ok).collect::<Vec<_>>())
}
