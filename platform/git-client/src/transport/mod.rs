//! A conversation with a remote's `git-upload-pack` or `git-receive-pack`, over HTTP or SSH.

pub(crate) mod http;
pub(crate) mod ssh;

use std::io;
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use bytes::Bytes;
use git_wire::Service;
use git_wire::pkt::{Decoder, Packet};
use platform_outbound::HttpClient;
use tokio::sync::mpsc;

use self::http::HttpTransport;
use self::ssh::SshCommand;
use crate::advertisement::Advertisement;
use crate::error::{Messages, shown};
use crate::limits::IDLE_TIMEOUT;
use crate::remote::Location;
use crate::{ClientError, Remote};

/// The pieces of a request that is produced while it is sent. An error aborts the request.
pub(crate) type Pieces = mpsc::Receiver<io::Result<Bytes>>;

pub(crate) enum Body {
    Whole(Bytes),
    Streamed(Pieces),
}

/// Counts the pieces of an upload, during which the remote is rightly silent.
#[derive(Clone, Debug, Default)]
pub(crate) struct Activity(Arc<AtomicU64>);

impl Activity {
    pub(crate) fn note(&self) {
        self.0.fetch_add(1, Ordering::Relaxed);
    }

    /// Waits for `work`, unless [`IDLE_TIMEOUT`] passes without activity.
    pub(crate) async fn watch<T, E: Into<ClientError>>(
        &self,
        work: impl Future<Output = Result<T, E>>,
    ) -> Result<T, ClientError> {
        let mut work = pin!(work);
        loop {
            let before = self.0.load(Ordering::Relaxed);
            match tokio::time::timeout(IDLE_TIMEOUT, &mut work).await {
                Ok(result) => return result.map_err(Into::into),
                Err(_) if self.0.load(Ordering::Relaxed) != before => {}
                Err(_) => return Err(ClientError::Stalled),
            }
        }
    }
}

/// Waits for `work` for at most [`IDLE_TIMEOUT`].
pub(crate) async fn unless_stalled<T, E: Into<ClientError>>(
    work: impl Future<Output = Result<T, E>>,
) -> Result<T, ClientError> {
    match tokio::time::timeout(IDLE_TIMEOUT, work).await {
        Ok(result) => result.map_err(Into::into),
        Err(_) => Err(ClientError::Stalled),
    }
}

enum Transport {
    Http(Box<HttpTransport>),
    Ssh(Box<SshCommand>),
}

/// A conversation after the advertisement: one request and its response.
pub(crate) struct Connection {
    transport: Transport,
    decoder: Decoder,
    pub(crate) activity: Activity,
    /// The remote's messages on the progress band.
    pub(crate) messages: Messages,
}

impl Connection {
    /// Connects and reads the advertisement.
    pub(crate) async fn open(
        client: &HttpClient,
        remote: &Remote,
        service: Service,
    ) -> Result<(Self, Advertisement), ClientError> {
        let transport = match &remote.location {
            Location::Http(url) => {
                let opened = Box::pin(HttpTransport::open(client, remote, url, service));
                Transport::Http(Box::new(opened.await?))
            }
            Location::Ssh(target) => {
                let command = format!("{} {}", service.name(), ssh::quote(&target.path));
                let started = Box::pin(SshCommand::start(client, remote, target, command));
                Transport::Ssh(Box::new(started.await?))
            }
        };
        let mut connection = Self {
            transport,
            decoder: Decoder::new(),
            activity: Activity::default(),
            messages: Messages::default(),
        };
        let mut advertisement = Advertisement::default();
        let mut packet = connection.packet().await?;
        if matches!(packet.line(), Some(line) if line.starts_with(b"# service=")) {
            while connection.packet().await? != Packet::Flush {}
            packet = match connection.packet().await {
                // This is how Gitea responds for a wiki that does not exist.
                Err(ClientError::Disconnected) if connection.decoder.is_empty() => {
                    return Err(ClientError::NotFound);
                }
                packet => packet?,
            };
        }
        while let Some(line) = packet.line() {
            advertisement.add(line)?;
            packet = connection.packet().await?;
        }
        Ok((connection, advertisement.finish()))
    }

    /// Sends the request. The following packets are its response.
    pub(crate) async fn send(&mut self, body: Body) -> Result<(), ClientError> {
        match &mut self.transport {
            Transport::Http(http) => {
                self.decoder = Decoder::new();
                self.activity.watch(Box::pin(http.send(body))).await
            }
            Transport::Ssh(ssh) => {
                ssh.send(body);
                Ok(())
            }
        }
    }

    /// Reads the next packet. The end of the stream and an `ERR` line are errors.
    pub(crate) async fn packet(&mut self) -> Result<Packet, ClientError> {
        loop {
            if let Some(packet) = self.decoder.next_packet()? {
                return match packet.line().and_then(|line| line.strip_prefix(b"ERR ")) {
                    Some(message) => Err(ClientError::Remote(shown(message))),
                    None => Ok(packet),
                };
            }
            let bytes = match &mut self.transport {
                Transport::Http(http) => self.activity.watch(http.response.chunk()).await?,
                Transport::Ssh(ssh) => self.activity.watch(ssh.read()).await?,
            };
            self.decoder.feed(&bytes.ok_or(ClientError::Disconnected)?);
        }
    }

    /// Reads the next data of the side band, or `None` at its end. It skips acknowledgements, which
    /// a client that has sent `done` does not need.
    pub(crate) async fn band_data(&mut self) -> Result<Option<Bytes>, ClientError> {
        while let Packet::Data(data) = self.packet().await? {
            match &data[..] {
                [1, ..] => return Ok(Some(data.slice(1..))),
                [2, text @ ..] => self.messages.add(text),
                [3, text @ ..] => return Err(ClientError::Remote(shown(text))),
                line if line.starts_with(b"ACK ") || line.starts_with(b"NAK") => {}
                line => {
                    return Err(ClientError::Protocol(format!(
                        "unexpected {:?}",
                        shown(line)
                    )));
                }
            }
        }
        Ok(None)
    }

    /// Ends the conversation. Over SSH, a remote that got no request is notified that none will come.
    pub(crate) async fn close(self) {
        if let Transport::Ssh(ssh) = self.transport {
            ssh.close().await;
        }
    }
}
