//! Running a command on an SSH server.

use std::borrow::Cow;
use std::sync::Arc;

use bytes::Bytes;
use platform_outbound::HttpClient;
use russh::client::{Config, Handle, Handler, Msg};
use russh::keys::{Algorithm, PrivateKeyWithHashAlg, PublicKeyOrCertificate};
use russh::{ChannelMsg, ChannelReadHalf, ChannelWriteHalf, Disconnect, Preferred};
use tokio::task::JoinSet;

use super::{Body, unless_stalled};
use crate::error::Messages;
use crate::keys::fingerprint;
use crate::limits::IDLE_TIMEOUT;
use crate::remote::SshTarget;
use crate::{ClientError, HostKeys, Remote};

/// Quotes a word for the remote's shell, as git does.
pub(crate) fn quote(word: &str) -> String {
    format!("'{}'", word.replace('\'', r"'\''").replace('!', r"'\!'"))
}

/// A running command. Dropping it ends the connection.
pub(crate) struct SshCommand {
    session: Handle<HostKeyCheck>,
    output: ChannelReadHalf,
    input: Option<ChannelWriteHalf<Msg>>,
    /// Writes the request while the response is read, so that neither side waits for the other.
    writer: JoinSet<()>,
    errors: Messages,
    has_succeeded: bool,
}

impl SshCommand {
    /// Connects, checks the host key, signs in and starts the command.
    pub(crate) async fn start(
        client: &HttpClient,
        remote: &Remote,
        target: &SshTarget,
        command: String,
    ) -> Result<Self, ClientError> {
        let mut session = connect(client, target, &remote.host_keys).await?;
        unless_stalled(sign_in(&mut session, remote, &target.user)).await?;
        let (output, input) = unless_stalled(session.channel_open_session())
            .await?
            .split();
        unless_stalled(input.exec(true, command)).await?;
        Ok(Self {
            session,
            output,
            input: Some(input),
            writer: JoinSet::new(),
            errors: Messages::default(),
            has_succeeded: false,
        })
    }

    /// Starts writing the command's whole input. A failure shows when its output is read.
    pub(super) fn send(&mut self, body: Body) {
        let Some(input) = self.input.take() else {
            return;
        };
        self.writer.spawn(async move {
            match body {
                Body::Whole(bytes) => drop(input.data_bytes(bytes).await),
                Body::Streamed(mut pieces) => {
                    while let Some(Ok(piece)) = pieces.recv().await
                        && input.data_bytes(piece).await.is_ok()
                    {}
                }
            }
            drop(input.eof().await);
        });
    }

    /// Reads the next output, or `None` at its end. If the command failed, its error output is the error.
    pub(crate) async fn read(&mut self) -> Result<Option<Bytes>, ClientError> {
        loop {
            match self.output.wait().await {
                Some(ChannelMsg::Data { data }) => return Ok(Some(data)),
                Some(ChannelMsg::ExtendedData { data, .. }) => self.errors.add(&data),
                Some(ChannelMsg::ExitStatus { exit_status }) => {
                    self.has_succeeded = exit_status == 0;
                }
                Some(ChannelMsg::Failure) => {
                    return Err(ClientError::Remote("it runs no commands".to_owned()));
                }
                Some(ChannelMsg::Close) | None => break,
                Some(_) => {}
            }
        }
        match self.errors.text() {
            text if self.has_succeeded || text.is_empty() => Ok(None),
            text => Err(ClientError::Remote(text)),
        }
    }

    /// Lets a git service finish, and disconnects.
    pub(super) async fn close(mut self) {
        self.send(Body::Whole(Bytes::from_static(b"0000")));
        let finish = async {
            while self.read().await?.is_some() {}
            let reason = Disconnect::ByApplication;
            Ok::<_, ClientError>(self.session.disconnect(reason, "", "").await?)
        };
        drop(unless_stalled(finish).await);
    }
}

struct HostKeyCheck(HostKeys);

#[derive(Debug)]
enum HandshakeError {
    /// The kind and the fingerprint of a key that is not trusted.
    Untrusted(Algorithm, String),
    Failed(ClientError),
}

impl From<russh::Error> for HandshakeError {
    fn from(error: russh::Error) -> Self {
        Self::Failed(error.into())
    }
}

impl Handler for HostKeyCheck {
    type Error = HandshakeError;

    async fn check_server_key(
        &mut self,
        presented: &PublicKeyOrCertificate,
    ) -> Result<bool, HandshakeError> {
        let PublicKeyOrCertificate::PublicKey { key, .. } = presented else {
            return Ok(false);
        };
        match fingerprint(key) {
            fingerprint if self.0.contains(&fingerprint) => Ok(true),
            fingerprint => Err(HandshakeError::Untrusted(key.algorithm(), fingerprint)),
        }
    }
}

/// Connects to a server that has a trusted key. A fingerprint does not say which kind of key it is
/// for, so each kind is requested separately.
async fn connect(
    client: &HttpClient,
    target: &SshTarget,
    trusted: &HostKeys,
) -> Result<Handle<HostKeyCheck>, ClientError> {
    let mut kinds = Preferred::DEFAULT.key.into_owned();
    // RSA signatures with SHA-1.
    kinds.retain(|kind| *kind != Algorithm::Rsa { hash: None });
    let mut first_untrusted = None;
    loop {
        let (kind, fingerprint) = match handshake(client, target, trusted, kinds.clone()).await {
            Ok(session) => return Ok(session),
            Err(HandshakeError::Failed(error)) => return Err(first_untrusted.unwrap_or(error)),
            Err(HandshakeError::Untrusted(kind, fingerprint)) => (kind, fingerprint),
        };
        let error = first_untrusted.unwrap_or(ClientError::UntrustedHostKey(fingerprint));
        let (before, is_rsa) = (kinds.len(), |it: &Algorithm| {
            matches!(it, Algorithm::Rsa { .. })
        });
        kinds.retain(|other| *other != kind && !(is_rsa(other) && is_rsa(&kind)));
        if trusted.is_empty() || kinds.is_empty() || kinds.len() == before {
            return Err(error);
        }
        first_untrusted = Some(error);
    }
}

async fn handshake(
    client: &HttpClient,
    target: &SshTarget,
    trusted: &HostKeys,
    kinds: Vec<Algorithm>,
) -> Result<Handle<HostKeyCheck>, HandshakeError> {
    let stream = client.connect(&target.host, target.port).await;
    let stream = stream.map_err(|error| HandshakeError::Failed(error.into()))?;
    drop(stream.set_nodelay(true));
    let mut config = Config::default();
    config.preferred.key = Cow::Owned(kinds);
    // Ends the connection's task if a stalled handshake was abandoned.
    config.inactivity_timeout = Some(2 * IDLE_TIMEOUT);
    let check = HostKeyCheck(trusted.clone());
    let connecting = russh::client::connect_stream(Arc::new(config), stream, check);
    let connected = tokio::time::timeout(IDLE_TIMEOUT, Box::pin(connecting)).await;
    connected.unwrap_or(Err(HandshakeError::Failed(ClientError::Stalled)))
}

async fn sign_in(
    session: &mut Handle<HostKeyCheck>,
    remote: &Remote,
    user: &str,
) -> Result<(), ClientError> {
    if let Some(key) = &remote.key {
        let key = PrivateKeyWithHashAlg::new(Arc::clone(&key.0), None);
        if session.authenticate_publickey(user, key).await?.success() {
            return Ok(());
        }
    }
    let (_, password) = remote.credentials();
    if !password.is_empty()
        && session
            .authenticate_password(user, password)
            .await?
            .success()
    {
        return Ok(());
    }
    Err(ClientError::Unauthorized(String::new()))
}
