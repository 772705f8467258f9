//! The interface through which a frontend runs a module's SSH server.

use std::fmt::Debug;
use std::net::SocketAddr;

use async_trait::async_trait;
use tokio_util::sync::CancellationToken;

/// An SSH server with its open socket.
#[async_trait]
pub trait SshService: Debug + Send + Sync {
    /// Returns the address of the socket.
    fn address(&self) -> Option<SocketAddr>;

    /// Returns the fingerprints of the host keys.
    fn fingerprints(&self) -> &[String];

    /// Serves until `closing` is cancelled.
    async fn serve(self: Box<Self>, closing: &CancellationToken);
}
