//! The file locking API.

use std::sync::Arc;

use axum::extract::{Path, Query, Request, State};
use axum::response::Response;
use domain::audit::Actor;
use domain::lfs::{Lock, LockError, LockFilter};
use domain::permissions::Reason;
use domain::{AccountId, LockId, Repository};
use frontend_ssh::Operation;
use git_wire::lfs::{self, NewLock, Unlock, VerifyLocks};
use http::StatusCode;
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use super::LfsError;
use super::context::LfsContext;
use super::error::json_response;
use super::json::read_json;
use crate::GitState;
use crate::limits::LFS_LOCK_PAGE;
use crate::smart_http::GitError;
use frontend_core::admission::{Cost, Permit};
use frontend_core::request::Peer;
use frontend_core::time::rfc3339;

#[derive(Debug, Default, Deserialize)]
pub(super) struct ListParams {
    path: Option<String>,
    id: Option<String>,
    cursor: Option<String>,
    limit: Option<u32>,
}

/// `POST …/info/lfs/locks`.
pub(super) async fn create(
    State(state): State<Arc<GitState>>,
    Path((owner, name)): Path<(String, String)>,
    request: Request,
) -> Result<Response, LfsError> {
    let (context, _permit, create) =
        read_request::<NewLock>(&state, (&owner, &name), request, Operation::Upload).await?;
    let new = domain::lfs::NewLock {
        repository: context.repository.key,
        path: &create.path,
        owner: account(&context)?,
    };
    match state.forge.lfs.lock(new).await {
        Ok(lock) => Ok(json_response(
            StatusCode::CREATED,
            &json!({ "lock": to_json(&lock) }),
        )),
        Err(error @ LockError::Taken(_)) => {
            let message = error.to_string();
            let LockError::Taken(lock) = error else {
                return Err(error.into());
            };
            let body = json!({ "lock": to_json(&lock), "message": message });
            Ok(json_response(StatusCode::CONFLICT, &body))
        }
        Err(error) => Err(error.into()),
    }
}

/// `GET …/info/lfs/locks`.
pub(super) async fn list(
    State(state): State<Arc<GitState>>,
    Path((owner, name)): Path<(String, String)>,
    Query(params): Query<ListParams>,
    request: Request,
) -> Result<Response, LfsError> {
    let (parts, _) = request.into_parts();
    let context =
        LfsContext::authorize(&state, &parts, (&owner, &name), Operation::Download).await?;
    let _permit = state.requests.enter(context.tenant, Cost::ONE).await?;
    let filter = LockFilter {
        path: params.path,
        id: params.id.as_deref().map(parse_id).transpose()?,
        after: cursor(params.cursor.as_deref())?,
    };
    let page = LockPage::read(&state, &context.repository, &filter, params.limit).await?;
    let locks: Vec<Value> = page.locks.iter().map(to_json).collect();
    let mut body = json!({ "locks": locks });
    page.put_cursor(&mut body);
    Ok(json_response(StatusCode::OK, &body))
}

/// `POST …/info/lfs/locks/verify`: lists the client's own locks and those of others.
pub(super) async fn verify(
    State(state): State<Arc<GitState>>,
    Path((owner, name)): Path<(String, String)>,
    request: Request,
) -> Result<Response, LfsError> {
    let (parts, body) = request.into_parts();
    let verify: VerifyLocks = read_json(&state, &parts, body, lfs::read).await?;
    let context = LfsContext::authorize_verification(&state, &parts, (&owner, &name)).await?;
    let _permit = state.requests.enter(context.tenant, Cost::ONE).await?;
    let filter = LockFilter {
        after: cursor(verify.cursor.as_deref())?,
        ..LockFilter::default()
    };
    let by = account(&context)?;
    let page = LockPage::read(&state, &context.repository, &filter, verify.limit).await?;
    let (ours, theirs): (Vec<&Lock>, Vec<&Lock>) =
        page.locks.iter().partition(|lock| lock.owner == by);
    let all = |locks: Vec<&Lock>| locks.into_iter().map(to_json).collect::<Vec<Value>>();
    let mut body = json!({ "ours": all(ours), "theirs": all(theirs) });
    page.put_cursor(&mut body);
    Ok(json_response(StatusCode::OK, &body))
}

/// `POST …/info/lfs/locks/{id}/unlock`.
pub(super) async fn unlock(
    State(state): State<Arc<GitState>>,
    Path((owner, name, id)): Path<(String, String, String)>,
    request: Request,
) -> Result<Response, LfsError> {
    let peer = Peer::of(request.extensions());
    let (context, _permit, unlock) =
        read_request::<Unlock>(&state, (&owner, &name), request, Operation::Upload).await?;
    let force = unlock.force && context.is_administrator();
    let by = account(&context)?;
    let unlocking = state
        .forge
        .lfs
        .unlock(&context.repository, parse_id(&id)?, by, force);
    let lock = Actor::new(&context.viewer, Some(peer.0))
        .scope(unlocking)
        .await?;
    Ok(json_response(
        StatusCode::OK,
        &json!({ "lock": to_json(&lock) }),
    ))
}

/// Reads a JSON body, then authorizes and admits a request that changes a lock.
async fn read_request<T: DeserializeOwned>(
    state: &Arc<GitState>,
    path: (&str, &str),
    request: Request,
    operation: Operation,
) -> Result<(LfsContext, Permit, T), LfsError> {
    let (parts, body) = request.into_parts();
    let read = read_json(state, &parts, body, lfs::read).await?;
    let context = LfsContext::authorize(state, &parts, path, operation).await?;
    if context.is_delegated {
        return Err(GitError::forbidden(Reason::NotPermitted).into());
    }
    let permit = state.requests.enter(context.tenant, Cost::ONE).await?;
    Ok((context, permit, read))
}

/// One page of locks, and whether there are more.
pub(crate) struct LockPage {
    pub(crate) locks: Vec<Lock>,
    more: bool,
}

impl LockPage {
    pub(crate) async fn read(
        state: &GitState,
        repository: &Repository,
        filter: &LockFilter,
        limit: Option<u32>,
    ) -> Result<Self, LfsError> {
        let limit = limit.unwrap_or(LFS_LOCK_PAGE).clamp(1, LFS_LOCK_PAGE);
        let lfs = &state.forge.lfs;
        let mut locks = lfs.locks(repository.key, filter, limit + 1).await?;
        let more = locks.len() > limit as usize;
        locks.truncate(limit as usize);
        Ok(Self { locks, more })
    }

    /// Returns the lock after which the next page starts, if there is a next page.
    pub(crate) fn cursor(&self) -> Option<LockId> {
        let last = self.locks.last().filter(|_| self.more);
        last.map(|lock| lock.id)
    }

    fn put_cursor(&self, body: &mut Value) {
        if let Some(cursor) = self.cursor() {
            body["next_cursor"] = cursor.to_string().into();
        }
    }
}

fn account(context: &LfsContext) -> Result<AccountId, LfsError> {
    let nobody = || LfsError::new(StatusCode::UNAUTHORIZED, "sign in to use locks");
    context.viewer.account().ok_or_else(nobody)
}

fn parse_id(text: &str) -> Result<LockId, LfsError> {
    let none = |_| LfsError::new(StatusCode::NOT_FOUND, "there is no such lock");
    text.parse().map(LockId).map_err(none)
}

fn cursor(text: Option<&str>) -> Result<Option<LockId>, LfsError> {
    let Some(text) = text.filter(|text| !text.is_empty()) else {
        return Ok(None);
    };
    let wrong = |_| LfsError::invalid("the cursor is not valid");
    text.parse().map(|id| Some(LockId(id))).map_err(wrong)
}

fn to_json(lock: &Lock) -> Value {
    json!({
        "id": lock.id.to_string(),
        "path": lock.path,
        "locked_at": rfc3339(lock.since),
        "owner": { "name": lock.owner_name },
    })
}
