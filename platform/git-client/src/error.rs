//! The client's error type.

use std::error::Error;

use domain::Failure;
use domain::lfs::StoreError;
use domain::quotas::QuotaError;
use domain::repositories::{ContentError, EditRepositoryError};
use git_id::HashKind;
use git_store::{ViewError, error_chain};
use git_wire::ProtocolError;
use platform_blobs::BlobError;
use platform_outbound::HttpError;

use crate::limits::{IDLE_TIMEOUT, MESSAGE_BYTES};

/// The reason why a transfer failed. The messages are written for the user who chose the remote.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ClientError {
    /// The remote needs credentials, or refuses these. Holds its explanation, if any.
    #[error("the remote refused access; check the user name and the password, token or key{}", detail(.0))]
    Unauthorized(String),
    /// The remote has no such repository, or hides it.
    #[error("the remote has no such repository; check the address and the credentials")]
    NotFound,
    /// The remote responded with another HTTP error.
    #[error("the remote responded with status {status}{}", detail(.message))]
    Status {
        /// The status code.
        status: u16,
        /// The remote's explanation; may be empty.
        message: String,
    },
    /// A redirect led to another origin, which needs credentials.
    #[error("the remote redirects to {0}, where the credentials are not sent; use that address")]
    Moved(String),
    /// The address leads to a web page, or to a server with only git's dumb protocol.
    #[error("the address is not that of a git repository with the smart HTTP protocol")]
    NotGit,
    /// The guard refused the address, or the connection failed.
    #[error("cannot reach the remote: {0}")]
    Connection(#[from] HttpError),
    /// The SSH protocol failed.
    #[error("the SSH connection failed: {0}")]
    Ssh(String),
    /// The SSH server's key, whose fingerprint this holds, is not among the remote's host keys.
    #[error(
        "the host key {0} is not trusted; compare it with the fingerprints that the host's operator \
         publishes, then add it to the host keys"
    )]
    UntrustedHostKey(String),
    /// The connection carried no data for too long.
    #[error("the remote did not respond for {} seconds", IDLE_TIMEOUT.as_secs())]
    Stalled,
    /// The response ended early.
    #[error("the remote closed the connection before the transfer was complete")]
    Disconnected,
    /// The remote broke the protocol, or exceeded a limit.
    #[error("the remote's response is invalid: {0}")]
    Protocol(String),
    /// The remote reported an error.
    #[error("the remote reported: {0}")]
    Remote(String),
    /// The two repositories name objects by different hashes.
    #[error("the remote uses {remote} object ids and this repository uses {local}")]
    HashMismatch {
        /// The hash of the repository on this forge.
        local: HashKind,
        /// The hash of the remote.
        remote: HashKind,
    },
    /// The remote lacks part of its history.
    #[error("the remote is a shallow clone; run `git fetch --unshallow` there")]
    Shallow,
    /// This forge refuses what was fetched, because of an object check, a limit or a quota.
    #[error("the fetched content was refused: {0}")]
    Refused(String),
    /// The remote rejected some ref updates. The others took effect.
    #[error("the remote rejected {0}")]
    Rejected(String),
    /// A ref, whose name this holds, is not what it was when the push was planned.
    #[error("somebody changed the remote's {0} during the push")]
    RemoteChanged(String),
    /// A request to the LFS server failed.
    #[error("LFS: {0}")]
    Lfs(Box<ClientError>),
    /// The remote has no LFS server.
    #[error("the repository has LFS files, but the remote has no LFS server at {0}")]
    NoLfsServer(String),
    /// This forge's storage failed.
    #[error("{message}")]
    Local {
        /// The operation that failed.
        message: String,
        /// Whether trying again may help.
        is_transient: bool,
    },
}

fn detail(message: &str) -> String {
    match message {
        "" => String::new(),
        message => format!(" ({message})"),
    }
}

impl ClientError {
    /// Returns whether the same call may succeed later without any change.
    pub fn is_transient(&self) -> bool {
        match self {
            Self::Status { status, .. } => matches!(status, 408 | 429 | 500..),
            Self::Connection(error) => {
                matches!(error, HttpError::Timeout(_) | HttpError::Transport(_))
            }
            Self::Ssh(_) | Self::Stalled | Self::Disconnected | Self::RemoteChanged(_) => true,
            // A ref moved between the two requests of a fetch over HTTP.
            Self::Remote(message) => message.contains("not our ref"),
            Self::Lfs(error) => error.is_transient(),
            Self::Local { is_transient, .. } => *is_transient,
            _ => false,
        }
    }

    /// Returns whether this forge failed or refused, and not the remote.
    pub fn is_local(&self) -> bool {
        matches!(self, Self::Local { .. } | Self::Refused(_))
    }

    /// Wraps an error of this forge. Its causes may name files, so they go only to the log.
    pub(crate) fn local(error: &dyn Error, failure: Failure) -> Self {
        let is_transient = match failure {
            Failure::Forbidden | Failure::Invalid => return Self::Refused(error.to_string()),
            Failure::Overloaded | Failure::Unavailable | Failure::Uncertain => true,
            _ => false,
        };
        tracing::warn!(error = %error_chain(error), "a transfer failed in local storage");
        let message = format!("this server failed: {error}");
        Self::Local {
            message,
            is_transient,
        }
    }

    pub(crate) fn protocol(problem: &str) -> Self {
        Self::Protocol(problem.to_owned())
    }
}

macro_rules! local_errors {
    ($($error:ty),*) => {
        $(impl From<$error> for ClientError {
            fn from(error: $error) -> Self {
                Self::local(&error, error.failure())
            }
        })*
    };
}

local_errors!(
    BlobError,
    ContentError,
    domain::DbError,
    EditRepositoryError,
    QuotaError,
    StoreError,
    ViewError
);

impl From<ProtocolError> for ClientError {
    fn from(error: ProtocolError) -> Self {
        Self::Protocol(error.to_string())
    }
}

impl From<russh::Error> for ClientError {
    fn from(error: russh::Error) -> Self {
        Self::Ssh(shown(error.to_string().as_bytes()))
    }
}

/// Turns a remote's text into one short line without control characters.
pub(crate) fn shown(bytes: &[u8]) -> String {
    let text = String::from_utf8_lossy(&bytes[..bytes.len().min(MESSAGE_BYTES)]);
    let words = text.split(|c: char| c.is_whitespace() || c.is_control());
    Vec::from_iter(words.filter(|word| !word.is_empty())).join(" ")
}

/// The end of what a remote wrote for the user, which is where errors are.
#[derive(Debug, Default)]
pub(crate) struct Messages(Vec<u8>);

impl Messages {
    pub(crate) fn add(&mut self, bytes: &[u8]) {
        self.0.extend_from_slice(bytes);
        self.0.drain(..self.0.len().saturating_sub(MESSAGE_BYTES));
    }

    pub(crate) fn text(&self) -> String {
        shown(&self.0)
    }
}
