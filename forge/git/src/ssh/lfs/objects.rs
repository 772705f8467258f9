//! Object commands of the SSH transfer.

use chunking::BlobId;
use domain::lfs::LfsObject;
use domain::limits::LFS_BATCH;
use frontend_ssh::Operation;
use git_wire::pkt::Packet;
use http::StatusCode;

use super::request::Request;
use super::session::{Response, Session, SessionError, refused};
use crate::lfs::{LfsError, check_quota, finish_object, no_object, open_writer, parse_id};
use frontend_core::admission::Cost;

/// Object bytes per packet: just under the pkt-line limit.
const PACKET_BYTES: usize = 65_000;

impl Session<'_> {
    /// Returns the action for each listed object.
    pub(super) async fn batch(
        &mut self,
        request: &Request,
        unread: &mut bool,
    ) -> Result<(), SessionError> {
        if request
            .argument("hash-algo")
            .is_some_and(|hash| hash != "sha256")
        {
            return Err(refused(
                StatusCode::CONFLICT,
                "objects are named by their SHA-256 here: use hash-algo=sha256",
            ));
        }
        let mut wanted = Vec::new();
        while *unread && let Some(packet) = self.next(unread).await? {
            if wanted.len() == LFS_BATCH {
                let message = format!("a batch has at most {LFS_BATCH} objects");
                let error = LfsError::new(StatusCode::PAYLOAD_TOO_LARGE, message);
                return Err(SessionError::Refused(error));
            }
            wanted.push(parse_object(&packet).ok_or_else(invalid_object)?);
        }
        let ids: Vec<BlobId> = wanted.iter().map(|object| object.id).collect();
        let permit = self.state.requests.enter(self.tenant, Cost::ONE).await?;
        let present = self
            .state
            .forge
            .lfs
            .find_intact(self.repository.key, &ids)
            .await?;
        if self.operation == Operation::Upload {
            check_quota(self.state, &self.repository, &wanted, &present).await?;
        }
        drop(permit);
        let mut response = Response::status(StatusCode::OK);
        response.line(format_args!("hash-algo=sha256"));
        response.delimiter();
        for LfsObject { id, size } in wanted {
            let has = present.contains(&LfsObject { id, size });
            let action = match (self.operation, has) {
                // git-lfs skips a `noop` silently. A missing object must fail in `get-object`.
                (Operation::Download, _) => "download",
                (Operation::Upload, false) => "upload",
                (Operation::Upload, true) => "noop",
            };
            response.line(format_args!("{id} {size} {action}"));
        }
        response.flush();
        self.send(&mut response).await.map_err(SessionError::Fatal)
    }

    pub(super) async fn get_object(&mut self, request: &Request) -> Result<(), SessionError> {
        let id = id(request)?;
        let object = self.find(id).await?;
        let cost = Cost::of_fetch(Some(object.size));
        let _permit = self.state.fetches.enter(self.tenant, cost).await?;
        let forge = &self.state.forge;
        let blob = forge.lfs.blob(&self.repository, object).await?;
        forge.blobs.require_readable(&blob, 0..blob.size).await?;
        let mut reader = forge.blobs.read(&blob, 0..blob.size);
        // An unreadable object can still be refused before the status is sent.
        let mut next = reader.next().await?;
        let mut response = Response::status(StatusCode::OK);
        response.line(format_args!("size={}", object.size));
        response.delimiter();
        while let Some(bytes) = next {
            for piece in bytes.chunks(PACKET_BYTES) {
                response.data(piece);
            }
            self.send(&mut response)
                .await
                .map_err(SessionError::Fatal)?;
            next = reader.next().await.map_err(broken)?;
        }
        response.flush();
        self.send(&mut response).await.map_err(SessionError::Fatal)
    }

    pub(super) async fn put_object(
        &mut self,
        request: &Request,
        unread: &mut bool,
    ) -> Result<(), SessionError> {
        self.require_upload()?;
        let size = request.argument("size").and_then(|size| size.parse().ok());
        let size = size.ok_or_else(|| LfsError::invalid("put-object takes size=BYTES"))?;
        let expected = LfsObject {
            id: id(request)?,
            size,
        };
        let cost = Cost::of_push(Some(size));
        let _permit = self.state.pushes.enter(self.tenant, cost).await?;
        let mut writer = open_writer(self.state, &self.repository, expected).await?;
        while *unread && let Some(packet) = self.next(unread).await? {
            let Packet::Data(bytes) = packet else {
                continue;
            };
            writer.write(bytes).await?;
        }
        finish_object(self.state, &self.viewer, &self.repository, writer).await?;
        self.done().await
    }

    pub(super) async fn verify_object(&mut self, request: &Request) -> Result<(), SessionError> {
        let object = self.find(id(request)?).await?;
        let operand = request.operands.get(1).map(String::as_str);
        let size = operand.or(request.argument("size"));
        if size.and_then(|size| size.parse().ok()) != Some(object.size) {
            let message = format!("the object has {} bytes", object.size);
            let error = LfsError::new(StatusCode::CONFLICT, message);
            return Err(SessionError::Refused(error));
        }
        self.done().await
    }

    async fn find(&mut self, id: BlobId) -> Result<LfsObject, SessionError> {
        let _permit = self.state.requests.enter(self.tenant, Cost::ONE).await?;
        let lfs = &self.state.forge.lfs;
        let object = lfs.find(self.repository.key, &[id]).await?.pop();
        object.ok_or_else(|| SessionError::Refused(no_object()))
    }
}

fn id(request: &Request) -> Result<BlobId, SessionError> {
    let id = request.operands.first().and_then(|text| parse_id(text));
    id.ok_or_else(invalid_object)
}

fn invalid_object() -> SessionError {
    SessionError::Refused(LfsError::invalid(
        "an object is named by its SHA-256 in lower case, and its size",
    ))
}

/// Parses `OID SIZE`, ignoring further words.
fn parse_object(packet: &Packet) -> Option<LfsObject> {
    let line = str::from_utf8(packet.line()?).ok()?;
    let mut words = line.split(' ');
    Some(LfsObject {
        id: parse_id(words.next()?)?,
        size: words.next()?.parse().ok()?,
    })
}

/// Ends the session, so that the client cannot mistake a truncated object for a whole one.
fn broken(error: platform_blobs::BlobError) -> SessionError {
    tracing::warn!(%error, "LFS download failed midway");
    SessionError::Fatal(git_serve::ServeError::ClientGone)
}
