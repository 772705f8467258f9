use std::collections::VecDeque;
use std::io;
use std::mem;
use std::sync::Arc;

use bytes::Bytes;
use chunking::{Chunk, DigestSet, Hashes, Manifest, Pipeline, Profile, Summary};
use futures_util::future::BoxFuture;
use runtime::{Clock, Runtime, run_blocking};
use tracing::Instrument;

use crate::content::{Certificate, Held, PutError, Session};
use crate::limits::PUT_BATCH_BYTES;
use crate::{Content, Retry};

/// Bytes that are cut and hashed in one go, off the asynchronous threads.
const PIECE_BYTES: usize = 1 << 20;
/// Batches on their way to nodes at a time.
const BATCHES_IN_FLIGHT: usize = 3;

/// How often a batch is put in a newer session, because the one before was too old.
const RENEWALS: usize = 3;

/// A blob on its way in: cut, hashed and put while the bytes still arrive.
///
/// A batch whose session is too old, since the collector or the map went on meanwhile, is put again
/// in a new one. What was put before keeps its older receipts, which the commit judges.
///
/// Dropping an upload leaves nothing but chunks that no one names.
pub struct Upload {
    content: Arc<dyn Content>,
    session: Session,
    runtime: Runtime,
    pipeline: Option<Pipeline>,
    pieces: Vec<Bytes>,
    piece_bytes: usize,
    batch: Vec<Chunk>,
    batch_bytes: usize,
    in_flight: VecDeque<BoxFuture<'static, Result<Vec<Held>, PutError>>>,
    certificate: Certificate,
    /// The number of chunks in the certificate.
    durable: usize,
}

/// A blob that is durable, but that nothing names yet.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Finished {
    /// What it consists of.
    pub manifest: Manifest,
    /// Who holds it.
    pub certificate: Certificate,
    /// The digests that were asked for.
    pub hashes: Hashes,
}

/// Why an upload failed. Nothing of it is visible.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum UploadError {
    /// Its chunks could not be put.
    #[error(transparent)]
    Put(#[from] PutError),
    /// What was to be put beside it could not be read.
    #[error("read what is uploaded: {0}")]
    Source(io::ErrorKind),
    /// The process is shutting down.
    #[error("upload: the process is shutting down")]
    ShuttingDown,
}

impl Upload {
    /// Starts an upload in a session. `hashes` are computed over all bytes in
    /// the same pass; `threads` is how many may hash at a time.
    pub fn new(
        content: Arc<dyn Content>,
        session: Session,
        runtime: Runtime,
        profile: Profile,
        hashes: DigestSet,
        threads: usize,
    ) -> Self {
        Self {
            content,
            session,
            runtime,
            pipeline: Some(Pipeline::new(profile, hashes, threads)),
            pieces: Vec::new(),
            piece_bytes: 0,
            batch: Vec::new(),
            batch_bytes: 0,
            in_flight: VecDeque::new(),
            certificate: Certificate::default(),
            durable: 0,
        }
    }

    /// See [`Pipeline::skip_hashes`].
    pub fn skip_hashes(&mut self) {
        self.pipeline.iter_mut().for_each(Pipeline::skip_hashes);
    }

    /// Returns the first chunks, as far as they are known to be durable.
    pub fn durable_chunks(&self) -> &[chunking::ChunkRef] {
        self.pipeline
            .as_ref()
            .map_or(&[], |it| &it.chunks()[..self.durable])
    }

    /// Takes the next bytes. Waits while too much is on its way, so that a fast
    /// sender cannot fill the memory.
    pub async fn push(&mut self, bytes: Bytes) -> Result<(), UploadError> {
        self.piece_bytes += bytes.len();
        self.pieces.push(bytes);
        // What is no longer than a piece is cut once, at its end.
        if self.piece_bytes > PIECE_BYTES {
            self.cut().await?;
        }
        Ok(())
    }

    /// Ends the blob and waits until all of it is durable.
    pub async fn finish(self) -> Result<Finished, UploadError> {
        let (finished, _) = self.finish_with(|| Ok(Vec::new())).await?;
        Ok(finished)
    }

    /// Ends the blob, and waits until all of it and of small ones beside it is durable. What is left
    /// to send of the first goes together with the others, so that each node syncs once. `others`
    /// are told off the asynchronous threads, each with how it is cut.
    pub async fn finish_with<O>(
        mut self,
        others: O,
    ) -> Result<(Finished, Vec<Finished>), UploadError>
    where
        O: FnOnce() -> io::Result<Vec<(Profile, Bytes)>> + Send + 'static,
    {
        let pieces = mem::take(&mut self.pieces);
        let mut pipeline = self.pipeline.take().ok_or(UploadError::ShuttingDown)?;
        let (chunks, ending, others) = run(&self.runtime, move || {
            let mut chunks = cut(&mut pipeline, pieces);
            let (last, ending) = pipeline.end();
            chunks.extend(last);
            let mut end = |(profile, bytes)| {
                let mut pipeline = Pipeline::new(profile, DigestSet::NONE, 1);
                chunks.extend(pipeline.push(bytes));
                let (last, summary) = pipeline.finish();
                chunks.extend(last);
                summary
            };
            let others: Vec<Summary> = others()?.into_iter().map(&mut end).collect();
            Ok((chunks, ending, others))
        })
        .await?
        .map_err(|error: io::Error| UploadError::Source(error.kind()))?;
        self.enqueue(chunks).await?;
        self.send().await?;
        // What names the whole is computed while the nodes write.
        let summary = run(&self.runtime, move || ending.summary()).await?;
        while !self.in_flight.is_empty() {
            self.settle().await?;
        }
        let mut certificate = mem::take(&mut self.certificate);
        let mut finished = |summary: Summary| Finished {
            certificate: certificate.split_to(summary.manifest.chunks.len()),
            manifest: summary.manifest,
            hashes: summary.hashes,
        };
        let first = finished(summary);
        Ok((first, others.into_iter().map(finished).collect()))
    }

    async fn cut(&mut self) -> Result<(), UploadError> {
        let pieces = mem::take(&mut self.pieces);
        self.piece_bytes = 0;
        let mut pipeline = self.pipeline.take().ok_or(UploadError::ShuttingDown)?;
        let (pipeline, chunks) = run(&self.runtime, move || {
            let chunks = cut(&mut pipeline, pieces);
            (pipeline, chunks)
        })
        .await?;
        self.pipeline = Some(pipeline);
        self.enqueue(chunks).await
    }

    async fn enqueue(&mut self, chunks: Vec<Chunk>) -> Result<(), UploadError> {
        for chunk in chunks {
            if self.batch_bytes + chunk.bytes.len() > PUT_BATCH_BYTES {
                self.send().await?;
            }
            self.batch_bytes += chunk.bytes.len();
            self.batch.push(chunk);
        }
        Ok(())
    }

    async fn send(&mut self) -> Result<(), UploadError> {
        if self.batch.is_empty() {
            return Ok(());
        }
        while self.in_flight.len() >= BATCHES_IN_FLIGHT {
            self.settle().await?;
        }
        let batch = mem::take(&mut self.batch);
        self.batch_bytes = 0;
        let (content, session) = (Arc::clone(&self.content), self.session);
        let clock = Arc::clone(&self.runtime.clock);
        let (answer, put) = tokio::sync::oneshot::channel();
        let task = async move {
            // The receiver is gone if the upload was dropped; so are the chunks then.
            drop(answer.send(put_renewed(&*content, &*clock, session, batch).await));
        };
        self.runtime
            .tasks
            .spawn("put chunks", Box::pin(task.in_current_span()));
        self.in_flight.push_back(Box::pin(async move {
            put.await
                .unwrap_or(Err(PutError::NoQuorum { held: 0, needed: 1 }))
        }));
        Ok(())
    }

    async fn settle(&mut self) -> Result<(), UploadError> {
        if let Some(put) = self.in_flight.pop_front() {
            for held in put.await? {
                self.certificate.push(&held);
                self.durable += 1;
            }
        }
        Ok(())
    }
}

/// The chunks that pieces complete.
fn cut(pipeline: &mut Pipeline, pieces: Vec<Bytes>) -> Vec<Chunk> {
    let mut chunks = Vec::new();
    for piece in pieces {
        chunks.extend(pipeline.push(piece));
    }
    chunks
}

/// Puts a batch, in a newer session if that one is too old.
pub async fn put_renewed(
    content: &dyn Content,
    clock: &dyn Clock,
    mut session: Session,
    batch: Vec<Chunk>,
) -> Result<Vec<Held>, PutError> {
    for _ in 0..RENEWALS {
        match content.put(&session, batch.clone()).await {
            Err(error @ PutError::SessionExpired) => {
                if let Retry::After(delay) = error.retry() {
                    clock.sleep(delay).await;
                }
                let renewed = content.begin(session.domain).await;
                session = renewed.map_err(|_| error)?;
            }
            done => return done,
        }
    }
    content.put(&session, batch).await
}

// Not a method: what an upload has in flight cannot be shared between threads.
async fn run<T: Send + 'static>(
    runtime: &Runtime,
    work: impl FnOnce() -> T + Send + 'static,
) -> Result<T, UploadError> {
    run_blocking(&*runtime.tasks, "cut and hash", work)
        .await
        .map_err(|_| UploadError::ShuttingDown)
}

impl std::fmt::Debug for Upload {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Upload")
            .field("session", &self.session)
            .field("in_flight", &self.in_flight.len())
            .finish_non_exhaustive()
    }
}
