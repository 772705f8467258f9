//! Chunks: immutable bytes named by their BLAKE3, durable before anything
//! refers to them.

use std::fmt::Debug;
use std::iter::Peekable;
use std::sync::Arc;

use async_trait::async_trait;
use bytes::Bytes;
use chunking::{Chunk, ChunkId, ChunkRef};
use serde::{Deserialize, Serialize};

use crate::limits::CHUNK_BATCH;
use crate::residency::{Confined, Residency};
use crate::{DedupDomain, Effect, Generation, Incarnation, MapEpoch, NodeId, Retry};

/// Where chunks are put and got.
#[async_trait]
pub trait Content: Debug + Send + Sync {
    /// Starts an upload session at the current generation and map epoch.
    async fn begin(&self, domain: DedupDomain) -> Result<Session, BeginError>;

    /// Makes chunks durable on a quorum of their placement and returns, in the
    /// same order, who holds each. Chunks that a node already has are pinned at
    /// the session's generation instead of being sent. On return, a crash of
    /// any failure domain within the policy loses none of them. Chunks of a
    /// failed put are garbage that collection takes.
    async fn put(&self, session: &Session, chunks: Vec<Chunk>) -> Result<Vec<Held>, PutError>;

    /// The bytes of chunks, in the order asked for, each verified against its
    /// id and length: one of another length than asked for is missing. At most [`limits::CHUNK_BATCH`](crate::limits::CHUNK_BATCH) at a time.
    async fn get(&self, domain: DedupDomain, chunks: &[ChunkRef]) -> Result<Vec<Bytes>, GetError>;

    /// Returns the rules for confined content that apply to this process. A wrapper must forward this call.
    fn residency(&self) -> Residency {
        Residency::default()
    }

    /// Asks the nodes not to collect what is put from this session on, until the lease is dropped. A caller needs
    /// one if it cannot send its bytes a second time. A wrapper must forward this call.
    fn lease(&self, _session: &Session) -> Lease {
        Lease::default()
    }
}

/// Keeps the chunks of an upload in progress from being collected, while it or a clone exists.
///
/// It prevents failed uploads, but safety does not depend on it: a commit still needs current receipts.
#[derive(Clone, Debug, Default)]
pub struct Lease(Arc<()>);

impl Lease {
    /// Returns whether a clone of this lease exists.
    pub fn is_shared(&self) -> bool {
        Arc::strong_count(&self.0) > 1
    }
}

/// What an upload carries from its begin to its commit. A commit is refused
/// once its group has passed on to a later generation or epoch: touch again.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Session {
    /// The collector's clock when the session began.
    pub generation: Generation,
    /// The map that the session places by.
    pub epoch: MapEpoch,
    /// The boundary within which its chunks may be shared.
    pub domain: DedupDomain,
}

/// A node's answer that it holds chunks, synced.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Receipt {
    /// Who holds.
    pub node: NodeId,
    /// Since which start.
    pub incarnation: Incarnation,
    /// By which map.
    pub epoch: MapEpoch,
    /// Touched at least at this generation.
    pub generation: Generation,
    /// For which domain.
    pub domain: DedupDomain,
}

/// Who holds one chunk.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Held {
    /// The chunk.
    pub chunk: ChunkId,
    /// One receipt per node, of a quorum of distinct failure domains.
    pub receipts: Vec<Receipt>,
}

/// The receipts that a commit needs, for the chunks of one manifest in order.
/// A manifest without chunks needs none.
///
/// Equal receipts are written once, and neighbouring chunks with the same
/// holders share a run.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Certificate {
    /// The distinct receipts.
    pub receipts: Vec<Receipt>,
    /// Consecutive chunks and the indexes of their holders' receipts.
    pub runs: Vec<Run>,
}

/// Consecutive chunks with the same holders.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Run {
    /// How many chunks, at least one.
    pub chunks: u32,
    /// Indexes into [`Certificate::receipts`].
    pub holders: Vec<u16>,
}

impl Certificate {
    /// Adds the next chunk of the manifest.
    pub fn push(&mut self, held: &Held) {
        let mut holders: Vec<u16> = held.receipts.iter().map(|r| self.index_of(r)).collect();
        holders.sort_unstable();
        match self.runs.last_mut() {
            Some(run) if run.holders == holders => run.chunks += 1,
            _ => self.runs.push(Run { chunks: 1, holders }),
        }
    }

    /// Takes off what is said of the first chunks.
    pub(crate) fn split_to(&mut self, chunks: usize) -> Self {
        let mut runs = std::mem::take(&mut self.runs).into_iter().peekable();
        let first = take_runs(&mut runs, chunks);
        let receipts = std::mem::take(&mut self.receipts);
        *self = Self::of(&receipts, runs);
        Self::of(&receipts, first)
    }

    /// Those runs, with no more receipts than they need.
    fn of(all: &[Receipt], runs: impl IntoIterator<Item = Run>) -> Self {
        let mut certificate = Self::default();
        for mut run in runs {
            for holder in &mut run.holders {
                *holder = certificate.index_of(&all[usize::from(*holder)]);
            }
            run.holders.sort_unstable();
            certificate.runs.push(run);
        }
        certificate
    }

    fn index_of(&mut self, receipt: &Receipt) -> u16 {
        let index = self
            .receipts
            .iter()
            .position(|r| r == receipt)
            .unwrap_or_else(|| {
                self.receipts.push(*receipt);
                self.receipts.len() - 1
            });
        // A cluster has far fewer nodes than that, and each has few receipts.
        u16::try_from(index).expect("fewer than 65,536 distinct receipts in one session")
    }
}

/// The runs of the next `chunks` chunks; the last is split where it goes on.
pub(crate) fn take_runs(runs: &mut Peekable<impl Iterator<Item = Run>>, chunks: usize) -> Vec<Run> {
    let mut left = u32::try_from(chunks).expect("a manifest has fewer than 2^32 chunks");
    let mut taken = Vec::new();
    while left > 0
        && let Some(run) = runs.peek_mut()
    {
        let here = run.chunks.min(left);
        let holders = run.holders.clone();
        taken.push(Run {
            chunks: here,
            holders,
        });
        left -= here;
        run.chunks -= here;
        if run.chunks == 0 {
            runs.next();
        }
    }
    taken
}

/// Divides chunks into requests of at most `most_bytes`, unless one chunk is longer, and of [`CHUNK_BATCH`] chunks.
/// They keep their order: neighbours in a blob are neighbours in a volume.
pub fn batches(mut chunks: &[ChunkRef], most_bytes: usize) -> impl Iterator<Item = &[ChunkRef]> {
    std::iter::from_fn(move || {
        let mut bytes = 0;
        let fits = |chunk: &&ChunkRef| {
            bytes += chunk.length as usize;
            bytes <= most_bytes
        };
        let count = chunks.iter().take(CHUNK_BATCH).take_while(fits).count();
        chunks.split_off(..count.max(1))
    })
}

/// Why an upload session did not begin.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error, Serialize, Deserialize)]
pub enum BeginError {
    /// No node answered with a map.
    #[error("begin an upload: no storage node responded; try again")]
    Unavailable,
    /// The domain is confined to other regions.
    #[error(transparent)]
    Confined(#[from] Confined),
}

/// Why a put failed. A failed put makes nothing visible.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error, Serialize, Deserialize)]
pub enum PutError {
    /// Too few nodes of the placement answered.
    #[error(
        "put chunks: stored in only {held} of the {needed} required failure domains; try again"
    )]
    NoQuorum {
        /// How many distinct failure domains hold the chunk held least.
        held: usize,
        /// How many the policy needs.
        needed: usize,
    },
    /// The disks of the placement are full.
    #[error("put chunks: the storage is full; free disk space or add nodes")]
    Full,
    /// The session began before a map or generation that is no longer accepted.
    #[error("put chunks: the upload session is too old; begin again")]
    SessionExpired,
    /// Bytes that are not what their id says.
    #[error("put chunk {chunk}: hash mismatch")]
    Mismatch {
        /// The id that was claimed.
        chunk: ChunkId,
    },
}

impl PutError {
    /// Chunks are invisible until a commit names them.
    pub fn effect(&self) -> Effect {
        Effect::None
    }

    /// How to go on.
    pub fn retry(&self) -> Retry {
        match self {
            Self::NoQuorum { .. } | Self::SessionExpired => {
                Retry::After(std::time::Duration::from_millis(200))
            }
            Self::Full | Self::Mismatch { .. } => Retry::Never,
        }
    }
}

/// Why chunks could not be read.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error, Serialize, Deserialize)]
pub enum GetError {
    /// Every node has responded, and none has an intact copy. The chunk is lost unless it was collected.
    #[error("read chunk {chunk}: no storage node has an intact copy")]
    Missing {
        /// The chunk.
        chunk: ChunkId,
    },
    /// More than a batch.
    #[error("read chunks: at most {CHUNK_BATCH} at a time")]
    TooMany,
    /// A node that may have them did not respond.
    #[error("read chunks: a storage node did not respond; try again")]
    Unavailable,
    /// Some are in the cold store of a node, which cannot use it at the moment,
    /// and on no other node that was reached.
    #[error("read chunks: node {node} cannot use its cold store, and no other has them; try again")]
    ColdAway {
        /// Which node.
        node: NodeId,
    },
    /// The domain is confined to other regions.
    #[error(transparent)]
    Confined(#[from] Confined),
}
