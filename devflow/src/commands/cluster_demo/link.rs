//! A slow link between two regions on one machine: TCP relays that delay all bytes, and hold them while it is cut.

use std::io;
use std::time::Duration;

use bytes::BytesMut;
use runtime::Runtime;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::tcp::{ReadHalf, WriteHalf};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{mpsc, watch};
use tokio::time::{Instant, sleep_until};

/// The size and number of the pieces that one direction of a connection has under way.
const PIECE_BYTES: usize = 64 << 10;
const PIECES: usize = 256;

#[derive(Clone)]
pub(super) struct Link {
    pub(super) one_way: Duration,
    pub(super) is_up: watch::Sender<bool>,
}

impl Link {
    /// Starts a relay to an address, and returns the relay's own.
    pub(super) async fn relay_to(&self, target: String) -> io::Result<String> {
        let listener = TcpListener::bind("127.0.0.1:0").await?;
        let (address, link, tasks) = (listener.local_addr()?, self.clone(), Runtime::real().tasks);
        let accept = async move {
            while let Ok((client, _)) = listener.accept().await {
                let connection = link.clone().connect(client, target.clone());
                tasks.spawn(
                    "demo connection",
                    Box::pin(async { drop(connection.await) }),
                );
            }
        };
        Runtime::real().tasks.spawn("demo relay", Box::pin(accept));
        Ok(address.to_string())
    }

    async fn connect(self, mut client: TcpStream, target: String) -> io::Result<()> {
        let mut server = TcpStream::connect(target).await?;
        client.set_nodelay(true)?;
        server.set_nodelay(true)?;
        let ((from_client, to_client), (from_server, to_server)) = (client.split(), server.split());
        tokio::select! {
            ended = self.copy(from_client, to_server) => ended,
            ended = self.copy(from_server, to_client) => ended,
        }
    }

    async fn copy(&self, mut from: ReadHalf<'_>, mut to: WriteHalf<'_>) -> io::Result<()> {
        let (sender, mut pieces) = mpsc::channel(PIECES);
        let read = async move {
            loop {
                let mut piece = BytesMut::with_capacity(PIECE_BYTES);
                if from.read_buf(&mut piece).await? == 0 {
                    // Abandoned connections must not pile up while the link is cut.
                    return self
                        .is_up
                        .borrow()
                        .then_some(())
                        .ok_or(io::Error::from(io::ErrorKind::BrokenPipe));
                }
                sender
                    .send((Instant::now() + self.one_way, piece))
                    .await
                    .map_err(io::Error::other)?;
            }
        };
        let write = async {
            let mut is_up = self.is_up.subscribe();
            while let Some((due, piece)) = pieces.recv().await {
                sleep_until(due).await;
                drop(is_up.wait_for(|it| *it).await);
                to.write_all(&piece).await?;
            }
            Ok(())
        };
        tokio::try_join!(read, write).map(drop)
    }
}
