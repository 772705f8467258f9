//! Runs an [`Unpacker`] over a stored blob, on blocking threads.

use std::sync::Arc;

use platform_recipes::{Output, Unpacker, Unsupported};
use runtime::run_blocking;

use super::base::Base;
use crate::limits::UNPACKED_AT_ONCE_BYTES;
use crate::recipe::join;
use crate::source::{Scan, Source};
use crate::{Blob, BlobError, Blobs};

/// The reason why a conversion ends early.
#[derive(Debug, thiserror::Error)]
pub(super) enum Stop {
    /// The blob stays whole for good.
    #[error(transparent)]
    Unsupported(#[from] Unsupported),
    /// It may work another time.
    #[error(transparent)]
    Failed(#[from] BlobError),
}

pub(super) struct Unpacking<'a> {
    blobs: &'a Blobs,
    source: Source,
    scan: Scan,
    /// It is missing after the end and after a failure.
    unpacker: Option<Box<Unpacker>>,
}

impl<'a> Unpacking<'a> {
    pub(super) fn new(blobs: &'a Blobs, blob: &Blob, unpacker: Unpacker) -> Self {
        Self {
            blobs,
            source: Source::whole(blobs, blob),
            scan: Scan::default(),
            unpacker: Some(Box::new(unpacker)),
        }
    }

    #[boxed::future]
    pub(super) async fn next(&mut self) -> Result<Option<Output>, Stop> {
        while let Some(mut unpacker) = self.unpacker.take().filter(|it| !it.is_done()) {
            let pull = move || (unpacker.pull(), unpacker);
            let pulled = run_blocking(&*self.blobs.0.runtime.tasks, "unpack blob", pull).await;
            let (output, unpacker) = pulled.map_err(BlobError::from)?;
            let unpacker = self.unpacker.insert(unpacker);
            if let Some(output) = output? {
                return Ok(Some(output));
            }
            let mut pushed = 0;
            while pushed < UNPACKED_AT_ONCE_BYTES
                && let Some(piece) = self.source.read_next(&mut self.scan).await?
            {
                unpacker.push(&piece);
                pushed += piece.len();
            }
            if pushed == 0 {
                return Err(Unsupported::Truncated.into());
            }
        }
        Ok(None)
    }

    /// Turns the contents of the last output into a patch.
    #[boxed::future]
    pub(super) async fn patch(
        &mut self,
        mut output: Output,
        base: &Base,
    ) -> Result<Output, BlobError> {
        let (tasks, anchors) = (&*self.blobs.0.runtime.tasks, Arc::clone(&base.anchors));
        let find = move || (anchors.closest(&output.contents), output);
        let range;
        (range, output) = run_blocking(tasks, "place a patch", find).await?;
        let pieces = base.contents.fetch_whole(range.clone()).await?;
        let mut unpacker = self.unpacker.take().ok_or(BlobError::ShuttingDown)?;
        let patch = move || {
            unpacker.patch(&mut output, range.start, &join(pieces));
            (Some(unpacker), output)
        };
        (self.unpacker, output) = run_blocking(tasks, "patch blob", patch).await?;
        Ok(output)
    }
}
