//! The request loop of the SSH transfer.

use bytes::BytesMut;
use domain::{Access, Action, Repository, Viewer, authorize};
use frontend_ssh::Operation;
use git_serve::{Packets, ServeError};
use git_wire::pkt::{Packet, put_data, put_delimiter, put_flush, put_line};
use http::StatusCode;
use storage_node_api::ReadPoint;
use tokio::io::{AsyncRead, AsyncWrite, AsyncWriteExt};

use super::request::Request;
use crate::GitState;
use crate::lfs::LfsError;
use crate::smart_http::Target;
use frontend_core::admission::Tenant;

/// One connection, bound to a repository and an operation.
pub(super) struct Session<'a> {
    pub(super) state: &'a GitState,
    pub(super) viewer: Viewer,
    pub(super) tenant: Tenant,
    pub(super) repository: Box<Repository>,
    /// Set while `repository` is a stand-in for one that the first upload or lock creates.
    pub(super) to_create: Option<Target>,
    pub(super) operation: Operation,
    pub(super) packets: Packets<Box<dyn AsyncRead + Send + Unpin + 'a>>,
    pub(super) output: Box<dyn AsyncWrite + Send + Unpin + 'a>,
}

/// A failed request: it is either refused with a status, or it ends the session.
pub(super) enum SessionError {
    Refused(LfsError),
    Fatal(ServeError),
}

impl<E: Into<LfsError>> From<E> for SessionError {
    fn from(error: E) -> Self {
        Self::Refused(error.into())
    }
}

/// Buffered packets of a response.
#[derive(Default)]
pub(super) struct Response(BytesMut);

impl Response {
    pub(super) fn status(status: StatusCode) -> Self {
        let mut response = Self::default();
        response.line(format_args!("status {}", status.as_u16()));
        response
    }

    pub(super) fn line(&mut self, text: std::fmt::Arguments<'_>) {
        put_line(&mut self.0, text);
    }

    pub(super) fn delimiter(&mut self) {
        put_delimiter(&mut self.0);
    }

    pub(super) fn data(&mut self, bytes: &[u8]) {
        put_data(&mut self.0, bytes);
    }

    pub(super) fn flush(&mut self) {
        put_flush(&mut self.0);
    }
}

impl Session<'_> {
    /// Serves requests until the client quits.
    pub(super) async fn run(mut self) -> Result<(), ServeError> {
        let mut offer = Response::default();
        offer.line(format_args!("version=1"));
        offer.line(format_args!("locking"));
        offer.flush();
        self.send(&mut offer).await?;
        while let Some((request, validity)) = Request::read(&mut self.packets).await? {
            let mut unread = request.has_body;
            let result = match validity {
                Ok(()) => self.handle(&request, &mut unread).await,
                Err(error) => Err(SessionError::Refused(LfsError::new(
                    StatusCode::BAD_REQUEST,
                    error.to_string(),
                ))),
            };
            if unread {
                self.skip().await?;
            }
            match result {
                Ok(()) => {}
                Err(SessionError::Refused(error)) => self.refuse(&error).await?,
                Err(SessionError::Fatal(error)) => return Err(error),
            }
            if request.command == "quit" {
                break;
            }
        }
        Ok(())
    }

    /// Checks the permission again, since it may have been revoked during the session. A delegated
    /// branch is enough for uploads, but not if the request `changes_lock`.
    async fn check_access(&mut self, changes_lock: bool) -> Result<(), SessionError> {
        let action = match self.operation {
            Operation::Upload => Action::Write,
            Operation::Download => Action::Read,
        };
        let (forge, key) = (&self.state.forge, self.repository.key);
        let present = forge.refresh(&self.viewer, key, ReadPoint::Linearizable);
        let (viewer, found) = present.await?;
        let is_granted = authorize(&viewer, action, found.as_ref()) == Access::Granted;
        let is_delegated = match &found {
            Some(found) if !is_granted => {
                self.state.git.has_delegated_branch(&viewer, found).await?
            }
            _ => false,
        };
        if is_delegated && changes_lock {
            let message = "locks need write access to this repository";
            return Err(refused(StatusCode::FORBIDDEN, message));
        } else if !is_granted && !is_delegated {
            let message = "you may not use this repository any more";
            return Err(refused(StatusCode::FORBIDDEN, message));
        }
        self.viewer = viewer;
        Ok(())
    }

    /// Handles one request. `unread` tracks whether some of its body is still to be read.
    async fn handle(&mut self, request: &Request, unread: &mut bool) -> Result<(), SessionError> {
        let command = request.command.as_str();
        let is_empty_listing = self.to_create.is_some() && command.starts_with("list-lock");
        if !matches!(command, "version" | "quit") && !is_empty_listing {
            if let Some(target) = self.to_create.take() {
                self.repository = target.made(self.state, &self.viewer).await?;
            }
            self.check_access(matches!(command, "lock" | "unlock"))
                .await?;
        }
        match request.command.as_str() {
            "version" if request.operands == ["1"] => self.done().await,
            "version" => Err(refused(
                StatusCode::BAD_REQUEST,
                "this server supports version 1",
            )),
            "quit" => self.done().await,
            "batch" => self.batch(request, unread).await,
            "get-object" => self.get_object(request).await,
            "put-object" => self.put_object(request, unread).await,
            "verify-object" => self.verify_object(request).await,
            "lock" => self.lock(request).await,
            // git-lfs sends the plural when it verifies locks before a push.
            "list-lock" | "list-locks" => self.list_locks(request).await,
            "unlock" => self.unlock(request).await,
            _ => Err(refused(StatusCode::BAD_REQUEST, "unknown command")),
        }
    }

    /// Refuses writes in a session that was opened for downloads.
    pub(super) fn require_upload(&self) -> Result<(), SessionError> {
        match self.operation {
            Operation::Upload => Ok(()),
            Operation::Download => Err(refused(
                StatusCode::FORBIDDEN,
                "this connection is for downloads; open one for uploads",
            )),
        }
    }

    pub(super) async fn send(&mut self, response: &mut Response) -> Result<(), ServeError> {
        let bytes = response.0.split();
        let written = async {
            self.output.write_all(&bytes).await?;
            self.output.flush().await
        };
        written.await.map_err(|_| ServeError::ClientGone)
    }

    pub(super) async fn done(&mut self) -> Result<(), SessionError> {
        let mut response = Response::status(StatusCode::OK);
        response.flush();
        self.send(&mut response).await.map_err(SessionError::Fatal)
    }

    async fn refuse(&mut self, error: &LfsError) -> Result<(), ServeError> {
        let mut response = Response::status(error.status);
        response.delimiter();
        response.line(format_args!("{}", error.message));
        response.flush();
        self.send(&mut response).await
    }

    /// Returns the next packet of a request's body, or `None` at its end.
    pub(super) async fn next(&mut self, unread: &mut bool) -> Result<Option<Packet>, SessionError> {
        match self.packets.next().await.map_err(SessionError::Fatal)? {
            Some(packet @ Packet::Data(_)) => Ok(Some(packet)),
            Some(Packet::Delimiter) => Err(refused(
                StatusCode::BAD_REQUEST,
                "a request has one delimiter",
            )),
            Some(Packet::Flush | Packet::ResponseEnd) => {
                *unread = false;
                Ok(None)
            }
            None => Err(SessionError::Fatal(ServeError::ClientGone)),
        }
    }

    /// Discards the rest of a refused request's body.
    async fn skip(&mut self) -> Result<(), ServeError> {
        loop {
            match self.packets.next().await? {
                Some(Packet::Flush | Packet::ResponseEnd) => return Ok(()),
                Some(_) => {}
                None => return Err(ServeError::ClientGone),
            }
        }
    }
}

pub(super) fn refused(status: StatusCode, message: &str) -> SessionError {
    SessionError::Refused(LfsError::new(status, message))
}
