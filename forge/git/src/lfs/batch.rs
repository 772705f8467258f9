//! The batch API, which tells a client where to download or upload each object.

use std::sync::Arc;

use axum::extract::{Path, Request, State};
use axum::response::Response;
use chunking::BlobId;
use domain::lfs::{LfsObject, ReceivedParts, ResumableTransfer, StoreError};
use domain::limits::LFS_BATCH;
use frontend_core::admission::Cost;
use frontend_core::request::BaseUrl;
use frontend_ssh::Operation;
use git_wire::lfs::{self, Batch, Named, SHA256, Transfer};
use http::{HeaderValue, StatusCode, header};
use serde::Serialize;
use serde_json::{Value, json};
use storage_node_api::scope;

use super::context::LfsContext;
use super::error::json_response;
use super::json::read_json;
use super::upload::{check_quota, check_size};
use super::{LfsError, multipart, no_object};
use crate::GitState;
use crate::limits::LFS_GRANT_LIFE;

/// Parses an object of a request.
pub(super) fn parse_object(named: &Named) -> Option<LfsObject> {
    let id = parse_id(&named.oid)?;
    let size = u64::try_from(named.size).ok()?;
    Some(LfsObject { id, size })
}

/// Parses a SHA-256 in lower case, as LFS writes it.
pub(crate) fn parse_id(text: &str) -> Option<BlobId> {
    let is_lower = !text.bytes().any(|byte| byte.is_ascii_uppercase());
    is_lower.then(|| text.parse().ok()).flatten()
}

/// A request that the client is to make.
#[derive(Debug, Serialize)]
pub(super) struct Action {
    href: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    header: Option<Value>,
    expires_in: u64,
}

/// Builds the actions of one repository.
pub(super) struct Links {
    /// The repository's LFS URL, without a trailing slash.
    root: String,
    /// The batch request's credentials, which the client repeats for each action.
    authorization: Option<HeaderValue>,
}

impl Links {
    pub(super) fn action(&self, path: String) -> Action {
        let credentials = self.authorization.as_ref();
        let credentials = credentials.and_then(|value| value.to_str().ok());
        Action {
            href: format!("{}/{path}", self.root),
            header: credentials.map(|value| json!({ "Authorization": value })),
            expires_in: LFS_GRANT_LIFE.as_secs(),
        }
    }
}

/// `POST …/info/lfs/objects/batch`.
pub(super) async fn batch(
    State(state): State<Arc<GitState>>,
    Path((owner, name)): Path<(String, String)>,
    request: Request,
) -> Result<Response, LfsError> {
    let (head, body) = request.into_parts();
    let batch = read_json(&state, &head, body, |body| Batch::read(body, LFS_BATCH)).await?;
    let operation = match batch.operation {
        lfs::Operation::Download => Operation::Download,
        lfs::Operation::Upload => Operation::Upload,
    };
    if operation == Operation::Upload {
        scope::require_unscoped().await;
    }
    let context = LfsContext::authorize(&state, &head, (&owner, &name), operation).await?;
    let _permit = state.requests.enter(context.tenant, Cost::ONE).await?;
    let (forge, repository) = (&state.forge, &context.repository);
    let transfer = batch.transfer();
    let objects: Vec<_> = batch.objects.iter().filter_map(parse_object).collect();
    let ids: Vec<_> = objects.iter().map(|object| object.id).collect();
    let stored = match operation {
        Operation::Download => forge.lfs.find(repository.key, &ids).await?,
        Operation::Upload => forge.lfs.find_intact(repository.key, &ids).await?,
    };
    let mut blocked = Vec::new();
    if operation == Operation::Upload {
        blocked = forge.lfs.find_blocked(repository.key, &ids).await?;
        check_quota(&state, repository, &objects, &stored).await?;
    } else if ids.iter().any(|id| stored.iter().all(|it| it.id != *id)) {
        scope::require_exact().await;
    }
    let received = match transfer {
        Transfer::Multipart => {
            let key = |object| context.upload_key(object, ResumableTransfer::Multipart);
            let keys: Vec<_> = objects.into_iter().map(key).collect::<Result<_, _>>()?;
            Some(forge.lfs.received_parts(&keys).await?)
        }
        Transfer::Basic | Transfer::Tus => None,
    };
    let base = BaseUrl::from_parts(&head);
    let (owner, name) = (&repository.owner.name, &repository.name);
    let plan = Plan {
        state: &state,
        operation,
        stored,
        blocked,
        received,
        links: Links {
            root: format!("{}/{owner}/{name}.git/info/lfs", base.as_str()),
            authorization: head.headers.get(header::AUTHORIZATION).cloned(),
        },
    };
    let objects: Vec<_> = batch
        .objects
        .iter()
        .map(|named| plan.entry(named))
        .collect();
    let body = json!({ "transfer": transfer.name(), "objects": objects, "hash_algo": SHA256 });
    Ok(json_response(StatusCode::OK, &body))
}

/// Everything needed to respond for each object of a batch.
struct Plan<'a> {
    state: &'a GitState,
    operation: Operation,
    stored: Vec<LfsObject>,
    /// The purged objects, which cannot be uploaded.
    blocked: Vec<BlobId>,
    /// Set for the multipart transfer.
    received: Option<ReceivedParts>,
    links: Links,
}

impl Plan<'_> {
    fn entry(&self, named: &Named) -> Value {
        let mut entry = json!({ "oid": named.oid, "size": named.size });
        match self.actions(named) {
            Ok(None) => {}
            Ok(Some(actions)) => {
                entry["authenticated"] = self.links.authorization.is_some().into();
                entry["actions"] = actions;
            }
            Err(LfsError { status, message }) => {
                entry["error"] = json!({ "code": status.as_u16(), "message": message });
            }
        }
        entry
    }

    /// Returns `None` for an upload of an object that is already stored.
    fn actions(&self, named: &Named) -> Result<Option<Value>, LfsError> {
        let object = parse_object(named).ok_or_else(|| {
            LfsError::invalid("the oid must be a SHA-256 in lower case, and the size not negative")
        })?;
        let (LfsObject { id, size }, links) = (object, &self.links);
        let stored = self.stored.iter().find(|stored| stored.id == id);
        if stored.is_some_and(|stored| stored.size != size) {
            return Err(LfsError::invalid("the object has another size"));
        }
        Ok(Some(match (self.operation, stored) {
            (Operation::Download, Some(_)) => {
                json!({ "download": links.action(format!("objects/{id}")) })
            }
            (Operation::Download, None) => return Err(no_object()),
            (Operation::Upload, Some(_)) => return Ok(None),
            (Operation::Upload, None) if self.blocked.contains(&id) => {
                return Err(StoreError::Purged(id).into());
            }
            (Operation::Upload, None) => {
                check_size(self.state, size)?;
                match &self.received {
                    Some(received) => multipart::actions(links, object, received),
                    None => json!({
                        "upload": links.action(format!("objects/{id}/{size}")),
                        "verify": links.action("verify".to_owned()),
                    }),
                }
            }
        }))
    }
}
