use std::io;
use std::pin::Pin;
use std::task::{Context, Poll};

use tokio::io::{AsyncRead, AsyncWrite, AsyncWriteExt, ReadBuf};

/// The server's identification string with its line ending (RFC 4253, section 4.2).
pub(crate) const IDENTIFICATION: &str = "SSH-2.0-DevFlow\r\n";

/// A stream on which the server has identified itself before its session begins.
///
/// Some clients send nothing until then, so a listener that examines their first bytes must greet
/// them first. The session's own copy of the identification is dropped.
#[derive(Debug)]
pub struct Greeted<T> {
    stream: T,
    /// The bytes that the session has yet to write, and that were sent already.
    sent_ahead: usize,
}

impl<T: AsyncWrite + Unpin> Greeted<T> {
    /// Sends the identification.
    pub async fn new(mut stream: T) -> io::Result<Self> {
        stream.write_all(IDENTIFICATION.as_bytes()).await?;
        Ok(Self {
            stream,
            sent_ahead: IDENTIFICATION.len(),
        })
    }

    /// Returns the stream, to read what precedes the client's identification.
    pub fn get_mut(&mut self) -> &mut T {
        &mut self.stream
    }
}

impl<T: AsyncRead + Unpin> AsyncRead for Greeted<T> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_read(cx, buffer)
    }
}

impl<T: AsyncWrite + Unpin> AsyncWrite for Greeted<T> {
    fn poll_write(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        if self.sent_ahead == 0 {
            return Pin::new(&mut self.stream).poll_write(cx, bytes);
        }
        let dropped = self.sent_ahead.min(bytes.len());
        self.sent_ahead -= dropped;
        Poll::Ready(Ok(dropped))
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(cx)
    }
}
