use std::io::{self, Write};
use std::sync::atomic::AtomicBool;

use bytes::Bytes;
use tokio::sync::mpsc;

/// A cancellation flag that is never set: work that writes to a [`Pipe`] ends when the pipe closes.
pub static NEVER: AtomicBool = AtomicBool::new(false);

/// A blocking writer into a channel. It fails once the receiver is dropped.
pub struct Pipe(pub mpsc::Sender<Bytes>);

impl Write for Pipe {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        const PIECE_BYTES: usize = 64 << 10;
        let piece = &bytes[..bytes.len().min(PIECE_BYTES)];
        if piece.is_empty() {
            return Ok(0);
        }
        let sent = self.0.blocking_send(Bytes::copy_from_slice(piece));
        sent.map_err(|_| io::ErrorKind::BrokenPipe)?;
        Ok(piece.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
